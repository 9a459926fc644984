//! The one table of a digest.

use std::collections::BTreeSet;

use evidence::Metric;
use records::Ops;
use sheet::Sheet;
use verdict::{Analysis, BoundVerdict, CellAnalysis};
use vocab::ids::Phase;

use super::notes::notable_outage;
use crate::answer::Answer;
use crate::answer::finding::{Finding, has_fault_phase, has_violation};
use crate::answer::overview::{MAX_ROWS, ratio};

const RATIO: &str = "ratio [95 %]";

/// The rows for single kinds of operation in a mixed load.
const MAX_ROWS_OF_KINDS: usize = 4;

/// A table that `is_narrow` has one column for each metric of several cells, instead of two.
pub(super) fn of(
    analysis: &Analysis,
    answer: &Answer,
    findings: &[Finding],
    names: &[String],
    is_narrow: bool,
) -> Sheet {
    let mut sheet = match (
        &analysis.comparisons[..],
        &analysis.cells[..],
        &answer.overview,
    ) {
        ([comparison], ..) => {
            let mut sheet = comparison.sheet();
            let mut metrics = comparison.metrics.iter();
            sheet
                .rows
                .retain(|_| metrics.next().is_none_or(|metric| metric.is_judged));
            RATIO.clone_into(&mut sheet.head[4]);
            sheet.remove_blank_columns(&[&Phase::Baseline.to_string()]);
            sheet
        }
        _ if let Some(claims) = super::claims::table(analysis) => claims,
        (_, [cell], _) => of_cell(cell),
        (_, cells, Some(overview)) if !cells.iter().any(has_fault_phase) => overview.sheet.clone(),
        _ => of_cells(analysis, findings, names, is_narrow),
    };
    sheet.remove_blank_columns(&[""]);
    sheet
}

/// Returns a metric without the faults and in a later phase, and its ratio.
fn fields(cell: &CellAnalysis, metric: &Metric, ops: Ops, later: Phase) -> [String; 3] {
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

fn of_cell(cell: &CellAnalysis) -> Sheet {
    let mut metrics = Metric::COMPARED.to_vec();
    let lacks_percentiles = cell
        .compared_value(&Metric::P50, Ops::All, Phase::Baseline)
        .is_none();

    let expected = |phase| {
        cell.expectations
            .iter()
            .map(|result| &result.expectation)
            .filter(move |bound| bound.during == phase)
            .map(|bound| bound.of.clone())
    };
    for metric in lacks_percentiles
        .then_some(Metric::Mean)
        .into_iter()
        .chain(expected(Phase::Fault))
        .chain([Metric::Errors])
        .chain(notable_outage(cell).map(|_| Metric::Outage))
    {
        if !metrics.contains(&metric) {
            metrics.push(metric);
        }
    }
    let mut sheet = Sheet::new(["", "no fault", "with the fault", RATIO]);
    let kinds = cell.comparison(Phase::Fault).kinds();
    let by_kind = [Metric::P99, Metric::P50].into_iter().flat_map(|metric| {
        kinds
            .iter()
            .skip(1)
            .map(move |kind| (metric.clone(), *kind))
    });
    for (metric, ops) in metrics
        .into_iter()
        .map(|metric| (metric, Ops::All))
        .chain(by_kind.take(MAX_ROWS_OF_KINDS))
    {
        let fields = fields(cell, &metric, ops, Phase::Fault);
        let name = match ops {
            Ops::All if metric == Metric::Outage => metric.in_words(),
            Ops::All => metric.to_string(),
            kind => format!("{kind} {metric}"),
        };
        if fields.iter().any(|field| !field.is_empty()) {
            sheet.push([name].into_iter().chain(fields));
        }
    }
    for metric in BTreeSet::from_iter(expected(Phase::Recovery)) {
        sheet.push([title(&metric, Phase::Recovery)].into_iter().chain(fields(
            cell,
            &metric,
            Ops::All,
            Phase::Recovery,
        )));
    }
    sheet
}

fn title(metric: &Metric, phase: Phase) -> String {
    match (metric, phase) {
        (Metric::Recovery, _) => metric.in_words(),
        (_, Phase::Recovery) => format!("{metric} afterwards"),
        _ => metric.to_string(),
    }
}

/// The worst cells, in the order of the experiment, so that a sweep reads like its curve.
fn of_cells(analysis: &Analysis, findings: &[Finding], names: &[String], is_narrow: bool) -> Sheet {
    let mut shown = Vec::from_iter(findings.iter().take(MAX_ROWS).map(|finding| finding.cell));
    shown.sort_unstable();
    let expected = || {
        analysis
            .cells
            .iter()
            .flat_map(|cell| &cell.expectations)
            .map(|result| &result.expectation)
    };
    let first = (&Metric::Throughput, Phase::Fault);
    let second = expected()
        .map(|bound| (&bound.of, bound.during))
        .find(|column| *column != first)
        .unwrap_or((&Metric::P99, Phase::Fault));
    let mut sheet = Sheet::new([
        "",
        "throughput",
        RATIO,
        &title(second.0, second.1),
        RATIO,
        "verdict",
    ]);
    for index in shown {
        let cell = &analysis.cells[index];
        let mut row = vec![names[index].clone()];
        for (metric, phase) in [first, second] {
            let [without, with, change] = fields(cell, metric, Ops::All, phase);
            let value = if has_fault_phase(cell) { with } else { without };
            let prefers_value = change.is_empty()
                || expected().any(|bound| bound.of == *metric && bound.is_absolute());
            row.extend(match (is_narrow, prefers_value) {
                (false, _) => [value, change],
                (true, true) => [value, String::new()],
                (true, false) => [change, String::new()],
            });
        }
        row.push(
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
            .to_owned(),
        );
        sheet.push(row);
    }
    sheet
}
