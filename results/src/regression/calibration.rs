use std::collections::BTreeMap;

use super::RunMetrics;
use super::welch::log_moments;
use crate::figure::Metric;
use crate::stats::Ratio;

/// How many standard deviations a bound is from the mean, as logarithms.
const DEVIATIONS: f64 = 3.0;
/// By what factor it is at least beyond the worst trial.
const MARGIN: f64 = 1.02;

/// Bounds for `expect` that past runs have kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Calibration {
    /// The part of an experiment file, with comments.
    pub yaml: String,
    /// How many expectations it has.
    pub proposed: usize,
}

impl Calibration {
    /// An expectation holds for all cells of its target, so the worst cell decides.
    pub fn of(runs: &[RunMetrics]) -> Calibration {
        let mut samples = BTreeMap::<_, (&Metric, BTreeMap<_, Vec<f64>>)>::new();
        for cell in runs.iter().flat_map(|run| &run.cells) {
            for metric in cell.metrics.iter().filter(|metric| metric.relative) {
                let (_, cells) = samples
                    .entry((&cell.target, metric.phase, metric.name()))
                    .or_insert((&metric.of, BTreeMap::new()));
                cells
                    .entry(&cell.id)
                    .or_default()
                    .extend(metric.quiet_values());
            }
        }
        let (mut lines, mut proposed) = (vec!["expect:".to_owned()], 0);
        for ((target, phase, _), (of, cells)) in &samples {
            let trials: usize = cells.values().map(Vec::len).sum();
            let harms = cells.iter().map(|(cell, values)| {
                tolerated_harm(of, values).map_err(|why| format!("{cell} {why}"))
            });
            lines.push(match harms.collect::<Result<Vec<_>, _>>() {
                Err(why) => format!("  # no bound for {of} during {phase}: {why}"),
                Ok(harms) => {
                    proposed += 1;
                    let harm = harms.into_iter().fold(0.0, f64::max);
                    let bound = match of {
                        Metric::Throughput => format!("at_least: {:.2}x", (100.0 / harm).floor() / 100.0),
                        _ => format!("at_most: {:.2}x", (100.0 * harm).ceil() / 100.0),
                    };
                    format!("  - {{of: {of}, {bound}, during: {phase}, target: {target}}} # from {trials} values")
                }
            });
        }
        Calibration {
            yaml: lines.join("\n") + "\n",
            proposed,
        }
    }
}

/// By what factor a fault may make the metric worse.
fn tolerated_harm(of: &Metric, ratios: &[f64]) -> Result<f64, String> {
    if ratios.len() < Ratio::ENOUGH {
        return Err(format!(
            "has {} of the {} quiet trials that are needed",
            ratios.len(),
            Ratio::ENOUGH
        ));
    }
    // The limits are those of a factor in the experiment file.
    let (power, limit) = if *of == Metric::Throughput {
        (-1, 100.0)
    } else {
        (1, 1000.0)
    };
    let harms: Vec<f64> = ratios.iter().map(|ratio| ratio.powi(power)).collect();
    let likely =
        log_moments(&harms).map(|(mean, variance)| (mean + DEVIATIONS * variance.sqrt()).exp());
    let bound = likely.map(|likely| {
        harms
            .iter()
            .map(|harm| harm * MARGIN)
            .fold(likely, f64::max)
    });
    bound
        .filter(|bound| *bound <= limit)
        .ok_or_else(|| "had an outage, or nearly one".to_owned())
}
