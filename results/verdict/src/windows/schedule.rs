//! Chooses the next windows: the pairs, more of them while a goal of `measure` is open, and then the hold.

use std::time::Duration;

use evidence::{Metric, WindowLog};
use records::{Ops, StoppingRule, WindowSeries};

use super::plan::{MAX_DECISION_TIME, Step, WindowPlan};
use crate::expect::Expectation;
use crate::stopping::is_reached;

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
        if log.of(WindowSeries::Held).next().is_some() || left.is_zero() {
            return None;
        }
        let WindowPlan { pairs, given, hold } = self.plan;
        let begun = log.windows.len() / 2;
        let reserve = hold.map_or(Duration::ZERO, |hold| hold + MAX_DECISION_TIME);
        let fitting = left.saturating_sub(reserve).as_nanos() / given.pair().as_nanos();
        // Each of the three looks has twice as many pairs as the one before it.
        let look = [pairs, 2 * pairs, 4 * pairs]
            .into_iter()
            .find(|look| *look > begun);
        let look = look.filter(|_| begun == 0 || self.needs_pairs(log));
        match look.map_or(0, |look| (look - begun).min(fitting as usize)) {
            0 => hold.map(|hold| Step::Hold((left.min(hold), given.on.1))),
            count => Some(Step::Pairs(given, count)),
        }
    }

    fn needs_pairs(&self, log: &WindowLog) -> bool {
        let Some(rule) = self.rule.filter(|_| !log.leader_changed) else {
            return false;
        };
        let kinds = log.judged_ops();
        let bounded = self.expected.iter().flat_map(|expected| {
            let ratio = |ops| {
                if expected.is_absolute() {
                    log.absolute_reading(&expected.of, ops)?.ratio
                } else {
                    log.paired_ratio(&expected.of, ops)
                }
            };
            let applied = expected.applied(&kinds).into_iter();
            Vec::from_iter(applied.map(|(ops, bound)| (bound, ratio(ops))))
        });
        let bounded = Vec::from_iter(bounded);
        !is_reached(
            rule.until,
            &bounded,
            log.paired_ratio(&Metric::Throughput, Ops::All),
        )
    }
}
