use std::path::Path;

use evidence::CellMetrics;
use records::{Environment, ResultsError, read_json, write_json};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use vocab::ids::CellId;

use crate::analysis::Analysis;

/// The content of `metrics.json`. It has everything needed to compare runs, and is small enough for version control.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RunMetrics {
    /// The machines and software of the run.
    pub environment: Environment,
    /// The cells, in the order of the experiment.
    pub cells: Vec<CellMetrics>,
}

impl RunMetrics {
    /// The name of the file in a run's directory.
    pub const FILE: &str = "metrics.json";

    /// Collects the metrics of a run, given the settings of its cells.
    pub fn of(
        environment: &Environment,
        analysis: &Analysis,
        settings: impl Fn(&CellId) -> Value,
    ) -> RunMetrics {
        let cells = analysis
            .cells
            .iter()
            .map(|cell| CellMetrics::of(cell, settings(&cell.id)));
        RunMetrics {
            environment: environment.clone(),
            cells: cells.collect(),
        }
    }

    /// Reads a `metrics.json` file.
    ///
    /// # Errors
    /// Fails if the file cannot be read or parsed.
    pub fn read(path: &Path) -> Result<RunMetrics, ResultsError> {
        read_json(path)
    }

    /// Writes `metrics.json` into the run directory `dir`.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&self, dir: &Path) -> Result<(), ResultsError> {
        write_json(&dir.join(RunMetrics::FILE), self)
    }

    pub(super) fn cell(&self, id: &CellId) -> Option<&CellMetrics> {
        self.cells.iter().find(|cell| cell.id == *id)
    }
}
