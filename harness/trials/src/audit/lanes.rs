//! Decides how many light trials run side by side.

use std::cmp::Reverse;
use std::num::NonZeroU8;

use node::cpus::HostCpus;
use node::procfs::MachineMemory;
use results::stats::MedianRange;

use super::evidence::{Evidence, Observation};

/// The trials may fill the machine to this share on average. The rest absorbs their bursts.
const MAX_UTILISATION: f64 = 0.85;
/// All clusters share one disk, and each reserves space on it.
const MAX_LANES: usize = 8;
/// A fault may let the members grow to this multiple of their memory.
const MEMORY_RESERVE: u64 = 3;
/// The cost of a trial is estimated from this many, because some have a heavy load, and others serve nothing.
const RECENT_TRIALS: usize = 9;

/// The room for clusters.
#[derive(Debug, Clone, Copy)]
pub(super) enum Lanes {
    Fixed(NonZeroU8),
    /// As many as fit into what is idle of these CPUs, and into these bytes.
    Fitting {
        cpus: f64,
        memory: u64,
    },
}

impl Lanes {
    pub(super) fn of_this_machine() -> Lanes {
        Lanes::Fitting {
            cpus: HostCpus::detect().capacity(),
            memory: MachineMemory::read().map_or(0, |memory| memory.available.0),
        }
    }

    /// The number of trials that fit, given the memory of the `healthy` one and how busy the latest ones kept the machine.
    pub(super) fn count(self, healthy: Option<&Observation>, evidence: &Evidence) -> usize {
        let (cpus, memory, each) = match (self, healthy.and_then(|trial| trial.footprint)) {
            (Lanes::Fixed(count), _) => return count.get().into(),
            (Lanes::Fitting { cpus, memory }, Some(each)) => (cpus, memory, each),
            (_, None) => return 1,
        };
        let mut latest = Vec::from_iter(evidence.executed());
        latest.sort_by_key(|trial| Reverse(trial.time.end));
        // Other work counts as the trials' own. The estimate thus starts low, and rises from batch to batch until the machine is full.
        let costs = latest.iter().filter_map(|trial| {
            Some(trial.footprint?.busy_cpus / evidence.concurrency(trial) as f64)
        });
        let cost = MedianRange::of(costs.take(RECENT_TRIALS)).map_or(cpus, |all| all.median);
        let by_cpu = MAX_UTILISATION * cpus / cost;
        let by_memory = memory / (MEMORY_RESERVE * each.memory).max(1);
        (by_cpu as usize)
            .min(by_memory as usize)
            .clamp(1, MAX_LANES)
    }
}
