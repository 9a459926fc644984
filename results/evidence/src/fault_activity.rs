//! Selects the intervals of a phase in which its faults were in the planned state. A fault may take effect late, be
//! cleared late, or be intermittent.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use records::{EventKind, TrialEvent, TrialRecord, tolerated_overhang};
use vocab::ids::{NodeName, Phase};
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::rule::Rule;
use crate::timeline::{TimeSlot, seconds, served};

/// The times at which a trial's faults were active: at least one had taken effect, and no other was still being injected.
#[derive(Debug, Clone, Default)]
pub(crate) struct FaultActivity {
    /// The time ranges, which are sorted and disjoint.
    pub(crate) spans: Vec<(TrialTime, TrialTime)>,
}

fn rps(slots: &[&TimeSlot]) -> f64 {
    served(slots) / seconds(slots)
}

impl FaultActivity {
    /// With `node`, only the faults on that node count.
    pub(crate) fn of(events: &[TrialEvent], node: Option<&NodeName>) -> FaultActivity {
        use EventKind::FaultCleared;
        use EventKind::FaultCommanded;
        use EventKind::FaultEffective;
        let mut events: Vec<&TrialEvent> = events
            .iter()
            .filter(|event| matches!(event.kind, FaultCommanded | FaultEffective | FaultCleared))
            .filter(|event| node.is_none() || event.node.as_ref() == node)
            .collect();
        events.sort_by_key(|event| event.at);
        let mut found = FaultActivity::default();
        let mut effective = BTreeMap::new();
        let mut since = None;
        for event in events {
            let fault = (&event.fault, &event.node);
            if event.kind == FaultCleared {
                effective.remove(&fault);
            } else {
                effective.insert(fault, event.kind == FaultEffective);
            }
            let all = !effective.is_empty() && effective.values().all(|effective| *effective);
            match since {
                None if all => since = Some(event.at),
                Some(start) if !all => {
                    found.spans.push((start, event.at));
                    since = None;
                }
                _ => {}
            }
        }
        let never_cleared = since.map(|start| (start, TrialTime::from_nanos(i64::MAX)));
        found.spans.extend(never_cleared);
        found
    }

    /// Whether the faults were active (if `faulty`) or inactive for nearly all of an interval. This is always true in a
    /// trial without faults.
    pub(crate) fn shows(&self, start: TrialTime, length: Span, faulty: bool) -> bool {
        let in_force = self.in_force(start, length);
        let overhang = if faulty {
            length.duration().saturating_sub(in_force)
        } else {
            in_force
        };
        self.spans.is_empty() || overhang <= tolerated_overhang(length.duration())
    }

    /// For how much of an interval the faults were in force.
    pub(crate) fn in_force(&self, start: TrialTime, length: Span) -> Duration {
        let end = start.plus(length);
        let first = self.spans.partition_point(|(_, until)| *until <= start);
        let within = self.spans[first..]
            .iter()
            .take_while(|(from, _)| *from < end);
        let nanos: i64 = within
            .map(|(from, until)| end.min(*until).nanos() - start.max(*from).nanos())
            .sum();
        Duration::from_nanos(u64::try_from(nanos).unwrap_or(0))
    }

    /// Finds the intervals whose successes came largely from the moments without the fault. Under a severe fault, a tenth of a
    /// healthy second can hold most requests of the whole phase, and so set its median.
    fn flattered(&self, all: &[&TimeSlot], healthy_rps: f64) -> Vec<TrialTime> {
        /// The same share as is tolerated of an interval's time.
        const MAX_HEALTHY_SHARE: f64 = 0.25;
        let mean = rps(all);
        let flattered = all.iter().filter(|total| {
            let in_force = self.in_force(total.start, total.length);
            let overhang = total.length.duration().saturating_sub(in_force);
            // Leaving out failures, or an interval that is worse than the others, would hide a harm.
            total.failed() == 0
                && total.ok as f64 > mean * total.length.as_secs_f64()
                && healthy_rps * overhang.as_secs_f64() > MAX_HEALTHY_SHARE * total.ok as f64
                && !self.spans.is_empty()
        });
        flattered.map(|total| total.start).collect()
    }

    /// Merges intermittent faults into one span from the first to the last, for faults that switch too fast for any
    /// interval to show them.
    fn without_gaps(&self, start: TrialTime, end: TrialTime) -> Option<FaultActivity> {
        let within = |(from, until): &&(TrialTime, TrialTime)| *from < end && start < *until;
        let spans: Vec<_> = self.spans.iter().filter(within).collect();
        match spans[..] {
            [first, .., last] => Some(FaultActivity {
                spans: vec![(first.0, last.1)],
            }),
            _ => None,
        }
    }
}

/// The intervals from which the statistics of each phase are computed.
#[derive(Debug, Clone, Default)]
pub(crate) struct CountedIntervals {
    /// The starts of the slots that do not count, with the rule that leaves each out.
    pub(crate) left_out: BTreeMap<TrialTime, Rule>,
    faulty: BTreeSet<Phase>,
    incomparable: BTreeSet<Phase>,
    missed: Option<Phase>,
}

