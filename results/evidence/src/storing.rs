//! Reduces the evidence of a cell to what `metrics.json` keeps.

use records::{OpKind, Ops};
use serde_json::Value;
use vocab::ids::Phase;

use crate::cell::{CellEvidence, looks};
use crate::comparison::Contrast;
use crate::failures::FailureCount;
use crate::metric::Metric;
use crate::ratio::Looks;
use crate::stored::{CellMetrics, FailureSamples, MetricSamples, stored};
use crate::trial::TrialAnalysis;

/// The mix fixes each kind's share of the throughput, so only latencies tell the kinds apart.
const METRICS_BY_KIND: [Metric; 3] = [Metric::Mean, Metric::P50, Metric::P99];

impl CellMetrics {
    /// Collects the numbers of a cell that has these `settings`.
    pub fn of(cell: &CellEvidence, settings: Value) -> CellMetrics {
        CellMetrics {
            id: cell.id.clone(),
            target: cell.target.clone(),
            settings,
            sequential: looks(&cell.trials) != Looks::Once,
            crashes: cell.crashes(),
            metrics: samples(cell, &Metric::OF_PHASES, None),
            by_kind: OpKind::ALL
                .map(|kind| samples(cell, &METRICS_BY_KIND, Some(kind)))
                .concat(),
            errors: failure_samples(cell),
        }
    }
}

fn failure_samples(cell: &CellEvidence) -> Vec<FailureSamples> {
    let counted = cell
        .phases
        .iter()
        .filter(|part| part.phase != Phase::Warmup);
    let samples = counted.map(|part| {
        let count =
            |trial: &TrialAnalysis| FailureCount::of(trial.comparable(part.phase, part.ops)?);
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

fn samples(cell: &CellEvidence, metrics: &[Metric], op: Option<OpKind>) -> Vec<MetricSamples> {
    let kinds = [
        (Phase::Baseline, false),
        (Phase::Fault, false),
        (Phase::Fault, true),
        (Phase::Recovery, true),
    ];
    let of_kind = |(phase, relative)| {
        let metrics = metrics.iter();
        metrics.filter_map(move |metric| MetricSamples::of(cell, metric, op, phase, relative))
    };
    kinds.into_iter().flat_map(of_kind).collect()
}

impl MetricSamples {
    /// Collects the values of the valid trials of a cell; `None` if none of them has this metric.
    pub(crate) fn of(
        cell: &CellEvidence,
        metric: &Metric,
        op: Option<OpKind>,
        phase: Phase,
        relative: bool,
    ) -> Option<MetricSamples> {
        let ratio = cell
            .ratio(metric, phase)
            .filter(|_| relative && op.is_none());
        let reservation = ratio.and_then(|ratio| {
            let possible = ratio.doubts.unsteady_baseline.zip(ratio.worse_end(metric));
            stored(possible.map_or(1.0, |((low, high), end)| {
                metric.harm(metric.worse(low, high) / end)
            }))
        });
        let ops = op.map_or(Ops::All, Ops::Only);
        let values =
            if relative {
                Vec::from_iter(Contrast::of(cell, phase, metric, ops).of_each())
            } else {
                let trials = cell.valid_trials();
                Vec::from_iter(trials.filter_map(|trial| {
                    Some((trial, trial.comparable(phase, ops)?.value(metric)?))
                }))
            };
        let mut samples = MetricSamples {
            reservation,
            phase,
            controls: None,
            of: metric.clone(),
            op,
            relative,
            quiet: Vec::new(),
            disturbed: Vec::new(),
            noise: Vec::new(),
        };
        for (trial, value) in values {
            let own = trial.interference.noise(phase);
            let baseline = f64::from(relative) * trial.interference.noise(Phase::Baseline);
            if own + baseline > 0.0 {
                samples.disturbed.push(stored(value));
                samples
                    .noise
                    .push(((own - baseline) * 100.0).round() / 100.0);
            } else {
                samples.quiet.push(stored(value));
            }
        }
        samples.median().map(|_| samples)
    }
}
