//! Resource usage of a node and its process groups.

use node::cgroup::{CgroupStat, Child, Scope};
use node::procfs::{CpuUsage, MachinePressure, MachineUsage, NetworkSample, ProcessTree};
use records::{NodeSample, SampleScope};
use vocab::ids::NodeName;
use vocab::time::TrialTime;

use super::clock;
use super::process::Processes;
use super::resources::{CountedDisk, DiskBytes, NodeResources};
use super::wire::{ProcessGroup, Sample};

/// The process groups that are sampled separately.
const GROUPS: [(SampleScope, Option<ProcessGroup>, Child); 3] = [
    (
        SampleScope::Server,
        Some(ProcessGroup::Server),
        Child::Server,
    ),
    (
        SampleScope::Client,
        Some(ProcessGroup::Client),
        Child::Client,
    ),
    // These processes are started by faults, not by the controller.
    (SampleScope::Contention, None, Child::Contention),
];

/// Samples the node as a whole and each process group in use.
pub(super) fn sample(
    node: &NodeName,
    resources: Option<&NodeResources>,
    processes: &Processes,
) -> Vec<Sample> {
    let groups = resources.and_then(|resources| resources.groups.as_ref());
    let disk = resources.and_then(|resources| resources.counted);
    let mut samples = Vec::new();
    let mut whole = blank(node, SampleScope::Node);
    for (scope, group, child) in GROUPS {
        let pids = group.map_or(Vec::new(), |group| processes.roots(group));
        let mut usage = blank(node, scope);
        match groups {
            Some(groups) => {
                of_group(&mut usage, groups.stat(Scope::Child(child)));
                let is_counted = child != Child::Contention || !groups.charges_disk_to_server();
                let disk = disk.filter(|_| is_counted);
                let bytes = disk.and_then(|disk| disk.used_by(groups, Scope::Child(child)));
                if let Some(bytes) = bytes {
                    of_disk(&mut usage, bytes);
                } else if usage.disk_write_bytes.is_none() {
                    let mut living = blank(node, scope);
                    of_processes(&mut living, &pids);
                    gain_disk(&mut usage, &living);
                }
            }
            None => {
                of_processes(&mut usage, &pids);
                add(&mut whole, &usage);
            }
        }
        if !pids.is_empty() || usage.cpu_ns.is_some_and(|cpu| cpu > 0) {
            samples.push(usage);
        }
    }
    if let Some(groups) = groups {
        of_group(&mut whole, groups.stat(Scope::Node));
        if let Some(bytes) = disk.and_then(CountedDisk::used) {
            of_disk(&mut whole, bytes);
        } else if whole.disk_write_bytes.is_none() {
            samples.iter().for_each(|part| gain_disk(&mut whole, part));
        }
    }
    if whole.cpu_ns.is_none() {
        // The hub runs no processes for the controller, only the helpers that delay the packets of all nodes.
        of_processes(&mut whole, &[std::process::id().cast_signed()]);
    }
    if let Ok(network) = NetworkSample::here() {
        whole.net_rx_bytes = Some(network.rx_bytes);
        whole.net_tx_bytes = Some(network.tx_bytes);
    }
    of_machine(&mut whole);
    if let Some(pinned) = resources.and_then(|resources| CpuUsage::of(&resources.cpus)) {
        whole.pinned_cpu_ns = Some(pinned.busy_ns);
        whole.pinned_interrupt_ns = Some(pinned.interrupt_ns);
        whole.pinned_steal_ns = Some(pinned.steal_ns);
    }
    samples.push(whole);
    let at = clock::now();
    let sample = |usage: NodeSample| {
        let resources = resources.filter(|_| usage.scope == SampleScope::Node);
        let canary = resources.map_or(Vec::new(), NodeResources::canary_runs);
        let observer = resources.and_then(|resources| resources.observer.as_ref());
        let observed = observer.map_or(Vec::new(), |observer| {
            observer.take(processes.roots(ProcessGroup::Server))
        });
        Sample {
            at,
            usage,
            canary,
            observed,
        }
    };
    samples.into_iter().map(sample).collect()
}

fn blank(node: &NodeName, scope: SampleScope) -> NodeSample {
    NodeSample::new(TrialTime::default(), node.clone(), scope)
}

/// Sums the counters of running processes. Those of exited ones are lost.
fn of_processes(usage: &mut NodeSample, pids: &[i32]) {
    let trees = pids.iter().filter_map(|pid| ProcessTree::under(*pid).ok());
    for process in trees.flat_map(|tree| tree.processes) {
        gain(&mut usage.cpu_ns, Some(process.cpu_ns));
        gain(&mut usage.memory_bytes, Some(process.memory_bytes));
        gain(&mut usage.major_faults, Some(process.major_faults));
        gain(&mut usage.disk_read_bytes, process.disk_read_bytes);
        gain(&mut usage.disk_write_bytes, process.disk_write_bytes);
    }
}

/// Takes the counters of a cgroup, which include exited processes.
fn of_group(usage: &mut NodeSample, stat: CgroupStat) {
    usage.cpu_ns = stat.cpu_ns;
    usage.throttled_ns = stat.throttled_ns;
    usage.periods = stat.periods;
    usage.throttled_periods = stat.throttled_periods;
    usage.memory_bytes = stat.memory_bytes;
    usage.major_faults = stat.major_faults;
    usage.disk_read_bytes = stat.disk_read_bytes;
    usage.disk_write_bytes = stat.disk_write_bytes;
    usage.pressure_cpu_us = stat.pressure_cpu_us;
    usage.pressure_io_us = stat.pressure_io_us;
    usage.pressure_memory_us = stat.pressure_memory_us;
}

fn of_disk(usage: &mut NodeSample, bytes: DiskBytes) {
    usage.disk_read_bytes = Some(bytes.read);
    usage.disk_write_bytes = Some(bytes.written);
}

/// Adds the usage of the whole machine, which shows whether something else ran on it. Where a cgroup has no pressure
/// counters, those of the machine are taken.
fn of_machine(usage: &mut NodeSample) {
    let everybody = MachineUsage::read();
    usage.machine_cpu_ns = everybody.cpu_ns;
    usage.machine_steal_ns = everybody.steal_ns;
    usage.machine_disk_bytes = everybody.disk_bytes;
    let machine = MachinePressure::read();
    for (counter, waited) in [
        (&mut usage.pressure_cpu_us, machine.cpu_us),
        (&mut usage.pressure_io_us, machine.io_us),
        (&mut usage.pressure_memory_us, machine.memory_us),
    ] {
        *counter = counter.or(waited);
    }
}

fn add(whole: &mut NodeSample, part: &NodeSample) {
    gain(&mut whole.cpu_ns, part.cpu_ns);
    gain(&mut whole.memory_bytes, part.memory_bytes);
    gain(&mut whole.major_faults, part.major_faults);
    gain_disk(whole, part);
}

fn gain_disk(whole: &mut NodeSample, part: &NodeSample) {
    gain(&mut whole.disk_read_bytes, part.disk_read_bytes);
    gain(&mut whole.disk_write_bytes, part.disk_write_bytes);
}

/// Adds `more` to `counter`, unless `more` is unknown.
fn gain(counter: &mut Option<u64>, more: Option<u64>) {
    if let Some(more) = more {
        *counter = Some(counter.unwrap_or_default() + more);
    }
}
