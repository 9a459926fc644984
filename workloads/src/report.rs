//! The reports that a worker emits.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::num::NonZeroU32;
use std::sync::mpsc::Sender;
use std::time::Duration;

use history::Operation;
use records::{ErrorKind, Interval};
use serde::{Deserialize, Serialize};
use vocab::time::{Monotonic, TrialTime, Wall};

/// One line of JSON on the worker's standard output.
///
/// The order is `preloading`, `ready`, `started`, any number of the others, and `done`. A `failed` report may end the sequence at
/// any point.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(
    clippy::large_enum_variant,
    reason = "reports are passed on one at a time"
)]
pub enum LoadReport {
    /// The progress of the preload, which is reported once a second.
    Preloading {
        /// The number of keys whose writes were acknowledged.
        done: u64,
        /// The total number of keys that this worker preloads.
        of: u64,
    },
    /// The worker is connected and about to start.
    Ready {
        /// How many of its connections are established.
        connected: u32,
    },
    /// The load has started, which defines time zero of the trial.
    Started {
        /// The time on the monotonic clock of the worker's machine.
        at: Monotonic,
        /// The same moment on that machine's wall clock.
        wall: Wall,
    },
    /// A reporting interval has ended.
    Interval(Interval),
    /// A connection event for the timeline.
    Notice(LoadNotice),
    /// An operation on a sampled key ended; the last ones, after the load, read every sampled key once.
    Operation(Operation),
    /// A health check ended.
    Check(HealthCheck),
    /// The last phase is over.
    Done(LoadTotals),
    /// The load could not go on.
    Failed {
        /// The error message for the user.
        message: String,
    },
}

/// The outcome of a request of a job with [`crate::LoadJob::checks_beside`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthCheck {
    /// The kind of operation.
    pub kind: records::OpKind,
    /// The member that was asked.
    pub server: Option<std::net::SocketAddr>,
    /// When it was sent.
    pub sent: TrialTime,
    /// When it succeeded, if it did.
    pub served: Option<TrialTime>,
}

impl LoadReport {
    /// Parses a worker's line. There may be one for every request, so the reader is compiled in this optimised crate.
    ///
    /// # Errors
    /// Fails if the line is not a report.
    pub fn parse(line: &[u8]) -> serde_json::Result<LoadReport> {
        serde_json::from_slice(line)
    }
}

/// A writer that sends the reports of an in-process worker to a channel.
pub struct ReportSender(pub Sender<LoadReport>);

impl Write for ReportSender {
    /// Expects one complete report per call, which is how a worker writes them.
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let report = LoadReport::parse(line)?;
        self.0.send(report).map_err(|_| io::ErrorKind::BrokenPipe)?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A driver that monitors each server reports it as unresponsive after this long without a reply.
pub const SILENCE: Duration = Duration::from_secs(3);

/// Something that happened to the worker's connections.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadNotice {
    /// The time on the monotonic clock of the worker's machine.
    pub at: Monotonic,
    /// The category of the event.
    pub kind: NoticeKind,
    /// A description of the servers involved and the cause.
    pub detail: String,
}

/// The category of a notice.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NoticeKind {
    /// A server sent the clients to another one, which was not known to be the leader before.
    Redirected,
    /// A connection broke or could not be made; reported once a second at most.
    ConnectionLost,
    /// A server returned an error; reported once a second at most, and not again while it stays the same.
    Refused,
    /// A server that was asked has answered nothing for [`SILENCE`]; reported again while that lasts.
    Unresponsive,
    /// A server refused a write because its disk is full, or its store has reached its quota; reported once.
    OutOfSpace,
    /// The sampled keys could not all be read after the load: a lost write may go unnoticed.
    ReadBackFailed,
    /// The worker used nearly all of its CPU, so it may have been the bottleneck.
    WorkerBusy,
    /// A load program writes latencies to a file that cannot be used.
    UnusedFile,
    /// The latency that the adapters add to a request, and their CPU time. It is reported once, at the end.
    AdapterCost,
    /// From this moment on, too many clients were being restarted for the load to count. It is reported when that has ended.
    ClientsMissing,
    /// Enough clients were running again, or the load ended.
    ClientsBack,
}

/// Clients that never got an answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unserved {
    /// The number of clients that were never served.
    pub clients: u32,
    /// The error that one of these clients got, and its server.
    pub reason: String,
}

impl Unserved {
    /// Returns a description for a load of `all` clients.
    pub fn of(&self, all: NonZeroU32) -> String {
        let Unserved { clients, reason } = self;
        format!("{clients} of {all} clients were never served: {reason}")
    }
}

/// The totals of a whole load.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct LoadTotals {
    /// Operations that succeeded.
    pub ok: u64,
    /// Operations that failed, by kind of error.
    pub errors: BTreeMap<ErrorKind, u64>,
    /// In an open loop, operations sent late.
    pub late: u64,
    /// In an open loop, operations never sent.
    pub dropped: u64,
    /// Operations that were still in flight when the load ended, or had only just begun to wait for a client; they count
    /// nowhere else.
    pub unfinished: u64,
    /// Clients that were never served, if there were any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unserved: Option<Unserved>,
    /// The error with which the servers most often refused a request after the warm-up.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server_error: Option<String>,
    /// CPU time the worker used per second of load; 1 is one CPU.
    pub cpu_share: f64,
}
