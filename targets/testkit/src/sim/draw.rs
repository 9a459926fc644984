//! Random choices.

use std::ops::Range;
use std::time::Duration;

use depfast::Rng;

/// Picks an element uniformly at random.
///
/// # Panics
///
/// Panics if the slice is empty.
pub fn pick<T: Clone>(rng: &mut Rng, of: &[T]) -> T {
    of[usize::try_from(rng.below(0..of.len() as u64)).unwrap()].clone()
}

/// A time in a range, with each order of magnitude as likely as the others.
pub fn any_magnitude(rng: &mut Rng, range: Range<Duration>) -> Duration {
    // Floating point is avoided, so that a seed gives the same run on every machine.
    let doublings = (range.end.as_nanos() / range.start.as_nanos())
        .max(1)
        .ilog2();
    let from = range.start * (1 << rng.below(0..u64::from(doublings) + 1));
    rng.duration(&(from..range.end.min(from * 2)))
}

/// A weighted choice whose weights depend on the seed. Half of the items are never drawn, and the rest have weights
/// from 1 to 8.
pub(super) struct Weighted<T>(Vec<T>);

impl<T: Clone> Weighted<T> {
    /// Draws the weights, of which at least one is positive.
    pub(super) fn new(rng: &mut Rng, things: &[T]) -> Self {
        let mut lots = vec![pick(rng, things)];
        for thing in things {
            let weight = pick(rng, &[0, 0, 0, 0, 1, 2, 4, 8]);
            lots.extend(std::iter::repeat_n(thing.clone(), weight));
        }
        Self(lots)
    }

    /// Draws an item according to the weights.
    pub(super) fn draw(&self, rng: &mut Rng) -> T {
        pick(rng, &self.0)
    }
}
