use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use records::tolerated_overhang;
use records::{ErrorKind, FailureDetail, Interval, Latency, LatencyFigures, Ops};
use vocab::ids::Phase;
use vocab::time::TrialTime;

use super::status::{Amount, OperationStatus, lines_by_name};
use crate::job::PhaseSegment;
use crate::load::{PlannedInterval, plan_intervals};

/// A line may arrive this much before the end of a planned interval and still close it.
const EARLY_TOLERANCE: Duration = Duration::from_millis(100);

/// Aggregates a program's status lines into intervals.
///
/// Intervals start and end at status lines, because the times of the operations between two lines are unknown. An interval ends
/// after a second or with its phase. An interval that spans two phases belongs to neither.
#[derive(Debug)]
pub(super) struct IntervalBuilder {
    planned: Vec<PlannedInterval>,
    /// The non-empty phases, each with its start and its end.
    phases: Vec<(Phase, Duration, Duration)>,
    /// The start of the current interval, relative to the start of the load.
    begin: Duration,
    /// When the last line came.
    last: Duration,
    /// The current interval's sums, for every kind of operation that has occurred so far.
    open: BTreeMap<Ops, Sum>,
    /// The latest cumulative counts, by the program's operation name and by outcome.
    totals: BTreeMap<(String, IntervalOutcome), f64>,
    covered: BTreeSet<Phase>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum IntervalOutcome {
    Ok,
    Failed,
}

/// The accumulated statuses of one kind of operation.
#[derive(Debug, Default)]
struct Sum {
    ok: f64,
    errors: f64,
    failures: FailureDetail,
    /// The sum of all latencies in milliseconds, if every line has a mean.
    took: Option<f64>,
    latency: LatencyFigures,
    distribution: Latency,
}

impl IntervalBuilder {
    /// Creates a builder for a load whose first status line reported `first`.
    pub(super) fn new(segments: &[PhaseSegment], first: &[OperationStatus]) -> IntervalBuilder {
        let planned = plan_intervals(segments, None);
        let phases = planned.chunk_by(|interval, next| interval.phase == next.phase);
        let phases = phases.map(|all| (all[0].phase, all[0].offset(), all[all.len() - 1].end()));
        let mut interval_builder = IntervalBuilder {
            phases: phases.collect(),
            planned,
            begin: Duration::ZERO,
            last: Duration::ZERO,
            open: BTreeMap::new(),
            totals: BTreeMap::new(),
            covered: BTreeSet::new(),
        };
        interval_builder.add(first, Duration::ZERO);
        interval_builder
            .open
            .values_mut()
            .for_each(|sum| *sum = Sum::default());
        interval_builder
    }

    /// Whether the last phase is over.
    pub(super) fn are_over(&self) -> bool {
        let end = self.planned.last().map(PlannedInterval::end);
        self.last + EARLY_TOLERANCE >= end.unwrap_or_default()
    }

    /// Returns whether lines that arrive at `at` can cover only the warm-up.
    pub(super) fn is_warmup(&self, at: Duration) -> bool {
        let mut phases = self.phases.iter();
        phases.any(|(phase, _, end)| *phase == Phase::Warmup && at + EARLY_TOLERANCE < *end)
    }

    /// The first phase after the warm-up that has no interval and will get none. Without the `period` of future lines, only
    /// phases that are over are judged.
    pub(super) fn uncovered_phase(&self, period: Option<Duration>) -> Option<Phase> {
        let will_be_covered = |phase: Phase, start: Duration, end: Duration| {
            if self.last + EARLY_TOLERANCE >= end {
                return false;
            }
            period.is_none_or(|period| {
                // The first span between lines that can fit in the phase is one of the two around its start.
                let passed = start.saturating_sub(self.last).div_duration_f64(period) as u32;
                let begins = [passed, passed + 1].map(|lines| self.last + period * lines);
                begins
                    .iter()
                    .any(|begin| self.phase_of(*begin, *begin + period) == Some(phase))
            })
        };
        let mut phases = self.phases.iter().copied();
        let uncovered = phases.find(|(phase, start, end)| {
            *phase != Phase::Warmup
                && !self.covered.contains(phase)
                && !will_be_covered(*phase, *start, *end)
        });
        uncovered.map(|(phase, ..)| phase)
    }

