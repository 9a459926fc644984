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
pub mod latency_layer;
pub mod memory_toucher;
mod parent_link;
mod priority;
pub(crate) mod scratch;
pub mod spinner;

use serde::{Deserialize, Serialize};

pub use priority::Priority;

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

/// The progress of a helper that competes with the server.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct ContentionProgress {
    /// Bytes written.
    pub(crate) bytes: u64,
}

/// Why a helper ended early.
#[derive(Debug, thiserror::Error)]
pub enum HelperError {
    /// The first line is not a job.
    #[error("the first line on stdin must be a job for this helper")]
    Job(#[source] serde_json::Error),
    /// There was no first line.
    #[error("stdin ended before a job came")]
    NoJob,
    /// A system call failed.
    #[error("cannot {what}")]
    System {
        /// The operation that failed, worded to fit into the error message.
        what: &'static str,
        /// The underlying I/O error.
        #[source]
        source: std::io::Error,
    },
}

impl HelperError {
    fn system<E: Into<std::io::Error>>(what: &'static str) -> impl FnOnce(E) -> HelperError {
        move |source| HelperError::System {
            what,
            source: source.into(),
        }
    }
}
