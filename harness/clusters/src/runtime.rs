//! The single-threaded async runtime, and the signals that end a command.

use std::io;

use tokio::runtime::Builder;
use tokio::signal::unix::{Signal, SignalKind, signal};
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

/// SIGINT, SIGTERM and SIGHUP. Once caught, they no longer end the process by themselves.
pub struct StopSignals([Signal; 3]);

impl StopSignals {
    /// Starts to listen. Must be called within [`block_on`].
    ///
    /// # Errors
    /// Fails if a signal handler cannot be installed.
    pub fn catch() -> io::Result<StopSignals> {
        Ok(StopSignals([
            signal(SignalKind::interrupt())?,
            signal(SignalKind::terminate())?,
            signal(SignalKind::hangup())?,
        ]))
    }

    /// Resolves when one of the signals arrives.
    pub async fn stopped(&mut self) {
        self.signal().await;
    }

    /// Resolves with the name of the first signal that arrives.
    pub async fn signal(&mut self) -> &'static str {
        let StopSignals([interrupt, terminate, hangup]) = self;
        tokio::select! {
            _ = interrupt.recv() => "SIGINT",
            _ = terminate.recv() => "SIGTERM",
            _ = hangup.recv() => "SIGHUP",
        }
    }
}
