//! The absolute value of a comparison's subject, for bounds such as "p99 is at most 50 ms".

use records::Ops;
use vocab::ids::Phase;

use super::Comparison;
use crate::metric::Metric;
use crate::ratio::Ratio;

impl Comparison<'_> {
    pub(super) fn level(self, metric: &Metric, ops: Ops) -> Option<Ratio> {
        let (cell, phase) = (self.own_cell()?, self.subject.phase());
        if *metric == Metric::Outage {
            return self.longest_outage();
        }
        let trials = self
            .subject
            .trials(metric, ops)
            .into_values()
            .zip(cell.valid_trials());
        let values = trials.map(|(own, trial)| {
            own.map(|(value, noise)| (value, [noise, trial.interference.noise(Phase::Baseline)]))
        });
        let of_trials = self
            .over_trials(&Vec::from_iter(values), metric)
            .map(|found| found.based_on([self.subject.requests(metric, ops), u64::MAX], metric));
        if *metric == Metric::Recovery {
            // A system can lose a quarter of its speed just because its data grows, so only a clearly slow service breaks the bound.
            let mut found = of_trials?;
            found.include(
                cell.valid_trials()
                    .filter_map(|trial| trial.slow_for_ms)
                    .fold(f64::INFINITY, f64::min),
            );
            return Some(found);
        }
        if cell.tolerance.is_none() || phase > Phase::Fault {
            return of_trials;
        }
        let each = cell.valid_trials().map(|trial| match phase {
            Phase::Fault => trial.log.absolute_reading(metric, ops)?.ratio,
            _ => trial.log.fault_free_level(metric, ops),
        });
        match each.collect::<Option<Vec<_>>>()?[..] {
            [only] => Some(only),
            ref several => {
                let all = Ratio {
                    unbiased: None,
                    ..of_trials?
                };
                several
                    .iter()
                    .try_fold(all, |all, trial| all.cover(trial, metric))
            }
        }
    }

    /// Like [`Ratio::of_absolute_trials`], but a value that was infinite in every trial is certain.
    fn over_trials(self, trials: &[Option<(f64, [f64; 2])>], metric: &Metric) -> Option<Ratio> {
        let mut found = Ratio::of_absolute_trials(trials, metric, self.looks())?;
        if found.range.0.is_infinite() {
            found.interval = found.interval.and(Some(found.range));
        }
        Some(found)
    }

    /// An outage that was seen in any trial is certain. The upper end allows for how much the trials differ.
    fn longest_outage(self) -> Option<Ratio> {
        let phase = self.subject.phase();
        let each = Vec::from_iter(self.own_cell()?.valid_trials().map(|trial| {
            trial
                .comparable(phase, Ops::All)
                .and(trial.outages.get(&phase))
        }));
        let seen = each
            .iter()
            .flatten()
            .map(|outage| outage.seen)
            .reduce(f64::max)?;
        let possible = each
            .iter()
            .map(|trial| trial.map(|outage| (outage.possible, [0.0; 2])));
        let possible = self.over_trials(&Vec::from_iter(possible), &Metric::Outage)?;
        let range = (
            seen,
            possible
                .undecided()
                .map_or(f64::INFINITY, |(_, high)| high.max(possible.range.1)),
        );
        Some(Ratio {
            estimate: seen,
            interval: Some(range),
            range,
            ..possible
        })
    }
}
