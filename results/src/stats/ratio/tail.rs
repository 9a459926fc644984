//! The rule that a few requests cannot put an upper bound on their p99, however well the trials or windows agree.

use super::Ratio;
use crate::metric::Metric;

/// Fewer requests miss the slowest hundredth altogether in more than 2.5 % of all runs, which is the error that one end of
/// an interval may have.
const MIN_TAIL_REQUESTS: u64 = 368;

impl Ratio {
    /// Opens the interval of a p99 upwards if the measured side has too few requests, and downwards if its reference has.
    #[must_use]
    pub(crate) fn based_on(mut self, [measured, reference]: [u64; 2], metric: &Metric) -> Ratio {
        if *metric != Metric::P99 {
            return self;
        }
        self.tail_requests = Some([measured, reference]);
        if let Some((low, high)) = &mut self.interval {
            if measured < MIN_TAIL_REQUESTS {
                *high = f64::INFINITY;
            }
            // Requests that were not served are worse than any tail that the reference may have missed.
            if reference < MIN_TAIL_REQUESTS && self.estimate.is_finite() {
                *low = 0.0;
            }
        }
        self
    }

    /// Whether this is a p99 with too few requests on either side.
    pub(crate) fn lacks_requests(self) -> bool {
        self.tail_requests
            .into_iter()
            .flatten()
            .any(|count| count < MIN_TAIL_REQUESTS)
    }

    /// Explains an interval that [`Ratio::based_on`] has opened.
    pub(crate) fn advice_on_requests(self) -> Option<String> {
        let [measured, reference] = self.tail_requests.filter(|_| self.lacks_requests())?;
        Some(format!(
            "this compares {measured} requests with a reference of {reference}, but a p99 needs {MIN_TAIL_REQUESTS} on each side, \
             so lengthen the phases or raise the load"
        ))
    }
}
