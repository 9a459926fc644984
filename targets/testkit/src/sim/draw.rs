//! Random choices.

use std::ops::Range;
use std::time::Duration;

use depfast::Rng;

/// One of some things, each as likely as the others.
///
/// # Panics
///
/// If there is none.
pub fn pick<T: Clone>(rng: &mut Rng, of: &[T]) -> T {
    of[usize::try_from(rng.below(0..of.len() as u64)).unwrap()].clone()
}

/// A time in a range, with each order of magnitude as likely as the others.
pub fn any_magnitude(rng: &mut Rng, range: Range<Duration>) -> Duration {
    // Without floating point, so that a seed gives the same run on every machine.
    let doublings = (range.end.as_nanos() / range.start.as_nanos())
        .max(1)
        .ilog2();
    let from = range.start * (1 << rng.below(0..u64::from(doublings) + 1));
    rng.duration(&(from..range.end.min(from * 2)))
}

/// Things of which each seed likes others: half of them never come, and the rest with weights from 1 to 8.
pub(super) struct Weighted<T>(Vec<T>);

impl<T: Clone> Weighted<T> {
    /// Draws the weights. At least one of the things has some.
    pub(super) fn new(rng: &mut Rng, things: &[T]) -> Self {
        let mut lots = vec![pick(rng, things)];
        for thing in things {
            let weight = pick(rng, &[0, 0, 0, 0, 1, 2, 4, 8]);
            lots.extend(std::iter::repeat_n(thing.clone(), weight));
        }
        Self(lots)
    }

    /// One of the things.
    pub(super) fn draw(&self, rng: &mut Rng) -> T {
        pick(rng, &self.0)
    }
}
