//! Combines the windows of several trials.

use super::reading::Reading;
use crate::ratio::{Looks, Ratio};

impl Reading {
    /// Combines the readings of one metric in several trials. The windows of a trial share its servers, so each trial counts as
    /// a single measurement.
    pub(crate) fn over_trials(trials: &[&Reading]) -> Option<Reading> {
        let least_trusted = trials.iter().max_by_key(|trial| trial.doubt.is_some());
        let mut all = Reading::clone(least_trusted?);
        if trials.len() == 1 {
            return Some(all);
        }
        let metric = &all.metric;
        let mean = |value: fn(&Reading) -> Option<f64>| {
            let values = trials.iter().filter_map(|trial| Some((value(trial)?, 1.0)));
            Ratio::of_values(values, metric, Looks::Once)
        };
        let held = mean(|trial| trial.held).map(|held| held.estimate);
        let ratio = mean(|trial| Some(trial.ratio?.estimate)).map(|mut ratio| {
            let doubted = trials.iter().filter(|trial| trial.doubt.is_some());
            let ends = doubted.filter_map(|trial| trial.ratio?.worse_end(metric));
            for end in ends.chain(held) {
                ratio.include(metric.worse(end, ratio.estimate));
            }
            let missing = trials
                .iter()
                .map(|trial| trial.ratio.map_or(1, |own| own.not_compared));
            ratio.not_compared = missing.sum();
            let counts = || trials.iter().filter_map(|trial| trial.ratio?.tail_requests);
            let requests = [0, 1].map(|side| counts().map(|(sides, _)| sides[side]).sum());
            ratio.based_on(requests, metric)
        });
        (all.ratio, all.held) = (ratio, held);
        Some(all)
    }
}
