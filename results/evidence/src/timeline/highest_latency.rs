//! The latency of the slowest request of a phase.

use records::Stretches;
use vocab::ids::Phase;

use super::{TimeSlot, Timeline, Worst, between};

impl Timeline {
    /// A request that failed is infinitely slow, and one that was still waiting may be. The slots that do not count are included,
    /// because the request that meets the start of a fault is often the slowest.
    pub(crate) fn highest_latency(&self, phase: Phase) -> Worst {
        let slots = || {
            self.kinds
                .iter()
                .chain(&self.rare)
                .flat_map(|kind| &kind.slots)
        };
        // A request waited for as long as the load stood still, even if its answer was not counted any more.
        let standstill = self.standstill(phase);
        let mut worst = Worst {
            seen: (standstill.seen - 2e3 * Stretches::MIN_GAP.as_secs_f64()).max(0.0),
            possible: if standstill.possible.is_finite() {
                0.0
            } else {
                f64::INFINITY
            },
        };
        let mut note = |ms: f64, is_sure: bool| {
            worst.possible = worst.possible.max(ms);
            worst.seen = worst.seen.max(if is_sure { ms } else { 0.0 });
        };
        for slot in slots().filter(|slot| slot.phase == phase) {
            let (waiting, waited) = slot.unanswered;
            note(slot.max_ms.unwrap_or(0.0).max(waited), true);
            if slot.failed() > 0 {
                note(f64::INFINITY, slot.failed() > waiting);
            }
        }
        // A request that began under the fault counts for it, whenever it ended.
        let fault = slots().filter(|slot| slot.phase == phase && phase == Phase::Fault);
        if let Some(end) = fault.map(TimeSlot::end).max() {
            for slot in slots().filter(|slot| slot.start >= end) {
                let [earliest, latest] =
                    [slot.start, slot.end()].map(|at| 1e3 * between(end, at).as_secs_f64());
                let timeout = self.timeout.filter(|_| slot.given_up > slot.unanswered.0);
                let given_up = timeout.map(|timeout| (1e3 * timeout.as_secs_f64(), f64::INFINITY));
                for (took, value) in slot.max_ms.map(|ms| (ms, ms)).into_iter().chain(given_up) {
                    if took > earliest {
                        note(value, took >= latest);
                    }
                }
            }
        }
        worst.possible = worst.possible.max(worst.seen);
        worst
    }
}

#[cfg(test)]
mod tests {
    use records::{Interval, OpKind};
    use vocab::time::TrialTime;
    use vocab::units::Span;

    use super::*;

    #[test]
    fn the_highest_latency_includes_the_seconds_that_do_not_count() {
        let slot = |phase, second: i64, max_ms| {
            let start = TrialTime::from_nanos(second * 1_000_000_000);
            let empty = Interval::new(phase, start, Span::seconds(1), OpKind::Write);
            TimeSlot {
                max_ms: Some(max_ms),
                left_out: (second == 1).then_some(crate::rule::Rule::FaultInForce),
                ..TimeSlot::of(&Interval { ok: 100, ..empty })
            }
        };
        let highest = |slots: &[TimeSlot]| {
            let kinds = [(OpKind::Write.into(), slots.to_vec())];
            Timeline::new(slots.to_vec(), kinds.into())
                .highest_latency(Phase::Fault)
                .seen
                .to_string()
        };
        let mut slots = [
            slot(Phase::Baseline, 0, 900.0),
            slot(Phase::Fault, 1, 300.0),
            slot(Phase::Fault, 2, 5.0),
        ];
        assert_eq!(highest(&slots), "300");
        slots[1].errors = Some(1);
        assert_eq!(highest(&slots), "inf");
    }
}
