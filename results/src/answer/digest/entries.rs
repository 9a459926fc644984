//! What the tables of a digest say about a cell, whatever their layout.

use evidence::Metric;
use records::Ops;
use verdict::{Analysis, BoundVerdict, CellAnalysis, Expectation};
use vocab::ids::Phase;

use crate::answer::finding::has_violation;
use crate::answer::overview::ratio;

/// Returns a metric without the faults and in a later phase, and its ratio.
pub(super) fn fields(cell: &CellAnalysis, metric: &Metric, ops: Ops, later: Phase) -> [String; 3] {
    let [without, with] = [Phase::Baseline, later].map(|phase| {
        cell.compared_value(metric, ops, phase)
            .map(|value| metric.show(value))
    });
    let change = cell
        .comparison(later)
        .ratio(metric, ops)
        .filter(|found| !metric.is_always_absolute() && found.estimate.is_finite());
    [without, with, change.map(ratio)].map(Option::unwrap_or_default)
}

pub(super) fn title(metric: &Metric, phase: Phase) -> String {
    match (metric, phase) {
        (Metric::Recovery, _) => metric.in_words(),
        (_, Phase::Recovery) => format!("{metric} afterwards"),
        _ => metric.to_string(),
    }
}

fn expected(analysis: &Analysis) -> impl Iterator<Item = &Expectation> {
    let results = analysis.cells.iter().flat_map(|cell| &cell.expectations);
    results.map(|result| &result.expectation)
}

/// Several cells show their throughput, and the first other metric that has a bound, or else their p99.
pub(super) fn columns(analysis: &Analysis) -> [(&Metric, Phase); 2] {
    let first = (&Metric::Throughput, Phase::Fault);
    let second = expected(analysis)
        .map(|bound| (&bound.of, bound.during))
        .find(|column| *column != first);
    [first, second.unwrap_or((&Metric::P99, Phase::Fault))]
}

pub(super) fn has_absolute_bound(analysis: &Analysis, metric: &Metric) -> bool {
    expected(analysis).any(|bound| bound.of == *metric && bound.is_absolute())
}

/// The word is empty for a sound cell of which nothing was expected.
pub(super) fn outcome(cell: &CellAnalysis) -> &'static str {
    match cell.verdicts() {
        _ if cell.crashes().is_some() => "crashed",
        _ if cell.is_skipped() => "skipped",
        _ if cell.phases.is_empty() => "invalid",
        _ if has_violation(cell) => BoundVerdict::Outside.outcome(),
        verdicts if verdicts.is_empty() => "",
        verdicts => BoundVerdict::of_all(
            verdicts
                .into_iter()
                .chain(cell.invalid().first().map(|_| BoundVerdict::Undecided)),
        )
        .outcome(),
    }
}
