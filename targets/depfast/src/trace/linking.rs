//! How a node records its part of the [`Links`].

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::rc::Rc;
use std::time::Duration;

use super::links::{AwaitedCall, CallId, LinkedWait, Links, Served};
use super::{Recording, Trace, WaitGuard, WaitsOn};
use crate::env::LocalFuture;
use crate::id::NodeId;

/// The maximum number of waits that are kept, and also of serving coroutines.
const MAX_RECORDS: usize = 4096;

/// A call that was made while linking was on.
#[derive(Clone, Debug)]
pub struct TracedCall(Rc<Cell<AwaitedCall>>);

impl TracedCall {
    pub(crate) fn new(id: CallId) -> Self {
        let answered = false;
        Self(Rc::new(Cell::new(AwaitedCall { id, answered })))
    }

    pub(crate) fn id(&self) -> CallId {
        self.0.get().id
    }

    pub(crate) fn set_answered(&self, answered: bool) {
        self.0.update(|call| AwaitedCall { answered, ..call });
    }
}

#[derive(Default)]
pub(super) struct Linking {
    is_on: Cell<bool>,
    /// The call that the running coroutine serves.
    serving: Cell<Option<CallId>>,
    /// The recorded waits, keyed by serial number.
    waits: RefCell<BTreeMap<u64, WaitRecord>>,
    served: RefCell<BTreeMap<u64, Served>>,
    last_served: Cell<u64>,
}

struct WaitRecord {
    label: &'static str,
    on: WaitsOn,
    took: Option<Duration>,
    serving: Option<CallId>,
    calls: Vec<TracedCall>,
}

impl WaitRecord {
    fn export(&self, node: NodeId) -> LinkedWait {
        LinkedWait {
            node,
            label: self.label.to_owned(),
            on: self.on.to_string(),
            took: self.took,
            serving: self.serving,
            calls: self.calls.iter().map(|call| call.0.get()).collect(),
        }
    }
}

impl Trace {
    /// Turns the linking of waits to their serving coroutines on or off. Turning it off discards the records. Linking
    /// is off by default, and covers only the waits that are [recorded](Self::set_recording).
    pub fn set_linking(&self, linking: Recording) {
        self.linking.is_on.set(linking == Recording::On);
        if linking == Recording::Off {
            self.linking.waits.borrow_mut().clear();
            self.linking.served.borrow_mut().clear();
        }
    }

    /// This node's latest waits for calls, and its latest serving coroutines with their waits.
    pub fn links(&self) -> Links {
        let Some(node) = self.node() else {
            return Links::default();
        };
        let waits = self.linking.waits.borrow();
        Links {
            waits: waits.values().map(|wait| wait.export(node)).collect(),
            served: self.linking.served.borrow().values().cloned().collect(),
        }
    }

    #[inline]
    pub(crate) fn is_linking(&self) -> bool {
        self.linking.is_on.get()
    }

    /// Runs `work` as the coroutine that serves `call`.
    pub(crate) async fn serving<T>(
        &self,
        call: CallId,
        method: &str,
        mut work: LocalFuture<T>,
    ) -> T {
        if !self.is_linking() {
            return work.await;
        }
        let linking = &self.linking;
        let (serial, began) = (linking.last_served.get() + 1, self.clock.now());
        linking.last_served.set(serial);
        let (method, took) = (method.to_owned(), None);
        keep(&linking.served, serial, Served { call, method, took });
        let output = poll_fn(|cx| {
            // Other coroutines run between two steps of this one, and their waits are not for this call.
            linking.serving.set(Some(call));
            let step = work.as_mut().poll(cx);
            linking.serving.set(None);
            step
        })
        .await;
        if let Some(served) = linking.served.borrow_mut().get_mut(&serial) {
            served.took = Some(self.clock.now().since(began));
        }
        output
    }

    /// Records a wait in progress, if it waits for calls or its coroutine is serving one.
    #[cold]
    pub(super) fn link(&self, slot: Option<usize>, mut calls: Vec<TracedCall>) {
        let serving = self.linking.serving.get();
        let open = slot.and_then(|slot| self.open.borrow().get(slot));
        let Some(open) = open.filter(|_| serving.is_some() || !calls.is_empty()) else {
            return;
        };
        let stats = &self.stats.borrow()[open.stats];
        let (label, on) = (stats.label, stats.on);
        // The timeout of a wait starts right after it under the same label, and would make the wait appear twice.
        let is_limited = |record: &WaitRecord| {
            (record.label, record.serving, record.took) == (label, serving, None)
        };
        let waits = &self.linking.waits;
        if on == WaitsOn::Time
            && waits
                .borrow()
                .get(&(open.serial - 1))
                .is_some_and(is_limited)
        {
            return;
        }
        // One call may count in several parts of a compound event.
        calls.sort_by_key(TracedCall::id);
        calls.dedup_by_key(|call| call.id());
        let record = WaitRecord {
            label,
            on,
            took: None,
            serving,
            calls,
        };
        keep(waits, open.serial, record);
    }

    #[cold]
    pub(super) fn end_linked(&self, serial: u64, took: Duration) {
        if let Some(wait) = self.linking.waits.borrow_mut().get_mut(&serial) {
            wait.took = Some(took);
            for call in &mut wait.calls {
                // The state is copied, because later answers do not belong to this wait.
                call.0 = Rc::new(Cell::new(call.0.get()));
            }
        }
    }
}

impl WaitGuard {
    /// Records the awaited calls. `calls` is evaluated only while linking is on.
    pub(crate) fn link(&self, calls: impl FnOnce() -> Vec<TracedCall>) {
        if self.trace.is_linking() {
            self.trace.link(self.slot, calls());
        }
    }
}

fn keep<T>(records: &RefCell<BTreeMap<u64, T>>, serial: u64, record: T) {
    let mut records = records.borrow_mut();
    records.insert(serial, record);
    if records.len() > MAX_RECORDS {
        records.pop_first();
    }
}
