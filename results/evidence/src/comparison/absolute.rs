//! The absolute value of a comparison's subject, for bounds such as "p99 is at most 50 ms".

use records::Ops;
use vocab::ids::Phase;

use super::{Comparison, Contrast};
use crate::cell::CellEvidence;
use crate::metric::Metric;
use crate::ratio::{Doubts, Ratio, TrialPair};

impl Comparison<'_> {
    pub(super) fn level(self, metric: &Metric, ops: Ops) -> Option<Ratio> {
        let (cell, phase) = (self.own_cell()?, self.subject.phase());
        if matches!(metric, Metric::Outage | Metric::Max) {
            return self.worst_in_any_trial(metric);
        }
        let trials = self
            .subject
            .trials(metric, ops)
            .into_values()
            .zip(cell.valid_trials());
        let values = trials.map(|(own, trial)| {
            own.map(|(value, noise)| TrialPair {
                values: [value, 1.0],
                noise: [noise, trial.interference.noise(Phase::Baseline)],
            })
        });
        let of_trials = Ratio::of_trials(&Vec::from_iter(values), metric, self.looks())
            .map(|found| found.based_on([self.subject.requests(metric, ops), u64::MAX], metric));
        if *metric == Metric::Recovery {
            return self.with_recovery_limits(of_trials?);
        }
        let mut found = of_trials?;
        found.doubts.growing_harm = Contrast::of(cell, phase, metric, ops)
            .if_fault_lasts(&found, |trial| super::value(trial, phase, metric, ops));
        Some(found)
    }

    /// Widens the interval of the time to recover by what the seconds of each trial leave open.
    fn with_recovery_limits(self, mut found: Ratio) -> Option<Ratio> {
        let trials = || {
            self.own_cell()
                .into_iter()
                .flat_map(CellEvidence::valid_trials)
        };
        let all = Vec::from_iter(trials().map(|trial| trial.timeline.recovery_limits()));
        let least = all.iter().map(|trial| trial.seen).reduce(f64::min)?;
        // Each further trial has further requests that could have shown the harm.
        let most = all
            .iter()
            .map(|trial| trial.possible + trial.unnoticed / all.len() as f64);
        found.include(least);
        found.include(most.fold(least, f64::max));
        // Noise cannot keep a system from serving a fixed rate for a whole phase, so one trial is enough to show that.
        if least.is_infinite() && trials().all(|trial| trial.record.fixed_rate) {
            found.interval = Some((least, least));
        }
        Some(found)
    }

    /// An outage or a slow request that was seen in any trial is certain. The upper end allows for how much the trials differ.
    fn worst_in_any_trial(self, metric: &Metric) -> Option<Ratio> {
        let phase = self.subject.phase();
        let each = Vec::from_iter(self.own_cell()?.valid_trials().map(|trial| {
            let worst = trial.worst(metric, phase)?;
            Some((worst.seen, worst.possible))
        }));
        let seen = each
            .iter()
            .flatten()
            .map(|(seen, _)| *seen)
            .reduce(f64::max)?;
        let possible = each.iter().map(|trial| {
            trial.map(|(_, possible)| TrialPair {
                values: [possible, 1.0],
                noise: [0.0; 2],
            })
        });
        let possible = Ratio::of_trials(&Vec::from_iter(possible), metric, self.looks())?;
        let range = (
            seen,
            possible
                .interval
                .map_or(f64::INFINITY, |(_, high)| high.max(possible.range.1)),
        );
        Some(Ratio {
            estimate: seen,
            values: [seen, 1.0],
            unserved: 0,
            doubts: Doubts {
                unserved: None,
                ..possible.doubts
            },
            interval: Some(range),
            range,
            ..possible
        })
    }
}