    /// Adds a batch of statuses that arrived `at` after the start of the load, and the distributions since the previous batch.
    /// Returns the intervals that the batch completes.
    pub(super) fn take(
        &mut self,
        at: Duration,
        statuses: &[OperationStatus],
        distributions: Vec<(Ops, Latency)>,
    ) -> Vec<Interval> {
        self.add(statuses, at.saturating_sub(self.last));
        for (ops, latency) in distributions {
            if let Some(sum) = self.open.get_mut(&ops) {
                sum.distribution.merge(&latency);
            }
        }
        self.last = at;
        if at + EARLY_TOLERANCE < self.next_end() {
            return Vec::new();
        }
        let begin = std::mem::replace(&mut self.begin, at);
        let phase = self.phase_of(begin, at);
        self.covered.extend(phase);
        let mut ended = Vec::new();
        for (ops, sum) in &mut self.open {
            let sum = std::mem::take(sum);
            ended.extend(phase.map(|phase| {
                let start = TrialTime::from_nanos(begin.as_nanos() as i64);
                sum.into_interval(&Interval::new(phase, start, (at - begin).into(), *ops))
            }));
        }
        ended
    }

    /// Returns the end of the current planned interval.
    fn next_end(&self) -> Duration {
        let over = self
            .planned
            .partition_point(|interval| interval.end() <= self.begin + EARLY_TOLERANCE);
        self.planned
            .get(over)
            .map(PlannedInterval::end)
            .unwrap_or_default()
    }

    /// Returns the phase that contains nearly all of `begin..end`.
    fn phase_of(&self, begin: Duration, end: Duration) -> Option<Phase> {
        let length = end - begin;
        let holds = |(_, from, to): &&(Phase, Duration, Duration)| {
            let inside = end.min(*to).saturating_sub(begin.max(*from));
            length - inside <= tolerated_overhang(length)
        };
        self.phases.iter().find(holds).map(|(phase, ..)| *phase)
    }

    fn add(&mut self, statuses: &[OperationStatus], since_last: Duration) {
        let lines = lines_by_name(statuses);
        for status in statuses {
            // If several lines arrive together, each rate applies to an equal share of the time.
            let seconds = since_last.as_secs_f64() / f64::from(lines[status.name.as_str()]);
            let name = &status.name;
            let ok = self.count(status.ok, (name, IntervalOutcome::Ok), seconds);
            let errors = status
                .errors
                .map(|errors| self.count(errors, (name, IntervalOutcome::Failed), seconds));
            self.open
                .entry(status.ops)
                .or_default()
                .add(ok, errors, status.latency);
        }
    }

    /// Converts `amount` to a count since the previous line.
    fn count(&mut self, amount: Amount, of: (&str, IntervalOutcome), seconds: f64) -> f64 {
        match amount {
            Amount::New(count) => count,
            Amount::Rate(rate) => rate * seconds,
            Amount::Total(total) => {
                let before = self.totals.insert((of.0.to_owned(), of.1), total);
                // A restarted program counts from zero.
                let before = before.filter(|before| *before <= total);
                total - before.unwrap_or(0.0)
            }
        }
    }
}

impl Sum {
    fn add(&mut self, ok: f64, errors: Option<f64>, latency: LatencyFigures) {
        match errors {
            Some(errors) => {
                self.errors += errors;
                self.failures = self.failures.max(FailureDetail::Count);
            }
            None => self.failures = FailureDetail::Nothing,
        }
        if ok <= 0.0 {
            return;
        }
        let took = latency.mean.map(|mean| mean * ok);
        if self.ok <= 0.0 {
            (self.took, self.latency) = (took, latency);
        } else {
            self.took = self.took.zip(took).map(|(sum, took)| sum + took);
            let max = self.latency.max.zip(latency.max);
            self.latency = LatencyFigures {
                max: max.map(|(max, other)| max.max(other)),
                // Percentiles cannot be derived from those of the parts.
                ..LatencyFigures::default()
            };
        }
        self.ok += ok;
    }

