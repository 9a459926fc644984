//! The numbers of a run as a table of plain text.

use std::fmt::Write as _;

use evidence::{CellPhase, Metric, Ratio};
use sheet::Sheet;
use verdict::{Analysis, CellAnalysis};
use vocab::ids::Phase;

use crate::answer::{outages, rank, repetitions};

pub use sheet::thousands;
pub use vocab::numbers::significant;

/// More cells than these would flood a terminal.
const MAX_CELLS: usize = 40;

const HEAD: [&str; 7] = [
    "cell",
    "phase",
    "throughput",
    "p50",
    "p99",
    "errors",
    "vs baseline",
];

/// Returns the rows of the table without its notes.
pub fn sheet(analysis: &Analysis) -> Sheet {
    let mut sheet = Sheet::new(HEAD);
    for cell in &analysis.cells {
        if let Some(crashes) = cell.crashes() {
            sheet.push([cell.id.to_string(), crashes.to_string()]);
        }
        for row in rows(cell) {
            sheet.push(phase_row(cell.id.to_string(), cell, row));
        }
    }
    sheet
}

/// Renders each cell's baseline, fault and recovery as geometric means over the valid trials, with their ratios to the
/// baseline. It also lists the results of expectations, crashes, and invalid trials with their reasons. If there are
/// very many cells, only the worst are shown.
pub fn text(analysis: &Analysis) -> String {
    let mut cells: Vec<&CellAnalysis> = analysis.cells.iter().collect();
    if cells.len() > MAX_CELLS {
        cells.sort_by_cached_key(|cell| rank(cell));
        cells.truncate(MAX_CELLS);
    }
    let mut lines = vec![TableRow::Row(HEAD.map(str::to_owned))];
    for cell in &cells {
        let id = &cell.id;
        let crashes = cell.crashes().map(|crashes| crashes.with_last_words());
        lines.extend(crashes.map(|crashes| TableRow::Text(format!("{id}  {crashes}"))));
        let outages = outages(cell).into_iter();
        lines.extend(outages.map(|outage| TableRow::Text(format!("{id}  {outage}"))));
        let mut name = id.to_string();
        for row in rows(cell) {
            // Only the first line has the name.
            lines.push(TableRow::Row(phase_row(
                std::mem::take(&mut name),
                cell,
                row,
            )));
        }
        let judged = cell.expectations.iter();
        let invalid = cell.invalid_by_reason().into_iter();
        let histories = cell.doubtful_histories();
        let repeated = repetitions(cell).into_iter();
        let texts = judged
            .map(|judged| format!("{id}  {judged}"))
            .chain(cell.absences.iter().map(|judged| format!("{id}  {judged}")))
            .chain(repeated.map(|repeated| format!("{id}  {repeated}")))
            .chain(invalid.map(|(trials, reason)| format!("{id}, {trials}  invalid: {reason}")))
            .chain(histories.map(|(trial, found)| format!("{id}, trial {trial}  history {found}")));
        lines.extend(texts.map(TableRow::Text));
    }
    if let more @ 1.. = analysis.cells.len() - cells.len() {
        lines.push(TableRow::Text(format!("These are the worst {MAX_CELLS} cells. The report and summary.csv also have the other {more}.")));
    }
    let widths: [usize; 7] = std::array::from_fn(|column| {
        let widths = lines.iter().map(|line| match line {
            TableRow::Row(row) => row[column].chars().count(),
            TableRow::Text(_) => 0,
        });
        widths.max().unwrap_or(0)
    });
    let rule = widths.map(|width| "─".repeat(width)).join("  ");
    lines.insert(1, TableRow::Text(rule));
    if cells.iter().all(|cell| cell.phases.is_empty()) {
        // Omit the header if there are no rows of numbers.
        lines.drain(..2);
    }
    let mut text = String::new();
    for line in &lines {
        match line {
            TableRow::Row(row) => push_row(&mut text, row, &widths),
            TableRow::Text(words) => text.push_str(words),
        }
        text.push('\n');
    }
    push_notes(&mut text, analysis);
    for comparison in analysis.comparisons.iter().take(MAX_CELLS / 2) {
        let (name, table) = (&comparison.name, comparison.sheet().text());
        write!(
            text,
            "\n{name}, the candidate against the reference:\n{table}"
        )
        .expect("memory takes text");
    }
    for figure in &analysis.figures {
        if figure.spec.published.is_some() {
            let (table, notes) = (figure.comparisons().text(), figure.notes().join("\n"));
            writeln!(text, "\n{table}\n{notes}").expect("memory takes text");
        }
    }
    text
}

