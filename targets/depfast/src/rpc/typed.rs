//! The calling side of a declared service: requests and answers with types.

use std::future::Future;
use std::marker::PhantomData;
use std::pin::Pin;

use bytes::{Bytes, BytesMut};

use super::{CallError, Rpc};
use crate::event::{Event, Outcome, QuorumEvent, RpcEvent, RpcResult, Verdict};
use crate::id::NodeId;
use crate::trace::{Dependency, TracedCall};
use crate::wire::Wire;

/// A method of a [`service!`](crate::service) with its arguments, whose answer is a `T`. It is encoded once, however many
/// peers it is sent to.
#[must_use = "nothing is sent before `call`, `broadcast` or `cast`"]
pub struct Request<T> {
    rpc: Rpc,
    method: u8,
    body: Bytes,
    answer: PhantomData<fn() -> T>,
}

impl<T: Wire + 'static> Request<T> {
    #[doc(hidden)]
    pub fn new(rpc: &Rpc, method: u8, put_arguments: impl FnOnce(&mut BytesMut)) -> Self {
        let mut body = BytesMut::new();
        put_arguments(&mut body);
        Self {
            rpc: rpc.clone(),
            method,
            body: body.freeze(),
            answer: PhantomData,
        }
    }

    /// Sends the request to one peer, like [`Rpc::call`].
    pub fn call(&self, to: NodeId) -> CallEvent<T> {
        CallEvent {
            event: self.rpc.call(to, self.method, vec![self.body.clone()]),
            answer: PhantomData,
        }
    }

    /// Sends the request to all peers, like [`Rpc::broadcast`]; each answer counts in `quorum` as `judge` says.
    pub fn broadcast(
        &self,
        quorum: &QuorumEvent,
        judge: impl Fn(NodeId, Result<T, CallError>) -> Verdict + Clone + 'static,
    ) {
        let judge = move |peer, result: &RpcResult| judge(peer, read(result.clone()));
        let body = std::slice::from_ref(&self.body);
        self.rpc.broadcast(quorum, self.method, body, judge);
    }

    /// Sends the request to one peer as a one-way message, like [`Rpc::cast`].
    pub fn cast(&self, to: NodeId) {
        self.rpc.cast(to, self.method, vec![self.body.clone()]);
    }
}

/// An [`RpcEvent`] whose answer is a `T`. It fails if the answer is something else.
#[must_use = "an unobserved call has no effect here"]
pub struct CallEvent<T> {
    event: RpcEvent,
    answer: PhantomData<fn() -> T>,
}

impl<T: Wire + 'static> CallEvent<T> {
    /// The peer that was called.
    pub const fn peer(&self) -> NodeId {
        self.event.peer()
    }

    /// Counts the answer in `quorum` with the verdict that `judge` returns. One answer can count in several quorums.
    pub fn count_in(
        &self,
        quorum: &QuorumEvent,
        judge: impl FnOnce(Result<T, CallError>) -> Verdict + 'static,
    ) {
        quorum.watch(&self.event, move |result| judge(read(result.clone())));
    }

    /// Calls `observer` with the answer when it arrives, however late that is.
    pub fn observe(self, observer: impl FnOnce(Result<T, CallError>) + 'static) {
        self.event.observe(move |result| observer(read(result)));
    }

    /// Suspends the coroutine until this one peer has answered.
    ///
    /// # Errors
    ///
    /// Fails if the peer will not answer, or if its answer cannot be decoded as a `T`.
    pub async fn wait(self, label: &'static str) -> Result<T, CallError> {
        read(self.event.wait(label).await)
    }
}

impl<T: Wire> Event for CallEvent<T> {
    fn decided(&self) -> Option<Outcome> {
        let result = self.event.completion.peek(Clone::clone)?;
        Some(read::<T>(result).map_or(Outcome::Fail, |_| Outcome::Ready))
    }

    fn decision(&self) -> Pin<Box<dyn Future<Output = ()> + '_>> {
        self.event.decision()
    }

    fn dependencies(&self) -> Vec<Dependency> {
        self.event.dependencies()
    }

    fn traced_calls(&self) -> Vec<TracedCall> {
        self.event.traced_calls()
    }
}

fn read<T: Wire>(result: RpcResult) -> Result<T, CallError> {
    T::decode(result.map_err(CallError::Unanswered)?).ok_or(CallError::Unreadable)
}