    fn into_interval(self, interval: &Interval) -> Interval {
        let errors = self.errors.round() as u64;
        Interval {
            ok: self.ok.round() as u64,
            errors: (errors > 0)
                .then_some((ErrorKind::Unknown, errors))
                .into_iter()
                .collect(),
            // If the latest lines omit this kind of operation, there were none of it.
            failures: self.failures.max(FailureDetail::Count),
            latency: self.distribution,
            figures: LatencyFigures {
                mean: self.took.map(|took| took / self.ok),
                ..self.latency
            },
            ..interval.clone()
        }
    }
}

#[cfg(test)]
mod tests {
    use records::OpKind;
    use vocab::units::Span;

    use super::*;

    fn segments(seconds: &[(Phase, u64)]) -> Vec<PhaseSegment> {
        let segments = seconds.iter().map(|(phase, seconds)| PhaseSegment {
            phase: *phase,
            length: Span::seconds(*seconds),
        });
        segments.collect()
    }

    fn status(ops: impl Into<Ops>, ok: Amount, errors: Option<Amount>) -> OperationStatus {
        OperationStatus {
            name: String::new(),
            ops: ops.into(),
            ok,
            errors,
            latency: LatencyFigures::default(),
        }
    }

    fn rate(rate: f64, mean: f64) -> [OperationStatus; 1] {
        let mut status = status(OpKind::Write, Amount::Rate(rate), None);
        status.latency.mean = Some(mean);
        [status]
    }

