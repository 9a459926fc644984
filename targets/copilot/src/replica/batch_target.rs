//! The number of commands that a pilot waits for while its followers or the other pilot lag.
//!
//! Without prompt followers the pilots take strict turns, and each proposes whatever has arrived during one round trip. Those
//! batches are smaller than before, so a busy pilot spends more CPU time on each command. It avoids that by waiting briefly
//! until a batch has its usual size. With a single client, the usual size is one command, so that client never waits.
//!
//! While the other pilot lags there are no turns, and the same size keeps a pilot from proposing each command by itself.
//!
//! A busy pilot waits for more than the usual size. Late messages arrive one by one and cost it CPU time, which it wins back by
//! proposing less often. The first moments of a slowdown can shrink the batches to a third, so the target of such a pilot returns to
//! their long-term size when the load allows that.

/// The weight of a new batch in the moving average. It forgets a load that has ended within some dozens of batches.
const SMOOTHING: f64 = 1.0 / 16.0;

/// The weight of a new batch in the long-term average, which must outlast the batches before a slow peer is noticed.
const LONG_TERM_SMOOTHING: f64 = 1.0 / 256.0;

/// From this many commands in a batch on, a pilot has so many clients that it always has something to propose, and
/// the CPU time of small batches costs them more than waiting does.
const BUSY: f64 = 8.0;

/// The factor by which a busy pilot enlarges its batches. With much more, too few commands would be left in flight.
const BUSY_GROWTH: f64 = 1.5;

/// The target falls only once more batches than this have missed it in a row. Fewer misses come from pauses of the replicas.
const TOLERATED_MISSES: u32 = 8;

/// The usual size of a pilot's batches, and the size that it waits for.
#[derive(Debug, Default)]
pub(crate) struct BatchTarget {
    /// The moving average of the commands in a batch.
    usual: f64,
    /// A slower average, of only the batches that were not held back.
    long_term: f64,
    /// How many batches in a row were held back and still missed the target.
    misses: u32,
}

impl BatchTarget {
    pub(crate) fn is_reached(&self, commands: u64) -> bool {
        commands as f64 >= (self.usual * self.growth()).floor()
    }

    pub(crate) const fn is_busy(&self) -> bool {
        self.usual >= BUSY
    }

    const fn growth(&self) -> f64 {
        if self.is_busy() { BUSY_GROWTH } else { 1.0 }
    }

    /// Records a batch. One that was held back cannot raise the usual size beyond the long-term one, or it would keep raising itself.
    pub(crate) fn record(&mut self, commands: u64, was_held_back: bool) {
        let has_missed = was_held_back && !self.is_reached(commands);
        self.misses = if has_missed {
            self.misses.saturating_add(1)
        } else {
            0
        };
        let before_growth = commands as f64 / self.growth();
        let next = if !was_held_back {
            self.long_term += (commands as f64 - self.long_term) * LONG_TERM_SMOOTHING;
            commands as f64
        } else if self.misses > TOLERATED_MISSES {
            before_growth
        } else if self.long_term >= BUSY {
            before_growth.min(self.long_term).max(self.usual)
        } else {
            self.usual
        };
        self.usual += (next - self.usual) * SMOOTHING;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The target after a hundred batches of each given kind.
    fn target_after(batches: &[(u64, bool)]) -> u64 {
        let mut target = BatchTarget::default();
        for (commands, was_held_back) in batches {
            (0..100).for_each(|_| target.record(*commands, *was_held_back));
        }
        (1..1000).find(|size| target.is_reached(*size)).unwrap()
    }

    #[test]
    fn follows_the_load() {
        assert_eq!(target_after(&[(1, false)]), 1);
        assert_eq!(target_after(&[(40, false)]), 59);
    }

    #[test]
    fn occasional_small_batches_do_not_wear_the_target_down() {
        let mut target = BatchTarget::default();
        (0..100).for_each(|_| target.record(20, false));
        (0..10_000).for_each(|index| target.record(if index % 4 == 0 { 5 } else { 30 }, true));
        assert!(!target.is_reached(28));
    }

    #[test]
    fn small_batches_at_the_start_of_a_slowdown_do_not_set_the_target() {
        let mut target = BatchTarget::default();
        (0..2000).for_each(|_| target.record(20, false));
        (0..30).for_each(|_| target.record(3, false));
        assert!(!target.is_busy());
        (0..200).for_each(|_| target.record(36, true));
        assert!(!target.is_reached(26) && target.is_reached(30));
    }

    #[test]
    fn held_back_batches_do_not_raise_the_usual_target() {
        assert_eq!(target_after(&[(40, false), (80, true)]), 59);
        assert_eq!(target_after(&[(40, false), (40, true)]), 40);
        assert_eq!(target_after(&[(40, false), (1, true)]), 1);
    }
}
