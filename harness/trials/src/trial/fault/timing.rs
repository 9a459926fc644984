//! When a fault is in force within its phase, with which parameters, and when it is probed.

use std::time::Duration;

use experiment::Phases;
use faults::spec::ActivePeriod;
use faults::{FaultSpec, FaultType};

/// The intervals in which a fault is in force, from the start of its phase; none if the trial has no such phase.
pub(super) fn active_periods(spec: &FaultSpec, phases: &Phases, seed: u64) -> Vec<ActivePeriod> {
    let Some(length) = phases.length(spec.during) else {
        return Vec::new();
    };
    // Each fault of a trial has random times of its own.
    let own = |seed: u64, byte| (seed ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    let seed = spec.name.as_str().bytes().fold(seed, own);
    spec.active_periods(length, seed)
}

/// The interval in which the fault is probed: the middle one of those with full severity.
pub(super) fn proving(active_periods: &[ActivePeriod], full: &FaultType) -> usize {
    let full: Vec<usize> = (0..active_periods.len())
        .filter(|number| active_periods[*number].kind == *full)
        .collect();
    full.get(full.len() / 2).copied().unwrap_or_default()
}

/// Returns how much of its `planned` time must be left when a fault becomes active. Only the seconds with the fault
/// count, so there must be one. A fault that is planned to be brief needs half of its time.
pub(super) fn min_active(planned: Duration) -> Duration {
    (planned / 2).min(Duration::from_secs(1))
}

/// Returns whether an interval begins where the previous one ends, as the steps of a ramp do.
pub(super) fn follows(active_periods: &[ActivePeriod], number: usize) -> bool {
    let before = number
        .checked_sub(1)
        .and_then(|before| active_periods.get(before));
    let now = active_periods.get(number);
    before
        .zip(now)
        .is_some_and(|(before, now)| before.end == now.begin)
}

/// When a fault is probed within an interval: in the middle, or earlier if the answer would come after its end.
pub(super) fn probed_at(active_period: &ActivePeriod) -> Duration {
    let middle = (active_period.begin + active_period.end) / 2;
    let latest = active_period
        .end
        .saturating_sub(active_period.kind.answers_within());
    middle.min(latest).max(active_period.begin)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn active_period(fault: &str, [begin, end]: [u64; 2]) -> ActivePeriod {
        ActivePeriod {
            begin: Duration::from_secs(begin),
            end: Duration::from_secs(end),
            kind: fault.parse().expect("a fault"),
        }
    }

    #[test]
    fn a_probe_begins_early_enough_to_end_with_its_fault() {
        let at = |fault: &str, times| probed_at(&active_period(fault, times)).as_secs_f64();
        assert_eq!(at("cpu.quota=5%", [0, 15]), 7.5);
        assert_eq!(at("net.delay=40ms", [4, 10]), 7.0);
        assert_eq!(at("net.delay=10s", [0, 15]), 4.75);
        assert_eq!(at("disk.latency=10s", [5, 20]), 9.75);
        // The period is too short for any reply, so the probe starts at the injection.
        assert_eq!(at("net.delay=30s", [5, 20]), 5.0);
    }

    #[test]
    fn only_ramp_steps_are_contiguous() {
        let fault = "cpu.quota=5%";
        let times = [[0, 2], [2, 4], [5, 6]];
        let active_periods = times.map(|times| active_period(fault, times));
        let following: Vec<bool> = (0..=3)
            .map(|number| follows(&active_periods, number))
            .collect();
        assert_eq!(following, [false, true, false, false]);
    }
}
