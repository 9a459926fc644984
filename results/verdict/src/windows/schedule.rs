//! Chooses the next windows.
//!
//! A trial adds short pairs until they reach the goal, and then holds the faults once for long. From then on, it measures
//! whatever the open questions lack: short pairs for precision, and holds and rests where the evidence disagrees or is too
//! noisy to support a pass.

use std::time::Duration;

use evidence::{HELD_PAIRS, Looks, Metric, Outlasting, Reading, Weakness, WindowLog};
use records::{Goal, Ops, StoppingRule, WindowSeries};

use super::plan::{MAX_DECISION_TIME, Step, WindowPlan};
use crate::bound::{Bound, BoundVerdict};
use crate::expect::Expectation;
use crate::stopping::is_precise_enough;

/// A hold of this length is enough for the probe of any fault.
const PROOF_HOLD: Duration = Duration::from_secs(5);

/// A claim that fails is measured until that stands out among this many comparisons, which no figure of the papers exceeds.
const COMPARISONS_OF_A_FIGURE: usize = 40;

/// The further measurement that a question needs. If questions differ, the later variant takes priority.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Need {
    Nothing,
    /// The question is decided, but on the basis of few holds.
    Confirmation,
    ShortPairs,
    Holds,
    /// Only whole trials on fresh servers can answer the question, and they will answer the other questions too.
    Trials,
    /// An expectation is broken, which decides the measurement.
    Stop,
}

/// Maps the windows so far to the next ones.
#[derive(Debug, Clone, Copy)]
pub struct Schedule<'a> {
    /// The windows that the experiment asks for.
    pub plan: WindowPlan,
    /// When to stop adding pairs. Without a rule, their number is fixed.
    pub rule: Option<StoppingRule>,
    /// The bounds that the windows must decide.
    pub expected: &'a [Expectation],
}

