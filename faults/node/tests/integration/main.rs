//! Tests of cgroups, loop disks and networks against the real kernel.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod cgroup;
mod facts;
mod loopdisk;
mod marks;
mod network;
