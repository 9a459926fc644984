//! Tests of DepFast-Raft with unmodified Redis clients: redis-cli, redis-benchmark and two Redis Cluster libraries.
//!
//! A client that is not installed is skipped, and the reason is printed.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

#[path = "../processes/group.rs"]
mod group;
mod python;
mod rust;
mod sessions;
mod tools;

#[test]
#[ignore = "not a test: the other tests start it as a replica"]
fn replica_process() {
    group::become_replica_if_asked();
}
