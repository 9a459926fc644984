//! Combines the windows of several trials.

use super::outlasting::Outlasting;
use super::reading::{Reading, WindowChoice};
use crate::ratio::{Looks, Ratio};

impl Reading {
    /// Combines the readings of one metric in several trials. The windows of a trial share its servers, so each trial counts as
    /// a single measurement.
    pub(crate) fn over_trials(trials: &[&Reading]) -> Option<Reading> {
        let least_trusted = trials.iter().max_by_key(|trial| {
            let WindowChoice {
                outlasted, series, ..
            } = trial.choice;
            (outlasted.map(Outlasting::needs_trials), series)
        });
        let mut all = Reading::clone(least_trusted?);
        if trials.len() == 1 {
            return Some(all);
        }
        let ratios = Vec::from_iter(trials.iter().filter_map(|trial| trial.ratio));
        let average = |value: &dyn Fn(&Reading, Ratio) -> f64| {
            let values = trials
                .iter()
                .filter_map(|trial| Some((value(trial, trial.ratio?), 1.0)));
            Ratio::of_values(values, &all.metric, Looks::Once)
        };
        let held = average(&|trial, ratio| trial.held.map_or(ratio.estimate, |held| held.estimate));
        let possible = average(&|_, ratio| {
            ratio
                .reservation
                .map_or(ratio.estimate, |possible| possible.ratio)
        });
        let weakness = ratios
            .iter()
            .find_map(|ratio| Some(ratio.reservation?.weakness));
        all.held = None;
        all.ratio = average(&|_, ratio| ratio.estimate).map(|mut ratio| {
            if let Some(held) =
                held.filter(|held| !all.metric.is_tail() || held.estimate > ratio.estimate)
            {
                ratio.include(held.estimate);
            }
            ratio.not_compared = trials
                .iter()
                .map(|trial| trial.ratio.map_or(1, |ratio| ratio.not_compared))
                .sum();
            let doubted = trials
                .iter()
                .filter(|trial| trial.choice.outlasted.is_some());
            for (low, high) in doubted.filter_map(|trial| trial.ratio?.interval) {
                ratio.include(
                    all.metric
                        .worse(all.metric.worse(low, high), ratio.estimate),
                );
            }
            if let Some((possible, weakness)) = possible.zip(weakness) {
                ratio.reserve(possible.estimate, weakness, &all.metric);
            }
            let counts = || ratios.iter().filter_map(|ratio| ratio.tail_requests);
            let requests = [0, 1].map(|side| counts().map(|(sides, _)| sides[side]).sum());
            ratio.based_on(requests, &all.metric)
        });
        Some(all)
    }
}
