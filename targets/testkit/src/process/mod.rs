//! Test support for replicas that run as processes, with real files and sockets.

mod catch_up;
mod client;
mod group;
mod load;
mod release;

pub use catch_up::measure_catch_up;
pub use client::Client;
pub use group::{DEFAULTS, Group, become_replica_if_asked, pause};
pub use load::{TestLoad, under_load};
pub use release::{Release, increment};
