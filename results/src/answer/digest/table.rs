//! The one table of a digest.

use std::collections::BTreeSet;

use evidence::Metric;
use records::Ops;
use sheet::Sheet;
use verdict::{Analysis, CellAnalysis};
use vocab::ids::Phase;

use super::entries::Entry;
use super::matrix;
use super::measure::{Measure, add_new};
use super::notes::notable_outage;

const RATIO: &str = "ratio [95 %]";

/// The rows for single kinds of operation in a mixed load.
const MAX_ROWS_OF_KINDS: usize = 4;

/// Returns a table that shows the measures which the headline has `quoted`. If it `is_short`, that of a single cell has no other
/// rows for single kinds of operation.
pub(super) fn of(analysis: &Analysis, quoted: &[Measure], is_short: bool) -> Sheet {
    let mut sheet = match (&analysis.comparisons[..], &analysis.cells[..]) {
        ([comparison], _) => {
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
        (_, [cell]) => {
            let rows_of_kinds = if is_short { 0 } else { MAX_ROWS_OF_KINDS };
            let is_stopped = analysis.stopped.contains(&cell.id);
            of_cell(cell, rows(cell, is_stopped, rows_of_kinds, quoted))
        }
        _ => matrix::of(analysis, &matrix::measures(analysis, quoted)),
    };
    sheet.remove_blank_columns(&[""]);
    sheet
}

/// Chooses the measures of a single cell.
fn rows(
    cell: &CellAnalysis,
    is_stopped: bool,
    of_kinds: usize,
    quoted: &[Measure],
) -> Vec<Measure> {
    let lacks_percentiles = cell
        .compared_value(&Metric::P50, Ops::All, Phase::Baseline)
        .is_none();
    let expected = |phase| {
        let bounds = cell.expectations.iter().map(|result| &result.expectation);
        let bounds = bounds.filter(move |bound| bound.during == phase);
        bounds.map(|bound| bound.of.clone())
    };
    let during = Metric::COMPARED
        .into_iter()
        .chain(lacks_percentiles.then_some(Metric::Mean))
        .chain(expected(Phase::Fault))
        .chain([Metric::Errors])
        .chain((is_stopped || notable_outage(cell).is_some()).then_some(Metric::Outage));
    let kinds = cell.comparison(Phase::Fault).kinds();
    let by_kind = [Metric::P99, Metric::P50].into_iter().flat_map(|metric| {
        kinds.iter().skip(1).map(move |kind| Measure {
            ops: *kind,
            ..Measure::of(metric.clone(), Phase::Fault)
        })
    });
    let later = BTreeSet::from_iter(expected(Phase::Recovery)).into_iter();
    let mut all = Vec::new();
    add_new(
        &mut all,
        during.map(|metric| Measure::of(metric, Phase::Fault)),
    );
    add_new(&mut all, by_kind.take(of_kinds));
    add_new(
        &mut all,
        later.map(|metric| Measure::of(metric, Phase::Recovery)),
    );
    add_new(&mut all, quoted.iter().cloned());
    // A row shows the value that a bound on it was judged by.
    let judged = Vec::from_iter(cell.expectations.iter().map(Measure::judged));
    for row in &mut all {
        let own = quoted
            .iter()
            .chain(&judged)
            .find(|own| own.title() == row.title());
        row.is_absolute = own.map_or(row.is_absolute, |own| own.is_absolute);
    }
    all
}

fn of_cell(cell: &CellAnalysis, rows: Vec<Measure>) -> Sheet {
    let mut sheet = Sheet::new(["", "no fault", "with the fault", RATIO, "remark"]);
    for measure in rows {
        let entry = Entry::of(cell, &measure);
        let fields = [entry.without, entry.with, entry.ratio, entry.left_out];
        let name = match (&measure.metric, measure.phase) {
            (Metric::Outage, Phase::Fault) => measure.noun(),
            _ => measure.title(),
        };
        if measure.phase == Phase::Recovery || fields.iter().any(|field| !field.is_empty()) {
            sheet.push([name].into_iter().chain(fields));
        }
    }
    sheet
}
