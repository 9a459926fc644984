//! Waiting for what will come, however busy the machine is.

use std::fmt::Debug;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// Longer than anything here takes, also on a machine that does much else.
pub const PATIENCE: Duration = Duration::from_secs(300);

/// How often a condition is looked at.
const PAUSE: Duration = Duration::from_millis(50);

/// Waits until there is something, and gives that.
pub fn wait_for<T>(what: &str, mut look: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let began = Instant::now();
        if let Some(found) = look() {
            return found;
        }
        assert!(Instant::now() < deadline, "not within {PATIENCE:?}: {what}");
        // A look that starts programs must leave the CPU to what it waits for.
        sleep((began.elapsed() * 4).clamp(PAUSE, PAUSE * 10));
    }
}

/// Waits until a condition holds.
pub fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    wait_for(what, || holds().then_some(()));
}

/// Waits until nothing is left of what `look` finds.
pub fn wait_until_none<T: Debug + Default + PartialEq>(what: &str, mut look: impl FnMut() -> T) {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let left = look();
        if left == T::default() {
            return;
        }
        assert!(
            Instant::now() < deadline,
            "still there after {PATIENCE:?}: {what}: {left:#?}"
        );
        sleep(PAUSE);
    }
}
