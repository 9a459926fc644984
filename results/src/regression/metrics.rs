use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use vocab::ids::{CellId, Phase};

use super::MetricSamples;
use crate::analysis::Analysis;
use crate::comparison::{FailureCount, compared_phase};
use crate::disk::{read_json, write_json};
use crate::error::ResultsError;
use crate::metric::Metric;
use crate::record::Environment;
use crate::record::{OpKind, Ops};
use crate::stats::{CellAnalysis, Crashes, Looks, looks};

/// The mix fixes each kind's share of the throughput, so only latencies tell the kinds apart.
const METRICS_BY_KIND: [Metric; 3] = [Metric::Mean, Metric::P50, Metric::P99];

/// The content of `metrics.json`. It has everything needed to compare runs, and is small enough for version control.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RunMetrics {
    /// The machines and software of the run.
    pub environment: Environment,
    /// The cells, in the order of the experiment.
    pub cells: Vec<CellMetrics>,
}

/// The numbers of a cell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CellMetrics {
    /// Identifies the cell within its run.
    pub id: CellId,
    /// The system under test.
    pub target: String,
    /// The cell's `cluster`, `target`, `workload`, `phases` and `faults`, or null if they are unknown.
    pub settings: Value,
    /// Whether the number of its trials depended on their results.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sequential: bool,
    /// The cell's crashes. The metrics cover only the trials without a crash.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crashes: Option<Crashes>,
    /// The values of each metric. The list is empty if no trial is valid.
    pub metrics: Vec<MetricSamples>,
    /// The latencies of each kind of operation in a mixed load. Earlier versions did not store them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub by_kind: Vec<MetricSamples>,
    /// The failed requests. Earlier versions did not store them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub errors: Vec<FailureSamples>,
}

/// The failed requests of a phase in each valid trial.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct FailureSamples {
    pub(super) phase: Phase,
    pub(super) op: Ops,
    pub(super) trials: Vec<FailureCount>,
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
        let cells = analysis.cells.iter().map(|cell| CellMetrics {
            id: cell.id.clone(),
            target: cell.target.clone(),
            settings: settings(&cell.id),
            sequential: looks(&cell.trials) != Looks::Once,
            crashes: cell.crashes(),
            metrics: samples(cell, &Metric::OF_PHASES, None),
            by_kind: OpKind::ALL
                .map(|kind| samples(cell, &METRICS_BY_KIND, Some(kind)))
                .concat(),
            errors: failure_samples(cell),
        });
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
        let mut run: RunMetrics = read_json(path)?;
        run.cells.iter_mut().for_each(CellMetrics::join_windows);
        Ok(run)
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

impl CellMetrics {
    /// Counts the requests behind a metric. Returns `None` if the run did not store their number.
    pub(super) fn requests(&self, metric: &MetricSamples) -> Option<u64> {
        let counts = self
            .errors
            .iter()
            .find(|counts| (counts.phase, counts.op) == (metric.phase, metric.ops()))?;
        Some(
            counts
                .trials
                .iter()
                .map(|trial| trial.requests)
                .fold(0, u64::saturating_add),
        )
    }

    /// Adds the overall ratio of paired windows to data from earlier versions, which stored each pair as if it were a trial.
    fn join_windows(&mut self) {
        if self.settings["phases"]["paired"].is_null() {
            return;
        }
        let of_trials = self.metrics.iter().filter(|metric| !metric.relative);
        let trials = of_trials.map(MetricSamples::count).max();
        for metric in &mut self.metrics {
            if metric.relative && metric.phase == Phase::Fault {
                metric.join_windows(trials.unwrap_or(1));
            }
        }
    }
}

fn failure_samples(cell: &CellAnalysis) -> Vec<FailureSamples> {
    let counted = cell
        .phases
        .iter()
        .filter(|part| part.phase != Phase::Warmup);
    let samples = counted.map(|part| {
        let count = |trial| FailureCount::of(compared_phase(trial, part.phase, part.ops)?);
        FailureSamples {
            phase: part.phase,
            op: part.ops,
            trials: cell.valid_trials().filter_map(count).collect(),
        }
    });
    samples
        .filter(|samples| !samples.trials.is_empty())
        .collect()
}

fn samples(cell: &CellAnalysis, metrics: &[Metric], op: Option<OpKind>) -> Vec<MetricSamples> {
    let kinds = [
        (Phase::Baseline, false),
        (Phase::Fault, false),
        (Phase::Fault, true),
        (Phase::Recovery, true),
    ];
    let of_kind = |(phase, relative)| {
        let metrics = metrics.iter().cloned();
        metrics.filter_map(move |metric| MetricSamples::of(cell, metric, op, phase, relative))
    };
    kinds.into_iter().flat_map(of_kind).collect()
}
