//! A reader and a writer for each machine, who use it only while it serves the named group.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use depfast::{NodeId, Stream};
use history::Operation;
use vocab::time::TrialTime;

use super::Operated;
use super::site::{SHORT_TIMEOUT, Site, machines};
use crate::sim::any_magnitude;

/// The key that holds the name of the group.
pub(super) const NAME: &str = "name";
/// Keys are overwritten, so that stale reads show, and then left alone, so that no later write hides a loss.
const WRITES_PER_KEY: u64 = 4;
/// The errors which promise that a command had no effect.
const REFUSALS: [&str; 4] = ["-MOVED", "-CLUSTERDOWN", "-TRYAGAIN", "-MISCONF"];

/// The key that only the write of this value sets. It shows that the write has taken effect, even if it was overwritten.
pub(super) fn trace_of(value: u64) -> String {
    format!("w{value}")
}

#[derive(Default)]
pub(super) struct Recorder {
    /// The writes that were refused are `None`.
    operations: RefCell<Vec<Option<Operation>>>,
    writes: Cell<u64>,
    /// The key of the latest acknowledged write.
    latest_key: Cell<u64>,
    /// The machine that has acknowledged the latest write.
    pub(super) leader: Cell<Option<NodeId>>,
    /// The name of the group.
    pub(super) name: Cell<u32>,
    pub(super) is_paused: Cell<bool>,
}

impl Recorder {
    pub(super) fn operations(&self) -> Vec<Operation> {
        self.operations.borrow().iter().flatten().copied().collect()
    }

    /// Forgets what has happened, and goes on as if these values had just been written.
    pub(super) fn begin_again(&self, values: impl Iterator<Item = (u64, u64)>, now: TrialTime) {
        let written =
            values.map(|(key, value)| Some(Operation::write(0, key, value).took(now, now)));
        let mut operations = self.operations.borrow_mut();
        operations.fill(None);
        operations.extend(written);
    }

    pub(super) fn keys(&self) -> std::ops::RangeInclusive<u64> {
        0..=self.writes.get() / WRITES_PER_KEY
    }
}

impl<S: Operated> Site<S> {
    pub(super) fn start_clients(self: &Rc<Self>) {
        let think = SHORT_TIMEOUT / 3..SHORT_TIMEOUT;
        // Every member of a store without a leader serves its clients.
        let think = any_magnitude(&mut self.rng(), think) * if S::CAN_GROW { 1 } else { 4 };
        for machine in machines() {
            self.env
                .spawn(Rc::clone(self).use_forever(machine, think, false));
            self.env
                .spawn(Rc::clone(self).use_forever(machine, think * 2, true));
        }
    }

    async fn use_forever(self: Rc<Self>, machine: NodeId, think: Duration, writes: bool) {
        // The connection, and the name that the group has had on it.
        let (mut stream, mut name) = (None, None);
        loop {
            // Most machines never serve, and asking them takes much of a run's time.
            let is_idle = !writes && name.is_none();
            let pause = Duration::ZERO..think * if is_idle { 8 } else { 2 };
            let pause = self.rng().duration(&pause);
            self.sleep(pause).await;
            if self.history.is_paused.get() {
                continue;
            }
            let Some(open) = stream.take().or_else(|| self.connect(machine)) else {
                continue;
            };
            let wanted = self.history.name.get();
            if name.take() != Some(wanted) {
                let Some(found) = self.ask(&open, &["GET", NAME]).await else {
                    continue;
                };
                if found != wanted.to_string() {
                    stream = Some(open);
                    continue;
                }
            }
            let is_served = if writes {
                self.write_and_look_back(machine, &open).await
            } else {
                self.read(&open, self.history.latest_key.get()).await
            };
            if is_served {
                (stream, name) = (Some(open), Some(wanted));
            }
        }
    }

    /// A deposed leader's answer is stale only right after its successor's first write.
    async fn write_and_look_back(&self, machine: NodeId, stream: &Stream) -> bool {
        let former = self
            .history
            .leader
            .get()
            .filter(|former| *former != machine);
        let is_written = self.write(machine, stream).await;
        if let Some(former) = former.filter(|_| is_written && S::CAN_GROW)
            && let Some(stream) = self.connect_to_group(former).await
        {
            self.read(&stream, self.history.latest_key.get()).await;
        }
        is_written
    }

    /// Keeps several writes in flight at a machine, until it fails to serve one.
    pub(super) fn rush(self: &Rc<Self>, machine: NodeId) {
        for _ in 0..2 {
            let this = Rc::clone(self);
            self.env.spawn(async move {
                if let Some(stream) = this.connect_to_group(machine).await {
                    while this.write(machine, &stream).await {}
                }
            });
        }
    }

    pub(super) async fn connect_to_group(&self, machine: NodeId) -> Option<Stream> {
        let stream = self.connect(machine)?;
        let name = self.ask(&stream, &["GET", NAME]).await?;
        (name == self.history.name.get().to_string()).then_some(stream)
    }

    pub(super) fn now(&self) -> TrialTime {
        TrialTime::from_nanos(self.sim.now().as_nanos().cast_signed())
    }

    /// Returns whether the write was acknowledged.
    pub(super) async fn write(&self, machine: NodeId, stream: &Stream) -> bool {
        let (history, invoked) = (&self.history, self.now());
        let value = history.writes.replace(history.writes.get() + 1);
        let (key, position) = (value / WRITES_PER_KEY, history.operations.borrow().len());
        let unknown = Operation::unknown_write(machine.0, key, value).took(invoked, invoked);
        history.operations.borrow_mut().push(Some(unknown));
        let (text, trace) = (value.to_string(), trace_of(value));
        let words = ["MSET", &key.to_string(), &text, &trace, &text];
        let reply = self.ask(stream, &words).await.unwrap_or_default();
        let recorded = &mut history.operations.borrow_mut()[position];
        if reply == "OK" {
            *recorded = Some(Operation::write(machine.0, key, value).took(invoked, self.now()));
            history.latest_key.set(key);
            history.leader.set(Some(machine));
        } else if REFUSALS.iter().any(|refusal| reply.starts_with(refusal)) {
            *recorded = None;
        }
        reply == "OK"
    }

    /// Returns whether the read was answered.
    pub(super) async fn read(&self, stream: &Stream, key: u64) -> bool {
        let invoked = self.now();
        let reply = self.ask(stream, &["GET", &key.to_string()]).await;
        let Some(reply) = reply.filter(|reply| !reply.starts_with('-')) else {
            return false;
        };
        let read = Operation::read(0, key, reply.parse().ok()).took(invoked, self.now());
        self.history.operations.borrow_mut().push(Some(read));
        true
    }
}
