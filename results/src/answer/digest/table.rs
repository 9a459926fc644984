//! The one table of a digest.

use std::collections::BTreeSet;

use evidence::Metric;
use records::Ops;
use sheet::Sheet;
use verdict::{Analysis, CellAnalysis};
use vocab::ids::Phase;

use super::entries::{Entries, Entry, MEASURED, columns, has_absolute_bound, outcome, title};
use super::notes::notable_outage;
use crate::answer::Answer;
use crate::answer::finding::{Finding, has_fault_phase};
use crate::answer::overview::MAX_ROWS;

const RATIO: &str = "ratio [95 %]";

/// The rows for single kinds of operation in a mixed load.
const MAX_ROWS_OF_KINDS: usize = 4;

/// A table, and the sentence below it.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Table {
    /// The metrics of a single cell, or a row for each of several.
    pub(super) sheet: Sheet,
    /// Why some ratios differ from the measured ones.
    pub(super) footnote: Option<String>,
}

/// A table that `is_narrow` has one column for each metric of several cells, instead of two. For a single cell, it lacks the rows
/// for each kind of operation.
pub(super) fn of(
    analysis: &Analysis,
    answer: &Answer,
    findings: &[Finding],
    names: &[String],
    is_narrow: bool,
) -> Table {
    let mut entries = Entries::default();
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
        (_, [cell], _) => {
            let rows_of_kinds = if is_narrow { 0 } else { MAX_ROWS_OF_KINDS };
            of_cell(
                cell,
                analysis.stopped.contains(&cell.id),
                rows_of_kinds,
                &mut entries,
            )
        }
        (_, cells, Some(overview)) if !cells.iter().any(has_fault_phase) => overview.sheet.clone(),
        _ if let Some(grid) = super::grid::of(analysis, &mut entries) => grid,
        _ => of_cells(analysis, findings, names, is_narrow, &mut entries),
    };
    sheet.remove_blank_columns(&[""]);
    Table {
        sheet,
        footnote: entries.footnote(),
    }
}

fn of_cell(
    cell: &CellAnalysis,
    is_stopped: bool,
    rows_of_kinds: usize,
    entries: &mut Entries,
) -> Sheet {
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
        .chain((is_stopped || notable_outage(cell).is_some()).then_some(Metric::Outage))
    {
        if !metrics.contains(&metric) {
            metrics.push(metric);
        }
    }
    let mut sheet = Sheet::new(["", "no fault", "with the fault", MEASURED, RATIO]);
    let mut fields = |metric: &Metric, ops, phase| {
        let entry = entries.of(cell, metric, ops, phase);
        [entry.without, entry.with, entry.measured, entry.ratio]
    };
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
        .chain(by_kind.take(rows_of_kinds))
    {
        let fields = fields(&metric, ops, Phase::Fault);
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
            &metric,
            Ops::All,
            Phase::Recovery,
        )));
    }
    sheet
}

/// The worst cells, in the order of the experiment, so that a sweep reads like its curve.
fn of_cells(
    analysis: &Analysis,
    findings: &[Finding],
    names: &[String],
    is_narrow: bool,
    entries: &mut Entries,
) -> Sheet {
    let mut shown = Vec::from_iter(findings.iter().take(MAX_ROWS).map(|finding| finding.cell));
    shown.sort_unstable();
    let columns = columns(analysis);
    let titles = columns
        .iter()
        .flat_map(|(metric, phase)| [title(metric, *phase), RATIO.to_owned()]);
    let mut sheet = Sheet::new(
        [String::new()]
            .into_iter()
            .chain(titles)
            .chain(["verdict".to_owned()]),
    );
    for index in shown {
        let cell = &analysis.cells[index];
        let [mut row, mut below] =
            [names[index].clone(), format!("  {MEASURED}")].map(|name| vec![name]);
        for (metric, phase) in &columns {
            let Entry {
                without,
                with,
                measured,
                ratio,
            } = entries.of(cell, metric, Ops::All, *phase);
            let value = if has_fault_phase(cell) { with } else { without };
            let prefers_value = ratio.is_empty() || has_absolute_bound(analysis, metric);
            let blank = String::new;
            let [own, plain] = match (is_narrow, prefers_value) {
                (false, _) => [[value, ratio], [blank(), measured]],
                (true, true) => [[value, blank()], [blank(), blank()]],
                (true, false) => [[ratio, blank()], [measured, blank()]],
            };
            row.extend(own);
            below.extend(plain);
        }
        row.push(outcome(cell).to_owned());
        sheet.push(row);
        if below[1..].iter().any(|field| !field.is_empty()) {
            sheet.push(below.into_iter().chain([String::new()]));
        }
    }
    sheet
}
