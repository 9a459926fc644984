//! Load from an external program. The worker starts it, parses its status lines, and stops it when the load is over.
//!
//! - `spec`: the `command` part of the workload; `check`: its validation; `placeholders`: the values that are substituted into
//!   it;
//! - `status`: the data in status lines; `formats`: a parser for each program; `names`, `ycsb_names`: the classification of
//!   operation names;
//! - `histograms`: the distributions that a program writes to files;
//! - `cadence`: the period of the lines; `interval_builder`: their aggregation into intervals;
//! - `process`: a running program, line by line; `listener`: its status lines;
//! - `drive`: the main loop.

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
pub use placeholders::LoadProgramContext;
pub(crate) use process::{LoadProcess, ProcessEvent, stop_signal};
pub use spec::{CommandLoad, DecimalMark, StatusLines};
