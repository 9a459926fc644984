//! The fault types. Each has its own file, and [`FaultType`] lists them.
//!
//! To add one, write its file with an implementation of [`FaultKind`], and name it here, as a module and in the list below
//! the modules.

#[macro_use]
mod fault_types;

mod catalog_entry;
mod cpu_contention;
mod cpu_quota;
mod disk;
mod disk_contention;
mod disk_iops;
mod disk_latency;
mod disk_stall;
mod disk_throughput;
mod memory_contention;
mod memory_limit;
mod net;
mod net_corrupt;
mod net_delay;
mod net_duplicate;
mod net_loss;
mod net_partition;
mod net_random;
mod net_rate;
mod net_reorder;
mod prelude;
mod process_kill;
mod process_pause;

fault_types! {
    "cpu.quota" => cpu_quota::CpuQuota,
    "cpu.contention" => cpu_contention::CpuContention,
    "memory.limit" => memory_limit::MemoryLimit,
    "memory.contention" => memory_contention::MemoryContention,
    "disk.throughput" => disk_throughput::DiskThroughput,
    "disk.iops" => disk_iops::DiskIops,
    "disk.contention" => disk_contention::DiskContention,
    "disk.latency" => disk_latency::DiskLatency,
    "disk.stall" => disk_stall::DiskStall,
    "net.delay" => net_delay::NetDelay,
    "net.loss" => net_loss::NetLoss,
    "net.reorder" => net_reorder::NetReorder,
    "net.duplicate" => net_duplicate::NetDuplicate,
    "net.corrupt" => net_corrupt::NetCorrupt,
    "net.rate" => net_rate::NetRate,
    "net.partition" => net_partition::NetPartition,
    "process.pause" => process_pause::ProcessPause,
    "process.kill" => process_kill::ProcessKill,
}

use std::sync::LazyLock;

use vocab::problem::Validate;

use self::catalog_entry::parameters;
pub use self::catalog_entry::{CatalogEntry, Parameter};
use self::prelude::*;
pub use crate::disk::latency::DelayedBy;
pub use crate::disk::selection::DelayedOperations;
pub use crate::helpers::disk_writer::WriteSync;
pub use crate::kind::FaultInfo;
pub use crate::net::direction::Direction;

/// Formats a summary as a sentence for the schema.
fn sentence(summary: &str) -> String {
    let (first, rest) = summary.split_at(1);
    format!("{}{rest}.", first.to_uppercase())
}

/// The time allowed for a probe's reply, in addition to the fault's delay.
const BASE_REPLY_TIMEOUT: Duration = Duration::from_millis(250);

impl FaultType {
    /// Returns whether this is a network fault, which can be restricted to some of the packets.
    pub fn is_network_related(&self) -> bool {
        self.name().starts_with("net.")
    }

    /// Whether the fault stops a member altogether, which the others notice only after a timeout. Pauses that come at least once
    /// a second only slow it down.
    pub fn stops_member(&self) -> bool {
        match self {
            FaultType::ProcessPause(pause) => pause
                .period
                .is_none_or(|period| period.duration() > Duration::from_secs(1)),
            FaultType::ProcessKill(_) | FaultType::NetPartition(_) | FaultType::DiskStall(_) => {
                true
            }
            _ => false,
        }
    }

    /// Returns how long a probe may have to wait for a reply that the active fault delays.
    pub fn answers_within(&self) -> Duration {
        let late = self.parameters().delays_answers();
        late.map_or(Duration::ZERO, |late| late + BASE_REPLY_TIMEOUT)
    }

    /// Whether [`Fault::probe_passively`](crate::Fault::probe_passively) can tell early that this fault has nothing to slow.
    pub fn counts_demand(&self) -> bool {
        self.parameters().counts_demand()
    }

    /// The direction of the packets that the fault queues, or `None` if it has no packet queue.
    pub fn queued_direction(&self) -> Option<Direction> {
        Some(self.parameters().packet_fault()?.impairment().direction())
    }

    /// Returns whether the two faults change the same setting, so that a node can have only one of them at a time.
    pub fn excludes(&self, other: &FaultType) -> bool {
        let theirs = other.parameters().mechanism();
        match self.parameters().mechanism() {
            Mechanism::Own => {
                let directions = (self.queued_direction(), other.queued_direction());
                let are_opposite = matches!(
                    directions,
                    (Some(Direction::In), Some(Direction::Out))
                        | (Some(Direction::Out), Some(Direction::In))
                );
                self.name() == other.name() && !are_opposite
            }
            shared => std::mem::discriminant(&shared) == std::mem::discriminant(&theirs),
        }
    }
}

impl fmt::Display for FaultType {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = format!("{} {}", self.name(), self.parameters());
        f.write_str(shown.trim_end())
    }
}

impl Validate for FaultType {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let at = at.key(self.name());
        self.parameters().validate(&at, problems);
    }
}
