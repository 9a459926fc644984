use std::path::Path;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use vocab::ids::{CellId, Phase};

use crate::disk::{read_json, write_json};
use crate::environment::Environment;
use crate::error::ResultsError;
use crate::figure::Metric;
use crate::record::Ops;
use crate::stats::{Analysis, CellAnalysis, MedianRange, TrialAnalysis, WindowSummary};

/// All that a comparison needs of a run, small enough for version control: what `metrics.json` holds.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RunMetrics {
    /// Where and with what it was made.
    pub environment: Environment,
    /// In the order of the experiment.
    pub cells: Vec<CellMetrics>,
}

/// The numbers of a cell.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CellMetrics {
    /// The cell.
    pub id: CellId,
    /// The system under test.
    pub target: String,
    /// Its `cluster`, `target`, `workload`, `phases` and `faults`; null if they are unknown.
    pub settings: Value,
    /// Empty without a valid trial.
    pub metrics: Vec<MetricSamples>,
}

/// A metric in each valid trial, or pair of windows. `None` is the latency of requests that were not served.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct MetricSamples {
    /// The phase.
    pub phase: Phase,
    /// What is measured.
    pub of: Metric,
    /// Whether the values are ratios to the baseline.
    pub relative: bool,
    /// From quiet machines.
    pub quiet: Vec<Option<f64>>,
    /// From trials that other work disturbed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub disturbed: Vec<Option<f64>>,
}

impl RunMetrics {
    /// Its name in the directory of a run.
    pub const FILE: &str = "metrics.json";

    /// Of a run, given the settings of its cells.
    pub fn of(
        environment: &Environment,
        analysis: &Analysis,
        settings: impl Fn(&CellId) -> Value,
    ) -> RunMetrics {
        let cells = analysis.cells.iter().map(|cell| CellMetrics {
            id: cell.id.clone(),
            target: cell.target.clone(),
            settings: settings(&cell.id),
            metrics: samples(cell),
        });
        RunMetrics {
            environment: environment.clone(),
            cells: cells.collect(),
        }
    }

    /// Reads a file.
    ///
    /// # Errors
    /// When it cannot be read, or is another kind of file.
    pub fn read(path: &Path) -> Result<RunMetrics, ResultsError> {
        read_json(path)
    }

    /// Writes it into the directory of its run.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn write(&self, dir: &Path) -> Result<(), ResultsError> {
        write_json(&dir.join(RunMetrics::FILE), self)
    }

    pub(super) fn cell(&self, id: &CellId) -> Option<&CellMetrics> {
        self.cells.iter().find(|cell| cell.id == *id)
    }
}

impl MetricSamples {
    /// `fault.p99`, `fault.throughput_ratio`.
    pub fn name(&self) -> String {
        format!(
            "{}.{}{}",
            self.phase,
            self.of,
            if self.relative { "_ratio" } else { "" }
        )
    }

    pub(super) fn quiet_values(&self) -> Vec<f64> {
        self.quiet
            .iter()
            .map(|value| value.unwrap_or(f64::INFINITY))
            .collect()
    }

    pub(super) fn all_values(&self) -> Vec<f64> {
        self.quiet
            .iter()
            .chain(&self.disturbed)
            .map(|value| value.unwrap_or(f64::INFINITY))
            .collect()
    }

    pub(super) fn median(&self) -> Option<f64> {
        Some(MedianRange::of(self.all_values())?.median)
    }
}

fn samples(cell: &CellAnalysis) -> Vec<MetricSamples> {
    let mut all = Vec::new();
    for (phase, relative) in [
        (Phase::Baseline, false),
        (Phase::Fault, false),
        (Phase::Fault, true),
        (Phase::Recovery, true),
    ] {
        for of in [Metric::Throughput, Metric::P50, Metric::P99] {
            let mut samples = MetricSamples {
                phase,
                of,
                relative,
                quiet: Vec::new(),
                disturbed: Vec::new(),
            };
            for trial in cell.valid_trials() {
                for value in values(trial, &samples) {
                    let is_disturbed = match relative {
                        true => trial.interference.affects_ratio(phase, value),
                        false => trial.interference.affects(phase),
                    };
                    let value = value.is_finite().then_some(value);
                    match is_disturbed {
                        true => samples.disturbed.push(value),
                        false => samples.quiet.push(value),
                    }
                }
            }
            all.extend(samples.median().map(|_| samples));
        }
    }
    all
}

fn values(trial: &TrialAnalysis, wanted: &MetricSamples) -> Vec<f64> {
    let of_phase = |phase| {
        wanted
            .of
            .of(trial.phase(phase, Ops::All).filter(|one| one.comparable)?)
    };
    let of_window = |window: &WindowSummary| match wanted.of {
        Metric::Throughput => Some(window.rps),
        Metric::P99 => window.p99_of_all,
        _ => None,
    };
    let ratio = |value: Option<f64>, baseline: Option<f64>| {
        Some(value? / baseline.filter(|one| one.is_normal())?)
    };
    if !wanted.relative {
        Vec::from_iter(of_phase(wanted.phase))
    } else if wanted.phase == Phase::Fault && !trial.pairs.is_empty() {
        trial
            .pairs
            .iter()
            .filter_map(|pair| ratio(of_window(&pair.fault), of_window(&pair.free)))
            .collect()
    } else {
        Vec::from_iter(ratio(of_phase(wanted.phase), of_phase(Phase::Baseline)))
    }
}
