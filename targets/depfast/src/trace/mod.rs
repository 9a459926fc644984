//! Every wait, counted and timed.
//!
//! A wait has a static label and says on whom it depends. A wait on one peer is where a slow node can spread its
//! slowness; a wait on a quorum is where it cannot. [`Trace::graph`] shows both between the nodes of a system.
//! [`Trace::links`] follows single waits to the coroutines that served them.

mod export;
mod linking;
mod links;
mod members;
mod open;
mod stats;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::rc::Rc;
use std::time::Duration;

use crate::env::EnvBackend;
use crate::id::NodeId;
use crate::time::Instant;

use linking::Linking;
pub use linking::TracedCall;
pub use links::{AwaitedCall, CallId, LinkedWait, Links, Served};
use members::NodeIdSet;
use open::OpenWaits;
pub use stats::{Histogram, WaitStats};

/// The kind of thing that a wait depends on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum WaitsOn {
    /// Another coroutine or a blocking call of the same node.
    Local,
    /// The node's own disk.
    Disk,
    /// The wait ends at a deadline and depends on no other node.
    Time,
    /// The wait depends on a single peer, whose slowness can therefore spread.
    Peer(NodeId),
    /// Any `needed` of `total` members.
    Quorum {
        /// The number of members that must agree for the wait to succeed.
        needed: usize,
        /// The number of members that can vote.
        total: usize,
    },
}

impl fmt::Display for WaitsOn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Local => f.write_str("local"),
            Self::Disk => f.write_str("disk"),
            Self::Time => f.write_str("time"),
            Self::Peer(node) => write!(f, "peer {node}"),
            Self::Quorum { needed, total } => write!(f, "quorum {needed}/{total}"),
        }
    }
}

/// A dependency of a wait, with the nodes that are known to be involved.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// The kind of dependency.
    pub on: WaitsOn,
    /// The peer, or those members of the quorum that were asked or have answered.
    pub members: Vec<NodeId>,
}

impl Dependency {
    pub(crate) const fn new(on: WaitsOn, members: Vec<NodeId>) -> Self {
        Self { on, members }
    }
}

/// How often a labelled wait really suspended its coroutine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WaitCount {
    /// The label in the protocol's code.
    pub label: &'static str,
    /// The dependency of the wait.
    pub on: WaitsOn,
    /// How many times a coroutine was suspended on this wait.
    pub count: u64,
}

/// A coroutine that is suspended now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenWait {
    /// The label in the protocol's code.
    pub label: &'static str,
    /// The dependency of the wait.
    pub on: WaitsOn,
    /// The time at which the wait began.
    pub since: Instant,
    /// A number that is unique among the waits of the node.
    pub serial: u64,
}

/// Whether waits are recorded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recording {
    /// Every wait is recorded.
    On,
    /// No wait is recorded. This serves to measure the cost of recording.
    Off,
}

/// The waits of one node.
pub struct Trace {
    clock: Rc<dyn EnvBackend>,
    recording: Cell<Recording>,
    node: Cell<Option<NodeId>>,
    group: RefCell<String>,
    peers: RefCell<BTreeSet<NodeId>>,
    /// The index of each label's statistics. Labels are compared by address for speed, and equal labels at different
    /// addresses are merged when the statistics are read.
    index: RefCell<BTreeMap<(usize, usize, WaitsOn), usize>>,
    stats: RefCell<Vec<WaitStats>>,
    /// For each entry of the statistics, the quorum members that were asked or have answered.
    members: RefCell<Vec<NodeIdSet>>,
    open: RefCell<OpenWaits>,
    /// The durations that the protocol has recorded itself.
    timings: RefCell<Vec<WaitStats>>,
    linking: Linking,
}

/// A wait that is under way. It ends when this is dropped.
pub(crate) struct WaitGuard {
    trace: Rc<Trace>,
    slot: Option<usize>,
}

impl Trace {
    pub(crate) fn new(clock: Rc<dyn EnvBackend>) -> Self {
        Self {
            clock,
            recording: Cell::new(Recording::On),
            node: Cell::new(None),
            group: RefCell::default(),
            peers: RefCell::default(),
            index: RefCell::default(),
            stats: RefCell::default(),
            members: RefCell::default(),
            open: RefCell::default(),
            timings: RefCell::default(),
            linking: Linking::default(),
        }
    }

    /// Turns recording on or off. It is on by default.
    pub fn set_recording(&self, recording: Recording) {
        self.recording.set(recording);
    }

    /// The node's ID, once it has joined a group.
    pub fn node(&self) -> Option<NodeId> {
        self.node.get()
    }

