#![doc = include_str!("../README.md")]
//!
//! # Map
//!
//! | module | what it holds |
//! |---|---|
//! | [`config`] | members, timing, durability, limits |
//! | [`core`] | the protocol's state as plain data: votes, decisions, recovery, views, the order of execution |
//! | [`batch`], [`executed`], [`machine`] | commands, which of them were executed, the store |
//! | [`message`], [`wire`] | the messages between replicas, and their encoding |
//! | [`roster`] | which log each member has |
//! | `wal` | the log file |
//! | `replica` | the coroutines of one replica |
//! | [`rebuild`] | reading an old log, and writing the directories of a rebuilt group |
//! | [`server`] | a replica with its client port, as a process runs it |

pub mod batch;
pub mod config;
pub mod core;
pub mod executed;
pub mod machine;
pub mod message;
mod mutation;
mod replica;
pub mod roster;
pub mod server;
mod wal;
pub mod wire;

pub use config::{ClientLimits, Config, ConfigError, Durability, MemberEndpoints, Timing};
pub use core::{FastQuorum, ReplicaId};
pub use mutation::Mutation;
pub use replica::{Copilot, rebuild};
pub use server::{ServeError, run, serve};
pub use wal::{Damage, DamageKind};
