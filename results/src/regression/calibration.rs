//! Suggests bounds that a later run will meet if nothing has changed.

mod prediction;

use std::collections::BTreeMap;

use self::prediction::tolerated_harm;
use super::{CellMetrics, MetricSamples, RunMetrics};
use crate::metric::Metric;

/// The accepted probability that a run of an unchanged system misses any of the bounds.
const ERROR_PROBABILITY: f64 = 0.05;

/// Bounds for `expect` that past runs suggest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Calibration {
    /// A commented `expect` section for an experiment file.
    pub yaml: String,
    /// The number of proposed expectations.
    pub proposed: usize,
    /// The lines of the section below its key. Without any expectation, they are the comments that say why.
    pub lines: Vec<String>,
}

impl Calibration {
    /// Derives bounds from runs in chronological order. An expectation applies to all cells of its target, so the worst
    /// cell decides.
    pub fn of(runs: &[RunMetrics], metrics: &[Metric]) -> Calibration {
        Calibration::of_cells(runs.iter().flat_map(|run| &run.cells), metrics)
    }

    fn of_cells<'a>(
        cells: impl Iterator<Item = &'a CellMetrics>,
        metrics: &[Metric],
    ) -> Calibration {
        let mut samples = BTreeMap::<_, BTreeMap<_, Vec<&MetricSamples>>>::new();
        let mut crashed = BTreeMap::new();
        // The bounds are derived from all operations together, so a single kind in a mixed load need not meet them.
        let mut op = "";
        for cell in cells {
            if !cell.by_kind.is_empty() {
                op = ", op: all";
            }
            if let Some(crashes) = &cell.crashes {
                crashed.insert(&cell.target, format!("{} {crashes}", cell.id));
            }
            let wanted = |series: &&MetricSamples| series.relative && metrics.contains(&series.of);
            for series in cell.metrics.iter().filter(wanted) {
                let cells = samples.entry((&cell.target, series.phase, &series.of));
                cells.or_default().entry(&cell.id).or_default().push(series);
            }
        }
        // A crash breaks every bound of its target.
        samples.retain(|(target, ..), _| !crashed.contains_key(target));
        // Each bound is judged in each cell of its target, so the error probability is divided among all these checks.
        let error = ERROR_PROBABILITY / samples.values().map(BTreeMap::len).sum::<usize>() as f64;
        let (mut lines, mut proposed) = (Vec::<String>::new(), 0);
        lines.extend(
            crashed
                .iter()
                .map(|(target, why)| format!("  # no bound for {target}: {why}")),
        );
        for ((target, phase, of), cells) in &samples {
            let values: usize = cells.values().flatten().map(|series| series.count()).sum();
            let harms = cells.iter().map(|(cell, runs)| {
                tolerated_harm(of, runs, error).map_err(|why| format!("{cell} {why}"))
            });
            lines.push(match harms.collect::<Result<Vec<_>, _>>() {
                Err(why) => format!("  # no bound for {of} during {phase}: {why}"),
                Ok(harms) => {
                    proposed += 1;
                    let harm = harms.into_iter().fold(0.0, f64::max);
                    let bound = if of.more_is_better() {
                        format!("at_least: {:.2}x", (100.0 / harm).floor() / 100.0)
                    } else {
                        format!("at_most: {:.2}x", (100.0 * harm).ceil() / 100.0)
                    };
                    format!("  - {{of: {of}, {bound}{op}, during: {phase}, target: {target}}} # from {values} values")
                }
            });
        }
        Calibration {
            yaml: lines
                .iter()
                .fold("expect:\n".to_owned(), |yaml, line| yaml + line + "\n"),
            proposed,
            lines,
        }
    }
}

#[cfg(test)]
mod tests {
    use rand::prelude::*;
    use rand_distr::StandardNormal;
    use vocab::ids::Phase;

    use super::*;
    use crate::stats::ratio::TrialPair;
    use crate::stats::{Average, Bound, BoundVerdict, Looks, Pair, Ratio};

    /// Simulates a run of one cell with six independent ratios, and returns its metrics and the ratios to judge.
    fn run(random: &mut StdRng, count: usize, paired: bool) -> (CellMetrics, Vec<Option<Ratio>>) {
        let (mut metrics, mut ratios) = (Vec::new(), Vec::new());
        for phase in [Phase::Fault, Phase::Recovery] {
            for of in Metric::COMPARED {
                let value = |_| (0.125 * random.sample::<f64, _>(StandardNormal)).exp();
                let values: Vec<f64> = (0..count).map(value).collect();
                let mut samples = MetricSamples {
                    phase,
                    of,
                    ..MetricSamples::example(&values, &[])
                };
                let values = values.into_iter();
                ratios.push(if paired {
                    samples.join_windows(1);
                    let pair = |value| Pair {
                        value,
                        reference: 1.0,
                        group: 1,
                    };
                    let pairs = Vec::from_iter(values.map(pair));
                    Ratio::of_pairs(&pairs, 0, Average::Geometric, Looks::Once)
                } else {
                    let pair = |value| TrialPair {
                        values: [value, 1.0],
                        noise: [0.0; 2],
                    };
                    Ratio::of_trials(values.map(pair).map(Some), &samples.of, Looks::Once)
                });
                metrics.push(samples);
            }
        }
        let cell = CellMetrics {
            by_kind: Vec::new(),
            errors: Vec::new(),
            id: serde_json::from_value("etcd".into()).unwrap(),
            target: "etcd".to_owned(),
            settings: serde_json::Value::Null,
            sequential: false,
            crashes: None,
            metrics,
        };
        (cell, ratios)
    }

    fn bounds(yaml: &str) -> Vec<Bound> {
        let bound = |line: &str| {
            let (kind, factor) = line.split(", ").nth(1).unwrap().split_once(": ").unwrap();
            let factor = factor.trim_end_matches('x').parse().unwrap();
            match kind {
                "at_least" => Bound::AtLeast(factor),
                _ => Bound::AtMost(factor),
            }
        };
        yaml.lines().skip(1).map(bound).collect()
    }

    #[test]
    fn a_later_run_keeps_all_bounds_together_about_95_times_in_100() {
        let mut random = StdRng::seed_from_u64(3);
        let mut found = Vec::new();
        for (count, runs, paired) in [
            (2, 3, false),
            (3, 2, false),
            (4, 5, false),
            (5, 1, false),
            (5, 4, false),
            (7, 3, false),
            (12, 1, false),
            (20, 2, false),
            (6, 1, true),
            (20, 1, true),
            (20, 4, true),
        ] {
            let passes = |_: &u32| {
                let past = Vec::from_iter((0..runs).map(|_| run(&mut random, count, paired).0));
                let bounds = bounds(&Calibration::of_cells(past.iter(), &Metric::COMPARED).yaml);
                assert_eq!(bounds.len(), 6);
                let mut judged = bounds.into_iter().zip(run(&mut random, count, paired).1);
                judged.all(|(bound, ratio)| bound.judge(ratio) == BoundVerdict::Inside)
            };
            found.push((count, runs, paired, (0..500).filter(passes).count() / 5));
        }
        println!("values a run, past runs, windows, passes in 100: {found:?}");
        assert!(
            found.iter().all(|row| (93..=99).contains(&row.3)),
            "{found:?}"
        );
    }
}
