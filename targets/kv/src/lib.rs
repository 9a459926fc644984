//! A replicated key-value state machine and its Redis front end.
//!
//! | module | what it holds |
//! |---|---|
//! | [`command`] | the commands in log entries |
//! | [`store`] | the state machine: keys, values and sessions; its snapshots |
//! | [`replica`] | the interface between a replication protocol and the front end |
//! | [`front`] | the Redis protocol: connections, commands, replies in order |
//! | [`health`] | the detectors that raise a replica's alerts |
//! | [`owner`] | the ownership of a data directory |
//! | [`rebuild`] | a new group from the directories that have survived |
//! | [`server`] | the set-up of a replica's process |
//! | [`wal`] | what the write-ahead logs of the protocols have in common |
//!
//! All I/O goes through [`depfast`], so the same code runs in a simulation and as a real process.

pub mod command;
pub mod front;
pub mod health;
pub mod owner;
pub mod rebuild;
pub mod replica;
pub mod server;
pub mod store;
pub mod wal;

pub use command::{Command, Op, Query, SessionId, Stamp};
pub use front::{ClientLimits, FrontEnd, Ticket};
pub use replica::{MemberChange, MemberInfo, Refusal, Replica, ReplicaRole, ReplicaStatus};
pub use server::{Durability, MemberEndpoints, ServeError, UnknownDurability};
pub use store::{BadSnapshot, Restoring, Snapshot, Store};
