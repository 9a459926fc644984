//! The clocks that load is measured with.

use std::time::Duration;

use nix::time::{ClockId, clock_gettime};
use vocab::time::Monotonic;

/// Reads the monotonic clock.
pub(crate) fn now() -> Monotonic {
    Monotonic::from_nanos(read(ClockId::CLOCK_MONOTONIC).as_nanos() as u64)
}

/// The CPU time this process has used.
pub(crate) fn cpu_time() -> Duration {
    read(ClockId::CLOCK_PROCESS_CPUTIME_ID)
}

fn read(clock: ClockId) -> Duration {
    let time = clock_gettime(clock).expect("every Linux has this clock");
    Duration::from(time)
}
