//! Waiting for the answer of one peer.

use std::future::{Future, poll_fn};
use std::pin::Pin;

use bytes::Bytes;

use super::completion::Completion;
use super::{Event, Outcome};
use crate::env::Env;
use crate::id::NodeId;
use crate::rpc::{Call, RpcError};
use crate::trace::{Dependency, TracedCall, WaitsOn};

/// The answer of one peer, or why there will be none.
pub type RpcResult = Result<Bytes, RpcError>;

/// A call that was sent to one peer.
///
/// Waiting on it makes the coroutine as slow as that peer. Put it into a [`QuorumEvent`](super::QuorumEvent), or
/// observe it, wherever the protocol allows. Dropping it does not cancel the call.
#[must_use = "an unobserved call has no effect here"]
pub struct RpcEvent {
    pub(crate) peer: NodeId,
    pub(crate) completion: Completion<RpcResult>,
    pub(crate) env: Env,
    /// The handle for withdrawing or abandoning the call, or `None` if it failed immediately.
    pub(crate) call: Option<Call>,
    pub(crate) traced: Option<TracedCall>,
}

impl RpcEvent {
    /// The peer that was called.
    pub const fn peer(&self) -> NodeId {
        self.peer
    }

    /// Why the call failed, if that is known already, as when the queue to the peer is full.
    pub fn error(&self) -> Option<RpcError> {
        self.completion
            .peek(|result| result.as_ref().err().copied())
            .flatten()
    }

    /// Calls `observer` with the answer when it arrives, however late that is.
    pub fn observe(self, observer: impl FnOnce(RpcResult) + 'static) {
        self.completion.observe(observer);
    }

    /// Shows the answer to `watcher` before the caller receives it. A call can have several watchers.
    pub fn watch(&self, watcher: impl FnOnce(&RpcResult) + 'static) {
        self.completion.watch(watcher);
    }

    /// Suspends the coroutine until this one peer has answered.
    ///
    /// # Errors
    ///
    /// Fails if the call was dropped or abandoned, or the connection was lost.
    pub async fn wait(self, label: &'static str) -> RpcResult {
        let on = WaitsOn::Peer(self.peer);
        let answer = self
            .completion
            .wait(&self.env, label, on, self.traced.as_ref());
        answer.await.unwrap_or(Err(RpcError::TimedOut))
    }
}

impl Event for RpcEvent {
    fn decided(&self) -> Option<Outcome> {
        self.completion.decided()
    }

    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        Box::pin(poll_fn(|cx| self.completion.poll_done(cx)))
    }

    fn dependencies(&self) -> Vec<Dependency> {
        vec![Dependency::new(WaitsOn::Peer(self.peer), vec![self.peer])]
    }

    fn traced_calls(&self) -> Vec<TracedCall> {
        self.traced.iter().cloned().collect()
    }
}
