//! The longest outage of each phase, timed by the moments of single answers instead of by whole slots.

use std::collections::BTreeMap;
use std::ops::Range;

use records::AnswerTimes;
use vocab::ids::Phase;

use super::{Series, TimeSlot, Timeline};
use crate::scale::MIN_DUE_REQUESTS;

/// An outage that has lasted for this many seconds when its phase ends may go on for ever.
const MIN_OPEN_SECONDS: f64 = 1.0;

/// The limits between which the longest outage of a phase lies, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct LongestOutage {
    /// The longest outage that was seen.
    pub(crate) seen: f64,
    /// The longest outage that the records cannot rule out.
    pub(crate) possible: f64,
}

impl LongestOutage {
    pub(crate) fn by_phase(timeline: &Timeline) -> BTreeMap<Phase, LongestOutage> {
        let mut found = BTreeMap::<_, LongestOutage>::new();
        for series in &timeline.kinds {
            for rows in series.slots.chunk_by(|row, next| row.phase == next.phase) {
                let longest = found.entry(rows[0].phase).or_default();
                longest.add(timeline, series, rows);
            }
        }
        found
    }

    /// Adds the slots of one kind of operation in the phase.
    fn add(&mut self, timeline: &Timeline, series: &Series, rows: &[TimeSlot]) {
        let span = |row: &TimeSlot| (row.start.seconds(), row.end().seconds());
        let (begin, end) = (span(&rows[0]).0, span(&rows[rows.len() - 1]).1);
        // A gap of this length occurs by chance, because no request happens to be due.
        let idle = MIN_DUE_REQUESTS / series.normal.rps;
        let unnoticed = idle.max(AnswerTimes::MIN_GAP.as_secs_f64());
        let mut note = |gap: Range<f64>, possible: f64| {
            let with_clients = between_checks(series, gap)
                .flat_map(|part| timeline.lost.remainder(part))
                .map(|part| part.end - part.start);
            let seen = with_clients
                .filter(|length| *length >= idle)
                .fold(0.0, f64::max);
            self.seen = self.seen.max(1e3 * seen);
            self.possible = self.possible.max(1e3 * possible);
        };
        let longest = |gap| {
            let lengths = between_checks(series, gap).map(|part| part.end - part.start);
            lengths.fold(0.0, f64::max)
        };
        // The previous success lies between these two times.
        let (mut earliest, mut latest) = (begin, begin);
        for row in rows.iter().filter(|row| row.ok > 0) {
            let times = row.answered.as_ref();
            let exact = times.map(|times| (times.first().seconds(), times.last().seconds()));
            let (first, last) = exact.unwrap_or(span(row));
            note(
                latest..first,
                longest(earliest..exact.map_or(last, |_| first)),
            );
            // The slot's latencies and errors cannot limit a gap within it, because the requests that the gap holds up may end
            // much later.
            let whole = longest(first..last);
            match times.and_then(AnswerTimes::longest_gap) {
                Some(gap) => {
                    let gap = gap.start.seconds()..gap.end.seconds();
                    let limit = (gap.end - gap.start).max(unnoticed);
                    note(gap, whole.min(limit));
                }
                None => note(first..first, whole),
            }
            (earliest, latest) = (exact.map_or(first, |_| last), last);
        }
        let last_check = series.checks_within(&(latest..end)).last();
        let is_open = end - last_check.unwrap_or(&latest) >= idle.max(MIN_OPEN_SECONDS);
        note(
            latest..end,
            if is_open {
                f64::INFINITY
            } else {
                longest(earliest..end)
            },
        );
    }
}

/// Splits a gap in the answers to the load at each health check that succeeded.
fn between_checks(series: &Series, gap: Range<f64>) -> impl Iterator<Item = Range<f64>> {
    let checks = series.checks_within(&gap).iter().copied();
    let starts = [gap.start].into_iter().chain(checks.clone());
    starts
        .zip(checks.chain([gap.end]))
        .map(|(start, end)| start..end)
}

#[cfg(test)]
mod tests {
    use records::{Interval, OpKind};
    use vocab::time::TrialTime;
    use vocab::units::Span;

    use super::*;

    /// The load's writes are served for 3 s, and then never during a fault of 5 s. Checks succeed in these tenths of a second.
    fn outage(tenths: Range<i64>, kind: OpKind) -> [f64; 2] {
        let at = |tenths| TrialTime::from_nanos(tenths * 100_000_000);
        let slots = Vec::from_iter((0..8).map(|second| {
            let (phase, ok) = if second < 3 {
                (Phase::Baseline, 1000)
            } else {
                (Phase::Fault, 0)
            };
            let empty = Interval::new(phase, at(10 * second), Span::seconds(1), OpKind::Write);
            TimeSlot::of(&Interval { ok, ..empty })
        }));
        let timeline = Timeline::new(slots.clone(), [(OpKind::Write.into(), slots)].into())
            .with_health_checks(&Vec::from_iter(tenths.map(|tenth| (at(tenth), kind))));
        let found = LongestOutage::by_phase(&timeline)[&Phase::Fault];
        [found.seen, found.possible].map(f64::round)
    }

    #[test]
    fn a_record_without_gaps_cannot_rule_out_an_outage_between_its_first_and_last_success() {
        let at = |ms: i64| TrialTime::from_nanos(ms * 1_000_000);
        let outage = |gap: Option<Range<TrialTime>>| {
            let slot = |phase, start, gap| {
                TimeSlot::of(&Interval {
                    ok: 100,
                    answered: Some(AnswerTimes::stored(at(start)..at(start + 990), gap)),
                    ..Interval::new(phase, at(start), Span::seconds(1), OpKind::Write)
                })
            };
            let slots = vec![
                slot(Phase::Baseline, 0, None),
                slot(Phase::Fault, 1000, gap),
            ];
            let timeline = Timeline::new(slots.clone(), [(OpKind::Write.into(), slots)].into());
            let found = LongestOutage::by_phase(&timeline)[&Phase::Fault];
            [found.seen, found.possible].map(f64::round)
        };
        assert_eq!(outage(None), [0.0, 990.0]);
        assert_eq!(outage(Some(at(1100)..at(1700))), [600.0; 2]);
        // Ten requests are due in 100 ms.
        assert_eq!(outage(Some(at(1100)..at(1150))), [0.0, 100.0]);
    }

    #[test]
    fn only_health_checks_of_the_same_kind_that_keep_succeeding_end_an_outage() {
        assert_eq!(outage(46..80, OpKind::Write), [1600.0; 2]);
        assert_eq!(outage(46..80, OpKind::Read), [5000.0, f64::INFINITY]);
        assert_eq!(outage(46..47, OpKind::Write), [3400.0, f64::INFINITY]);
        assert_eq!(outage(80..90, OpKind::Write), [5000.0, f64::INFINITY]);
    }
}
