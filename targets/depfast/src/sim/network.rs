//! The simulated network. Each message can independently be queued at its sender, delayed, lost, duplicated or reordered.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::{Rc, Weak};
use std::time::Duration;

use bytes::Bytes;

use super::world::World;
use crate::env::{Frame, FrameId, SendError, Transport};
use crate::id::NodeId;
use crate::rpc::frame::{self, Kind};

/// How messages travel in one direction between two nodes.
#[derive(Clone, Debug)]
pub struct Link {
    /// How long a message takes; messages overtake each other within this range.
    pub delay: Range<Duration>,
    /// The probability that a message is lost.
    pub loss: f64,
    /// The probability that a message arrives twice.
    pub duplication: f64,
}

impl Default for Link {
    fn default() -> Self {
        Self {
            delay: Duration::from_micros(100)..Duration::from_micros(500),
            loss: 0.0,
            duplication: 0.0,
        }
    }
}

/// A call or an answer, at the moment at which its sender hands it to the network.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct SentMessage {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// The method that is called or answered.
    pub method: u8,
    /// The number that a call shares with its answer.
    pub call: u64,
    /// Whether it answers a call.
    pub is_answer: bool,
    /// The arguments, or the answer.
    pub body: Bytes,
}

#[derive(Default)]
pub(super) struct Network {
    pub(super) default: Link,
    pub(super) links: BTreeMap<(NodeId, NodeId), Link>,
    /// The time that messages spend in the sender's queue, for the links that have one.
    pub(super) queues: BTreeMap<(NodeId, NodeId), Range<Duration>>,
    pub(super) max_pending_calls: Option<usize>,
    pub(super) island: Vec<NodeId>,
    /// The links that are cut, each in one direction.
    pub(super) cuts: BTreeSet<(NodeId, NodeId)>,
    /// The nodes that handle their messages in bursts, and the longest time for which each collects them.
    pub(super) bursts: BTreeMap<NodeId, Duration>,
    /// The next burst of each node, with the senders.
    unread: BTreeMap<NodeId, Vec<(NodeId, Bytes)>>,
}

impl Network {
    pub(super) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.island.contains(&from) != self.island.contains(&to) || self.cuts.contains(&(from, to))
    }

    pub(super) fn link(&self, from: NodeId, to: NodeId) -> &Link {
        self.links.get(&(from, to)).unwrap_or(&self.default)
    }
}

pub(super) struct NodeTransport {
    pub(super) world: Weak<World>,
    pub(super) node: NodeId,
    pub(super) epoch: u64,
    pub(super) queue: Rc<RefCell<SendQueue>>,
}

/// The messages that have not left a node yet.
pub(super) struct SendQueue {
    /// How many bytes may wait for one peer.
    limit: usize,
    last: FrameId,
    waiting: BTreeMap<FrameId, (NodeId, Bytes)>,
}

impl SendQueue {
    pub(super) fn new(limit: usize) -> Self {
        Self {
            limit,
            last: 0,
            waiting: BTreeMap::new(),
        }
    }

    fn push(&mut self, to: NodeId, message: Bytes) -> Result<FrameId, SendError> {
        let same = self.waiting.values().filter(|(peer, _)| *peer == to);
        let waiting: usize = same.map(|(_, message)| message.len()).sum();
        if waiting + message.len() > self.limit {
            return Err(SendError::QueueFull);
        }
        self.last += 1;
        self.waiting.insert(self.last, (to, message));
        Ok(self.last)
    }
}

/// The id of a message that left at once.
const NEVER_WAITED: FrameId = 0;

/// Sends a message on its way.
fn travel(world: &Rc<World>, from: NodeId, to: NodeId, message: &Bytes) {
    let network = world.network.borrow();
    let link = network.link(from, to);
    let mut rng = world.rng.borrow_mut();
    let copies = if rng.chance(link.duplication) { 2 } else { 1 };
    for _ in 0..copies {
        let lost = rng.chance(link.loss);
        let delay = rng.duration(&link.delay);
        if lost || network.is_cut(from, to) {
            continue;
        }
        let message = message.clone();
        world.schedule(delay, move |world| arrive(world, from, to, message));
    }
}

fn arrive(world: &Rc<World>, from: NodeId, to: NodeId, message: Bytes) {
    let window = world.network.borrow().bursts.get(&to).copied();
    let Some(window) = window else {
        return world.on_cpu(to, move |world| deliver(world, from, to, message));
    };
    let mut network = world.network.borrow_mut();
    let unread = network.unread.entry(to).or_default();
    unread.push((from, message));
    if unread.len() == 1 {
        let delay = world.rng.borrow_mut().duration(&(Duration::ZERO..window));
        world.schedule(delay, move |world| {
            world.on_cpu(to, move |world| deliver_burst(world, to));
        });
    }
}

fn deliver_burst(world: &World, to: NodeId) {
    let unread = world.network.borrow_mut().unread.remove(&to);
    let mut unread = unread.unwrap_or_default();
    // A real node reads one connection after the other, in no particular order.
    let order = world.rng.borrow_mut().next_u64();
    unread.sort_by_key(|(from, _)| u64::from(from.0) ^ order);
    for (from, message) in unread {
        deliver(world, from, to, message);
    }
}

fn deliver(world: &World, from: NodeId, to: NodeId, message: Bytes) {
    if let Some(inbox) = world.inbox(to) {
        inbox.deliver(from, message);
    }
}

/// Shows a message to the test's observer, if there is one.
fn report(world: &World, from: NodeId, to: NodeId, message: &Bytes) {
    let Some(observe) = &*world.send_observer.borrow() else {
        return;
    };
    let mut body = message.clone();
    if let Some(header) = frame::open(&mut body) {
        observe(&SentMessage {
            from,
            to,
            method: header.method,
            call: header.id,
            is_answer: header.kind == Kind::Response,
            body,
        });
    }
}

impl Transport for NodeTransport {
    fn send(&self, to: NodeId, frame: Frame) -> Result<FrameId, SendError> {
        let world = self.world.upgrade().ok_or(SendError::Disconnected)?;
        if !world.is_alive(self.node, self.epoch) {
            return Err(SendError::Disconnected);
        }
        let from = self.node;
        // Only streams need the length prefix. The simulated network delivers whole messages.
        let message = Bytes::from(frame.concat()).slice(4..);
        report(&world, from, to, &message);
        let wait = world.network.borrow().queues.get(&(from, to)).cloned();
        let Some(wait) = wait else {
            travel(&world, from, to, &message);
            return Ok(NEVER_WAITED);
        };
        let frame_id = self.queue.borrow_mut().push(to, message)?;
        let wait = world.rng.borrow_mut().duration(&wait);
        let (queue, epoch) = (Rc::clone(&self.queue), self.epoch);
        world.schedule(wait, move |world| {
            let left = queue.borrow_mut().waiting.remove(&frame_id);
            if let Some((to, message)) = left.filter(|_| world.is_alive(from, epoch)) {
                travel(world, from, to, &message);
            }
        });
        Ok(frame_id)
    }

    fn withdraw(&self, _to: NodeId, frame_id: FrameId) -> bool {
        self.queue.borrow_mut().waiting.remove(&frame_id).is_some()
    }

    // The simulated network reaches every node by its ID.
    fn add_peer(&self, _id: NodeId, _address: String) {}

    fn remove_peer(&self, _id: NodeId) {}
}
