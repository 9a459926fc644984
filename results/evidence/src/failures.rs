//! The failed requests of two selections. They come in bursts, so the unit of evidence is the trial and not the request.

use serde::{Deserialize, Serialize};
use vocab::numbers::significant;

use crate::ratio::{Looks, student};
use crate::summary::PhaseSummary;

/// The number of failures per trial that are not held against the subject, because they would be a large share of a
/// short trial.
const STRAY_FAILURES: u64 = 1;

/// The numbers of failed and total requests in a phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailureCount {
    /// The number of requests that ended with an error, timed out or were dropped.
    pub failed: u64,
    /// The total number of requests.
    pub requests: u64,
}

impl FailureCount {
    /// `None` if there was no request, or the load program does not report failures.
    pub(crate) fn of(phase: &PhaseSummary) -> Option<FailureCount> {
        let failed = phase.errors?.saturating_add(phase.dropped.unwrap_or(0));
        let requests = failed.saturating_add(phase.n);
        (requests > 0).then_some(FailureCount { failed, requests })
    }

    /// Adds up the counts of several trials.
    pub fn total(trials: &[FailureCount]) -> FailureCount {
        let sum =
            |field: fn(&FailureCount) -> u64| trials.iter().map(field).fold(0, u64::saturating_add);
        FailureCount {
            failed: sum(|trial| trial.failed),
            requests: sum(|trial| trial.requests),
        }
    }

    fn share_without(self, ignored: u64) -> f64 {
        self.failed.saturating_sub(ignored) as f64 / self.requests.max(1) as f64
    }

    /// The share of failures, such as `14.3 %`.
    pub fn percent(self) -> String {
        match self.failed {
            0 => "0 %".to_owned(),
            _ => format!("{} %", significant(100.0 * self.share_without(0))),
        }
    }
}

/// The failed requests in each trial of a subject and of its reference.
#[derive(Debug, Clone, PartialEq)]
pub struct Failures {
    /// The counts of the subject, and then those of the reference.
    pub trials: [Vec<FailureCount>; 2],
    /// When the trials were judged.
    pub looks: Looks,
}

impl Failures {
    /// Returns the share of failures in each trial of the subject, and those of the reference raised by the share `tolerance`.
    pub fn shares(&self, tolerance: f64) -> [Vec<f64>; 2] {
        let [subject, reference] = self.trials.each_ref().map(|trials| trials.iter());
        [
            subject
                .map(|trial| trial.share_without(STRAY_FAILURES))
                .collect(),
            reference
                .map(|trial| trial.share_without(0) * (1.0 + tolerance))
                .collect(),
        ]
    }

    /// Returns the interval of the difference between these [`Failures::shares`].
    pub fn excess(&self, tolerance: f64) -> Option<(f64, f64)> {
        let [found, tolerated] = self.shares(tolerance);
        student::difference(&found, &tolerated, self.looks.error())
    }
}
