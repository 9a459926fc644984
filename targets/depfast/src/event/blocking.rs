//! Waiting for a blocking call that runs on a system thread.

use std::any::Any;
use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::Pin;

use super::completion::Completion;
use super::{Event, Outcome, QuorumEvent, Verdict};
use crate::env::Env;
use crate::id::NodeId;
use crate::trace::{Dependency, WaitsOn};

/// A call that was passed to [`Env::blocking`].
///
/// The event is triggered when the call returns, even if it returns an error of its own. Dropping the event does not
/// cancel the call.
#[must_use = "the result of a blocking call says whether it ran"]
pub struct BlockingEvent<T> {
    env: Env,
    completion: Completion<Result<T, BlockingError>>,
}

impl<T> BlockingEvent<T> {
    pub(crate) const fn new(env: Env, completion: Completion<Result<T, BlockingError>>) -> Self {
        Self { env, completion }
    }

    /// Counts the result in `quorum` as the vote of `member`, with the verdict that `judge` returns.
    pub fn count_in(
        &self,
        quorum: &QuorumEvent,
        member: NodeId,
        judge: impl FnOnce(&Result<T, BlockingError>) -> Verdict + 'static,
    ) {
        let quorum = quorum.clone();
        self.completion
            .watch(move |result| quorum.vote(member, judge(result)));
    }

    /// Calls `observer` on the node's worker with the result, however late it arrives.
    pub fn observe(self, observer: impl FnOnce(Result<T, BlockingError>) + 'static) {
        self.completion.observe(observer);
    }

    /// Suspends the coroutine until the call has returned. The wait is traced as [`WaitsOn::Local`].
    ///
    /// # Errors
    ///
    /// Fails if the call could not be run, if it panicked, or if the default timeout was reached.
    pub async fn wait(self, label: &'static str) -> Result<T, BlockingError> {
        let result = self.completion.wait(&self.env, label, WaitsOn::Local, None);
        result.await.unwrap_or(Err(BlockingError::TimedOut))
    }
}

impl<T> Event for BlockingEvent<T> {
    fn decided(&self) -> Option<Outcome> {
        self.completion.decided()
    }

    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        Box::pin(poll_fn(|cx| self.completion.poll_done(cx)))
    }

    fn dependencies(&self) -> Vec<Dependency> {
        vec![Dependency::new(WaitsOn::Local, Vec::new())]
    }
}

/// Why a blocking call has no result.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum BlockingError {
    /// The call did not run, because too many others were waiting for a thread.
    QueueFull,
    /// The call did not run, because the system refused to start a thread.
    NoThread,
    /// The call panicked with this message. It may have left its work half done.
    Panicked(String),
    /// The wait exceeded the limit of [`Env::set_default_timeout`]. The call is not cancelled.
    TimedOut,
}

impl BlockingError {
    pub(crate) fn from_panic(payload: &(dyn Any + Send)) -> Self {
        let formatted = payload.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or_else(|| payload.downcast_ref::<&str>().copied());
        Self::Panicked(message.unwrap_or("it gave no message").to_owned())
    }
}

impl fmt::Display for BlockingError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::QueueFull => f.write_str("too many blocking calls are waiting for a thread"),
            Self::NoThread => f.write_str("no thread could be started for the blocking call"),
            Self::Panicked(message) => write!(f, "the blocking call panicked: {message}"),
            Self::TimedOut => f.write_str("the default timeout was reached"),
        }
    }
}

impl std::error::Error for BlockingError {}
