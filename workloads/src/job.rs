//! The job that a worker gets.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::drivers::depfast_cpp::CppBuild;
use crate::drivers::{DriverKind, DriverSettings};
use crate::spec::Workload;

/// The reporting interval of a fault phase with windows.
pub(crate) const TICK: Span = Span::millis(100);

/// Returns how long a request may wait before it counts as unserved, which is normally half a window. Windows under two seconds
/// are shorter than many successful requests, so their limit is five seconds.
pub(crate) fn patience(window: Span) -> Duration {
    if window < Span::seconds(2) {
        Duration::from_secs(5)
    } else {
        window.duration() / 2
    }
}

/// The load of one trial, as one line of JSON on the worker's standard input.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadJob {
    /// The driver for the target's client protocol.
    pub driver: DriverKind,
    /// The driver-specific settings.
    #[serde(default)]
    pub settings: DriverSettings,
    /// The client addresses of the target's members.
    pub servers: Vec<SocketAddr>,
    /// The load that the clients generate.
    pub workload: Workload,
    /// Whether all connections go to the leader and follow it when it changes. This matters for systems whose members all accept
    /// requests, and for Redis with replicas. The other drivers always go to the leader. If the protocol does not identify the
    /// leader, it is the first of `servers`.
    #[serde(default)]
    pub to_leader: bool,
    /// A file into which the controller writes the address of each new leader, for protocols that do not tell who leads.
    #[serde(default)]
    pub leader_file: Option<PathBuf>,
    /// The build that provides the client of [`DriverKind::Deptran`].
    #[serde(default)]
    pub build: Option<CppBuild>,
    /// The worker that runs this job.
    #[serde(default)]
    pub worker: WorkerIndex,
    /// Makes keys, the mix of operations and Poisson arrivals repeatable.
    pub seed: u64,
    /// The phases in their order, each in one or more segments; the load ends with the last.
    #[serde(rename = "cuts")]
    pub segments: Vec<PhaseSegment>,
    /// For how long the load goes on in the phase `recovery` after its segments, unless [`crate::END_SIGNAL`] ends it sooner.
    #[serde(default)]
    pub overtime: Option<Span>,
    /// Whether the worker waits for SIGUSR1 after it reports that it is ready. This lets several workers start together.
    #[serde(default)]
    pub hold: bool,
    /// A fixed pause that clients make in addition to their think time, if they have one.
    #[serde(default)]
    pub rest: Option<Span>,
    /// The length of the shortest window, if the fault phase consists of windows. The built-in clients then report that phase
    /// ten times a second. `explain` and `bench faults` switch their delays and faults in such windows.
    #[serde(default)]
    pub windows: Option<Span>,
    /// Sends all requests to this key, to test the set-up or the service. If the workload has writes and reads, they alternate.
    #[serde(default)]
    pub probe_key: Option<u64>,
    /// Makes the requests health checks beside a load that samples this many keys. They leave those keys alone, and each is reported.
    #[serde(default)]
    pub checks_beside: Option<u32>,
    /// Whether the keys are those of the [ledger](crate::ledger). Each request is then reported.
    #[serde(default)]
    pub is_ledger: bool,
}

impl LoadJob {
    /// How many connections the clients have.
    pub(crate) fn connections(&self) -> u32 {
        if self.driver.capabilities().shares_connections {
            self.workload.connections.get()
        } else {
            self.workload.clients.get()
        }
    }

    /// Creates a job for a single worker that starts immediately. Phases of zero length are omitted.
    pub fn new(
        driver: DriverKind,
        servers: Vec<SocketAddr>,
        workload: Workload,
        phases: &[(Phase, Span)],
    ) -> LoadJob {
        let phases = phases.iter().filter(|(_, length)| *length != Span::ZERO);
        LoadJob {
            driver,
            servers,
            workload,
            to_leader: false,
            build: None,
            leader_file: None,
            settings: Default::default(),
            worker: WorkerIndex::default(),
            seed: 42,
            segments: phases
                .map(|&(phase, length)| PhaseSegment { phase, length })
                .collect(),
            overtime: None,
            hold: false,
            rest: None,
            windows: None,
            probe_key: None,
            checks_beside: None,
            is_ledger: false,
        }
    }
}

/// A worker's position among the workers of a load. Sequential keys are divided among them round-robin.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkerIndex {
    /// The index of this worker, starting at 0.
    pub index: u32,
    /// The total number of workers.
    pub count: u32,
}

impl Default for WorkerIndex {
    fn default() -> Self {
        WorkerIndex { index: 0, count: 1 }
    }
}

impl WorkerIndex {
    /// Returns the number that this worker gets in round `turn`, counting from 0.
    pub(crate) fn nth_number(self, turn: u64) -> u64 {
        turn * u64::from(self.count) + u64::from(self.index)
    }
}

/// A phase or a part of one. No reporting interval crosses the end of a segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PhaseSegment {
    /// The phase that this stretch of time belongs to.
    pub phase: Phase,
    /// The duration of the segment.
    pub length: Span,
}
