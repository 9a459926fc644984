//! The requests that a replica has taken and not answered, over all connections.
//!
//! Every queue of a protocol holds such requests or copies of them, so one limit here bounds them all. A request is answered
//! when a quorum has it. A slow quorum therefore slows the clients down, and one slow peer does not.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;

use depfast::{Env, ValueEvent};

pub(super) struct Backlog {
    env: Env,
    max_bytes: usize,
    max_requests: usize,
    bytes: Cell<usize>,
    requests: Cell<usize>,
    /// The connections that wait, in order of arrival. Only the first is woken, and it wakes the next.
    waiting: RefCell<VecDeque<ValueEvent<bool>>>,
}

impl Backlog {
    pub(super) fn new(env: &Env, max_bytes: usize, max_requests: usize) -> Self {
        Self {
            env: env.clone(),
            max_bytes,
            max_requests,
            bytes: Cell::new(0),
            requests: Cell::new(0),
            waiting: RefCell::default(),
        }
    }

    /// Whether a request of `length` bytes may go on at once. It may not overtake, or large requests would wait for ever.
    pub(super) fn admits(&self, length: usize) -> bool {
        self.waiting.borrow().is_empty() && self.fits(length)
    }

    /// Waits for the turn of a request of `length` bytes. The caller must [`add`](Self::add) it before it waits again.
    pub(super) async fn wait_for(&self, length: usize) {
        let is_first = ValueEvent::new(&self.env, self.waiting.borrow().is_empty());
        self.waiting.borrow_mut().push_back(is_first.clone());
        is_first
            .wait("backlog", |is_first| *is_first && self.fits(length))
            .await;
        self.waiting.borrow_mut().pop_front();
        self.wake_first();
    }

    pub(super) fn add(&self, length: usize) {
        self.bytes.set(self.bytes.get() + length);
        self.requests.set(self.requests.get() + 1);
    }

    pub(super) fn remove(&self, length: usize) {
        self.bytes.set(self.bytes.get() - length);
        self.requests.set(self.requests.get() - 1);
        self.wake_first();
    }

    fn fits(&self, length: usize) -> bool {
        let requests = self.requests.get();
        requests == 0
            || (requests < self.max_requests && self.bytes.get() + length <= self.max_bytes)
    }

    fn wake_first(&self) {
        if let Some(is_first) = self.waiting.borrow().front() {
            is_first.set(true);
        }
    }
}
