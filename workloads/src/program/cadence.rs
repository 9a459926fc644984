//! Estimates how often a program prints its status, in order to detect missing lines.

use std::collections::VecDeque;
use std::time::Duration;

/// The number of recent periods from which the usual period is estimated.
const MAX_PERIODS: usize = 16;

/// On a busy machine a line may be this late although none is missing.
const LATE_TOLERANCE: Duration = Duration::from_millis(750);

/// A line may also be late by this share of the usual period, if that is longer.
const LATE_TOLERANCE_SHARE: f64 = 0.75;

/// The most recent periods between statuses.
#[derive(Debug, Default)]
pub(super) struct Cadence(VecDeque<Duration>);

impl Cadence {
    /// Records that `statuses` statuses arrived within `elapsed`. Returns the usual period if they took too long.
    pub(super) fn take(&mut self, elapsed: Duration, statuses: u32) -> Option<Duration> {
        let statuses = statuses.max(1);
        let usual = self.usual();
        if self.0.len() == MAX_PERIODS {
            self.0.pop_front();
        }
        self.0.push_back(elapsed / statuses);
        usual.filter(|usual| {
            elapsed > *usual * statuses + usual.mul_f64(LATE_TOLERANCE_SHARE).max(LATE_TOLERANCE)
        })
    }

    /// Estimates the program's configured period: at first the `announced` one, and then the shorter of the first two observed.
    /// Returns `None` afterwards, because a fault may slow the lines down for a while.
    pub(super) fn first_period(&self, announced: Option<Duration>) -> Option<Duration> {
        match self.0.len() {
            0 => announced,
            2 => self.0.iter().copied().min(),
            _ => None,
        }
    }

    /// Returns the median period. It needs two samples, because the first line may be out of step.
    fn usual(&self) -> Option<Duration> {
        let mut periods: Vec<Duration> = self.0.iter().copied().collect();
        periods.sort_unstable();
        (periods.len() >= 2).then(|| periods[periods.len() / 2])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the indices of the gaps among pairs of elapsed milliseconds and numbers of statuses.
    fn gaps(times: &[(u64, u32)]) -> Vec<usize> {
        let mut cadence = Cadence::default();
        let is_gap = |place: &usize| {
            let (millis, statuses) = times[*place];
            cadence
                .take(Duration::from_millis(millis), statuses)
                .is_some()
        };
        (0..times.len()).filter(is_gap).collect()
    }

    #[test]
    fn a_missing_line_is_a_gap_and_a_late_one_is_not() {
        assert_eq!(
            gaps(&[(1000, 1), (1000, 1), (2000, 1), (1000, 1), (5000, 1)]),
            [2, 4]
        );
        assert_eq!(gaps(&[(1000, 1), (1000, 1), (1600, 1), (400, 1)]), [0; 0]);
        // The first line is out of step, and the last three were buffered.
        assert_eq!(gaps(&[(100, 1), (5000, 1), (5000, 1), (15_000, 3)]), [0; 0]);
    }
}
