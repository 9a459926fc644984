//! Whether drift could decide a verdict, so that it takes control trials.

use evidence::Ratio;

use crate::bound::{Bound, BoundVerdict};
use crate::cell::CellAnalysis;
use crate::check::Check;

/// The factor by which a system is assumed to change at most without a fault, unless its baselines show more.
const MAX_DRIFT: f64 = 2.0;

impl Bound {
    /// Whether drift could decide the verdict on this ratio to the baseline.
    pub(crate) fn needs_controls(self, ratio: &Ratio) -> bool {
        let near = (ratio.estimate / MAX_DRIFT, ratio.estimate * MAX_DRIFT);
        let checks = [Check::Undisturbed, Check::SteadyBaseline, Check::Drift];
        self.of_range(near) == BoundVerdict::Undecided
            || checks.iter().any(|check| check.objects(self, ratio))
    }
}

impl CellAnalysis {
    /// Whether drift could decide the verdict on one of the cell's expectations.
    pub fn needs_controls(&self) -> bool {
        let mut relative = self.expected();
        relative.retain(|expectation| !expectation.is_absolute());
        let mut bounded = self.bounded(&relative).into_iter();
        bounded.any(|(bound, ratio)| ratio.is_some_and(|ratio| bound.needs_controls(&ratio)))
    }
}
