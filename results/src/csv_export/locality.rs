//! Writes `locality.csv`, which has the flush times and CPU waits of each cell's healthy nodes, with and without the faults.

use evidence::HealthyNodes;
use records::{ResultsError, RunDir};
use sheet::{Columns, milliseconds, number};
use verdict::{Analysis, CellAnalysis};

/// Writes a row for each cell and resource. No file is written if no healthy node was measured.
pub(super) fn write(run: &RunDir, analysis: &Analysis) -> Result<(), ResultsError> {
    let columns = Columns::<(&CellAnalysis, HealthyNodes)>::default()
        .with("cell", |(cell, _)| cell.id.to_string())
        .with("measure", |(_, nodes)| nodes.resource.to_string())
        .with("without_ms", |(_, nodes)| milliseconds(nodes.without_ms))
        .with("with_ms", |(_, nodes)| milliseconds(nodes.with_ms))
        .with("ratio", |(_, nodes)| {
            let ratio = nodes.with_ms / nodes.without_ms;
            number(ratio.is_finite().then_some(ratio), 3)
        })
        .with("n_without", |(_, nodes)| nodes.readings.0.to_string())
        .with("n_with", |(_, nodes)| nodes.readings.1.to_string())
        .with("onsets", |(_, nodes)| nodes.onsets.to_string())
        .with("slowed_onsets", |(_, nodes)| {
            nodes.slowed_onsets.to_string()
        })
        .with("slowed_by_fault", |(_, nodes)| {
            nodes.slowed_by_fault.to_string()
        });
    let mut rows = Vec::new();
    for cell in &analysis.cells {
        for nodes in cell.healthy_nodes() {
            rows.push((cell, nodes));
        }
    }
    if rows.is_empty() {
        return Ok(());
    }
    super::write(run, "locality.csv", &columns, rows.into_iter())
}
