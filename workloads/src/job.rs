//! The job that a worker gets.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::credentials::Credentials;
use crate::drivers::depfast_cpp::CppBuild;
use crate::drivers::{DriverKind, DriverSettings};
use crate::spec::Workload;

/// How long the intervals of a fault phase with windows are. Windows and their washouts are multiples of it.
pub const TICK: Span = Span::millis(100);

/// How long a request may wait among windows of this length before it counts as not served: half a window. Windows of under two
/// seconds are shorter than many requests that are served, so there it is five seconds.
pub fn patience(window: Span) -> Duration {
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
    /// What its driver must know.
    #[serde(default)]
    pub settings: DriverSettings,
    /// Where the members of the target take requests of clients.
    pub servers: Vec<SocketAddr>,
    /// The load that the clients generate.
    pub workload: Workload,
    /// Whether all connections go to the leader, and to the next one when it has changed. It matters to the drivers of
    /// systems whose members all take requests, and to Redis with replicas; the others go there anyway. Where the protocol
    /// does not tell who leads, it is the first of `servers`.
    #[serde(default)]
    pub to_leader: bool,
    /// A file into which the controller writes the address of each new leader, for protocols that do not tell who leads.
    #[serde(default)]
    pub leader_file: Option<PathBuf>,
    /// The credentials of etcd clients; the sampled keys are read back without them.
    #[serde(default)]
    pub credentials: Credentials,
    /// Where the client of [`DriverKind::Deptran`] is.
    #[serde(default)]
    pub build: Option<CppBuild>,
    /// Which worker of the trial gets it.
    #[serde(default)]
    pub worker: WorkerIndex,
    /// Makes keys, the mix of operations and Poisson arrivals repeatable.
    pub seed: u64,
    /// The phases in their order, each in one or more segments; the load ends with the last.
    #[serde(rename = "cuts")]
    pub segments: Vec<PhaseSegment>,
    /// Whether the load starts only when the worker gets the signal SIGUSR1, after it has reported that it is ready: so
    /// several workers start together.
    #[serde(default)]
    pub hold: bool,
    /// A fixed pause that clients make in addition to their think time, if they have one.
    #[serde(default)]
    pub rest: Option<Span>,
    /// The length of the shortest window, if the fault phase consists of windows. Own clients then report that phase every
    /// [`TICK`], and the signal SIGUSR2 ends it early.
    #[serde(default)]
    pub windows: Option<Span>,
    /// Sends all requests to this key, to test the set-up. Reads, if the workload has any, alternate with writes.
    #[serde(default)]
    pub probe_key: Option<u64>,
}

impl LoadJob {
    /// How many connections the clients have.
    pub(crate) fn connections(&self) -> u32 {
        match self.driver.capabilities().shares_connections {
            true => self.workload.connections.get(),
            false => self.workload.clients.get(),
        }
    }

    /// For the only worker of a load, which starts at once. Phases of no length are left out.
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
            credentials: Credentials::default(),
            build: None,
            leader_file: None,
            settings: Default::default(),
            worker: WorkerIndex::default(),
            seed: 42,
            segments: phases
                .map(|&(phase, length)| PhaseSegment { phase, length })
                .collect(),
            hold: false,
            rest: None,
            windows: None,
            probe_key: None,
        }
    }
}

/// One of the workers of a load. They deal out the keys that are taken in turn.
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
    /// The number that it gets at its turn `turn`, from 0.
    pub(crate) fn nth_number(self, turn: u64) -> u64 {
        turn * u64::from(self.count) + u64::from(self.index)
    }
}

/// A phase, or a part of one: intervals end with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PhaseSegment {
    /// The phase that this stretch of time belongs to.
    pub phase: Phase,
    /// How long it lasts.
    pub length: Span,
}
