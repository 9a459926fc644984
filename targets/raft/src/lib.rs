//! DepFast-Raft: Raft written with DepFast events.
//!
//! A replica is one thread of coroutines. Client requests are collected into batches. A batch is
//! written to the leader's log file and sent to all peers at the same time, and is committed when the
//! [`QuorumEvent`](depfast::QuorumEvent) over those writes is ready. No wait depends on a single peer: nothing is
//! queued for a slow one, which gets the missing entries from the log when it answers.
//!
//! | module | what it holds |
//! |---|---|
//! | [`config`] | members, timing, durability, limits |
//! | [`storage`] | batches of entries, the log in memory, the log file |
//! | [`message`] | the messages between replicas |
//! | `membership` | who belongs to the group, one change at a time |
//! | `replica`, `state` | the parts of one replica, and its state between two steps |
//! | `clients`, `peers`, `apply` | requests of clients, calls of peers, applying committed entries |
//! | `election`, `follower`, `leader` | the three parts of the protocol |
//! | `mitigation` | a slow leader transfers its leadership |
//! | `snapshot`, `install` | snapshots and log compaction; installing a leader's snapshot |
//! | [`server`] | a replica with its client port, as a process runs it |

mod apply;
mod clients;
pub mod config;
mod election;
mod follower;
mod install;
mod invariants;
mod leader;
mod membership;
pub mod message;
mod mitigation;
mod mutation;
mod peers;
mod rate_limiter;
mod replica;
pub mod server;
mod snapshot;
mod state;
pub mod storage;
mod types;

pub use config::{ClientLimits, Config, Durability, MemberEndpoints, Reads, Timing};
pub use mutation::Mutation;
pub use replica::Raft;
pub use server::{ServeError, run, serve};
pub use types::{LogIndex, ReplicaId, Term};
