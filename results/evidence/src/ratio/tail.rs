//! The rule that a few requests cannot put an upper bound on a high percentile, however well the trials agree.

use super::{Looks, Ratio};
use crate::metric::Metric;
use crate::rule::Rule;

impl Metric {
    /// Returns the number of requests that a percentile above the median needs, which is 368 for p99. Fewer would too often
    /// miss all the requests that are slower.
    pub fn min_requests(&self) -> u64 {
        self.quantile()
            .filter(|_| self.is_tail())
            .map_or(0, |share| {
                (Looks::Once.error() / 2.0).log(share).ceil() as u64
            })
    }
}

impl Ratio {
    /// Opens the interval of a percentile upwards if the measured side has too few requests, and downwards if its reference has.
    pub(crate) fn based_on(mut self, [measured, reference]: [u64; 2], metric: &Metric) -> Ratio {
        if !metric.is_tail() || !Rule::FewRequests.applies() {
            return self;
        }
        let needed = metric.min_requests();
        self.tail_requests = Some(([measured, reference], needed));
        if let Some((low, high)) = &mut self.interval {
            if measured < needed {
                *high = f64::INFINITY;
            }
            // Requests that were not served are worse than any tail that the reference may have missed.
            if reference < needed && self.estimate.is_finite() {
                *low = 0.0;
            }
        }
        self
    }

    /// Returns the requests of the first side that has too few, and the number that it needs.
    pub fn too_few_requests(self) -> Option<[u64; 2]> {
        let (sides, needed) = self.tail_requests?;
        Some([sides.into_iter().find(|found| *found < needed)?, needed])
    }
}
