//! The number of commands that a pilot waits for while its followers or the other pilot lag.
//!
//! Without prompt followers the pilots take strict turns, and each proposes whatever has arrived during one round trip. Those
//! batches are smaller than before, so a busy pilot spends more CPU time on each command. It avoids that by waiting briefly
//! until a batch has its usual size. With a single client, the usual size is one command, so that client never waits.
//!
//! While the other pilot lags there are no turns, and the same size keeps a pilot from proposing each command by itself.
//!
//! A busy pilot waits for more than the usual size. Late messages arrive one by one and cost it CPU time, which it wins back by
//! proposing less often.

/// The weight of a new batch in the moving average. It forgets a load that has ended within some dozens of batches.
const SMOOTHING: f64 = 1.0 / 16.0;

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

    /// Records a batch. One that was held back can only lower the target, which would otherwise keep raising itself.
    pub(crate) fn record(&mut self, commands: u64, was_held_back: bool) {
        let has_missed = was_held_back && !self.is_reached(commands);
        self.misses = if has_missed {
            self.misses.saturating_add(1)
        } else {
            0
        };
        if !was_held_back {
            self.usual += (commands as f64 - self.usual) * SMOOTHING;
        } else if self.misses > TOLERATED_MISSES {
            self.usual += (commands as f64 / self.growth() - self.usual) * SMOOTHING;
        }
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
    fn held_back_batches_only_lower_the_target() {
        assert_eq!(target_after(&[(40, false), (80, true)]), 59);
        assert_eq!(target_after(&[(40, false), (40, true)]), 40);
        assert_eq!(target_after(&[(40, false), (1, true)]), 1);
    }
}
