//! Polls for conditions, with a timeout that suffices on a busy machine.

use std::fmt::Debug;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// This is longer than any wait in these tests should take, even on a busy machine. An audit takes four minutes on a quiet one.
pub const WAIT_TIMEOUT: Duration = Duration::from_secs(600);

/// The polling interval.
const PAUSE: Duration = Duration::from_millis(50);

/// Polls until `look` returns a value, and returns that value.
pub fn wait_for<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    loop {
        let began = Instant::now();
        if let Some(found) = look() {
            return found;
        }
        assert!(
            Instant::now() < deadline,
            "not within {WAIT_TIMEOUT:?}: {what}"
        );
        pause_after(began);
    }
}

/// Pauses longer after an expensive check, so that polling leaves the CPU to the process under test.
fn pause_after(check: Instant) {
    sleep((check.elapsed() * 10).clamp(PAUSE, PAUSE * 10));
}

/// Waits until a condition holds.
pub fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    wait_for(what, || holds().then_some(()));
}

/// Polls until `look` returns an empty result.
pub fn wait_until_none<T: Debug + Default + PartialEq>(what: &str, mut look: impl FnMut() -> T) {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    loop {
        let began = Instant::now();
        let left = look();
        if left == T::default() {
            return;
        }
        assert!(
            Instant::now() < deadline,
            "still there after {WAIT_TIMEOUT:?}: {what}: {left:#?}"
        );
        pause_after(began);
    }
}
