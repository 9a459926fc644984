//! A result that arrives once.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use super::Outcome;
use crate::env::Env;
use crate::trace::{TracedCall, WaitsOn};

/// The state of a one-shot result.
enum CompletionState<T> {
    Pending(PendingCompletion<T>),
    Done(T),
    Taken,
}

type Watcher<T> = Box<dyn FnOnce(&T)>;

struct PendingCompletion<T> {
    waker: Option<Waker>,
    /// Callbacks that see the result before its consumer receives it.
    watchers: Vec<Watcher<T>>,
    observer: Option<Box<dyn FnOnce(T)>>,
}

/// The state that is shared by the producer and the consumer of one result, such as that of an
/// [`RpcEvent`](super::RpcEvent).
pub(crate) struct Completion<T>(Rc<RefCell<CompletionState<T>>>);

impl<T> Clone for Completion<T> {
    fn clone(&self) -> Self {
        Self(Rc::clone(&self.0))
    }
}

impl<T> Default for Completion<T> {
    fn default() -> Self {
        Self(Rc::new(RefCell::new(CompletionState::Pending(
            PendingCompletion {
                waker: None,
                watchers: Vec::new(),
                observer: None,
            },
        ))))
    }
}

impl<T> Completion<T> {
    /// Creates a completion that already has its result.
    pub(crate) fn done(value: T) -> Self {
        Self(Rc::new(RefCell::new(CompletionState::Done(value))))
    }

    fn is_pending(&self) -> bool {
        matches!(&*self.0.borrow(), CompletionState::Pending(_))
    }

    /// Delivers the result. Only the first delivery counts: a duplicated reply changes nothing.
    pub(crate) fn complete(&self, value: T) {
        if !self.is_pending() {
            return;
        }
        let CompletionState::Pending(pending) = self.0.replace(CompletionState::Taken) else {
            return;
        };
        for watcher in pending.watchers {
            watcher(&value);
        }
        if let Some(observer) = pending.observer {
            return observer(value);
        }
        self.0.replace(CompletionState::Done(value));
        if let Some(waker) = pending.waker {
            waker.wake();
        }
    }

    /// Discards a completion whose result will never arrive and is no longer awaited.
    pub(crate) fn forget(&self) {
        let gone = self.0.replace(CompletionState::Taken);
        drop(gone);
    }

    /// Calls `watcher` with the result, without consuming it.
    pub(crate) fn watch(&self, watcher: impl FnOnce(&T) + 'static) {
        let done = {
            let mut state = self.0.borrow_mut();
            match &mut *state {
                CompletionState::Pending(pending) => {
                    return pending.watchers.push(Box::new(watcher));
                }
                CompletionState::Done(_) => std::mem::replace(&mut *state, CompletionState::Taken),
                CompletionState::Taken => return,
            }
        };
        if let CompletionState::Done(value) = done {
            watcher(&value);
            self.0.replace(CompletionState::Done(value));
        }
    }

    /// Passes the result to `observer`, so that no coroutine has to wait for it.
    pub(crate) fn observe(&self, observer: impl FnOnce(T) + 'static) {
        let done = {
            let mut state = self.0.borrow_mut();
            if let CompletionState::Pending(pending) = &mut *state {
                pending.observer = Some(Box::new(observer));
                return;
            }
            std::mem::replace(&mut *state, CompletionState::Taken)
        };
        match done {
            CompletionState::Done(value) => observer(value),
            CompletionState::Pending(_) | CompletionState::Taken => {
                unreachable!("an event is consumed once")
            }
        }
    }

    /// Calls `look` with the result, if it has arrived and has not been consumed.
    pub(crate) fn peek<R>(&self, look: impl FnOnce(&T) -> R) -> Option<R> {
        match &*self.0.borrow() {
            CompletionState::Done(value) => Some(look(value)),
            CompletionState::Pending(_) | CompletionState::Taken => None,
        }
    }

    /// Waits for the result without taking it.
    pub(super) fn poll_done(&self, cx: &Context<'_>) -> Poll<()> {
        match &mut *self.0.borrow_mut() {
            CompletionState::Pending(pending) => {
                pending.waker = Some(cx.waker().clone());
                Poll::Pending
            }
            CompletionState::Done(_) | CompletionState::Taken => Poll::Ready(()),
        }
    }

    fn poll_take(&self, cx: &Context<'_>) -> Poll<T> {
        if self.poll_done(cx).is_pending() {
            return Poll::Pending;
        }
        match self.0.replace(CompletionState::Taken) {
            CompletionState::Done(value) => Poll::Ready(value),
            CompletionState::Pending(_) | CompletionState::Taken => {
                unreachable!("an event is consumed once")
            }
        }
    }

    /// Waits for the result on behalf of the framework, so that neither the trace nor the default timeout applies.
    pub(crate) async fn untraced(self) -> T {
        poll_fn(|cx| self.poll_take(cx)).await
    }

    /// Waits for the result. Returns `None` if the default timeout expires.
    pub(super) async fn wait(
        &self,
        env: &Env,
        label: &'static str,
        on: WaitsOn,
        call: Option<&TracedCall>,
    ) -> Option<T> {
        let mut waiting = None;
        let result = poll_fn(|cx| {
            let poll = self.poll_take(cx);
            if poll.is_pending() {
                waiting.get_or_insert_with(|| {
                    let waiting = env.begin_wait(label, on);
                    if let Some(call) = call {
                        waiting.link(|| vec![call.clone()]);
                    }
                    waiting
                });
            }
            poll
        });
        env.within_default(label, || on.to_string(), result).await
    }
}

impl<T, E> Completion<Result<T, E>> {
    /// Returns the event's outcome, if known: a success triggers the event, and an error fails it.
    pub(super) fn decided(&self) -> Option<Outcome> {
        self.peek(|result| match result {
            Ok(_) => Outcome::Ready,
            Err(_) => Outcome::Fail,
        })
    }
}
