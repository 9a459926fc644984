//! The numbers of a run as a table of plain text.

use std::fmt::Write as _;
use std::time::Duration;

use vocab::ids::Phase;
pub use vocab::numbers::significant;

use crate::analysis::Analysis;
use crate::answer::worst_first;
use crate::metric::Metric;
use crate::sheet::Sheet;
use crate::stats::{CellAnalysis, CellPhase, MedianRange, PairedRatios, Ratio};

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
        shown_phases(cell).for_each(|phase| sheet.push(phase_row(cell.id.to_string(), phase)));
        if let Some(windows) = &cell.tolerance {
            let mut row: [String; 7] = Default::default();
            row[0] = cell.id.to_string();
            row[1] = format!("{} pairs of windows", windows.pairs);
            let ratio = cell.ratio(&Metric::Throughput, Phase::Fault);
            row[6] = ratio.map(show_ratio).unwrap_or_default();
            sheet.push(row);
        }
    }
    sheet
}

/// Renders each cell's baseline, fault and recovery as medians over the valid trials, with their ratios to the
/// baseline. It also lists the results of expectations, crashes, and invalid trials with their reasons. If there are
/// very many cells, only the worst are shown.
pub fn text(analysis: &Analysis) -> String {
    let mut cells: Vec<&CellAnalysis> = analysis.cells.iter().collect();
    if cells.len() > MAX_CELLS {
        cells.sort_by(|a, b| worst_first(a, b));
        cells.truncate(MAX_CELLS);
    }
    let mut lines = vec![TableRow::Row(HEAD.map(str::to_owned))];
    for cell in &cells {
        let id = &cell.id;
        let crashes = cell.crashes().map(|crashes| crashes.with_last_words());
        lines.extend(crashes.map(|crashes| TableRow::Text(format!("{id}  {crashes}"))));
        let outages = cell.outages().into_iter();
        lines.extend(outages.map(|outage| TableRow::Text(format!("{id}  {outage}"))));
        let mut name = id.to_string();
        for phase in shown_phases(cell) {
            // Only the first line has the name.
            lines.push(TableRow::Row(phase_row(std::mem::take(&mut name), phase)));
        }
        let windows = cell.tolerance.as_ref().map(show_tolerance).into_iter();
        let judged = cell.expectations.iter();
        let invalid = cell.invalid_by_reason().into_iter();
        let histories = cell.doubtful_histories();
        let repeated = cell.repetitions().into_iter();
        let texts = windows
            .chain(judged.map(|judged| format!("{id}  {judged}")))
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

/// Returns the phases to show. The warm-up is irrelevant, and there is room only for the total of a mixed load.
fn shown_phases(cell: &CellAnalysis) -> impl Iterator<Item = &CellPhase> {
    let phases = [Phase::Baseline, Phase::Fault, Phase::Recovery].into_iter();
    phases.filter_map(|phase| cell.phase(phase))
}

fn phase_row(cell: String, phase: &CellPhase) -> [String; 7] {
    let latency = |spread: Option<MedianRange>| match spread.map(|spread| spread.median) {
        Some(median) if median.is_finite() => format!("{} ms", significant(median)),
        Some(_) => "not served".to_owned(),
        None => UNKNOWN.to_owned(),
    };
    [
        cell,
        phase.phase.to_string(),
        format!("{}/s", thousands(phase.rps.median)),
        match (phase.of_all, phase.mean) {
            (None, Some(mean)) => format!("mean {}", latency(Some(mean))),
            (all, _) => latency(all.map(|all| all.p50)),
        },
        latency(phase.of_all.map(|all| all.p99)),
        failed(phase.errors, phase.dropped),
        phase.rps_ratio.map(show_ratio).unwrap_or_default(),
    ]
}

/// Formats the number of operations that failed or were never sent. If only failures are reported, only those are counted.
pub fn failed(errors: Option<u64>, dropped: Option<u64>) -> String {
    errors.map_or_else(
        || UNKNOWN.to_owned(),
        |errors| thousands((errors + dropped.unwrap_or(0)) as f64),
    )
}

fn show_tolerance(tolerance: &PairedRatios) -> String {
    let show = |ratio: Option<Ratio>| ratio.map_or_else(|| "-".to_owned(), show_ratio);
    format!(
        "  windows with the faults against those without, {} pairs: throughput {}, p99 {}",
        tolerance.pairs,
        show(tolerance.ratio(&Metric::Throughput)),
        show(tolerance.ratio(&Metric::P99))
    )
}

fn show_ratio(ratio: Ratio) -> String {
    ratio.show(2)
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
    let shown = || cells().flat_map(shown_ratios);
    let several = cells().any(|cell| cell.valid_trials().count() > 1);
    let mut notes = Vec::new();
    if several {
        notes.push("medians over the valid trials".to_owned());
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

fn shown_ratios(cell: &CellAnalysis) -> impl Iterator<Item = Ratio> {
    let phases = shown_phases(cell).map(|summary| summary.rps_ratio);
    let windows = cell.tolerance.iter();
    let windows = windows
        .flat_map(|ratios| [Metric::Throughput, Metric::P99].map(|metric| ratios.ratio(&metric)));
    phases.chain(windows).flatten()
}

/// A whole number with commas between thousands.
pub fn thousands(value: f64) -> String {
    let digits = format!("{:.0}", value.abs());
    let mut text = String::new();
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index) % 3 == 0 {
            text.push(',');
        }
        text.push(digit);
    }
    if value <= -0.5 {
        format!("-{text}")
    } else {
        text
    }
}

/// A time in whole seconds, minutes or hours.
pub(crate) fn about(time: Duration) -> String {
    match time.as_secs_f64() {
        seconds if seconds < 120.0 => format!("{seconds:.0} s"),
        seconds if seconds < 7200.0 => format!("{:.0} min", seconds / 60.0),
        seconds => format!("{:.0} h", seconds / 3600.0),
    }
}
