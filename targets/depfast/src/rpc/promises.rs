//! Holds answers back until the state that they report is durable.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use bytes::Bytes;

use super::Responder;
use crate::env::Env;
use crate::event::ValueEvent;

/// How many answers may wait for a stalled disk, and how many bytes they may hold.
const MAX_ANSWERS: usize = 1 << 16;
const MAX_BYTES: usize = 64 << 20;

/// A queue of answers that report a node's state, and so must not be sent before that state is durable. `P` is a log
/// position.
pub struct Promises<P> {
    durable: ValueEvent<P>,
    waiting: RefCell<VecDeque<(P, Responder, Bytes)>>,
    waiting_bytes: Cell<usize>,
    any_waits: ValueEvent<()>,
}

impl<P: Copy + PartialOrd + 'static> Promises<P> {
    /// Creates an empty queue. `durable` is the position up to which the log is on stable storage.
    pub fn new(env: &Env, durable: &ValueEvent<P>) -> Self {
        Self {
            durable: durable.clone(),
            waiting: RefCell::default(),
            waiting_bytes: Cell::default(),
            any_waits: ValueEvent::new(env, ()),
        }
    }

    /// Answers a call as soon as the log is durable up to `end`, and not before earlier answers.
    ///
    /// Beyond 65,536 waiting answers or 64 MiB, the oldest are dropped. To their callers that is a lost message.
    pub fn send(&self, end: P, respond: Responder, answer: Bytes) {
        let mut waiting = self.waiting.borrow_mut();
        if waiting.is_empty() && self.durable.get() >= end {
            return respond.send(vec![answer]);
        }
        let mut bytes = self.waiting_bytes.get() + answer.len();
        while (waiting.len() >= MAX_ANSWERS || bytes > MAX_BYTES)
            && let Some((_, _, oldest)) = waiting.pop_front()
        {
            bytes -= oldest.len();
        }
        self.waiting_bytes.set(bytes);
        waiting.push_back((end, respond, answer));
        if waiting.len() == 1 {
            self.any_waits.set(());
        }
    }

    /// Sends the queued answers as the log becomes durable. Never returns.
    pub async fn drive(&self) {
        loop {
            self.any_waits
                .wait("promises", |()| !self.waiting.borrow().is_empty())
                .await;
            let first = self.waiting.borrow().front().map(|(end, ..)| *end);
            let is_durable = |durable: &P| first.is_none_or(|first| *durable >= first);
            self.durable.wait("durable log", is_durable).await;
            let durable = self.durable.get();
            let next = || {
                let mut waiting = self.waiting.borrow_mut();
                waiting.pop_front_if(|(end, ..)| *end <= durable)
            };
            while let Some((_, respond, answer)) = next() {
                self.waiting_bytes
                    .set(self.waiting_bytes.get() - answer.len());
                respond.send(vec![answer]);
            }
        }
    }
}
