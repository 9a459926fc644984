//! Suggests bounds that a later run will meet if nothing has changed.

use std::collections::BTreeMap;

use evidence::{Metric, MetricSamples, tolerated_harm};

use super::RunMetrics;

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
    /// Whether a line of an experiment file is one of the `lines` of an earlier calibration.
    pub fn has_written(line: &str) -> bool {
        line.trim_start().starts_with("# no bound for ")
            || (line.contains("{of: ") && line.contains(" # from ") && line.ends_with(" values"))
    }

    /// Derives bounds from runs in chronological order. An expectation applies to all cells of its target, so the worst
    /// cell decides.
    pub fn of(runs: &[RunMetrics], metrics: &[Metric]) -> Calibration {
        let mut lacking = BTreeMap::new();
        let mut samples = BTreeMap::<_, BTreeMap<_, Vec<&MetricSamples>>>::new();
        let mut crashed = BTreeMap::new();
        // The bounds are derived from all operations together, so a single kind in a mixed load need not meet them.
        let mut op = "";
        for cell in runs.iter().flat_map(|run| &run.cells) {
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
                // The later run is assumed to be like the last one.
                lacking.insert(
                    (&cell.id, series.phase, &series.of),
                    cell.lacks_requests(series),
                );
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
                if lacking[&(*cell, *phase, *of)] {
                    return Err(format!(
                        "{cell} has too few requests, because a p99 needs {} on each side",
                        of.min_requests()
                    ));
                }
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
