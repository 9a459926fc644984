//! Tests of the drivers against servers.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod compare;
mod etcd;
mod genericsmr;
mod logins;
mod redis;
mod support;
mod zookeeper;
