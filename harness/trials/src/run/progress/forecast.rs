//! Forecasts the duration of trials from that of earlier ones.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::plan::PlannedTrial;

/// The durations so far, each as a sum of seconds and a count.
#[derive(Default)]
pub(super) struct Forecast {
    /// The time that trials took beyond their phases, by cell, by target and overall.
    overheads: [BTreeMap<String, (f64, f64)>; 3],
    /// The time spent creating clusters.
    clusters: (f64, f64),
}

fn keys(trial: &PlannedTrial) -> [&str; 3] {
    [
        trial.id.cell.as_str(),
        trial.cell.target.target().name(),
        "",
    ]
}

impl Forecast {
    pub(super) fn learn(&mut self, trial: &PlannedTrial, took: Duration) {
        let overhead = took.as_secs_f64() - trial.cell.phases.total().as_secs_f64();
        // A trial that ended early says nothing about other cells.
        let levels = if overhead < 0.0 {
            1
        } else {
            self.overheads.len()
        };
        for (sums, key) in self.overheads.iter_mut().zip(keys(trial)).take(levels) {
            let (sum, count) = sums.entry(key.to_owned()).or_default();
            *sum += overhead;
            *count += 1.0;
        }
    }

    pub(super) fn learn_cluster(&mut self, took: Duration) {
        self.clusters = (self.clusters.0 + took.as_secs_f64(), self.clusters.1 + 1.0);
    }

    /// Estimates the duration of all trials but the first, including the clusters that are created between them.
    pub(super) fn after_first(&self, trials: &[&PlannedTrial]) -> Duration {
        let cluster = Duration::from_secs_f64(self.clusters.0 / self.clusters.1.max(1.0));
        trials
            .windows(2)
            .map(|pair| {
                self.of(pair[1]) + cluster * u32::from(pair[0].cell.cluster != pair[1].cell.cluster)
            })
            .sum()
    }

    /// Estimates the duration of a trial from the most similar trials so far.
    pub(super) fn of(&self, trial: &PlannedTrial) -> Duration {
        let known = self
            .overheads
            .iter()
            .zip(keys(trial))
            .find_map(|(sums, key)| sums.get(key));
        known.map_or(trial.estimate(), |(sum, count)| {
            Duration::from_secs_f64(
                (trial.cell.phases.total().as_secs_f64() + sum / count).max(0.0),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;
    use experiment::from_text;

    #[test]
    fn forecast_is_within_ten_percent_after_half_the_trials() {
        let text = "{name: x, cluster: {local: {servers: 3}}, targets: [{etcd: {}}, {depfast-raft: {}}], \
                    sweep: {phases.baseline: [2s, 30s], workload.clients: [1, 2, 3, 4]}}";
        let trials = Plan::of(&from_text("x", text.to_owned()).unwrap()).trials;
        let takes = |trial: &PlannedTrial| {
            let start = if keys(trial)[1] == "etcd" {
                40_000
            } else {
                1000
            };
            trial.cell.phases.total().duration()
                + Duration::from_millis(start + trial.order as u64 % 3 * 200)
        };
        let mut forecast = Forecast::default();
        for (done, trial) in trials.iter().enumerate() {
            let said: Duration = trials[done..].iter().map(|trial| forecast.of(trial)).sum();
            let ratio = said.div_duration_f64(trials[done..].iter().map(takes).sum());
            assert!(
                done < trials.len() / 2 || (0.9..1.1).contains(&ratio),
                "{done}: {ratio}"
            );
            forecast.learn(trial, takes(trial));
        }
    }
}
