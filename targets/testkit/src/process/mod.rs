//! Test support for replicas that run as processes, with real files and sockets.

mod catch_up;
mod client;
mod counter;
mod group;
mod large;
mod load;
mod small_disk;

pub use catch_up::measure_catch_up;
pub use client::Client;
pub use counter::increment;
pub use group::{DEFAULTS, Group, become_replica_if_asked, pause};
pub use large::{expect_large_requests_served, pipeline};
pub use load::{TestLoad, under_load};
pub use small_disk::SmallDisk;
