//! Load by somebody else's program: it is started, its status lines are read, and it is stopped when the load is over.
//!
//! - `spec`: the `command` part of the workload; `check`: what can be wrong with it; `placeholders`: what is
//!   filled into it;
//! - `status`: what a status line tells; `ycsb`, `redis_benchmark`, `pattern`: how it is read;
//! - `histograms`: the distributions that a program writes to files;
//! - `interval_builder`: makes intervals out of that;
//! - `process`: a running program, line by line; `listener`: its status lines;
//! - `drive`: all of it together.

mod check;
mod drive;
mod histograms;
mod interval_builder;
mod listener;
mod pattern;
mod placeholders;
mod process;
mod redis_benchmark;
mod spec;
mod status;
mod ycsb;

pub(crate) use check::check;
pub(crate) use drive::run;
pub use placeholders::LoadPlace;
pub(crate) use process::{LoadProcess, ProcessEvent, stop_signal};
pub use spec::{CommandLoad, StatusLines};
