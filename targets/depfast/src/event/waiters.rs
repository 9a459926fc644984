//! The coroutines suspended on one event.

use std::cell::{Cell, RefCell};
use std::future::poll_fn;
use std::task::{Context, Poll, Waker};

#[derive(Default)]
pub(crate) struct Waiters {
    list: RefCell<Vec<(u64, Waker)>>,
    last_id: Cell<u64>,
}

/// A coroutine's entry in the list of waiters, which is removed on drop.
pub(super) struct WaiterSlot<'a> {
    waiters: &'a Waiters,
    id: u64,
}

impl Waiters {
    /// Returns a slot for a coroutine that may have to wait.
    pub(super) fn place(&self) -> WaiterSlot<'_> {
        self.last_id.set(self.last_id.get() + 1);
        WaiterSlot {
            waiters: self,
            id: self.last_id.get(),
        }
    }

    /// Suspends the coroutine until `reached` returns true, checking it at every wake-up.
    pub(crate) async fn wait_until(&self, reached: impl Fn() -> bool) {
        let place = self.place();
        poll_fn(|cx| {
            if reached() {
                return Poll::Ready(());
            }
            place.wait(cx);
            Poll::Pending
        })
        .await;
    }

    pub(crate) fn wake_all(&self) {
        // The waiters are popped one by one, so that the list keeps its capacity.
        loop {
            let next = self.list.borrow_mut().pop();
            let Some((_, waker)) = next else { return };
            waker.wake();
        }
    }
}

impl WaiterSlot<'_> {
    /// Registers the coroutine to be woken when the event changes.
    pub(super) fn wait(&self, cx: &Context<'_>) {
        let mut list = self.waiters.list.borrow_mut();
        match list.iter_mut().find(|(id, _)| *id == self.id) {
            Some((_, waker)) => waker.clone_from(cx.waker()),
            None => list.push((self.id, cx.waker().clone())),
        }
    }
}

impl Drop for WaiterSlot<'_> {
    fn drop(&mut self) {
        self.waiters
            .list
            .borrow_mut()
            .retain(|(id, _)| *id != self.id);
    }
}
