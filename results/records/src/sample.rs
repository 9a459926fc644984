use serde::{Deserialize, Serialize};
use vocab::ids::NodeName;
use vocab::time::TrialTime;

use crate::string_enum;

string_enum! {
    /// What a sample adds up.
    pub enum SampleScope {
        /// Everything on the node.
        Node = "node",
        /// The target's server process.
        Server = "server",
        /// The load generator.
        Client = "client",
        /// The contention programs of faults.
        Contention = "contention",
    }
}

/// Declares [`NodeSample`] and its counters, each of which is a field and a column of `nodes.csv`, in this order.
macro_rules! node_sample {
    ($($(#[$doc:meta])* $counter:ident,)+) => {
        /// The resource usage of a node, or of one kind of process on it. All values except the memory in use are
        /// cumulative counters. An unavailable counter is `None`, never zero.
        #[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
        pub struct NodeSample {
            /// The time of the sample, since the load started.
            pub at: TrialTime,
            /// The node on which this was measured.
            pub node: NodeName,
            /// The processes that the sample covers.
            pub scope: SampleScope,
            $($(#[$doc])* pub $counter: Option<u64>,)+
        }

        impl NodeSample {
            /// All counters, in the order of their columns.
            pub const COUNTERS: &[Counter] =
                &[$((stringify!($counter), |sample| sample.$counter, |sample| &mut sample.$counter)),+];

            /// Creates a sample with all counters unset.
            pub fn new(at: TrialTime, node: NodeName, scope: SampleScope) -> NodeSample {
                NodeSample {
                    at,
                    node,
                    scope,
                    $($counter: None,)+
                }
            }
        }
    };
}

/// A counter's column name, getter and mutable accessor.
pub type Counter = (
    &'static str,
    fn(&NodeSample) -> Option<u64>,
    fn(&mut NodeSample) -> &mut Option<u64>,
);

node_sample! {
    /// CPU time used, in nanoseconds.
    cpu_ns,
    /// Time spent throttled by the CPU quota, in nanoseconds.
    throttled_ns,
    /// Quota periods with runnable tasks.
    periods,
    /// Quota periods in which tasks were throttled.
    throttled_periods,
    /// Memory in use now, in bytes.
    memory_bytes,
    /// Page faults that had to read from disk.
    major_faults,
    /// Bytes read from disk.
    disk_read_bytes,
    /// Bytes written to disk.
    disk_write_bytes,
    /// Bytes received from the network.
    net_rx_bytes,
    /// Bytes sent to the network.
    net_tx_bytes,
    /// Time in which some task waited for a CPU, in microseconds.
    pressure_cpu_us,
    /// Time in which some task waited for a disk, in microseconds.
    pressure_io_us,
    /// Time in which some task waited for memory, in microseconds.
    pressure_memory_us,
    /// CPU time used by the node's whole machine, in nanoseconds.
    machine_cpu_ns,
    /// CPU time that the machine wanted and its hypervisor gave to others, in nanoseconds.
    machine_steal_ns,
    /// Bytes read from and written to disks by the node's whole machine.
    machine_disk_bytes,
    /// CPU time used by anybody on the CPUs that the node is pinned to, in nanoseconds.
    pinned_cpu_ns,
    /// The part of that time that went to interrupts, in nanoseconds.
    pinned_interrupt_ns,
    /// CPU time that the hypervisor took from those CPUs, in nanoseconds.
    pinned_steal_ns,
}
