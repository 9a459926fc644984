//! The simulated network. Each message can independently be queued at its sender, delayed, lost, duplicated or reordered.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::rc::{Rc, Weak};
use std::time::Duration;

use bytes::Bytes;

use super::routes::{NodeTransport, Packet};
use super::world::World;
use crate::env::{FrameId, SendError};
use crate::handshake::Check;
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
    /// The ID that the sender has named. It differs from the receiver's if another node listens at that member's address.
    pub meant_for: NodeId,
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
    /// The bytes that leave in a second, for the links that have a limit.
    pub(super) bandwidths: BTreeMap<(NodeId, NodeId), u64>,
    pub(super) max_pending_calls: Option<usize>,
    pub(super) island: Vec<NodeId>,
    /// The links that are cut, each in one direction.
    pub(super) cuts: BTreeSet<(NodeId, NodeId)>,
    /// The nodes that handle their messages in bursts, and the longest time for which each collects them.
    pub(super) bursts: BTreeMap<NodeId, Duration>,
    /// The next burst of each node.
    unread: BTreeMap<NodeId, Vec<Packet>>,
    /// The node that has last listened at each address. Without this, messages travel by ID.
    pub(super) listeners: Option<BTreeMap<String, NodeId>>,
    pub(super) transports: BTreeMap<NodeId, Weak<NodeTransport>>,
    pub(super) skipped_check: Option<Check>,
}

impl Network {
    pub(super) fn is_cut(&self, from: NodeId, to: NodeId) -> bool {
        self.island.contains(&from) != self.island.contains(&to) || self.cuts.contains(&(from, to))
    }

    pub(super) fn link(&self, from: NodeId, to: NodeId) -> &Link {
        self.links.get(&(from, to)).unwrap_or(&self.default)
    }
}

/// The messages that have not left a node yet.
pub(super) struct SendQueue {
    /// How many bytes may wait for one peer.
    limit: usize,
    last: FrameId,
    waiting: BTreeMap<FrameId, Packet>,
    /// The nodes to which a message is leaving over a link of limited bandwidth.
    busy: BTreeSet<NodeId>,
}

impl SendQueue {
    pub(super) fn new(limit: usize) -> Self {
        Self {
            limit,
            last: 0,
            waiting: BTreeMap::new(),
            busy: BTreeSet::new(),
        }
    }

    pub(super) fn remove(&mut self, frame_id: FrameId) -> Option<Packet> {
        self.waiting.remove(&frame_id)
    }

    /// Takes the oldest message for a node, which keeps the link busy.
    fn next_for(&mut self, to: NodeId) -> Option<Packet> {
        let mut waiting = self.waiting.iter();
        let Some((&first, _)) = waiting.find(|(_, packet)| packet.route.node == to) else {
            self.busy.remove(&to);
            return None;
        };
        self.busy.insert(to);
        self.remove(first)
    }

    fn has_room_for(&self, packet: &Packet) -> bool {
        let same = self
            .waiting
            .values()
            .filter(|other| other.route.node == packet.route.node);
        let waiting: usize = same.map(|other| other.message.len()).sum();
        waiting + packet.message.len() <= self.limit
    }

    fn push(&mut self, packet: Packet) -> FrameId {
        self.last += 1;
        self.waiting.insert(self.last, packet);
        self.last
    }
}

/// The id of a message that left at once.
const NEVER_WAITED: FrameId = 0;

/// Sends a message on its way.
fn travel(world: &Rc<World>, packet: &Packet) {
    let (from, to) = (packet.from, packet.route.node);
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
        let packet = packet.clone();
        world.schedule(delay, move |world| arrive(world, packet));
    }
}

pub(super) fn arrive(world: &Rc<World>, packet: Packet) {
    let to = packet.route.node;
    let window = world.network.borrow().bursts.get(&to).copied();
    let Some(window) = window else {
        return world.on_cpu(to, move |world| deliver(world, packet));
    };
    let mut network = world.network.borrow_mut();
    let unread = network.unread.entry(to).or_default();
    unread.push(packet);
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
    unread.sort_by_key(|packet| u64::from(packet.from.0) ^ order);
    for packet in unread {
        deliver(world, packet);
    }
}

fn deliver(world: &World, packet: Packet) {
    let receiver = world
        .network
        .borrow()
        .transports
        .get(&packet.route.node)
        .and_then(Weak::upgrade);
    if let Some(receiver) = receiver {
        receiver.receive(packet);
    }
}

/// Shows a message to the test's observer, if there is one.
fn report(world: &World, packet: &Packet) {
    let Some(observe) = &*world.send_observer.borrow() else {
        return;
    };
    let mut body = packet.message.clone();
    if let Some(header) = frame::open(&mut body) {
        observe(&SentMessage {
            from: packet.from,
            to: packet.route.node,
            meant_for: packet.route.peer,
            method: header.method,
            call: header.id,
            is_answer: header.kind == Kind::Response,
            body,
        });
    }
}

/// Lets the messages for a node leave one after the other, each in the time that its bytes take.
fn transmit(world: &Rc<World>, epoch: u64, queue: Rc<RefCell<SendQueue>>, to: NodeId) {
    let Some(packet) = queue.borrow_mut().next_for(to) else {
        return;
    };
    let link = (packet.from, to);
    let bandwidth = world.network.borrow().bandwidths.get(&link).copied();
    let bytes = packet.message.len() as u64;
    let nanos = bandwidth.map_or(0, |bandwidth| bytes * 1_000_000_000 / bandwidth);
    world.schedule(Duration::from_nanos(nanos), move |world| {
        if world.is_alive(packet.from, epoch) {
            travel(world, &packet);
            transmit(world, epoch, queue, to);
        }
    });
}

/// Sends a message at once, or through the queue of its sender, which runs in `epoch`.
pub(super) fn send(
    world: &Rc<World>,
    epoch: u64,
    queue: &Rc<RefCell<SendQueue>>,
    packet: Packet,
) -> Result<FrameId, SendError> {
    let (from, to) = (packet.from, packet.route.node);
    let is_narrow = world.network.borrow().bandwidths.contains_key(&(from, to));
    let wait = world.network.borrow().queues.get(&(from, to)).cloned();
    if (is_narrow || wait.is_some()) && !queue.borrow().has_room_for(&packet) {
        return Err(SendError::QueueFull);
    }
    report(world, &packet);
    if is_narrow {
        let frame_id = queue.borrow_mut().push(packet);
        if !queue.borrow().busy.contains(&to) {
            transmit(world, epoch, Rc::clone(queue), to);
        }
        return Ok(frame_id);
    }
    let Some(wait) = wait else {
        travel(world, &packet);
        return Ok(NEVER_WAITED);
    };
    let frame_id = queue.borrow_mut().push(packet);
    let (wait, queue) = (world.rng.borrow_mut().duration(&wait), Rc::clone(queue));
    world.schedule(wait, move |world| {
        let left = queue.borrow_mut().remove(frame_id);
        if let Some(packet) = left.filter(|packet| world.is_alive(packet.from, epoch)) {
            travel(world, &packet);
        }
    });
    Ok(frame_id)
}
