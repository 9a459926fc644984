//! The means from which a ratio is taken, so that it is always the quotient of the two values beside it.

use super::student::half_width;
use crate::metric::Metric;

/// How the values of several trials become one.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mean {
    /// The geometric mean. The quotient of two such means is also the geometric mean of the trials' own ratios.
    Geometric,
    /// The arithmetic mean, for quantities that are often zero. The quotient of two such means is a pooled share.
    Arithmetic,
}

impl Mean {
    pub(crate) fn of(metric: &Metric) -> Mean {
        if metric.is_always_absolute() {
            Mean::Arithmetic
        } else {
            Mean::Geometric
        }
    }

    /// Whether a trial with this ratio has served enough requests to enter a mean.
    pub(super) fn takes(self, ratio: f64) -> bool {
        ratio.is_finite() && (ratio > 0.0 || self == Mean::Arithmetic)
    }

    /// Returns the means of the values and of their references, over the trials that were served. If most trials were not, those
    /// take their place, and the quotient is zero or infinite.
    pub(crate) fn row(self, pairs: &[[f64; 2]]) -> Option<[f64; 2]> {
        let select = |is_wanted: &dyn Fn(f64) -> bool| {
            Vec::from_iter(pairs.iter().filter(|pair| is_wanted(quotient(**pair))))
        };
        let unserved = [0.0, f64::INFINITY]
            .into_iter()
            .filter(|end| !self.takes(*end))
            .map(|end| select(&|ratio| ratio == end))
            .find(|these| 2 * these.len() > select(&|ratio| !ratio.is_nan()).len());
        let chosen = unserved.unwrap_or_else(|| select(&|ratio| self.takes(ratio)));
        let [value, reference] =
            [0, 1].map(|side| self.over(&Vec::from_iter(chosen.iter().map(|pair| pair[side]))));
        Some([value?, reference?])
    }

    fn over(self, values: &[f64]) -> Option<f64> {
        let (first, count) = (*values.first()?, values.len() as f64);
        Some(match self {
            // The logarithm would add a rounding error.
            _ if values.iter().all(|value| *value == first) => first,
            Mean::Geometric => (values.iter().map(|value| value.ln()).sum::<f64>() / count).exp(),
            Mean::Arithmetic => values.iter().sum::<f64>() / count,
        })
    }

    /// Returns Student's interval of the logarithm of the quotient of a `row`, from the trials that entered it.
    pub(super) fn interval(
        self,
        served: &[[f64; 2]],
        row: [f64; 2],
        error: f64,
    ) -> Option<(f64, f64)> {
        let deviations = served.iter().map(|pair| match self {
            Mean::Geometric => quotient(*pair).ln(),
            // This is the delta method.
            Mean::Arithmetic if row[0] > 0.0 => pair[0] / row[0] - pair[1] / row[1],
            Mean::Arithmetic => 0.0,
        });
        let factor = half_width(&Vec::from_iter(deviations), error)?.exp();
        Some((quotient(row) / factor, quotient(row) * factor))
    }
}

pub(crate) fn quotient([value, reference]: [f64; 2]) -> f64 {
    value / reference
}

/// Combines a metric's values in several trials, as one side of a ratio does.
pub fn typical_value(metric: &Metric, values: impl IntoIterator<Item = f64>) -> Option<f64> {
    let pairs = Vec::from_iter(values.into_iter().map(|value| [value, 1.0]));
    Some(Mean::of(metric).row(&pairs)?[0])
}
