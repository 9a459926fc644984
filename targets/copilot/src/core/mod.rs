//! The state of one replica without time, network or disk: what it votes, accepts, promises, decides and executes.
//!
//! Everything here is plain data and plain functions, so that a test can copy, compare and hash it and walk through
//! every order of messages.

mod acceptor;
mod choose;
mod decide;
mod entry;
mod executed_deps;
mod invariants;
mod log;
mod order;
mod placeholder;
mod record;
mod reply;
mod types;
mod validate;
mod view;

pub use acceptor::{Acceptor, Proposal};
#[cfg(feature = "mutations")]
pub use choose::choose_counting_placeholders;
pub use choose::{PrepareReport, choose, doubt};
pub use decide::{final_dependency, majority_saw};
pub use entry::{BriefChoice, Choice, Commit, Entry, Value, Vote};
pub use executed_deps::ExecutedDeps;
pub use log::Log;
pub use record::Record;
pub use reply::{AcceptReply, FastReply, Rejection};
pub use types::{Ballot, FastQuorum, Index, PerPilot, PilotRole, Quorums, ReplicaId, View};
pub use validate::{Conflicts, Doubt, Resolution};
pub use view::ViewState;
