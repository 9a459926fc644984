//! The rule that a few requests cannot put an upper bound on their p99, however well the trials or windows agree.

use super::Ratio;
use crate::metric::Metric;

/// Fewer requests miss the slowest hundredth altogether in more than 2.5 % of all runs, which is the error that one end of
/// an interval may have.
const MIN_TAIL_REQUESTS: u64 = 368;

impl Ratio {
    /// Opens the upper end of the interval if the ratio's numerator is a p99 of too few `requests`.
    #[must_use]
    pub(crate) fn based_on(mut self, requests: u64, metric: &Metric) -> Ratio {
        if *metric == Metric::P99 && requests < MIN_TAIL_REQUESTS {
            self.too_few_requests = Some(requests);
            self.interval = self.interval.map(|(low, _)| (low, f64::INFINITY));
        }
        self
    }

    /// Explains an interval that [`Ratio::based_on`] has opened.
    pub(crate) fn lack_of_requests(self) -> Option<String> {
        self.too_few_requests.map(|requests| {
            format!(
                "an upper bound on p99 needs {MIN_TAIL_REQUESTS} successful requests, and this measurement has only {requests}"
            )
        })
    }
}
