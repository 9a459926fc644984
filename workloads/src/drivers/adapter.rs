//! The driver for arbitrary protocols. A user-supplied program receives the operations as lines of text and executes them.
//!
//! Each client has its own process, so that the program can be a plain loop around a blocking library. The lines are
//! described in `docs/reference/adapter.md`.

mod client;
mod cost;
mod driver;
mod lines;
mod process;
mod spec;

pub(super) use self::driver::AdapterDriver;
pub use self::spec::AdapterSpec;
