use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use vocab::units::Span;

use crate::kinds::DelayedOperations;

/// What an operation is, as far as delays go.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum DelayClass {
    /// It is to reach the disk before it is answered.
    Sync,
    /// Any other that comes through to the layer.
    Other,
}

/// How late operations are passed on; shared by the threads that do so.
#[derive(Debug, Default)]
pub(super) struct Delay {
    order: Mutex<DelaySetting>,
    changed: Condvar,
    delayed: AtomicU64,
    /// What every sync waits for, with or without a fault.
    base_ns: AtomicU64,
}

#[derive(Debug, Clone, Copy, Default)]
struct DelaySetting {
    delay: Duration,
    on: DelayedOperations,
    /// How many there were before.
    number: u64,
}

impl Delay {
    fn order(&self) -> MutexGuard<'_, DelaySetting> {
        self.order.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Delays what comes from now on; what waits by an earlier order goes on at once.
    pub(super) fn set(&self, delay: Span, on: DelayedOperations) {
        let mut order = self.order();
        *order = DelaySetting {
            delay: delay.duration(),
            on,
            number: order.number + 1,
        };
        self.changed.notify_all();
    }

    /// Sets how long every sync takes before any delay of a fault.
    pub(super) fn set_base(&self, base: Span) {
        let nanos = base.duration().as_nanos() as u64;
        self.base_ns.store(nanos, Ordering::Relaxed);
    }

    /// Waits, if operations of this kind are to.
    pub(super) fn wait(&self, operation: DelayClass) {
        if operation == DelayClass::Sync {
            std::thread::sleep(Duration::from_nanos(self.base_ns.load(Ordering::Relaxed)));
        }
        let mut order = self.order();
        let DelaySetting { delay, on, number } = *order;
        if delay.is_zero() || operation == DelayClass::Other && on == DelayedOperations::Fsync {
            return;
        }
        self.delayed.fetch_add(1, Ordering::Relaxed);
        let due = Instant::now() + delay;
        while order.number == number {
            let left = due.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return;
            }
            let waited = self.changed.wait_timeout(order, left);
            order = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    pub(super) fn delayed(&self) -> u64 {
        self.delayed.load(Ordering::Relaxed)
    }
}

#[cfg(test)]
mod tests {
    use std::thread;

    use super::*;

    #[test]
    fn a_fault_adds_to_the_latency_of_the_machine_and_returns_to_it() {
        let delay = Delay::default();
        delay.set_base(Span::millis(5));
        for (fault, least) in [(0, 5), (7, 12), (0, 5)] {
            delay.set(Span::millis(fault), DelayedOperations::Fsync);
            let start = Instant::now();
            delay.wait(DelayClass::Sync);
            assert!(start.elapsed() >= Duration::from_millis(least));
        }
        assert_eq!(delay.delayed(), 1, "only what the fault delays is counted");
    }

    #[test]
    fn what_waits_goes_on_when_the_fault_is_cleared() {
        let delay = Delay::default();
        delay.wait(DelayClass::Sync);
        assert_eq!(delay.delayed(), 0);
        delay.set(Span::seconds(3600), DelayedOperations::Fsync);
        delay.wait(DelayClass::Other);
        thread::scope(|scope| {
            scope.spawn(|| delay.wait(DelayClass::Sync));
            while delay.delayed() == 0 {
                thread::yield_now();
            }
            delay.set(Span::ZERO, DelayedOperations::Fsync);
        });
        assert_eq!(delay.delayed(), 1);
        delay.set(Span::millis(5), DelayedOperations::All);
        let start = Instant::now();
        delay.wait(DelayClass::Other);
        assert!(start.elapsed() >= Duration::from_millis(5));
    }
}
