//! Faults that come and go many times, as a `schedule` may ask. One line through such a time would be a zigzag and its bands would
//! be stripes, so the intervals with the faults get lines of their own.

use results::stats::{MedianRange, TimeSlot};
use vocab::time::TrialTime;

use super::middle;

/// A stretch is short if more than this many of its length fit into the trial.
const SHORT_STRETCHES_PER_TRIAL: f64 = 25.0;

/// Fewer short stretches than this can be drawn as separate bands.
const MIN_SHORT_STRETCHES: usize = 10;

/// A stretch of more than this many times the usual length stays a band.
const MAX_RELATIVE_LENGTH: f64 = 3.0;

/// The stretches with faults, in order.
pub(super) struct Turns(Vec<(f64, f64)>);

impl Turns {
    /// If many `stretches` are short, removes and returns all from the first short one to the last, except for long ones.
    pub(super) fn take(
        stretches: &mut Vec<(TrialTime, TrialTime)>,
        end: TrialTime,
    ) -> Option<Turns> {
        let is_short = |(from, to): &(TrialTime, TrialTime)| {
            (to.seconds() - from.seconds()) * SHORT_STRETCHES_PER_TRIAL < end.seconds()
        };
        if stretches.iter().filter(|stretch| is_short(stretch)).count() < MIN_SHORT_STRETCHES {
            return None;
        }
        let (first, last) = (
            stretches.iter().position(is_short)?,
            stretches.iter().rposition(is_short)?,
        );
        let length = |(from, to): &(TrialTime, TrialTime)| to.seconds() - from.seconds();
        let usual = MedianRange::of(stretches[first..=last].iter().map(length))?.median;
        let turns = stretches.extract_if(first..=last, |stretch| {
            length(stretch) <= MAX_RELATIVE_LENGTH * usual
        });
        Some(Turns(
            turns
                .map(|(from, to)| (from.seconds(), to.seconds()))
                .collect(),
        ))
    }

    /// Returns the start of the first stretch and the end of the last, in seconds.
    pub(super) fn span(&self) -> (f64, f64) {
        (self.0[0].0, self.0[self.0.len() - 1].1)
    }

    /// Whether the middle of an interval lies in one of the stretches.
    pub(super) fn covers(&self, slot: &TimeSlot) -> bool {
        let at = middle(slot);
        let next = self.0.partition_point(|(_, to)| *to < at);
        self.0.get(next).is_some_and(|(from, _)| *from <= at)
    }
}

#[cfg(test)]
mod tests {
    use vocab::ids::Phase;
    use vocab::units::Span;

    use super::*;

    fn at(seconds: i64) -> TrialTime {
        TrialTime::from_nanos(seconds * 1_000_000_000)
    }

    #[test]
    fn a_long_stretch_between_short_ones_stays_a_band() {
        let windows =
            |from: i64| (0..10).map(move |turn| (at(from + 2 * turn), at(from + 2 * turn + 1)));
        let hold = (at(20), at(28));
        let mut stretches = Vec::from_iter(windows(0).chain([hold]).chain(windows(30)));
        let turns = Turns::take(&mut stretches, at(300)).unwrap();
        assert_eq!((stretches, turns.span()), (vec![hold], (0.0, 49.0)));
    }

    #[test]
    fn many_short_stretches_are_turns_and_a_long_one_stays_a_band() {
        let stretches = |count| {
            Vec::from_iter(
                (0..count)
                    .map(|turn| (at(2 * turn), at(2 * turn + 1)))
                    .chain([(at(80), at(100))]),
            )
        };
        let mut few = stretches(9);
        assert!(Turns::take(&mut few, at(100)).is_none() && few.len() == 10);
        let mut many = stretches(30);
        let turns = Turns::take(&mut many, at(100)).unwrap();
        assert_eq!((many, turns.span()), (vec![(at(80), at(100))], (0.0, 59.0)));
        let covered = [0, 1, 58, 59, 90].map(|start| {
            let second = results::Interval::new(
                Phase::Fault,
                at(start),
                Span::seconds(1),
                results::Ops::All,
            );
            turns.covers(&TimeSlot::of(&second))
        });
        assert_eq!(covered, [true, false, true, false, false]);
    }
}
