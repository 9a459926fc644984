use std::fmt;
use std::time::Duration;

use results::NodeSample;
use results::record::{Activity, CanaryReading};
use serde::{Deserialize, Serialize};
use vocab::ids::{FaultName, NodeName};
use vocab::time::{Monotonic, TrialTime};

use super::ProcessNumber;

/// What an agent tells unasked.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum AgentEvent {
    /// The payload is the next piece of a process's standard output; an empty one ends it.
    Output {
        /// The process that wrote the output.
        process: ProcessNumber,
    },
    /// A process has ended.
    Exited {
        /// The process that exited.
        process: ProcessNumber,
        /// The time and the cause of the exit.
        exit: ProcessExit,
    },
    /// What the node, or one kind of process on it, has used.
    Sample(Box<Sample>),
    /// The agent cleared a fault whose time was over.
    FaultCleared {
        /// The name under which the fault was injected.
        fault: FaultName,
        /// The node that was slow.
        victim: NodeName,
        /// When it was out of force.
        at: Monotonic,
        /// Why it could not be undone; the guardian tries again.
        problem: Option<String>,
    },
    /// The agent ends without having been told to; the reason.
    Leaving(String),
}

/// When and how a process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessExit {
    /// When the agent saw it.
    pub at: Monotonic,
    /// The exit code, the signal or another cause of the exit.
    pub cause: ExitCause,
    /// The lengths of its logs at that time. What follows was written by other processes.
    pub log_end: LogLengths,
}

/// The lengths of a program's standard output and standard error, in bytes.
pub type LogLengths = [u64; 2];

/// How a process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExitCause {
    /// It exited with this code.
    Code(i32),
    /// It was killed by this signal.
    Signal(i32),
    /// The kernel killed it because its group's memory was used up.
    OutOfMemory,
}

impl ExitCause {
    /// Whether it ran out of memory, or got a signal that stands for an error in the program.
    pub fn is_crash(self) -> bool {
        use nix::libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGSYS, SIGTRAP};
        matches!(
            self,
            ExitCause::OutOfMemory
                | ExitCause::Signal(
                    SIGABRT | SIGBUS | SIGFPE | SIGILL | SIGSEGV | SIGSYS | SIGTRAP
                )
        )
    }

    /// Whether it is the exit code with which a shell reports the crash of its command.
    pub fn relays_crash(self) -> bool {
        matches!(self, ExitCause::Code(code @ 129..) if ExitCause::Signal(code - 128).is_crash())
    }

    /// The exit code as a shell reports it.
    pub fn shell_code(self) -> u8 {
        match self {
            ExitCause::Code(code) => code as u8,
            ExitCause::Signal(signal) => 128 + signal as u8,
            ExitCause::OutOfMemory => 128 + nix::libc::SIGKILL as u8,
        }
    }
}

impl fmt::Display for ExitCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ExitCause::Code(code) => write!(f, "exit code {code}"),
            ExitCause::Signal(signal) => match nix::sys::signal::Signal::try_from(*signal) {
                Ok(name) => write!(f, "{name}"),
                Err(_) => write!(f, "signal {signal}"),
            },
            ExitCause::OutOfMemory => f.write_str("killed by the kernel: out of memory"),
        }
    }
}

/// Usage of a node, or of one kind of process on it, at a moment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Sample {
    /// When, by the node's clock.
    pub at: Monotonic,
    /// The measured usage. Its time within the trial is not yet known on the node.
    pub usage: NodeSample,
    /// What the node's canary has measured since the sample before; only in the sample of the whole node.
    pub canary: Vec<CanaryRun>,
    /// Likewise the observations of its member, each with how long before the sample it ended.
    pub observed: Vec<(Duration, Activity)>,
}

/// One measurement of a node's canary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryRun {
    /// How long before its sample it began.
    pub age: Duration,
    /// How long a synced write took; `None` if it failed.
    pub flush: Option<Duration>,
    /// How long a small piece of work waited for a CPU.
    pub cpu_wait: Duration,
}

impl CanaryRun {
    /// As it is recorded, given the time and the node of its sample.
    pub fn reading(self, sampled: TrialTime, node: &NodeName) -> CanaryReading {
        let milliseconds = |time: Duration| time.as_secs_f64() * 1e3;
        CanaryReading {
            at: TrialTime::from_nanos(sampled.nanos() - self.age.as_nanos() as i64),
            node: node.clone(),
            flush_ms: self.flush.map(milliseconds),
            cpu_wait_ms: milliseconds(self.cpu_wait),
        }
    }
}
