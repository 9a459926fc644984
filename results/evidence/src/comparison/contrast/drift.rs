//! What the control trials show: how a metric changes from the baseline to a later phase without any fault.

use super::Contrast;
use crate::comparison::flattery::POWER_OF_GAIN;
use crate::ratio::quotient;
use crate::ratio::student::moments;
use crate::rule::Rule;
use crate::scale::NEGLIGIBLE_FACTOR;
use crate::trial::TrialAnalysis;

/// Controls without quiet seconds show a drift only if they agree on it to this many standard errors. Other work seldom costs
/// them all the same.
const CLEAR_ERRORS: f64 = 10.0;

impl Contrast<'_> {
    /// Returns the factor of a ratio that may be drift, or `None` with fewer than two controls, since nothing shows how wrong one is.
    pub(super) fn drift(&self) -> Option<f64> {
        let moments_of = |pair: &dyn Fn(&TrialAnalysis) -> Option<[f64; 2]>| {
            let controls = self.cell.controls.iter().filter(|_| Rule::Drift.applies());
            // A control in which the healthy system had an outage says nothing about drift.
            let ratios = controls
                .filter_map(pair)
                .map(quotient)
                .filter(|ratio| ratio.is_normal());
            let logs = Vec::from_iter(ratios.map(f64::ln));
            moments(&logs).map(|(mean, variance)| (mean, (variance / logs.len() as f64).sqrt()))
        };
        let whole = || {
            moments_of(&|trial| self.pair(trial))
                .filter(|(mean, error)| mean.abs() > CLEAR_ERRORS * error)
        };
        let (mean, error) = moments_of(&|trial| self.quiet_pair(trial)).or_else(whole)?;
        // Otherwise the noise of the controls would keep a bound open that lies close to the ratio.
        let is_chance = mean.abs() < error.min(NEGLIGIBLE_FACTOR.ln() / 2.0);
        Some(match mean.exp() {
            _ if is_chance => 1.0,
            drift if self.metric.harm(drift) < 1.0 => drift.powf(POWER_OF_GAIN),
            drift => drift,
        })
    }
}
