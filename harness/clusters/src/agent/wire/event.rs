use std::fmt;
use std::time::Duration;

use records::NodeSample;
use records::{Activity, CanaryReading};
use serde::{Deserialize, Serialize};
use vocab::ids::{FaultName, NodeName};
use vocab::time::{Monotonic, TrialTime};

use super::ProcessNumber;

/// An event on a node. The agent sends times of its own clock, and the controller converts them on arrival.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub enum NodeEvent {
    /// A process has ended.
    Exited {
        /// The process that exited.
        process: ProcessNumber,
        /// The time and the cause of the exit.
        exit: ProcessExit,
    },
    /// The resource usage of the node, or of one of its process groups.
    Sample(Box<Sample>),
    /// The agent cleared a fault whose time was over.
    FaultCleared {
        /// The name under which the fault was injected.
        fault: FaultName,
        /// The node that was slow.
        victim: NodeName,
        /// The time at which the fault was cleared.
        at: Monotonic,
        /// The error if the fault could not be undone, in which case the guardian retries.
        problem: Option<String>,
    },
    /// The agent is shutting down on its own, has exited or has stopped responding. The node's processes are gone, its
    /// changes are being undone, and any measurement in progress is invalid.
    AgentLost {
        /// Why the agent was lost, as far as that is known.
        reason: String,
    },
}

/// When and how a process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessExit {
    /// The time at which the agent noticed the exit.
    pub at: Monotonic,
    /// The exit code, the signal or another cause of the exit.
    pub cause: ExitCause,
    /// The lengths of the process's logs at that time. Any later output comes from other processes.
    pub log_end: LogLengths,
}

/// The lengths of a program's standard output and standard error, in bytes.
pub type LogLengths = [u64; 2];

/// How a process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum ExitCause {
    /// The process exited with this code.
    Code(i32),
    /// The process was killed by this signal.
    Signal(i32),
    /// The kernel killed the process because its cgroup ran out of memory.
    OutOfMemory,
}

impl ExitCause {
    /// Returns whether the process ran out of memory, or got a signal that indicates a bug in the program.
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

    /// Returns whether this is the exit code with which a shell reports the crash of its command.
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
    /// The time of the sample on the node's clock.
    pub at: Monotonic,
    /// The measured usage. Its time within the trial is not yet known on the node.
    pub usage: NodeSample,
    /// The canary's measurements since the previous sample. Only the sample of the whole node has them.
    pub canary: Vec<CanaryRun>,
    /// The observations of the member since the previous sample, each with the time since it ended. Only the sample of
    /// the whole node has them.
    pub observed: Vec<(Duration, Activity)>,
}

/// One measurement of a node's canary.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct CanaryRun {
    /// The time from the start of the measurement to the sample that carries it.
    pub age: Duration,
    /// How long a synced write took; `None` if it failed.
    pub flush: Option<Duration>,
    /// How long a small piece of work waited for a CPU.
    pub cpu_wait: Duration,
}

impl CanaryRun {
    /// Converts the measurement to its stored form, given the time and the node of its sample.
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
