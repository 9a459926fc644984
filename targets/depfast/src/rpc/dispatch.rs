//! The serving side of a declared service: a coroutine for each call. It is public only for [`service!`](crate::service).

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::Future;
use std::rc::Rc;

use bytes::Bytes;

use super::pending::MAX_CALLS_PER_PEER;
use super::{CAST, Responder, Rpc, Service};
use crate::env::{Env, LocalFuture};
use crate::id::NodeId;
use crate::trace::CallId;
use crate::wire::Wire;

/// The work for one call.
pub struct Handler {
    name: &'static str,
    answer: LocalFuture<Bytes>,
}

impl Handler {
    /// Creates a handler. `name` identifies the method in traces.
    pub fn new<T: Wire>(name: &'static str, answer: impl Future<Output = T> + 'static) -> Self {
        let answer = Box::pin(async move { answer.await.encode() });
        Self { name, answer }
    }
}

/// Serves each call for which `read` returns a handler.
pub fn serve(rpc: &Rpc, read: impl Fn(NodeId, u8, &mut Bytes) -> Option<Handler> + 'static) {
    rpc.serve(Rc::new(Dispatcher {
        env: rpc.0.env.clone(),
        me: rpc.0.me,
        read,
        running: Rc::default(),
    }));
}

struct Dispatcher<R> {
    env: Env,
    me: NodeId,
    read: R,
    /// The number of running coroutines for each caller. They are limited, because they would pile up behind a slow
    /// disk.
    running: Rc<RefCell<BTreeMap<NodeId, usize>>>,
}

impl<R: Fn(NodeId, u8, &mut Bytes) -> Option<Handler>> Service for Dispatcher<R> {
    fn handle(&self, from: NodeId, method: u8, mut body: Bytes, respond: Responder) {
        if self.running.borrow().get(&from) == Some(&MAX_CALLS_PER_PEER) {
            return;
        }
        let Some(Handler { name, answer }) = (self.read)(from, method, &mut body) else {
            return;
        };
        *self.running.borrow_mut().entry(from).or_default() += 1;
        let (running, trace) = (Rc::clone(&self.running), self.env.trace());
        let call = CallId::new(from, self.me, respond.id);
        self.env.spawn(async move {
            if respond.id == CAST {
                answer.await;
            } else {
                respond.send(vec![trace.serving(call, name, answer).await]);
            }
            *running.borrow_mut().entry(from).or_default() -= 1;
        });
    }
}
