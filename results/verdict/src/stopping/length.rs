//! How long the fault of a cell's next trial lasts.
//!
//! Short faults give a precise ratio soon, but some harm begins only when a buffer is full. So one trial on the way to a pass has
//! a longer fault. If that trial breaks a bound, all further trials have it too.

use std::time::Duration;

use evidence::{Rule, TrialAnalysis};
use records::Goal;
use vocab::units::Span;

use super::Blocks;
use crate::bound::BoundVerdict;
use crate::cell::CellAnalysis;
use crate::check::Check;

/// The factor by which a fault is lengthened.
const LONGER: u32 = 4;

/// The longest fault that never passes without one longer trial.
const SHORT_FAULT: Span = Span::seconds(5);

/// Trials whose results differ by this factor met rare events, such as stalls, of which a longer fault holds a fair share.
const ERRATIC_FACTOR: f64 = 5.0;

impl Blocks<'_> {
    /// Returns the time that the longer trial adds to a pass, if the `usual` faults are short.
    pub fn added_to_pass(usual: Span) -> Duration {
        usual.duration() * if usual <= SHORT_FAULT { LONGER - 1 } else { 0 }
    }
}

impl CellAnalysis {
    /// Whether the cell passes so far, but still needs the longer trial. No time limit ends a measurement in that state.
    pub(super) fn owes_longer_fault(&self) -> bool {
        let lengths = self
            .trials
            .iter()
            .filter_map(TrialAnalysis::planned_fault_length);
        let verdicts = self.expectations.iter().map(|result| result.verdict);
        !self.expectations.is_empty()
            && BoundVerdict::of_all(verdicts) == BoundVerdict::Inside
            && lengths.min().is_some_and(|usual| self.lacks_longer(usual))
    }

    /// Whether faults of the `usual` length are too short for a pass, and no valid trial has had a longer one.
    fn lacks_longer(&self, usual: Span) -> bool {
        let mut valid = self.trials.iter().filter(|trial| trial.is_valid());
        Rule::LongerTrial.applies()
            && self.may_lengthen()
            && usual <= SHORT_FAULT
            && self.goal() == Some(Goal::Decided)
            && valid.all(|trial| trial.planned_fault_length() <= Some(usual))
    }

    fn may_lengthen(&self) -> bool {
        let first = self.trials.first();
        let design = first.and_then(|trial| trial.record.setup.design.as_ref());
        design.is_some_and(|design| design.may_lengthen)
    }

    /// Returns the length of the next fault, if it is to exceed the `usual` one. The experiment plans `least` trials, and `fits`
    /// says whether there is time for a number of trials with a fault of some length.
    pub fn longer_fault(
        &self,
        usual: Span,
        least: u32,
        fits: impl Fn(u32, Span) -> bool,
    ) -> Option<Span> {
        if !self.may_lengthen() {
            return None;
        }
        let valid = self.trials.iter().filter(|trial| trial.is_valid());
        let lengths = Vec::from_iter(valid.filter_map(TrialAnalysis::planned_fault_length));
        let done = lengths.iter().filter(|length| **length > usual).count() as u32;
        let bounded = self.bounded(&self.expected());
        let are_kept = bounded
            .iter()
            .all(|(bound, ratio)| ratio.is_some_and(|ratio| bound.keeps(ratio.estimate)));
        let long = Span::from(usual.duration() * LONGER);
        let tries_one = self.lacks_longer(usual)
            && lengths.len() as u32 + 1 >= Blocks::LOOKS[0]
            && !bounded.is_empty()
            // A plain failure needs no longer trial, so the first look may come before it.
            && (are_kept || lengths.len() as u32 >= Blocks::LOOKS[0])
            && (fits(1, long) || self.owes_longer_fault());
        let is_erratic = bounded.iter().any(|(bound, ratio)| {
            let differ = ratio.is_some_and(|ratio| ratio.range.1 > ERRATIC_FACTOR * ratio.range.0);
            Rule::ErraticTrials.applies()
                && differ
                && bound.judge(*ratio) == BoundVerdict::Undecided
        });
        let is_growing = bounded.iter().any(|(bound, ratio)| {
            ratio.is_some_and(|ratio| {
                bound.keeps(ratio.estimate) && Check::SettledHarm.objects(*bound, &ratio)
            })
        });
        let moves_on = Blocks::of(&[self]).is_look(least)
            && (is_growing || is_erratic)
            && fits(Blocks::LOOKS[0].saturating_sub(done), long);
        (tries_one || moves_on || done > 1).then_some(long)
    }
}
