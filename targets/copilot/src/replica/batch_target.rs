//! The number of commands that a pilot waits for while its followers or the other pilot lag.
//!
//! Without prompt followers the pilots take strict turns, and each proposes whatever has arrived during one round trip. Those
//! batches are smaller than before, so a busy pilot spends more CPU time on each command. It avoids that by waiting briefly
//! until a batch has its usual size. With a single client, the usual size is one command, so that client never waits.
//!
//! While the other pilot lags there are no turns, and the same size keeps a pilot from proposing each command by itself.

/// The weight of a new batch in the moving average. It forgets a load that has ended within some dozens of batches.
const SMOOTHING: f64 = 1.0 / 16.0;

/// From this many commands in a batch on, a pilot has so many clients that it always has something to propose, and
/// the CPU time of small batches costs them more than waiting does.
const BUSY: f64 = 8.0;

/// The moving average of the commands in a pilot's batches.
#[derive(Debug, Default)]
pub(crate) struct BatchTarget(f64);

impl BatchTarget {
    pub(crate) fn is_reached(&self, commands: u64) -> bool {
        commands as f64 >= self.0.floor()
    }

    pub(crate) const fn is_busy(&self) -> bool {
        self.0 >= BUSY
    }

    /// Records a batch. One that was held back can only lower the target, which would otherwise keep raising itself.
    pub(crate) fn record(&mut self, commands: u64, was_held_back: bool) {
        if !(was_held_back && self.is_reached(commands)) {
            self.0 += (commands as f64 - self.0) * SMOOTHING;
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
        assert_eq!(target_after(&[(40, false)]), 39);
    }

    #[test]
    fn held_back_batches_only_lower_the_target() {
        assert_eq!(target_after(&[(40, false), (80, true)]), 39);
        assert_eq!(target_after(&[(40, false), (1, true)]), 1);
    }
}
