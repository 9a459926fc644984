//! `measure` must have a goal that the experiment can reach.

use results::Goal;
use vocab::ids::Phase;
use vocab::problem::{FieldPath, Problems};

use super::{Cell, Experiment, Spec};

pub(super) fn check(spec: &Spec, problems: &mut Problems) {
    let Some(rule) = spec.measure.filter(|_| spec.compare.is_none()) else {
        return;
    };
    let at = FieldPath::root().key("measure").key("until");
    match rule.until {
        Goal::Decided if spec.expect.is_empty() => problems.add_with_help(
            at,
            "there is nothing to decide",
            "add `expect: [{of: throughput, at_least: 0.9x}]` or `compare`, or write `until: {precision: 5%}`",
        ),
        Goal::Decided if spec.expected_ratios().next().is_none() => problems.add_with_help(
            at,
            "`never` is judged by each trial, so measuring for longer does not decide it",
            "leave out `measure`, or add an expectation with `of`",
        ),
        Goal::Precision(_) if spec.phases.length(Phase::Fault).is_none() => problems.add_with_help(
            at,
            "`precision` applies to a ratio, and without a fault phase or `compare` there is none",
            "add `fault: 5s` to `phases`, or leave out `measure` and write `trials: 5`",
        ),
        Goal::Decided | Goal::Claims | Goal::Precision(_) => {}
    }
}

impl Experiment {
    /// Returns an upper bound on the number of trials of all cells.
    pub(super) fn max_trials(&self) -> u64 {
        let of_group = |group: Vec<&Cell>| {
            let lengths = group.iter().map(|cell| cell.phases.total().as_secs_f64());
            let length = lengths.fold(1.0, f64::max);
            let rule = self.spec.measure;
            let fitting = rule.map_or(0.0, |rule| rule.longest.as_secs_f64() / length);
            (fitting as u64).max(self.spec.trials.get().into()) * group.len() as u64
        };
        self.groups().into_iter().map(of_group).sum()
    }
}
