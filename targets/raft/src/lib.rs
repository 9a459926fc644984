#![doc = include_str!("../README.md")]
//!
//! # Map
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
//! | `promise` | how long a follower refuses to vote, on which leases rest |
//! | `manifest` | what a log says about itself, so that no other file is needed for safety |
//! | `identity` | the handshake with peers |
//! | `convert` | the directories of earlier releases |
//! | `mitigation` | a slow leader transfers its leadership |
//! | `snapshot`, `install` | snapshots and log compaction; installing a leader's snapshot |
//! | [`rebuild`] | choosing among old logs, and writing the directories of a rebuilt group |
//! | [`server`] | a replica with its client port, as a process runs it |

mod apply;
mod clients;
pub mod config;
mod convert;
mod election;
mod follower;
mod identity;
mod install;
mod invariants;
mod leader;
mod manifest;
mod membership;
pub mod message;
mod mitigation;
mod mutation;
mod peers;
mod promise;
mod rate_limiter;
pub mod rebuild;
mod replica;
pub mod server;
mod snapshot;
mod state;
pub mod storage;
mod types;

pub use config::{ClientLimits, Config, Durability, MemberEndpoints, Reads, Timing};
pub use identity::LostLog;
pub use mutation::Mutation;
pub use replica::Raft;
pub use server::{ServeError, run, serve};
pub use types::{LogIndex, ReplicaId, Term};
