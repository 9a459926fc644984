//! Waiting for the node's own disk.

use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;

use super::completion::Completion;
use super::{Event, Outcome};
use crate::env::Env;
use crate::trace::{Dependency, WaitsOn};

/// A file operation that an I/O thread carries out.
#[must_use = "the result of a file operation says whether it happened"]
pub struct DiskEvent<T> {
    pub(crate) completion: Completion<io::Result<T>>,
    pub(crate) env: Env,
}

impl<T> DiskEvent<T> {
    /// Suspends the coroutine until the operation is finished.
    ///
    /// # Errors
    ///
    /// Passes on the error of the operation.
    pub async fn wait(self, label: &'static str) -> io::Result<T> {
        let result = self.completion.wait(&self.env, label, WaitsOn::Disk, None);
        result.await.unwrap_or_else(|| {
            let stalled = format!("{label}: the default timeout was reached");
            Err(io::Error::new(io::ErrorKind::TimedOut, stalled))
        })
    }
}

impl<T> Event for DiskEvent<T> {
    fn decided(&self) -> Option<Outcome> {
        self.completion.decided()
    }

    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        Box::pin(poll_fn(|cx| self.completion.poll_done(cx)))
    }

    fn dependencies(&self) -> Vec<Dependency> {
        vec![Dependency::new(WaitsOn::Disk, Vec::new())]
    }
}
