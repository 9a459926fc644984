//! Uses a machine's counters to find the times at which other work disturbed its nodes.

use std::collections::BTreeSet;

use records::NodeSample;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::InterferenceSource;
use crate::counters::{Counter, CounterSeries, TimeRange};
use crate::node_cpus::NodeCpus;

/// The CPU utilisation at which a node's CPUs count as saturated. Below it, other programs can use CPU time that the nodes
/// leave idle.
const SATURATION: f64 = 0.9;

/// The minimum share of saturated CPUs that other programs must use. The kernel's own work for the nodes stays below it.
const MIN_OTHERS_CPU: f64 = 0.2;

/// The minimum share of a node's CPU time that the hypervisor must steal. A lower share would mark more trials on
/// virtual machines as disturbed, for losses within the usual tolerances.
const MIN_STEAL: f64 = 0.05;

/// The minimum share of the time that a node must wait for a disk. The traffic of other programs does little harm to a node
/// that hardly waits.
const MIN_IO_WAIT: f64 = 0.2;

/// The minimum disk traffic of other programs, in bytes per second and as a multiple of the nodes' own traffic. File
/// system journals amplify the nodes' writes.
const MIN_OTHERS_BYTES: f64 = 8e6;
const MIN_OTHERS_FACTOR: f64 = 8.0;

/// The time for which the kernel may delay writing a program's data to disk.
const WRITEBACK_DELAY: Span = Span::seconds(35);

/// If a node reads back this many pages a second, its own swapping keeps the disk busy.
const SWAPPING_FAULTS: f64 = 100.0;

/// Returns the bytes read and written, which are zero for a node without a disk, such as the hub.
fn disk_bytes(sample: &NodeSample) -> Option<u64> {
    Some(sample.disk_read_bytes.unwrap_or(0) + sample.disk_write_bytes.unwrap_or(0))
}

/// The CPUs that a node is pinned to, if any, and its samples.
type SampledNode<'a> = (&'a [u32], CounterSeries<'a>);

