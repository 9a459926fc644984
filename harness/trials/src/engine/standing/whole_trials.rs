//! Whole trials for a cell whose faults change the system permanently, so that paired windows cannot measure them.

use std::time::Duration;

use experiment::Cell;
use results::stats::{CellAnalysis, Looks, Outlasting};
use results::{Goal, Metric, Ops, StoppingRule};
use vocab::ids::Phase;

/// Fewer whole trials would give a wider interval than the windows that they replace.
const MIN_TRIALS_FOR_PRECISION: u32 = 5;

/// Returns how many trials the cell must have, of which the first `paired` have windows, and how long the missing ones
/// may take. `spent` is the time that all trials of the run have taken.
pub(super) fn wanted(
    cell: &Cell,
    found: &CellAnalysis,
    rule: StoppingRule,
    paired: u32,
    spent: Duration,
) -> (u32, Duration) {
    let begun = found.trials.len() as u32;
    let took: Duration = found
        .trials
        .iter()
        .map(|trial| trial.record.time_spent())
        .sum();
    let left = rule.total.map_or(Duration::MAX, |total| {
        total.duration().saturating_sub(spent)
    });
    let left = left.min(rule.longest.duration().saturating_sub(took));
    let is_sound = found
        .trials
        .iter()
        .all(results::stats::TrialAnalysis::is_valid);
    let Some(whole) = begun.checked_sub(paired).filter(|_| is_sound) else {
        return (paired.max(begun), Duration::ZERO);
    };
    let is_reached = found.decides(rule.until, &cell.expect);
    let fits = |count: u32| cell.with_whole_fault().phases.total().duration() * count <= left;
    let has_estimate = found
        .comparison(Phase::Fault)
        .doubt(&Metric::Throughput, Ops::All)
        != Some(Outlasting::Election);
    let least = if has_estimate && matches!(rule.until, Goal::Precision(_)) {
        MIN_TRIALS_FOR_PRECISION
    } else {
        2
    };
    let goes_on = match whole {
        0 => !is_reached && needs_fresh_servers(cell, found, rule.until) && fits(least),
        // A single trial has no confidence interval, and that of two is of use only in a clear case.
        1 => true,
        2 if !is_reached => true,
        _ => fits(1) && !(is_reached && Looks::of_trials(true).is_due(whole as usize)),
    };
    if goes_on {
        (begun + 1, left)
    } else {
        (begun, Duration::ZERO)
    }
}

fn needs_fresh_servers(cell: &Cell, found: &CellAnalysis, goal: Goal) -> bool {
    let comparison = found.comparison(Phase::Fault);
    let throughput = comparison
        .doubt(&Metric::Throughput, Ops::All)
        .filter(|_| matches!(goal, Goal::Precision(_)));
    let expected = cell.expect.iter().flat_map(|expectation| {
        comparison
            .kinds()
            .into_iter()
            .filter_map(|ops| comparison.doubt(&expectation.of, ops))
    });
    expected.chain(throughput).any(Outlasting::needs_trials)
}
