use std::collections::BTreeMap;

use evidence::{CellMetrics, Metric, MetricSamples};
use sheet::Sheet;

use super::RunMetrics;

/// Runs as a time series, for tools that find change points.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunSeries {
    /// A row for each run, and a column for the median of each cell and metric.
    pub sheet: Sheet,
    /// The reasons why runs or columns were omitted. Change-point tools reject empty and infinite fields.
    pub left_out: Vec<String>,
}

impl RunSeries {
    /// Builds the series from runs in chronological order.
    pub fn of(runs: &[RunMetrics]) -> RunSeries {
        // Files of earlier versions have fewer metrics, which is not worth a warning for each column.
        let is_everywhere = |metric: &Metric| {
            let mut measured = runs.iter().filter(|run| samples(run).next().is_some());
            measured.all(|run| samples(run).any(|(_, samples)| samples.of == *metric))
        };
        let mut metrics = Metric::OF_PHASES.to_vec();
        metrics.retain(|metric| Metric::COMPARED.contains(metric) || is_everywhere(metric));
        let (rows, empty): (Vec<_>, Vec<_>) = runs
            .iter()
            .map(|run| (&run.environment, medians(run, &metrics)))
            .partition(|(_, row)| !row.is_empty());
        let mut left_out: Vec<_> = empty
            .iter()
            .map(|(environment, _)| format!("{}: no valid trial", environment.run))
            .collect();
        let mut columns: std::collections::BTreeSet<_> = rows
            .iter()
            .flat_map(|(_, row)| row.keys().map(String::as_str))
            .collect();
        columns.retain(|column| {
            let lacking = rows
                .iter()
                .find(|(_, row)| !row.get(*column).is_some_and(|value| value.is_finite()));
            left_out.extend(lacking.map(|(environment, _)| {
                format!("{column}: {} has no such number", environment.run)
            }));
            lacking.is_none()
        });
        let mut sheet = Sheet::new(
            ["time", "run", "versions"]
                .into_iter()
                .chain(columns.iter().copied()),
        );
        for (environment, row) in &rows {
            let versions: Vec<_> = environment
                .versions
                .iter()
                .map(|(name, version)| format!("{name} {version}"))
                .collect();
            let about = [
                environment.began.to_string(),
                environment.run.to_string(),
                versions.join("; "),
            ];
            sheet.push(
                about
                    .into_iter()
                    .chain(columns.iter().map(|column| format!("{:.4}", row[*column]))),
            );
        }
        RunSeries { sheet, left_out }
    }
}

fn samples(run: &RunMetrics) -> impl Iterator<Item = (&CellMetrics, &MetricSamples)> {
    let cells = run.cells.iter();
    cells.flat_map(|cell| cell.metrics.iter().map(move |metric| (cell, metric)))
}

fn medians(run: &RunMetrics, wanted: &[Metric]) -> BTreeMap<String, f64> {
    let metrics = samples(run).filter(|(_, metric)| wanted.contains(&metric.of));
    // Commas separate the names of metrics on Otava's command line.
    let medians = metrics.filter_map(|(cell, metric)| {
        Some((
            format!("{}/{}", cell.id, metric.name()).replace(',', "/"),
            metric.median()?,
        ))
    });
    medians.collect()
}
