//! The helper processes that some faults need. The `depbench` binary runs them as hidden subcommands.
//!
//! All helpers follow one protocol. A helper waits for its job, which is one line of JSON on stdin, and replies with
//! one line on stdout once the job is in effect. It answers every further line with its current state. When stdin
//! closes or a termination signal arrives, it reverts its changes and exits, so it never outlives the agent that
//! started it.

pub mod delay_line;
pub mod disk_probe;
pub mod disk_writer;
pub mod duty_cycle;
mod error;
pub mod latency_layer;
pub mod memory_toucher;
mod parent_link;
mod progress;
pub(crate) mod scratch;
pub mod spinner;

pub use crate::priority::Priority;
pub use error::HelperError;
pub(crate) use progress::ContentionProgress;

/// Returns the entry point of the helper named `verb`. A program that uses [`crate::HelperProgram::current_exe`] must
/// dispatch to it.
pub fn named(verb: &str) -> Option<fn() -> Result<(), HelperError>> {
    Some(match verb {
        "delay-line" => delay_line::main,
        "disk-probe" => disk_probe::main,
        "disk-writer" => disk_writer::main,
        "duty-cycle" => duty_cycle::main,
        "latency-layer" => latency_layer::main,
        "memory-toucher" => memory_toucher::main,
        "spinner" => spinner::main,
        _ => return None,
    })
}
