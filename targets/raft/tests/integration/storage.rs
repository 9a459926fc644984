//! Tests of the storage under crashes and damage. Simulated disks cover random failures, and real disks cover the
//! kernel's behaviour.

#![expect(
    clippy::disallowed_methods,
    reason = "a test damages files behind the storage's back"
)]
#![expect(
    clippy::disallowed_types,
    reason = "a test is a client as well, in a thread of its own"
)]

mod damage;
mod lives;
mod model;
mod snapshots;
mod space;
