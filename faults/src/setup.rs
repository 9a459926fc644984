//! The parts that must be in place before the servers start, and that outlast each fault.

pub(crate) mod disk_delay;
pub(crate) mod firewall;
pub(crate) mod layer;
pub(crate) mod link_latency;
