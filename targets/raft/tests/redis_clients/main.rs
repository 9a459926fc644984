//! DepFast-Raft as users of Redis meet it: redis-cli, redis-benchmark, and two libraries that know Redis Cluster, unchanged.
//!
//! What is not installed here is skipped, with the reason printed.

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
