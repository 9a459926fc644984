//! What a worker answers.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::num::NonZeroU32;
use std::sync::mpsc::Sender;
use std::time::Duration;

use history::Operation;
use results::{ErrorKind, Interval};
use serde::{Deserialize, Serialize};
use vocab::time::{Monotonic, TrialTime, Wall};

/// One line of JSON on the worker's standard output.
///
/// In this order: `preloading`, `ready`, `started`, any number of the others, `done`; or `failed` at any point, as the last.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LoadReport {
    /// Keys are being written before the load; once a second.
    Preloading {
        /// The number of keys whose writes were acknowledged.
        done: u64,
        /// How many this worker writes.
        of: u64,
    },
    /// The worker is connected and about to start.
    Ready {
        /// How many of its connections are established.
        connected: u32,
    },
    /// The load has started: zero of the trial's time.
    Started {
        /// The time on the monotonic clock of the worker's machine.
        at: Monotonic,
        /// The same moment on that machine's wall clock.
        wall: Wall,
    },
    /// A stretch of the load is over.
    Interval(Interval),
    /// The fault phase ends earlier than planned, as the controller has asked.
    FaultPhaseEnds {
        /// The time since the load started.
        at: TrialTime,
    },
    /// Something about a connection that a reader of the timeline wants to know.
    Notice(LoadNotice),
    /// An operation on a sampled key ended; the last ones, after the load, read every sampled key once.
    Operation(Operation),
    /// The last phase is over.
    Done(LoadTotals),
    /// The load could not go on.
    Failed {
        /// The error message for the user.
        message: String,
    },
}

/// Gives the reports of a worker in this process on, instead of writing them.
pub struct ReportSender(pub Sender<LoadReport>);

impl Write for ReportSender {
    /// Takes one whole report, as a worker writes them.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let report = serde_json::from_slice(line)?;
        self.0.send(report).map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// After so long without any answer from a server, a driver that watches each one says so.
pub const SILENCE: Duration = Duration::from_secs(3);

/// Something that happened to the worker's connections.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadNotice {
    /// The time on the monotonic clock of the worker's machine.
    pub at: Monotonic,
    /// The category of the event.
    pub kind: NoticeKind,
    /// Between whom, and why.
    pub detail: String,
}

/// What happened to a connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoticeKind {
    /// A server sent the clients to another one, which was not known to be the leader before.
    Redirected,
    /// A connection broke or could not be made; reported once a second at most.
    ConnectionLost,
    /// A server answered an error; reported once a second at most, and not again while it stays the same.
    Refused,
    /// A server that was asked has answered nothing for [`SILENCE`]; reported again while that lasts.
    Unresponsive,
    /// A server refused a write because its disk is full, or its store has reached its quota; reported once.
    OutOfSpace,
    /// The sampled keys could not all be read after the load: a lost write may go unnoticed.
    ReadBackFailed,
    /// The worker itself used nearly all of its CPU: what it measured may be its own limit.
    WorkerBusy,
    /// A load program writes latencies to a file that cannot be used.
    UnusedFile,
    /// What the adapters add to a request, and the CPU time that they used; reported once, at the end.
    AdapterCost,
    /// From this moment on, too many clients were being restarted for the load to count. It is reported when that has ended.
    ClientsMissing,
    /// They were back, or the load ended.
    ClientsBack,
}

/// Clients that never got an answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unserved {
    /// The number of clients that were never served.
    pub clients: u32,
    /// What one of them met with instead, and at which server.
    pub reason: String,
}

impl Unserved {
    /// In words, for a load of `all` clients.
    pub fn of(&self, all: NonZeroU32) -> String {
        let Unserved { clients, reason } = self;
        format!("{clients} of {all} clients were never served: {reason}")
    }
}

/// The whole load in numbers.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct LoadTotals {
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that did not, by why.
    pub errors: BTreeMap<ErrorKind, u64>,
    /// Open loop: operations sent late.
    pub late: u64,
    /// Open loop: operations never sent.
    pub dropped: u64,
    /// Operations that were still in flight when the load ended, or had only just begun to wait for a client; they count
    /// nowhere else.
    pub unfinished: u64,
    /// Clients that were never served, if there were any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unserved: Option<Unserved>,
    /// CPU time the worker used per second of load; 1 is one CPU.
    pub cpu_share: f64,
}