/// Returns the intervals between samples in which the nodes of one machine were disturbed.
pub(super) fn disturbances(
    nodes: &[SampledNode<'_>],
    cpus: f64,
) -> Vec<(InterferenceSource, TimeRange)> {
    let nodes = Vec::from_iter(nodes.iter().filter(|(_, samples)| !samples.0.is_empty()));
    let sets = BTreeSet::from_iter(nodes.iter().map(|(pinned, _)| *pinned));
    let mut found = Vec::from_iter(sets.iter().flat_map(|set| on_cpus(set, &nodes, cpus)));
    found.extend(on_disk(&Vec::from_iter(
        nodes.iter().map(|(_, samples)| samples),
    )));
    found.sort_by_key(|(_, moment)| *moment);
    found
}

/// Finds the disturbances of the nodes that are pinned to `set`, or not at all if that is empty.
fn on_cpus(
    set: &[u32],
    nodes: &[&SampledNode<'_>],
    of_machine: f64,
) -> Vec<(InterferenceSource, TimeRange)> {
    let on_set = nodes.iter().filter(|(pinned, _)| *pinned == set);
    let samples = on_set
        .map(|(_, samples)| &samples.0)
        .max_by_key(|all| all.len());
    let pinned = (!set.is_empty()).then_some(set.len() as f64);
    let mut found = Vec::new();
    for two in samples.into_iter().flat_map(|all| all.windows(2)) {
        let moment = (two[0].at, two[1].at);
        let Some(load) = (NodeCpus { of_machine, pinned }).load(two[0], two[1]) else {
            continue;
        };
        if load.stolen_share >= MIN_STEAL {
            found.push((InterferenceSource::Hypervisor, moment));
        }
        let may_run_here = |pinned: &[u32]| {
            load.capacity >= of_machine
                || pinned.is_empty()
                || pinned.iter().any(|cpu| set.contains(cpu))
        };
        let own = nodes.iter().filter(|(pinned, _)| may_run_here(pinned));
        let own: Option<f64> = own
            .map(|(_, samples)| samples.grown(moment, |sample| sample.cpu_ns))
            .sum();
        let own = own.map(|nanos| nanos / (moment.1.nanos() - moment.0.nanos()) as f64);
        if let Some(own) = own
            && load.busy / load.capacity >= SATURATION
            && (load.busy - load.interrupts - own) / load.capacity >= MIN_OTHERS_CPU
        {
            found.push((InterferenceSource::Cpu, moment));
        }
    }
    found
}

fn on_disk(nodes: &[&CounterSeries<'_>]) -> Vec<(InterferenceSource, TimeRange)> {
    let Some(first) = nodes.iter().max_by_key(|node| node.0.len()) else {
        return Vec::new();
    };
    let mut others_disk = OthersDiskTraffic::default();
    let mut found = Vec::new();
    for two in first.0.windows(2) {
        let moment = (two[0].at, two[1].at);
        let seconds = (moment.1.nanos() - moment.0.nanos()) as f64 / 1e9;
        if seconds <= 0.0 {
            continue;
        }
        let all = |counter: Counter| {
            let each = nodes.iter().map(|node| node.grown(moment, counter));
            each.sum::<Option<f64>>()
        };
        let most = |counter: Counter| {
            let each = nodes.iter().filter_map(|node| node.grown(moment, counter));
            each.fold(0.0, f64::max) / seconds
        };
        let machine = |counter: Counter| first.grown(moment, counter);
        if let (Some(moved), Some(own)) =
            (machine(|sample| sample.machine_disk_bytes), all(disk_bytes))
        {
            let others = others_disk.grown(moment.1, moved - own) / seconds;
            if others >= MIN_OTHERS_BYTES.max(own / seconds * MIN_OTHERS_FACTOR)
                && most(|sample| sample.pressure_io_us) / 1e6 >= MIN_IO_WAIT
                && most(|sample| sample.major_faults) < SWAPPING_FAULTS
            {
                found.push((InterferenceSource::Disk, moment));
            }
        }
    }
    found
}

/// Tracks the disk traffic of other programs. A node's writes can reach the disk half a minute later, so only growth
/// beyond the largest total within that time is attributed to other programs.
#[derive(Default)]
struct OthersDiskTraffic {
    total: f64,
    /// Earlier totals, each larger than all that follow it.
    earlier: Vec<(TrialTime, f64)>,
}

impl OthersDiskTraffic {
    fn grown(&mut self, at: TrialTime, difference: f64) -> f64 {
        let before = self.total;
        self.total += difference;
        while self
            .earlier
            .last()
            .is_some_and(|(_, total)| *total <= before)
        {
            self.earlier.pop();
        }
        self.earlier.push((at, before));
        let old = |(when, _): &(TrialTime, f64)| when.plus(WRITEBACK_DELAY) < at;
        let old = self.earlier.iter().take_while(|entry| old(entry)).count();
        self.earlier.drain(..old);
        let largest = self.earlier.first().map_or(before, |(_, total)| *total);
        (self.total - largest).max(0.0)
    }
}

#[cfg(test)]
mod tests {
    use records::SampleScope;

    use super::*;

    fn seconds(seconds: f64) -> TrialTime {
        TrialTime::from_nanos((seconds * 1e9) as i64)
    }

    /// The resource usage of a node and of its machine in one second.
    #[derive(Default, Clone, Copy)]
    struct Second {
        cpu: f64,
        machine_cpu: f64,
        stolen: f64,
        disk: f64,
        machine_disk: f64,
        waits: f64,
        swaps: u64,
    }

    fn samples(name: &str, of: &[Second]) -> Vec<NodeSample> {
        let mut sample = NodeSample::new(seconds(0.0), name.parse().unwrap(), SampleScope::Node);
        let mut all = Second::default();
        let mut samples = Vec::new();
        for number in 0..=of.len() {
            sample.at = seconds(number as f64);
            let count = |value: f64| Some(value as u64);
            sample.cpu_ns = count(all.cpu * 1e9);
            sample.machine_cpu_ns = count(all.machine_cpu * 1e9);
            sample.machine_steal_ns = count(all.stolen * 1e9);
            sample.disk_read_bytes = Some(0);
            sample.disk_write_bytes = count(all.disk * 1e6);
            sample.machine_disk_bytes = count(all.machine_disk * 1e6);
            sample.pressure_io_us = count(all.waits * 1e6);
            sample.major_faults = Some(all.swaps);
            samples.push(sample.clone());
            if let Some(next) = of.get(number) {
                all.cpu += next.cpu;
                all.machine_cpu += next.machine_cpu;
                all.stolen += next.stolen;
                all.disk += next.disk;
                all.machine_disk += next.machine_disk;
                all.waits += next.waits;
                all.swaps += next.swaps;
            }
        }
        samples
    }

    /// The seconds in which two such nodes on a machine of two CPUs were disturbed.
    fn found(of: &[Second]) -> Vec<(InterferenceSource, i64)> {
        // A hub has no disk, or was not sampled at all.
        let idle = |second: &Second| Second {
            cpu: 0.0,
            disk: 0.0,
            waits: 0.0,
            swaps: 0,
            ..*second
        };
        let mut hub = samples("hub", &of.iter().map(idle).collect::<Vec<_>>());
        for sample in &mut hub {
            (sample.disk_read_bytes, sample.disk_write_bytes) = (None, None);
        }
        let samples = [samples("s1", of), samples("s2", of), hub, Vec::new()];
        let nodes = samples
            .each_ref()
            .map(|samples| (&[][..], CounterSeries(samples.iter().collect())));
        let found = disturbances(&nodes, 2.0).into_iter();
        found
            .map(|(by, (start, _))| (by, start.nanos() / 1_000_000_000))
            .collect()
    }

    #[test]
    fn distinguishes_other_programs_from_the_nodes_own_usage() {
        let busy = Second {
            cpu: 0.9,
            machine_cpu: 1.95,
            disk: 20.0,
            machine_disk: 90.0,
            waits: 0.9,
            ..Second::default()
        };
        assert_eq!(found(&[busy; 5]), []);
        let compiled = Second { cpu: 0.5, ..busy };
        let copied = Second {
            machine_disk: 600.0,
            ..busy
        };
        let stolen = Second {
            stolen: 0.2,
            ..busy
        };
        assert_eq!(
            found(&[busy, compiled, copied, stolen, busy]),
            [
                (InterferenceSource::Cpu, 1),
                (InterferenceSource::Disk, 2),
                (InterferenceSource::Hypervisor, 3)
            ]
        );
        // Using spare capacity is not interference.
        let unnoticed = Second {
            cpu: 0.2,
            machine_cpu: 1.5,
            machine_disk: 600.0,
            waits: 0.1,
            ..busy
        };
        assert_eq!(found(&[unnoticed; 3]), []);
    }

    #[test]
    fn another_program_on_the_core_of_a_node_is_found_on_a_large_machine() {
        let found = |cpu, interrupt_share: u64| {
            let second = Second {
                cpu,
                machine_cpu: 1.0,
                ..Second::default()
            };
            let mut pinned = samples("s1", &[second]);
            for sample in &mut pinned {
                sample.pinned_cpu_ns = sample.machine_cpu_ns;
                sample.pinned_interrupt_ns =
                    sample.machine_cpu_ns.map(|all| all / 100 * interrupt_share);
                sample.pinned_steal_ns = Some(0);
            }
            // What a node uses on other CPUs explains nothing.
            let elsewhere = samples("c1", &[Second { cpu: 0.9, ..second }]);
            let nodes = [(&[0][..], &pinned), (&[1], &elsewhere)];
            let nodes = nodes.map(|(cpus, all)| (cpus, CounterSeries(all.iter().collect())));
            Vec::from_iter(disturbances(&nodes, 8.0).into_iter().map(|(by, _)| by))
        };
        assert_eq!(found(0.47, 5), [InterferenceSource::Cpu]);
        assert_eq!(found(0.95, 5), []);
        assert_eq!(found(0.7, 25), []);
    }

    #[test]
    fn delayed_writeback_and_swapping_are_not_interference() {
        let writes = Second {
            disk: 300.0,
            ..Second::default()
        };
        let flushed = Second {
            machine_disk: 600.0,
            waits: 1.0,
            ..Second::default()
        };
        assert_eq!(found(&[writes, flushed]), []);
        assert_eq!(
            found(&[writes, flushed, flushed]),
            [(InterferenceSource::Disk, 2)]
        );
        let swaps = Second {
            swaps: 5_000,
            ..flushed
        };
        assert_eq!(found(&[swaps; 3]), []);
    }

    #[test]
    fn samples_without_machine_counters_show_no_interference() {
        let mut samples = samples(
            "s1",
            &[Second {
                waits: 1.0,
                ..Second::default()
            }; 3],
        );
        for sample in &mut samples {
            sample.machine_cpu_ns = None;
            sample.machine_steal_ns = None;
            sample.machine_disk_bytes = None;
        }
        assert_eq!(
            disturbances(&[(&[], CounterSeries(samples.iter().collect()))], 2.0),
            []
        );
        assert_eq!(disturbances(&[], 2.0), []);
    }
}
