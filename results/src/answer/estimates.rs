//! The table of absolute values with their intervals, and of the ratios between comparable cells.

use evidence::{Estimate, Metric};
use sheet::Sheet;
use verdict::Analysis;
use vocab::ids::Phase;
use vocab::numbers::significant;

use super::finding::has_fault_phase;
use super::overview::{MAX_ROWS, NOT_SERVED, ratio};
use sheet::thousands;

/// The headings of [`Row::fields`].
pub(super) const HEAD: [&str; 4] = ["throughput", "p99", "throughput ratio", "p99 ratio"];

const METRICS: [Metric; 2] = [Metric::Throughput, Metric::P99];

/// The values of one cell in one phase.
pub(super) struct Row {
    /// The index of the cell in the analysis.
    pub(super) cell: usize,
    pub(super) fields: [String; 4],
    has_interval: bool,
    has_single_trial: bool,
    is_compared: bool,
}

/// Returns a row for every cell. Comparable cells follow their reference, which is the first of them.
pub(super) fn rows(analysis: &Analysis, phase: Phase) -> Vec<Row> {
    let mut rows = Vec::new();
    for group in analysis.comparable_groups() {
        let reference = &analysis.cells[group[0]];
        for &index in &group {
            let cell = &analysis.cells[index];
            let [throughput, p99] = METRICS.map(|metric| cell.estimate(&metric, phase));
            let is_compared = group.len() > 1 && throughput.is_some();
            let [throughput_ratio, p99_ratio] = if index == group[0] {
                [is_compared.then(|| "reference".to_owned()), None]
            } else {
                METRICS.map(|metric| cell.ratio_to(reference, &metric, phase).map(ratio))
            };
            let fields = [
                throughput.map(|value| show(value, thousands, "/s")),
                p99.map(|value| show(value, significant, " ms")),
                throughput_ratio,
                p99_ratio,
            ];
            rows.push(Row {
                cell: index,
                fields: fields.map(Option::unwrap_or_default),
                has_interval: throughput.is_some_and(|value| value.interval.is_some()),
                has_single_trial: throughput.is_some_and(|value| value.trials == 1),
                is_compared,
            });
        }
    }
    rows
}

fn show(estimate: Estimate, number: fn(f64) -> String, unit: &str) -> String {
    let value = number(estimate.value);
    let shown = match estimate.interval {
        _ if estimate.value.is_infinite() => NOT_SERVED.to_owned(),
        Some((low, f64::INFINITY)) => format!("{value}{unit} [{}, ∞]", number(low)),
        Some((low, high)) => format!("{value}{unit} [{}, {}]", number(low), number(high)),
        None => format!("{value}{unit}"),
    };
    match estimate.unserved {
        count if count == 0 || count == estimate.trials => shown,
        count => format!("{shown} ({count} of {} trials not served)", estimate.trials),
    }
}

/// Returns the parenthesis that explains these rows in a heading, with a leading space.
pub(super) fn legend(rows: &[Row]) -> String {
    let mut parts = Vec::new();
    if rows.iter().any(|row| row.has_interval) {
        parts.push("geometric means of all trials, with 95 % intervals");
    }
    if rows.iter().any(|row| row.has_single_trial) {
        parts.push("one trial gives no interval");
    }
    if rows.iter().any(|row| row.is_compared) {
        parts.push("each ratio is to the reference above it");
    }
    if parts.is_empty() {
        return String::new();
    }
    format!(" ({})", parts.join("; "))
}

/// Whether these values are the main result of the run, so that the overview shows them.
pub(super) fn are_the_overview(analysis: &Analysis) -> bool {
    (2..=MAX_ROWS).contains(&analysis.cells.len())
        && analysis.comparisons.is_empty()
        && !analysis.cells.iter().any(has_fault_phase)
}

/// The absolute values of the cells in one phase, and the ratios between them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EstimateTable {
    /// Names the phase, and explains the columns.
    pub heading: String,
    /// A row for each cell that has values.
    pub sheet: Sheet,
    /// The terminal has room only for a short table of the baseline.
    pub(super) is_for_terminal: bool,
}

impl EstimateTable {
    /// Returns the tables that add something to the rest of the answer.
    pub(super) fn all_of(analysis: &Analysis, names: &[String]) -> Vec<EstimateTable> {
        if are_the_overview(analysis) {
            return Vec::new();
        }
        let phases = [Phase::Baseline, Phase::Fault, Phase::Recovery].into_iter();
        phases
            .filter_map(|phase| EstimateTable::of(analysis, names, phase))
            .collect()
    }

    fn of(analysis: &Analysis, names: &[String], phase: Phase) -> Option<EstimateTable> {
        let mut rows = rows(analysis, phase);
        rows.retain(|row| !row.fields[0].is_empty());
        // With a fault, the advice already says that a single trial gives no interval.
        let adds_something = |row: &Row| {
            row.has_interval || row.is_compared || !has_fault_phase(&analysis.cells[row.cell])
        };
        if !rows.iter().any(adds_something) {
            return None;
        }
        let mut sheet = Sheet::new(["cell"].into_iter().chain(HEAD));
        for row in &rows {
            sheet.push([&names[row.cell]].into_iter().chain(&row.fields));
        }
        sheet.remove_blank_columns(&[""]);
        Some(EstimateTable {
            heading: format!("Values in the {phase} phase{}", legend(&rows)),
            sheet,
            is_for_terminal: phase == Phase::Baseline
                && rows.len() <= MAX_ROWS
                && analysis.comparisons.is_empty(),
        })
    }
}
