//! Ends a load that goes on beyond its phases.

use std::sync::atomic::{AtomicBool, Ordering};

use nix::sys::signal::{SigSet, Signal};

/// The signal with which the controller ends a load that has [overtime](crate::LoadJob::overtime).
pub const END_SIGNAL: Signal = Signal::SIGUSR2;

static HAS_ENDED: AtomicBool = AtomicBool::new(false);

/// Begins to wait for the signal. No other thread may exist yet, because it would receive the signal instead.
pub(crate) fn await_end() -> nix::Result<()> {
    let signal = SigSet::from(END_SIGNAL);
    signal.thread_block()?;
    std::thread::spawn(move || HAS_ENDED.store(signal.wait().is_ok(), Ordering::Relaxed));
    Ok(())
}

pub(super) fn has_ended() -> bool {
    HAS_ENDED.load(Ordering::Relaxed)
}
