//! The load on the CPUs that a node uses. The idle CPUs of a large machine say nothing about them.

use records::{Environment, NodeEnvironment, NodeSample};

/// An idle CPU is also stolen from whenever it wakes up. Stolen time is therefore compared with at least this many CPUs, if the
/// node may use so many.
const MIN_WANTED_CPUS: f64 = 2.0;

/// The CPUs that a node is pinned to, or otherwise those of its machine.
#[derive(Debug, Clone, Copy)]
pub(crate) struct NodeCpus {
    pub(crate) of_machine: f64,
    pub(crate) pinned: Option<f64>,
}

/// The average use of a node's CPUs between two samples; 1 is one CPU.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CpuLoad {
    /// The number of CPUs that the counters cover.
    pub(crate) capacity: f64,
    pub(crate) busy: f64,
    /// The part of `busy` that is known to have gone to interrupts, which mostly serve the nodes' own packets.
    pub(crate) interrupts: f64,
    /// The share of the CPU time that was wanted, but that the hypervisor gave to other machines.
    pub(crate) stolen_share: f64,
}

impl NodeCpus {
    pub(crate) fn of(node: &NodeEnvironment, environment: &Environment) -> Option<NodeCpus> {
        let mut machines = environment.machines.iter();
        Some(NodeCpus {
            of_machine: machines
                .find(|machine| machine.host == node.host)?
                .cpus
                .into(),
            pinned: (!node.pinned_to.is_empty()).then_some(node.pinned_to.len() as f64),
        })
    }

    pub(crate) fn load(self, first: &NodeSample, last: &NodeSample) -> Option<CpuLoad> {
        let nanos = last.at.nanos() as f64 - first.at.nanos() as f64;
        let used = |counter: fn(&NodeSample) -> Option<u64>| {
            let grown = counter(last)?.checked_sub(counter(first)?)?;
            (nanos > 0.0).then(|| grown as f64 / nanos)
        };
        // Without counters of its own CPUs, a node is judged by its whole machine.
        let (capacity, busy, stolen) = match self.pinned.zip(used(|sample| sample.pinned_cpu_ns)) {
            Some((pinned, busy)) => (pinned, busy, used(|sample| sample.pinned_steal_ns)?),
            None => (
                self.of_machine,
                used(|sample| sample.machine_cpu_ns)?,
                used(|sample| sample.machine_steal_ns)?,
            ),
        };
        let least = self.pinned.unwrap_or(capacity).min(MIN_WANTED_CPUS);
        Some(CpuLoad {
            capacity,
            busy,
            interrupts: used(|sample| sample.pinned_interrupt_ns).unwrap_or_default(),
            stolen_share: stolen / least.max(busy + stolen),
        })
    }
}

#[cfg(test)]
mod tests {
    use records::SampleScope;
    use vocab::time::TrialTime;

    use super::*;

    fn sample(seconds: u64, has_pinned_counters: bool) -> NodeSample {
        let at = TrialTime::from_nanos(seconds as i64 * 1_000_000_000);
        let mut sample = NodeSample::new(at, "s1".parse().unwrap(), SampleScope::Node);
        let counters = (Some(seconds * 650_000_000), Some(seconds * 350_000_000));
        (sample.machine_cpu_ns, sample.machine_steal_ns) = counters;
        if has_pinned_counters {
            (sample.pinned_cpu_ns, sample.pinned_steal_ns) = counters;
            // Others keep a further five CPUs busy, from which nothing is stolen.
            sample.machine_cpu_ns = Some(seconds * 5_650_000_000);
        }
        sample
    }

    #[test]
    fn idle_cpus_do_not_hide_steal() {
        for of_machine in [2.0, 4.0, 8.0, 64.0] {
            let stolen = |pinned, has_counters| {
                let [first, last] = [1, 11].map(|seconds| sample(seconds, has_counters));
                let load = NodeCpus { of_machine, pinned }.load(&first, &last);
                (1000.0 * load.unwrap().stolen_share).round()
            };
            assert_eq!(stolen(Some(1.0), true), 350.0);
            assert_eq!(stolen(Some(1.0), false), 350.0);
            assert_eq!(stolen(None, false), 175.0);
        }
    }
}
