//! The rule that a few requests cannot put an upper bound on their p99, however well the trials or windows agree.

use super::Ratio;
use crate::metric::Metric;

pub(crate) fn has_tail(requests: u64) -> bool {
    requests >= Ratio::MIN_TAIL_REQUESTS
}

impl Ratio {
    /// Fewer requests miss the slowest hundredth altogether in more than 2.5 % of all runs, which is the error that one end of
    /// an interval may have.
    pub const MIN_TAIL_REQUESTS: u64 = 368;

    /// Opens the interval of a p99 upwards if the measured side has too few requests, and downwards if its reference has.
    #[must_use]
    pub(crate) fn based_on(mut self, [measured, reference]: [u64; 2], metric: &Metric) -> Ratio {
        if *metric != Metric::P99 {
            return self;
        }
        self.tail_requests = Some([measured, reference]);
        if let Some((low, high)) = &mut self.interval {
            if !has_tail(measured) {
                *high = f64::INFINITY;
            }
            // Requests that were not served are worse than any tail that the reference may have missed.
            if !has_tail(reference) && self.estimate.is_finite() {
                *low = 0.0;
            }
        }
        self
    }

    /// The requests on both sides, if this is a p99 with too few on either.
    pub fn too_few_requests(self) -> Option<[u64; 2]> {
        self.tail_requests
            .filter(|sides| !sides.iter().copied().all(has_tail))
    }
}
