//! Tests of DepFast-Raft with unmodified Redis clients: redis-cli, redis-benchmark and two Redis Cluster libraries.
//!
//! A client that is not installed is skipped, and the reason is printed.

mod python;
mod rust;
mod sessions;
mod tools;
