//! Load by somebody else's program: it is started, its status lines are read, and it is stopped when the load is over.
//!
//! - `spec`: the `command` part of the workload; `check`: what can be wrong with it; `placeholders`: what is
//!   filled into it;
//! - `status`: what status lines tell; `formats`: how those of each program are read; `names`, `ycsb_names`: what the name
//!   of an operation means;
//! - `histograms`: the distributions that a program writes to files;
//! - `cadence`: how often lines come; `interval_builder`: makes intervals out of them;
//! - `process`: a running program, line by line; `listener`: its status lines;
//! - `drive`: all of it together.

mod cadence;
mod check;
mod drive;
mod formats;
mod histograms;
mod interval_builder;
mod listener;
mod names;
mod placeholders;
mod process;
mod spec;
mod status;
mod ycsb_names;

pub(crate) use check::check;
pub(crate) use drive::run;
pub use placeholders::LoadPlace;
pub(crate) use process::{LoadProcess, ProcessEvent, stop_signal};
pub use spec::{CommandLoad, DecimalMark, StatusLines};
