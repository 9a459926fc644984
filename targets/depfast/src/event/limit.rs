//! The default timeout, a debugging aid that ends every overlong wait for a peer, a quorum, the disk or a blocking call.

use std::cell::Cell;
use std::future::Future;
use std::time::Duration;

use super::compound::Event;
use crate::detect::{Alert, Finding};
use crate::env::{Env, with_deadline};

/// The time limit for waits that have none of their own. If it is not set, they can last indefinitely.
#[derive(Default)]
pub(crate) struct DefaultTimeout(Cell<Option<Duration>>);

impl Env {
    /// Sets a debugging timeout for this node's waits on a quorum, a peer, the disk, a blocking call or a compound event.
    /// A wait that exceeds `limit` ends, and raises a `stall` alert with its label and its dependencies. With `None`, the
    /// default, every wait lasts until its event is decided.
    ///
    /// Quorums and compound events end with [`Outcome::Timeout`](crate::Outcome::Timeout), calls with
    /// [`RpcError::TimedOut`](crate::RpcError::TimedOut), blocking calls with
    /// [`BlockingError::TimedOut`](super::BlockingError::TimedOut), and file operations with an error of kind
    /// [`TimedOut`](std::io::ErrorKind::TimedOut). The operation itself may still complete. Waits on values are exempt,
    /// because a value may legitimately stay unchanged for a long time, but
    /// [`StallDetector`](crate::detect::StallDetector) names those waits too.
    pub fn set_default_timeout(&self, limit: Option<Duration>) {
        self.default_timeout().0.set(limit);
    }

    /// Waits for `event`. If the default timeout expires first, raises an alert and returns `None`.
    pub(crate) async fn within_default<F: Future>(
        &self,
        label: &'static str,
        on: impl FnOnce() -> String,
        event: F,
    ) -> Option<F::Output> {
        let Some(limit) = self.default_timeout().0.get() else {
            return Some(event.await);
        };
        let began = self.now();
        let alarm = self.timeout(label, limit);
        // The trace should show the wait for the event, and not a wait for a timer.
        let output = with_deadline(event, alarm.decision()).await;
        if output.is_none() {
            let finding = Finding::stall(&self.trace(), label, &on(), self.now() - began, limit);
            let alert = Alert::new(self.now(), "stall", finding);
            self.alerts().raise(alert);
        }
        output
    }
}
