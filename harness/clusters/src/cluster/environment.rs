//! Describes nodes and their machines for `environment.json`.

use faults::LatencyNeeds;
use faults::spec::DelayedBy;
use node::facts::Facts;
use records::{Machine, NodeEnvironment};

use super::node::Node;
use crate::agent::wire::{Budget, DataLocation, Layer, NodeRequirements, Prepared};

/// Describes a machine from the facts that it reported.
pub fn machine(facts: Facts) -> Machine {
    Machine {
        host: facts.hostname,
        kernel: format!("Linux {} {}", facts.kernel, facts.arch),
        system: facts.system,
        processor: facts.processor,
        cpus: facts.cpus,
        memory_bytes: facts.memory.0,
        cgroups: facts.cgroups.to_string(),
        congestion_control: facts.congestion_control,
    }
}

/// Describes a node with its requested and actual resources.
pub(super) fn node(
    node: &Node,
    host: String,
    wished: NodeRequirements,
    prepared: &Prepared,
) -> NodeEnvironment {
    let period = wished.period();
    let below = prepared
        .file_system
        .as_deref()
        .unwrap_or("the machine's disk");
    let disk = match &prepared.disk {
        DataLocation::Own(size) => {
            let with = if prepared.is_disk_buffered {
                "without"
            } else {
                "with"
            };
            format!(
                "own disk of {size}: ext4 on a loop device {with} direct I/O, stored on {below}"
            )
        }
        DataLocation::Device(format) => {
            format!("{}, formatted for the run: ext4", format.device.display())
        }
        DataLocation::Shared => format!("a directory on {below}"),
    };
    NodeEnvironment {
        node: node.name().clone(),
        purpose: node.kind().to_string(),
        host,
        address: node.address().to_string(),
        budget: match prepared.budget {
            Budget::Limited(cpus) => Some(format!("{cpus} in periods of {period}")),
            Budget::Unlimited | Budget::NoGroups => None,
        },
        pinned_to: wished.cpus,
        disk_budget: prepared.disk_budget.map(|budget| budget.to_string()),
        machine: (!wished.machine.is_empty()).then(|| wished.machine.to_string()),
        disk: match prepared.layer {
            Layer::Latency(LatencyNeeds {
                by: DelayedBy::DmDelay,
                ..
            }) => format!("{disk}, over dm-delay for disk.latency"),
            Layer::Latency(_) => format!("{disk}, under a FUSE layer for disk.latency"),
            Layer::None => disk,
        },
        clock: None,
    }
}
