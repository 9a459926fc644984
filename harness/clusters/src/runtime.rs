//! The single-threaded async runtime, and the signals that end a command.

use std::task::Poll;
use std::{future, io, mem, ptr};

use nix::libc;
use nix::sys::signal::{SigHandler, SigSet, Signal};
use tokio::runtime::Builder;
use tokio::signal::unix::{self, SignalKind};
use tokio::task::LocalSet;

/// The runtime could not be started.
#[derive(Debug, thiserror::Error)]
#[error("cannot start the runtime")]
pub struct NoRuntime(#[source] io::Error);

/// Runs a future to its end on this thread.
///
/// # Errors
/// There are too few file descriptors.
pub fn block_on<T>(work: impl Future<Output = T>) -> Result<T, NoRuntime> {
    let runtime = Builder::new_current_thread().enable_all().build();
    Ok(LocalSet::new().block_on(&runtime.map_err(NoRuntime)?, work))
}

const STOP_SIGNALS: [Signal; 3] = [Signal::SIGINT, Signal::SIGTERM, Signal::SIGHUP];

/// SIGINT, SIGTERM and SIGHUP. Once caught, they no longer end the process by themselves.
///
/// A signal that this process inherited as ignored, as under `nohup`, is never caught. It therefore stays ignored, also in the
/// programs that share the terminal with this one, such as `ssh`.
pub struct StopSignals(Vec<(Signal, unix::Signal)>);

impl StopSignals {
    /// Starts to listen. Must be called within [`block_on`].
    ///
    /// # Errors
    /// Fails if a signal handler cannot be installed.
    pub fn catch() -> io::Result<StopSignals> {
        let heeded = STOP_SIGNALS.into_iter().filter(|stop| !is_ignored(*stop));
        let caught =
            heeded.map(|stop| Ok((stop, unix::signal(SignalKind::from_raw(stop as i32))?)));
        caught.collect::<io::Result<_>>().map(StopSignals)
    }

    /// Resolves when one of the signals arrives.
    pub async fn stopped(&mut self) {
        self.signal().await;
    }

    /// Resolves with the name of the first signal that arrives.
    pub async fn signal(&mut self) -> &'static str {
        future::poll_fn(|context| {
            for (stop, arrivals) in &mut self.0 {
                if arrivals.poll_recv(context).is_ready() {
                    return Poll::Ready(stop.as_str());
                }
            }
            Poll::Pending
        })
        .await
    }
}

/// Keeps the ignored signals from code that installs handlers of its own. Must be called before this process has threads.
///
/// # Errors
/// Fails if the signals cannot be blocked.
pub fn block_ignored_signals() -> io::Result<()> {
    let ignored = STOP_SIGNALS.into_iter().filter(|stop| is_ignored(*stop));
    Ok(SigSet::from_iter(ignored).thread_block()?)
}

/// Lets a program that has left the terminal's session be stopped as usual, however depbench was started. It may be called between
/// fork and exec.
pub(crate) fn heed_stop_signals() -> io::Result<()> {
    for stop in STOP_SIGNALS {
        // SAFETY: the default action runs no handler.
        unsafe { nix::sys::signal::signal(stop, SigHandler::SigDfl) }?;
    }
    Ok(())
}

fn is_ignored(signal: Signal) -> bool {
    // SAFETY: all zeros are a valid action, and without a new action the call only reads the present one.
    unsafe {
        let mut action: libc::sigaction = mem::zeroed();
        libc::sigaction(signal as i32, ptr::null(), &raw mut action) == 0
            && action.sa_sigaction == libc::SIG_IGN
    }
}
