//! Makes a throttled worker handle more work per wake-up, like interrupt moderation in a network card.
//!
//! Each turn of the event loop has a fixed cost: the wake-up, a system call per connection, and a flush. After it was
//! throttled, a worker handles its backlog cheaply in one turn, but it would then waste its quota on many small turns and be
//! throttled again. A worker that only shares its core with other processes gets its share anyway, so nothing changes for
//! it.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::budget::Budgets;

/// The interval at which the worker checks whether it was throttled.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// The initial and the maximum interval between the starts of two turns of a throttled worker.
const INITIAL_TURN_INTERVAL: Duration = Duration::from_micros(100);
const MAX_TURN_INTERVAL: Duration = Duration::from_micros(500);
/// Without throttling, the interval halves in this time, so the pauses end less than half a second after the throttling. If they
/// lasted longer, a quota that is gone would still slow the worker.
const HALF_LIFE: Duration = Duration::from_millis(100);

/// The turns of a worker thread. Only that thread calls it; the type is `Sync` because the runtime's hooks require it.
pub(super) struct Turns(Mutex<TurnState>);

struct TurnState {
    budgets: Budgets,
    throttled: u64,
    last_check: Instant,
    began: Instant,
    interval: TurnInterval,
}

impl Turns {
    pub(super) fn new(budgets: Budgets) -> Self {
        let now = Instant::now();
        Self(Mutex::new(TurnState {
            throttled: budgets.throttled(),
            budgets,
            last_check: now,
            began: now,
            interval: TurnInterval::default(),
        }))
    }

    /// Records the start of a turn, when the worker wakes up.
    pub(super) fn begin(&self) {
        self.with(|state| state.began = Instant::now());
    }

    /// Ends a turn. A throttled worker sleeps before it looks for more work.
    pub(super) fn end(&self) {
        let rest = self.with(TurnState::end);
        if !rest.is_zero() {
            std::thread::sleep(rest);
        }
    }

    fn with<T>(&self, act: impl FnOnce(&mut TurnState) -> T) -> T {
        act(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl TurnState {
    fn end(&mut self) -> Duration {
        let now = Instant::now();
        let elapsed = now - self.last_check;
        if elapsed >= CHECK_INTERVAL {
            self.last_check = now;
            let before = std::mem::replace(&mut self.throttled, self.budgets.throttled());
            self.interval.adapt(self.throttled > before, elapsed);
        }
        self.interval.0.saturating_sub(now - self.began)
    }
}

/// The minimum time between the starts of two turns, which is zero for a worker that is not throttled.
#[derive(Default)]
struct TurnInterval(Duration);

impl TurnInterval {
    fn adapt(&mut self, was_held_back: bool, elapsed: Duration) {
        let kept = 0.5_f64.powf(elapsed.div_duration_f64(HALF_LIFE));
        let less = self.0.mul_f64(kept);
        self.0 = match was_held_back {
            true => (self.0 * 2).clamp(INITIAL_TURN_INTERVAL, MAX_TURN_INTERVAL),
            false if less < INITIAL_TURN_INTERVAL / 2 => Duration::ZERO,
            false => less,
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn turn_interval_grows_while_throttled_and_ends_soon_afterwards() {
        let mut interval = TurnInterval::default();
        interval.adapt(false, CHECK_INTERVAL);
        assert_eq!(interval.0, Duration::ZERO);
        for expected in [100, 200, 400, 500, 500] {
            interval.adapt(true, CHECK_INTERVAL);
            assert_eq!(interval.0, Duration::from_micros(expected));
        }
        let looks = (0..).take_while(|_| {
            interval.adapt(false, CHECK_INTERVAL);
            !interval.0.is_zero()
        });
        let lasted = CHECK_INTERVAL * looks.count() as u32;
        assert!((100..500).contains(&lasted.as_millis()), "{lasted:?}");
    }

    #[test]
    fn the_pauses_also_end_while_the_worker_is_idle() {
        let mut interval = TurnInterval(MAX_TURN_INTERVAL);
        interval.adapt(false, Duration::from_millis(500));
        assert_eq!(interval.0, Duration::ZERO);
    }
}