    fn millis(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    /// Returns the phase, the start and length in milliseconds, and the successes of each interval.
    fn shown(intervals: &[Interval]) -> Vec<(Phase, i64, u128, u64)> {
        let shown = intervals.iter().map(|interval| {
            let start = interval.start.nanos() / 1_000_000;
            (
                interval.phase,
                start,
                interval.length.duration().as_millis(),
                interval.ok,
            )
        });
        shown.collect()
    }

    #[test]
    fn frequent_lines_are_merged_into_seconds() {
        let segments = segments(&[(Phase::Warmup, 1), (Phase::Baseline, 1)]);
        let mut interval_builder = IntervalBuilder::new(&segments, &rate(7.0, 1.0));
        let mut take = |at, per_second, mean| {
            interval_builder.take(millis(at), &rate(per_second, mean), Vec::new())
        };
        assert_eq!(take(250, 100.0, 1.0), []);
        assert_eq!(take(500, 300.0, 2.0), []);
        assert_eq!(take(750, 0.0, f64::NAN), []);
        // A slightly early line closes the interval.
        let first = take(990, 0.0, f64::NAN);
        assert_eq!(shown(&first), [(Phase::Warmup, 0, 990, 100)]);
        assert_eq!(
            (first[0].figures.mean, first[0].figures.p99),
            (Some(1.75), None)
        );
        assert_eq!(first[0].failures, FailureDetail::Nothing);
        // A slightly late line closes it too.
        let second = take(2040, 1000.0, 3.0);
        assert_eq!(shown(&second), [(Phase::Baseline, 990, 1050, 1050)]);
        assert!(interval_builder.are_over());
        assert_eq!(interval_builder.uncovered_phase(None), None);
    }

    #[test]
    fn tracks_totals_and_reports_every_kind_of_operation() {
        let segments = segments(&[(Phase::Baseline, 3)]);
        let total = |ok, errors| {
            let errors = Some(Amount::Total(errors));
            [status(OpKind::Read, Amount::Total(ok), errors)]
        };
        let mut interval_builder = IntervalBuilder::new(&segments, &total(500.0, 2.0));
        let first = interval_builder.take(millis(1000), &total(800.0, 2.0), Vec::new());
        assert_eq!((first[0].ok, first[0].known_errors()), (300, Some(0)));
        assert_eq!(first[0].known_late(), None);
        let second = interval_builder.take(millis(2000), &total(800.0, 9.0), Vec::new());
        assert_eq!((second[0].ok, second[0].known_errors()), (0, Some(7)));
        // The program has restarted.
        let write = status(OpKind::Write, Amount::New(5.0), Some(Amount::New(0.0)));
        let statuses = [total(40.0, 0.0).as_slice(), &[write]].concat();
        let third = interval_builder.take(millis(3000), &statuses, Vec::new());
        let ok = |interval: &Interval| (interval.op, interval.ok);
        let expected = [(OpKind::Write.into(), 5), (OpKind::Read.into(), 40)];
        assert!(third.iter().map(ok).eq(expected), "{third:?}");
    }

    #[test]
    fn buffered_lines_share_the_elapsed_time() {
        let segments = segments(&[(Phase::Baseline, 4)]);
        let mut interval_builder = IntervalBuilder::new(&segments, &rate(100.0, 1.0));
        let statuses = [100.0, 200.0, 300.0, 400.0]
            .map(|per_second| rate(per_second, 1.0))
            .concat();
        let all = interval_builder.take(millis(4000), &statuses, Vec::new());
        assert_eq!(shown(&all), [(Phase::Baseline, 0, 4000, 1000)]);
    }

    #[test]
    fn drops_an_interval_that_spans_two_phases() {
        let phases = [
            (Phase::Warmup, 5),
            (Phase::Baseline, 20),
            (Phase::Fault, 10),
        ];
        let mut interval_builder = IntervalBuilder::new(&segments(&phases), &rate(1.0, 1.0));
        let intervals = [10, 20, 30, 40].map(|at| {
            let ended = interval_builder.take(millis(at * 1000), &rate(1.0, 1.0), Vec::new());
            shown(&ended).first().map(|row| (row.0, row.1))
        });
        assert_eq!(
            intervals,
            [None, Some((Phase::Baseline, 10_000)), None, None]
        );
        assert_eq!(interval_builder.uncovered_phase(None), Some(Phase::Fault));
    }

    #[test]
    fn drops_a_long_interval_that_overlaps_another_phase_by_seconds() {
        let phases = [(Phase::Baseline, 12), (Phase::Fault, 30)];
        let mut interval_builder = IntervalBuilder::new(&segments(&phases), &rate(1.0, 1.0));
        let ended = [10, 20, 30].map(|at| {
            interval_builder
                .take(millis(at * 1000), &rate(1.0, 1.0), Vec::new())
                .len()
        });
        assert_eq!(ended, [1, 0, 1]);
    }

    #[test]
    fn predicts_a_phase_that_no_interval_will_cover() {
        let uncovered = |warmup, baseline, fault| {
            let phases = [
                (Phase::Warmup, warmup),
                (Phase::Baseline, baseline),
                (Phase::Fault, fault),
            ];
            let interval_builder = IntervalBuilder::new(&segments(&phases), &rate(1.0, 1.0));
            assert_eq!(interval_builder.uncovered_phase(None), None);
            interval_builder.uncovered_phase(Some(millis(10_000)))
        };
        assert_eq!(uncovered(5, 10, 10), Some(Phase::Baseline));
        assert_eq!(uncovered(5, 20, 10), Some(Phase::Fault));
        assert_eq!(uncovered(5, 20, 20), None);
        assert_eq!(uncovered(10, 10, 10), None);
    }

    /// This test would take many minutes if each line were compared with all others.
    #[test]
    fn a_burst_of_lines_is_added_up() {
        let segments = segments(&[(Phase::Baseline, 1)]);
        let mut interval_builder = IntervalBuilder::new(&segments, &rate(1.0, 1.0));
        let burst = vec![rate(700.0, 1.0)[0].clone(); 300_000];
        let ended = interval_builder.take(millis(1000), &burst, Vec::new());
        assert_eq!(shown(&ended), [(Phase::Baseline, 0, 1000, 700)]);
    }

    #[test]
    fn distributions_go_with_their_operations() {
        let segments = segments(&[(Phase::Baseline, 2)]);
        let mut interval_builder = IntervalBuilder::new(&segments, &rate(1.0, 1.0));
        let distribution = || {
            let mut latency = Latency::new();
            latency.record_micros(5000);
            latency
        };
        let found = vec![
            (OpKind::Write.into(), distribution()),
            (Ops::All, distribution()),
        ];
        let ended = interval_builder.take(millis(1000), &rate(1.0, 1.0), found);
        assert_eq!((ended.len(), ended[0].latency.count()), (1, 1));
    }
}