    /// Records the node's ID and its peers.
    pub(crate) fn set_members(&self, node: NodeId, peers: BTreeSet<NodeId>) {
        self.node.set(Some(node));
        *self.peers.borrow_mut() = peers;
    }

    /// Records a duration that is not a single wait, such as a stage of a request. It is exported with the node's
    /// waits, but no detector sees it.
    pub fn record(&self, label: &'static str, took: Duration) {
        if self.recording.get() == Recording::Off {
            return;
        }
        let mut timings = self.timings.borrow_mut();
        let index = timings
            .iter()
            .position(|timing| timing.label == label)
            .unwrap_or_else(|| {
                timings.push(WaitStats::new(label, WaitsOn::Local));
                timings.len() - 1
            });
        timings[index].count += 1;
        timings[index].end(took);
    }

    pub(crate) fn begin(self: &Rc<Self>, label: &'static str, on: WaitsOn) -> WaitGuard {
        self.clock.wait_begins(label);
        let slot = (self.recording.get() == Recording::On).then(|| {
            let stats = self.stats_of(label, on);
            self.stats.borrow_mut()[stats].count += 1;
            self.open.borrow_mut().insert(stats, self.clock.now())
        });
        if self.is_linking() {
            self.link(slot, Vec::new());
        }
        WaitGuard {
            trace: Rc::clone(self),
            slot,
        }
    }

    /// Begins a wait that depends on several things.
    pub(crate) fn begin_all(
        self: &Rc<Self>,
        label: &'static str,
        dependencies: &[Dependency],
        calls: impl Fn() -> Vec<TracedCall>,
    ) -> Vec<WaitGuard> {
        let begin = |dependency: &Dependency| {
            let waiting = self.begin(label, dependency.on);
            waiting.record_members(dependency.members.iter().copied());
            waiting.link(|| {
                let is_to_member =
                    |call: &TracedCall| dependency.members.contains(&call.id().callee);
                calls().into_iter().filter(is_to_member).collect()
            });
            waiting
        };
        dependencies.iter().map(begin).collect()
    }

    fn stats_of(&self, label: &'static str, on: WaitsOn) -> usize {
        let key = (label.as_ptr().addr(), label.len(), on);
        *self.index.borrow_mut().entry(key).or_insert_with(|| {
            let mut stats = self.stats.borrow_mut();
            stats.push(WaitStats::new(label, on));
            self.members.borrow_mut().push(NodeIdSet::default());
            stats.len() - 1
        })
    }

    fn end(&self, slot: usize) {
        let Some(open) = self.open.borrow_mut().remove(slot) else {
            return;
        };
        let took = self.clock.now().since(open.since);
        self.stats.borrow_mut()[open.stats].end(took);
        if self.is_linking() {
            self.end_linked(open.serial, took);
        }
    }

    /// All waits so far, by label.
    pub fn counts(&self) -> Vec<WaitCount> {
        self.waits()
            .iter()
            .map(|wait| WaitCount {
                label: wait.label,
                on: wait.on,
                count: wait.count,
            })
            .collect()
    }

    /// All waits so far with the time that they took, by label.
    pub fn waits(&self) -> Vec<WaitStats> {
        let mut merged = BTreeMap::<_, WaitStats>::new();
        for stats in &*self.stats.borrow() {
            merged
                .entry((stats.label, stats.on))
                .and_modify(|sum| sum.add(stats))
                .or_insert(*stats);
        }
        merged.into_values().collect()
    }

    /// The coroutines that are suspended now, longest first.
    pub fn open_waits(&self) -> Vec<OpenWait> {
        let stats = self.stats.borrow();
        let mut open: Vec<_> = (self.open.borrow().iter())
            .map(|open| OpenWait {
                label: stats[open.stats].label,
                on: stats[open.stats].on,
                since: open.since,
                serial: open.serial,
            })
            .collect();
        open.sort_by_key(|open| open.serial);
        open
    }
}

impl fmt::Debug for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.waits()).finish()
    }
}

impl WaitGuard {
    /// Records the members of the awaited quorum.
    pub(crate) fn record_members(&self, members: impl Iterator<Item = NodeId>) {
        let open = self
            .slot
            .and_then(|slot| self.trace.open.borrow().get(slot));
        if let Some(open) = open {
            self.trace.members.borrow_mut()[open.stats].add(members);
        }
    }
}

impl Drop for WaitGuard {
    fn drop(&mut self) {
        if let Some(slot) = self.slot {
            self.trace.end(slot);
        }
    }
}