impl CountedIntervals {
    pub(crate) fn of(
        record: &TrialRecord,
        rows: &[TimeSlot],
        fault_activity: &FaultActivity,
    ) -> CountedIntervals {
        let mut counted = CountedIntervals::default();
        let healthy_rps = rps(&Vec::from_iter(
            rows.iter().filter(|row| row.phase == Phase::Baseline),
        ));
        for phase in Phase::ALL {
            let rows = || rows.iter().filter(|row| row.phase == phase);
            let start = rows().map(|row| row.start).min();
            let end = rows().map(|row| row.start.plus(row.length)).max();
            let Some((start, end)) = start.zip(end) else {
                continue;
            };
            // The intervals of a load program begin with its lines, which need not be in step with the phases.
            let planned = record.setup.phases.iter().find(|span| span.phase == phase);
            let (start, end) = planned.map_or((start, end), |span| (span.start, span.end()));
            let faulty = record.fault_phases.contains(&phase);
            let overlaps = |(from, until): &(TrialTime, TrialTime)| *from < end && start < *until;
            if faulty && !fault_activity.spans.iter().any(overlaps) {
                counted.missed.get_or_insert(phase);
            }
            if faulty {
                counted.faulty.insert(phase);
            }
            let shown_by = |fault_activity: &FaultActivity| {
                rows().any(|row| fault_activity.shows(row.start, row.length, faulty))
            };
            let without_gaps = fault_activity.without_gaps(start, end);
            let without_gaps = without_gaps.filter(|_| faulty && !shown_by(fault_activity));
            let fault_activity = without_gaps.as_ref().unwrap_or(fault_activity);
            let (shown, others): (Vec<&TimeSlot>, Vec<_>) =
                rows().partition(|row| fault_activity.shows(row.start, row.length, faulty));
            if shown.is_empty() {
                counted.incomparable.insert(phase);
                continue;
            }
            counted.leave_out(Rule::FaultInForce, others.iter().map(|row| row.start));
            if faulty {
                counted.leave_out(
                    Rule::HealthyMoment,
                    fault_activity.flattered(&shown, healthy_rps),
                );
            }
        }
        counted
    }

    fn leave_out(&mut self, rule: Rule, starts: impl IntoIterator<Item = TrialTime>) {
        if rule.applies() {
            self.left_out
                .extend(starts.into_iter().map(|start| (start, rule)));
        }
    }

    /// Returns the first phase in which the planned faults were never active.
    pub(crate) fn missed_phase(&self) -> Option<Phase> {
        self.missed
    }

    /// Whether faults were planned for a phase.
    pub(crate) fn faulty(&self, phase: Phase) -> bool {
        self.faulty.contains(&phase)
    }

    /// Whether any interval of a phase had the faults in their planned state. If none had, all intervals are counted.
    pub(crate) fn comparable(&self, phase: Phase) -> bool {
        !self.incomparable.contains(&phase)
    }
}

#[cfg(test)]
mod tests {
    use vocab::time::Wall;

    use super::*;

    fn seconds(seconds: f64) -> TrialTime {
        TrialTime::from_nanos((seconds * 1e9) as i64)
    }

    fn fault_activity(events: &[(f64, EventKind, &str)]) -> FaultActivity {
        let event = |(at, kind, fault): &(f64, EventKind, &str)| {
            let event = TrialEvent::new(seconds(*at), Wall::from_unix_nanos(0), *kind);
            event.on("s2".parse().unwrap()).of(fault.parse().unwrap())
        };
        FaultActivity::of(&events.iter().map(event).collect::<Vec<_>>(), None)
    }

    #[test]
    fn faults_are_active_only_after_all_have_taken_effect() {
        use EventKind::FaultCleared;
        use EventKind::FaultCommanded;
        use EventKind::FaultEffective;
        let found = fault_activity(&[
            (6.0, FaultCommanded, "a"),
            (6.0, FaultCommanded, "b"),
            (6.1, FaultEffective, "a"),
            (8.5, FaultEffective, "b"),
            (12.0, FaultCleared, "a"),
            (12.1, FaultCleared, "b"),
            // This fault is injected again, and never cleared.
            (14.0, FaultCommanded, "a"),
            (14.2, FaultEffective, "a"),
        ]);
        let end = TrialTime::from_nanos(i64::MAX);
        let spans = [(seconds(8.5), seconds(12.1)), (seconds(14.2), end)];
        assert_eq!(found.spans, spans);
        let second = Span::seconds(1);
        let shown = |faulty| -> Vec<i64> {
            let shows = |at: &i64| found.shows(seconds(*at as f64), second, faulty);
            (6..16).filter(shows).collect()
        };
        assert_eq!(shown(true), [9, 10, 11, 14, 15]);
        assert_eq!(shown(false), [6, 7, 12, 13]);
    }
}
