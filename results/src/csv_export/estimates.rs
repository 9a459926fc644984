//! Writes the absolute values of the cells to `estimates.csv`, and the ratios between cells to `ratios.csv`.

use evidence::Metric;
use records::{ResultsError, RunDir, write_atomically};
use sheet::{Sheet, number};
use verdict::{Analysis, CellAnalysis};
use vocab::ids::Phase;

/// Only this many cells of a group serve as references. All pairs of the 1,000 cells that an experiment may have would
/// take millions of rows.
const MAX_REFERENCES: usize = 20;

const METRICS: [Metric; 4] = [Metric::Throughput, Metric::Mean, Metric::P50, Metric::P99];
const KEY: [&str; 5] = ["cell", "target", "parameters", "phase", "metric"];

pub(super) fn write(run: &RunDir, analysis: &Analysis) -> Result<(), ResultsError> {
    write_atomically(
        &run.path().join("estimates.csv"),
        &estimates(analysis).csv(),
    )?;
    write_atomically(&run.path().join("ratios.csv"), &ratios(analysis).csv())
}

fn estimates(analysis: &Analysis) -> Sheet {
    let mut sheet = Sheet::new(
        KEY.into_iter()
            .chain(["median", "mean", "low", "high", "trials"]),
    );
    for cell in &analysis.cells {
        for (phase, metric) in quantities() {
            if let Some(value) = cell.estimate(&metric, phase) {
                let numbers = numbers(value.value, value.interval, value.trials);
                sheet.push(
                    key(cell, phase, &metric)
                        .into_iter()
                        .chain([number(value.median, 4)])
                        .chain(numbers),
                );
            }
        }
    }
    sheet
}

fn ratios(analysis: &Analysis) -> Sheet {
    let mut sheet =
        Sheet::new(
            KEY.into_iter()
                .chain(["reference", "ratio", "low", "high", "pairs"]),
        );
    for group in analysis.comparable_groups() {
        let cells = Vec::from_iter(group.iter().map(|index| &analysis.cells[*index]));
        for reference in cells.iter().take(MAX_REFERENCES) {
            for cell in cells.iter().filter(|cell| cell.id != reference.id) {
                sheet
                    .rows
                    .extend(quantities().filter_map(|(phase, metric)| {
                        let ratio = cell.ratio_to(reference, &metric, phase)?;
                        let mut row = Vec::from(key(cell, phase, &metric));
                        row.push(reference.id.to_string());
                        row.extend(numbers(ratio.estimate, ratio.interval, ratio.count));
                        Some(row)
                    }));
            }
        }
    }
    sheet
}

fn quantities() -> impl Iterator<Item = (Phase, Metric)> {
    let phases = [Phase::Baseline, Phase::Fault, Phase::Recovery].into_iter();
    phases.flat_map(|phase| METRICS.map(|metric| (phase, metric)))
}

fn key(cell: &CellAnalysis, phase: Phase, metric: &Metric) -> [String; 5] {
    [
        cell.id.to_string(),
        cell.target.clone(),
        serde_json::to_string(&cell.parameters).unwrap_or_default(),
        phase.to_string(),
        metric.to_string(),
    ]
}

fn numbers(value: f64, interval: Option<(f64, f64)>, count: usize) -> [String; 4] {
    let (low, high) = interval.unzip();
    [
        number(value, 4),
        number(low, 4),
        number(high, 4),
        count.to_string(),
    ]
}
