//! What the tables of a digest say about a cell, whatever their layout.

use std::collections::BTreeSet;

use evidence::{Correction, Metric};
use records::Ops;
use verdict::{Analysis, BoundVerdict, CellAnalysis, Expectation};
use vocab::ids::Phase;

use crate::answer::change::number;
use crate::answer::listed;
use crate::answer::overview::ratio;

/// A ratio that differs from the quotient of its values by more than this factor would look like a mistake.
const VISIBLE_FACTOR: f64 = 1.05;

/// The title of the ratios that are the quotients of the values shown.
pub(super) const MEASURED: &str = "measured";

/// One metric of a cell. What does not apply is empty.
pub(super) struct Entry {
    /// The value without the faults.
    pub(super) without: String,
    /// The value in the later phase.
    pub(super) with: String,
    /// The quotient of the two values, if it differs visibly from the ratio.
    pub(super) measured: String,
    pub(super) ratio: String,
}

/// Makes the entries of a table, and remembers why their ratios differ from the measured ones.
#[derive(Default)]
pub(super) struct Entries(Option<BTreeSet<Correction>>);

impl Entries {
    pub(super) fn of(
        &mut self,
        cell: &CellAnalysis,
        metric: &Metric,
        ops: Ops,
        later: Phase,
    ) -> Entry {
        let values = [Phase::Baseline, later].map(|phase| cell.compared_value(metric, ops, phase));
        let change = cell
            .comparison(later)
            .ratio(metric, ops)
            .filter(|found| !metric.is_always_absolute() && found.estimate.is_finite());
        let measured = change.and_then(|change| measured(values, change.estimate, VISIBLE_FACTOR));
        if measured.is_some() {
            let corrections = cell.corrections(metric, ops, later);
            self.0.get_or_insert_default().extend(corrections);
        }
        let [without, with] = values.map(|value| value.map(|value| metric.show(value)));
        Entry {
            without: without.unwrap_or_default(),
            with: with.unwrap_or_default(),
            measured: measured.map(|number| number + "x").unwrap_or_default(),
            ratio: change.map(ratio).unwrap_or_default(),
        }
    }

    /// Says what was corrected, if some entry has two ratios.
    pub(super) fn footnote(&self) -> Option<String> {
        let words = self.0.as_ref()?.iter().map(|correction| match correction {
            Correction::Gauge => "CPU speed",
            Correction::Controls => "drift",
            Correction::Holds => "the length of the fault",
        });
        Some(match Vec::from_iter(words.map(str::to_owned))[..] {
            [] => "The ratio differs from the measured one because each trial is compared with its own baseline."
                .to_owned(),
            ref words => format!("The ratio corrects the measured one for {}.", listed(words)),
        })
    }
}

/// Formats the quotient of the values without and with the faults, if it differs from the `ratio` by more than this `factor`.
pub(super) fn measured(
    [without, with]: [Option<f64>; 2],
    ratio: f64,
    factor: f64,
) -> Option<String> {
    let quotient = Some(with? / without?).filter(|quotient| quotient.is_finite())?;
    Some(number(quotient))
        .filter(|shown| (quotient / ratio).ln().abs() > factor.ln() && *shown != number(ratio))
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

/// Several cells show their throughput, the first other metric that has a bound, and the outage if a member was stopped. If neither
/// applies, they show their p99.
pub(super) fn columns(analysis: &Analysis) -> Vec<(&Metric, Phase)> {
    let mut columns = vec![(&Metric::Throughput, Phase::Fault)];
    let mut bounded = expected(analysis).map(|bound| (&bound.of, bound.during));
    columns.extend(bounded.find(|column| *column != columns[0]));
    let outage = (&Metric::Outage, Phase::Fault);
    if !analysis.stopped.is_empty() && !columns.contains(&outage) {
        columns.push(outage);
    }
    if columns.len() == 1 {
        columns.push((&Metric::P99, Phase::Fault));
    }
    columns
}

pub(super) fn has_absolute_bound(analysis: &Analysis, metric: &Metric) -> bool {
    expected(analysis).any(|bound| bound.of == *metric && bound.is_absolute())
}

/// The word is empty for a sound cell of which nothing was expected.
pub(super) fn outcome(cell: &CellAnalysis) -> &'static str {
    let verdicts = cell.verdicts().into_iter().chain(cell.history_verdict());
    let invalid = cell.invalid().first().map(|_| BoundVerdict::Undecided);
    match BoundVerdict::of_all(verdicts.chain(invalid)) {
        _ if cell.crashes().is_some() => "crashed",
        _ if cell.is_skipped() => "skipped",
        _ if cell.phases.is_empty() => "invalid",
        _ if !cell.has_objective() => "",
        verdict => verdict.outcome(),
    }
}
