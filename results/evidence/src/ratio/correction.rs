//! Bonferroni's correction, for a statement that any one of several ratios could bring about.

use super::student::critical_value;
use super::{Looks, Ratio};

/// The range of a few values rests on the noise that is known from other measurements, and not on their own spread alone.
const MIN_FREEDOM: usize = 9;

impl Ratio {
    /// Widens the interval, so that `count` ratios together err only as often as one.
    #[must_use]
    pub fn among(self, count: usize) -> Ratio {
        let (Some((low, high)), true) = (self.interval, self.estimate.is_normal()) else {
            return self;
        };
        let (error, freedom) = (
            Looks::Once.error(),
            self.count.saturating_sub(1).max(MIN_FREEDOM) as f64,
        );
        let factor = critical_value(error / count as f64, freedom) / critical_value(error, freedom);
        // An estimate can lie at one end of its interval, so the interval grows from its own middle.
        let middle = Some((low * high).sqrt())
            .filter(|middle| middle.is_normal())
            .unwrap_or(self.estimate);
        let range = [low, high]
            .map(|end| middle * (end / middle).powf(factor))
            .into();
        Ratio {
            interval: Some(range),
            ..self
        }
    }
}
