//! Reads `/proc`: the counters of processes and network namespaces, listening sockets, and pressure stall information.
//!
//! All counters are cumulative, so the value for an interval is the difference of two samples.

mod family;
mod listeners;
mod machine;
mod network;
mod pressure;
mod process;
mod stat;
mod threads;

use nix::unistd::{SysconfVar, sysconf};

pub(crate) use family::all_pids;
pub use family::{own_children, process_name};
pub use listeners::{Listener, Transport, connecting_user, ephemeral_ports};
pub use machine::{CpuUsage, MachineMemory, MachineUsage};
pub use network::NetworkSample;
pub use pressure::MachinePressure;
pub(crate) use pressure::waited_us;
pub use process::{ProcessSample, ProcessTree, children_cpu_time};
pub(crate) use stat::Stat;
pub use threads::{ProcessUsage, ThreadState, Threads};

/// Returns a `sysconf` value, or `usual` if it cannot be read.
pub(crate) fn system(variable: SysconfVar, usual: u64) -> u64 {
    sysconf(variable)
        .ok()
        .flatten()
        .and_then(|value| u64::try_from(value).ok())
        .filter(|value| *value > 0)
        .unwrap_or(usual)
}
