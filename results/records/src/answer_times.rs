//! When the operations of an interval succeeded, in enough detail to time an outage that begins and ends within it.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use vocab::time::TrialTime;

use crate::Stretches;

/// The times of an interval's successes. A gap of one group of clients is an outage only if no other group was served in it, so
/// all gaps are kept until the groups have been merged.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerTimes {
    /// The first and the last success of each stretch without a gap, in the order of time. There is at least one stretch.
    pub(crate) stretches: Stretches,
    /// Files of version 0.5.0 and earlier have only the first and the last success.
    knows_gaps: bool,
}

impl AnswerTimes {
    pub(crate) fn only(at: TrialTime) -> AnswerTimes {
        AnswerTimes {
            stretches: Stretches(vec![(at, at)]),
            knows_gaps: true,
        }
    }

    /// Restores what a file keeps, which is at most the longest gap.
    pub fn stored(all: Range<TrialTime>, gap: Option<Range<TrialTime>>) -> AnswerTimes {
        AnswerTimes {
            knows_gaps: gap.is_some(),
            stretches: Stretches(match gap.filter(|gap| !gap.is_empty()) {
                Some(gap) => vec![(all.start, gap.start), (gap.end, all.end)],
                None => vec![(all.start, all.end)],
            }),
        }
    }

    /// Returns when the first success came.
    pub fn first(&self) -> TrialTime {
        self.stretches.0[0].0
    }

    /// Returns when the last success came.
    pub fn last(&self) -> TrialTime {
        self.stretches.0[self.stretches.0.len() - 1].1
    }

    /// Returns the longest gap, which is empty if there was none, or `None` if the gaps were not recorded.
    pub fn longest_gap(&self) -> Option<Range<TrialTime>> {
        let gaps = self.stretches.0.windows(2).map(|pair| pair[0].1..pair[1].0);
        let longest = gaps.max_by_key(|gap| gap.end.nanos().saturating_sub(gap.start.nanos()));
        Some(longest.unwrap_or(self.last()..self.last())).filter(|_| self.knows_gaps)
    }

    pub(crate) fn note(&mut self, at: TrialTime) {
        self.stretches.add(at, at);
    }

    pub(crate) fn merge(&mut self, other: &AnswerTimes) {
        self.knows_gaps &= other.knows_gaps;
        self.stretches.merge(&other.stretches);
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn at(ms: i64) -> TrialTime {
        TrialTime::from_nanos(ms * 1_000_000)
    }

    fn of(moments: &[i64]) -> AnswerTimes {
        let mut times = AnswerTimes::only(at(moments[0]));
        moments.iter().for_each(|ms| times.note(at(*ms)));
        times
    }

    proptest! {
        #[test]
        fn the_gap_is_that_of_all_clients_together(groups in vec(vec(0..300_i64, 1..60), 1..5)) {
            let mut merged = of(&groups[0]);
            groups[1..].iter().for_each(|group| merged.merge(&of(group)));

            let mut all = groups.concat();
            all.sort_unstable();
            let gaps = all.windows(2).map(|pair| pair[1] - pair[0]);
            let longest = gaps.filter(|ms| *ms >= 10).max().unwrap_or(0);
            let (ends, gap) = (merged.first()..merged.last(), merged.longest_gap().unwrap());
            prop_assert_eq!(&ends, &(at(all[0])..at(all[all.len() - 1])));
            prop_assert_eq!(gap.end.nanos() - gap.start.nanos(), at(longest).nanos());
            prop_assert!(!all.iter().any(|ms| gap.start < at(*ms) && at(*ms) < gap.end));

            let stored = AnswerTimes::stored(ends.clone(), Some(gap.clone()));
            prop_assert_eq!((stored.first()..stored.last(), stored.longest_gap()), (ends, Some(gap)));
        }
    }
}