impl Schedule<'_> {
    /// Chooses the next step, given the time that is `left`. Returns `None` if the phase is over.
    pub fn next(&self, log: &WindowLog, left: Duration) -> Option<Step> {
        let need = self.need(log);
        let Some(held) = self.plan.lengths(WindowSeries::Held) else {
            return self.before_hold(log, need, left);
        };
        let Some(last) = log.of(WindowSeries::Held).last() else {
            // The hold comes while there is still time for the pairs that could replace the short ones.
            let reserve = if log.windows.is_empty() {
                held.on.0
            } else {
                held.pair() * HELD_PAIRS as u32
            };
            let hold = match need {
                Need::Trials if self.rule.is_some() => Step::Proof(left.min(PROOF_HOLD)),
                _ => Step::Hold((left.min(held.on.0), held.on.1)),
            };
            let pairs =
                self.before_hold(log, need, left.saturating_sub(reserve + MAX_DECISION_TIME));
            return pairs.or((!left.is_zero()).then_some(hold));
        };
        match need {
            _ if last.measured.is_none() => None,
            // Where there is no time for whole trials, another hold may still settle the doubt.
            Need::Trials
                if self.rule.is_some()
                    && !log.leader_changed
                    && !last.faulty
                    && (held.pair()..held.pair() * 2).contains(&left) =>
            {
                Some(Step::HeldPair(held))
            }
            Need::Nothing | Need::Trials | Need::Stop => None,
            // A pass needs the rest, for which further short pairs might leave no time.
            _ if last.faulty && held.off.0 <= left => Some(Step::Rest(held.off)),
            Need::ShortPairs => self.short_pairs(log, log.short_series(), left),
            Need::Confirmation | Need::Holds => {
                (held.pair() <= left).then_some(Step::HeldPair(held))
            }
        }
    }

    fn before_hold(&self, log: &WindowLog, need: Need, left: Duration) -> Option<Step> {
        let Some(last) = log.windows.last() else {
            return self.short_pairs(log, WindowSeries::Given, left);
        };
        let series = match (need, log.too_short(last.series), last.series) {
            _ if self.rule.is_none() => return None,
            (Need::Trials, ..) => return None,
            (_, Some(_), WindowSeries::Given) => WindowSeries::Longer,
            (Need::ShortPairs, None, series) => series,
            (Need::Holds, None, series) if self.plan.hold.is_none() => series,
            _ => return None,
        };
        self.short_pairs(log, series, left)
    }

    /// The pairs up to the next look, or as many of them as there is time for.
    fn short_pairs(&self, log: &WindowLog, series: WindowSeries, left: Duration) -> Option<Step> {
        let (lengths, done) = (self.plan.lengths(series)?, log.pairs(series).len());
        let least = if series == WindowSeries::Given {
            self.plan.pairs
        } else {
            0
        };
        let mut looks = Looks::of_series(series, self.rule.is_some()).counts();
        let wanted = looks
            .find(|count| *count > done && *count >= least)
            .unwrap_or(least);
        let count = wanted
            .saturating_sub(done)
            .min((left.as_nanos() / lengths.pair().as_nanos()) as usize);
        (count > 0).then_some(Step::Pairs(series, lengths, count))
    }

    /// Why the short windows are doubted for a metric that is asked about, if they are.
    pub fn doubt(&self, log: &WindowLog) -> Option<Outlasting> {
        let mut questions = self.questions(log).into_iter();
        questions.find_map(|(reading, _)| reading.choice.outlasted)
    }

    /// The readings that matter, each with the bound that it must decide.
    fn questions(&self, log: &WindowLog) -> Vec<(Reading, Option<Bound>)> {
        let mut questions = Vec::new();
        for expectation in self.expected {
            for (ops, bound) in expectation.checks(&log.judged_ops()) {
                let reading = if expectation.is_absolute() {
                    log.absolute_reading(&expectation.of, ops)
                } else {
                    log.reading(&expectation.of, ops)
                };
                questions.extend(reading.map(|reading| (reading, Some(bound))));
            }
        }
        if self.expected.is_empty() || matches!(self.goal(), Some(Goal::Precision(_))) {
            // At a fixed rate, only the latency shows a harm while the system keeps up.
            let shown =
                [Metric::Throughput, Metric::P50].map(|metric| log.reading(&metric, Ops::All));
            questions.extend(shown.into_iter().flatten().map(|reading| (reading, None)));
        }
        questions
    }

    fn goal(&self) -> Option<Goal> {
        self.rule.map(|rule| rule.until)
    }

    fn need(&self, log: &WindowLog) -> Need {
        let needs = self
            .questions(log)
            .into_iter()
            .map(|(reading, bound)| self.need_of(log, &reading, bound));
        let has_few_holds = log.pairs(WindowSeries::Held).len() < HELD_PAIRS;
        let is_possible = |need: &Need| match need {
            Need::ShortPairs => self.rule.is_some(),
            Need::Holds => self.rule.is_some() || has_few_holds,
            Need::Confirmation => has_few_holds,
            Need::Nothing | Need::Trials | Need::Stop => true,
        };
        needs.filter(is_possible).max().unwrap_or(Need::Nothing)
    }

    fn need_of(&self, log: &WindowLog, reading: &Reading, bound: Option<Bound>) -> Need {
        let (series, doubt) = (reading.choice.series, reading.choice.outlasted);
        let open = match doubt {
            Some(doubt) if doubt.is_final() || series == WindowSeries::Held => Need::Trials,
            None if series != WindowSeries::Held && reading.immediate.is_some() => Need::ShortPairs,
            _ => Need::Holds,
        };
        // Intervals allow only for stopping at the planned counts. A series that was left between two of them stays as it is.
        let is_current = log.windows.last().is_some_and(|last| last.series == series);
        let looks = Looks::of_series(series, self.rule.is_some());
        if self.rule.is_some() && is_current && !looks.is_due(log.pairs(series).len()) {
            return open;
        }
        // Only a rest shows whether the baseline and the short windows are the right reference.
        let lacks_rest = log.pairs(WindowSeries::Held).is_empty();
        let is_doubted = doubt.is_some_and(|doubt| !doubt.is_final())
            || (lacks_rest && reading.immediate.is_none());
        let has_hold = log.of(WindowSeries::Held).next().is_some();
        let Some(bound) = bound else {
            return match self.goal() {
                Some(goal)
                    if reading.metric == Metric::Throughput
                        && !is_precise_enough(goal, reading.ratio) =>
                {
                    if is_precise_enough(goal, reading.immediate) {
                        open.max(Need::Holds)
                    } else {
                        open
                    }
                }
                _ if is_doubted => Need::Confirmation,
                _ => Need::Nothing,
            };
        };
        let limits_harm = bound.limits_harm(&reading.metric);
        let withheld = reading.ratio.and_then(|ratio| bound.withheld_by(ratio));
        let hold_differs = has_hold
            && reading
                .ratio
                .zip(reading.immediate)
                .is_some_and(|(ratio, short)| ratio.interval != short.interval);
        let verdict = match bound.judge(reading.ratio) {
            BoundVerdict::Outside if self.goal() == Some(Goal::Claims) => bound.judge(
                reading
                    .ratio
                    .map(|ratio| ratio.among(COMPARISONS_OF_A_FIGURE)),
            ),
            verdict => verdict,
        };
        match verdict {
            BoundVerdict::Outside
                if limits_harm && matches!(self.goal(), Some(Goal::Decided) | None) =>
            {
                Need::Stop
            }
            // No window can lengthen the baseline.
            BoundVerdict::Undecided
                if doubt.is_none()
                    && withheld
                        .is_some_and(|possible| possible.weakness == Weakness::ShortBaseline) =>
            {
                Need::Confirmation
            }
            BoundVerdict::Undecided
                if hold_differs && bound.judge(reading.immediate) != BoundVerdict::Undecided
                    || withheld.is_some() =>
            {
                open.max(Need::Holds)
            }
            BoundVerdict::Undecided
                if hold_differs && log.pairs(WindowSeries::Held).len() < HELD_PAIRS =>
            {
                open.max(Need::Holds)
            }
            BoundVerdict::Undecided
                if open == Need::ShortPairs
                    && !matches!(self.goal(), Some(Goal::Decided | Goal::Claims)) =>
            {
                Need::Nothing
            }
            BoundVerdict::Undecided => open,
            BoundVerdict::Inside
                if limits_harm
                    && (is_doubted
                        || lacks_rest
                        || log.is_unsteady()
                        || reading
                            .worst_case()
                            .is_some_and(|worst| !bound.keeps(worst))) =>
            {
                Need::Confirmation
            }
            BoundVerdict::Inside | BoundVerdict::Outside => Need::Nothing,
        }
    }
}
