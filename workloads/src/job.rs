//! The job that a worker gets.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};
use vocab::ids::Phase;
use vocab::units::Span;

use crate::credentials::Credentials;
use crate::depfast_cpp::CppBuild;
use crate::spec::Workload;

/// The protocol that is spoken with the target.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DriverKind {
    /// Redis: `SET` and `GET`, following `-MOVED`.
    Resp,
    /// Redis, in sessions, every request to both members that order them side by side: `DF.DO` to Copilot's pilots.
    Pilots,
    /// etcd version 3: `Put` and a linearizable `Range` of one key, over gRPC.
    Etcd,
    /// ZooKeeper: `setData`, and `getData` behind a `sync`, of znodes that are created before the load.
    Zookeeper,
    /// None that is known here: the load is made by another program.
    None,
    /// The authors' Go implementation of Copilot, with its other protocols: `PROPOSE`.
    Genericsmr,
    /// MongoDB: upserts and linearizable reads at the primary.
    Mongodb,
    /// MySQL, MariaDB, TiDB: one statement on one row.
    Mysql,
    /// The key-value store of NATS JetStream.
    Nats,
    /// RethinkDB: inserts that replace, and reads of a majority.
    Rethinkdb,
    /// The client of DepFast's C++ artifact, which is asked what it saw.
    Deptran,
}

impl DriverKind {
    /// Whether every member takes all requests, so that connections can be spread over them.
    pub fn any_member_serves(self) -> bool {
        matches!(
            self,
            Self::Etcd | Self::Zookeeper | Self::Mysql | Self::Nats | Self::Rethinkdb
        )
    }

    /// Whether clients can share a connection. MongoDB and MySQL would serve them one after the other, NATS and RethinkDB
    /// answer in any order.
    pub fn shares_connections(self) -> bool {
        !matches!(
            self,
            Self::Mongodb | Self::Mysql | Self::Nats | Self::Rethinkdb
        )
    }
}

/// The load of one trial, as one line of JSON on the worker's standard input.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadJob {
    /// The protocol.
    pub driver: DriverKind,
    /// Where the members of the target take requests of clients.
    pub servers: Vec<SocketAddr>,
    /// The load.
    pub workload: Workload,
    /// Whether all connections go to the leader, and to the next one when it has changed. It matters to the drivers of
    /// systems whose members all take requests; the others go there anyway. Where the protocol does not tell who leads,
    /// it is the first of `servers`.
    #[serde(default)]
    pub to_leader: bool,
    /// Of clients of etcd; the sampled keys are read back without them.
    #[serde(default)]
    pub credentials: Credentials,
    /// Where the client of [`DriverKind::Deptran`] is.
    #[serde(default)]
    pub build: Option<CppBuild>,
    /// Makes keys, the mix of operations and Poisson arrivals repeatable.
    pub seed: u64,
    /// The phases in their order, each in one or more segments; the load ends with the last.
    #[serde(rename = "cuts")]
    pub segments: Vec<PhaseSegment>,
    /// Whether the load starts only when the worker gets the signal SIGUSR1, after it has reported that it is ready: so
    /// several workers start together.
    #[serde(default)]
    pub hold: bool,
}

/// A phase, or a part of one: intervals end with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PhaseSegment {
    /// The phase.
    pub phase: Phase,
    /// How long it lasts.
    pub length: Span,
}
