//! The injectors and their building blocks that several faults share.

pub(crate) mod both_directions;
pub(crate) mod competitor;
pub(crate) mod cpu_window;
pub(crate) mod delay_line;
pub(crate) mod delayed_disk;
pub(crate) mod disk_limit;
mod disk_window;
mod divert;
pub(crate) mod duty;
pub(crate) mod flooded_budget;
pub(crate) mod link_probe;
pub(crate) mod new_processes;
mod outside_writes;
mod passage;
mod placement;
pub(crate) mod qdisc;
mod redirect;
pub(crate) mod synced_write;
