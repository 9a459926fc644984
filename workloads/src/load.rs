//! The generation, pacing and recording of requests, which all drivers share.

mod backoff;
mod check_rest;
mod churn;
mod demand;
mod dispatch;
mod generator;
mod inserts;
mod intervals;
mod key_chooser;
mod overtime;
mod pace;
mod preload;
mod rate_profile;
mod recorder;
mod refusals;
mod reporter;
mod requests;
mod sampler;
mod service_record;
#[cfg(test)]
mod simulation;
mod values;
mod ycsb_keys;

pub(crate) use backoff::Backoff;
pub(crate) use churn::Churn;
pub(crate) use dispatch::Senders;
pub(crate) use generator::Generator;
pub(crate) use intervals::{PlannedInterval, WaitingClient, plan_intervals};
pub use overtime::END_SIGNAL;
pub(crate) use overtime::await_end;
pub(crate) use recorder::{OperationOutcome, Recorder, start_signal};
pub(crate) use reporter::Reporter;
pub(crate) use requests::{Access, InFlight, LoadRequest, Requests};
pub(crate) use service_record::ServiceRecord;
pub use values::original_write;
pub(crate) use values::{Found, is_sampled, read_value};