/// The placeholder for a value that was not reported.
pub const UNKNOWN: &str = "unknown";

enum TableRow {
    Row([String; 7]),
    Text(String),
}

/// Returns the rows of a cell, for the table of every format.
pub fn rows(cell: &CellAnalysis) -> impl Iterator<Item = &CellPhase> {
    let phases = [Phase::Baseline, Phase::Fault, Phase::Recovery];
    phases.into_iter().filter_map(|phase| cell.phase(phase))
}

/// Returns what a reader needs besides the row of the baseline to confirm a ratio, as a suffix.
pub fn remark(cell: &CellAnalysis, metric: &Metric, ratio: &Ratio) -> String {
    let own =
        Some(ratio.values[1]).filter(|own| cell.shown_value(metric, Phase::Baseline) != Some(*own));
    own.map(|own| format!(" of {}", metric.show(own)))
        .unwrap_or_default()
        + &ratio.left_out_suffix()
}

fn phase_row(name: String, cell: &CellAnalysis, phase: &CellPhase) -> [String; 7] {
    let latency = |metric| match cell.shown_value(&metric, phase.phase) {
        Some(ms) if ms.is_finite() => format!("{} ms", significant(ms)),
        Some(_) => "not served".to_owned(),
        None => UNKNOWN.to_owned(),
    };
    let throughput = &Metric::Throughput;
    [
        name,
        phase.phase.to_string(),
        throughput.show(
            cell.shown_value(throughput, phase.phase)
                .unwrap_or_default(),
        ),
        match (phase.of_all, phase.mean) {
            (None, Some(_)) => format!("mean {}", latency(Metric::Mean)),
            _ => latency(Metric::P50),
        },
        latency(Metric::P99),
        failed(phase.errors, phase.dropped),
        cell.ratio(throughput, phase.phase)
            .map(|ratio| ratio.show(2) + &remark(cell, throughput, &ratio))
            .unwrap_or_default(),
    ]
}

/// Formats the number of operations that failed or were never sent. If only failures are reported, only those are counted.
pub fn failed(errors: Option<u64>, dropped: Option<u64>) -> String {
    errors.map_or_else(
        || UNKNOWN.to_owned(),
        |errors| thousands((errors + dropped.unwrap_or(0)) as f64),
    )
}

fn push_row(text: &mut String, row: &[String; 7], widths: &[usize; 7]) {
    let mut line = String::new();
    for (column, (cell, width)) in row.iter().zip(widths).enumerate() {
        // Align names to the left, and numbers to the right.
        let padded = if matches!(column, 0 | 1 | 6) {
            format!("{cell:<width$}  ")
        } else {
            format!("{cell:>width$}  ")
        };
        line.push_str(&padded);
    }
    text.push_str(line.trim_end());
}

fn push_notes(text: &mut String, analysis: &Analysis) {
    let cells = || analysis.cells.iter();
    let shown = || {
        cells()
            .flat_map(|cell| Phase::ALL.map(|phase| cell.ratio(&Metric::Throughput, phase)))
            .flatten()
    };
    let several = cells().any(|cell| cell.valid_trials().count() > 1);
    let mut notes = Vec::new();
    if several {
        notes.push("geometric means over the valid trials".to_owned());
    }
    if shown().any(|ratio| ratio.interval.is_some()) {
        notes.push("[..] is the 95 % interval".to_owned());
    }
    if !notes.is_empty() {
        writeln!(text, "\n{}", notes.join("; ")).expect("memory takes text");
    }
    // A limitation of the machines, such as a lack of disk space, may explain why trials are invalid.
    if cells().any(|cell| !cell.invalid().is_empty()) {
        for limitation in &analysis.limitations {
            writeln!(text, "note: {limitation}").expect("memory takes text");
        }
    }
}
