//! The connections of a simulated node: whom a message reaches, and which hello precedes it.
//!
//! Messages overtake each other here, unlike those of a real connection. So each one carries the hello that its sender had
//! last sent, and is judged by that one.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::time::Duration;

use bytes::Bytes;

use super::network::{self, SendQueue};
use super::world::World;
use crate::env::{Addresses, Frame, FrameId, Inbox, SendError, Transport};
use crate::handshake::{Channel, Handshake, Standing, hello};
use crate::id::NodeId;
use crate::rpc::Endpoint;

/// The pause before a node tries again to connect over a link that is cut.
const REDIAL: Duration = Duration::from_millis(40);

/// A connection, as one of its ends sees it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Route {
    /// The ID for which this end takes the other one.
    pub(super) peer: NodeId,
    is_dialled: bool,
    /// The simulated node at the other end.
    pub(super) node: NodeId,
    /// The ID for which the other end takes this one.
    known_as: NodeId,
}

/// A hello, with or without a message after it.
#[derive(Clone)]
pub(super) struct Packet {
    pub(super) from: NodeId,
    pub(super) route: Route,
    /// The sender's epoch and the revision of its identity, which order its hellos.
    age: (u64, u64),
    identity: Bytes,
    pub(super) message: Bytes,
}

struct Heard {
    age: (u64, u64),
    channel: Rc<Channel>,
}

pub(super) struct NodeTransport {
    this: Weak<Self>,
    world: Weak<World>,
    node: NodeId,
    epoch: u64,
    inbox: Weak<dyn Inbox>,
    handshake: Handshake,
    queue: Rc<RefCell<SendQueue>>,
    peers: RefCell<Addresses>,
    heard: RefCell<BTreeMap<Route, Heard>>,
}

impl NodeTransport {
    pub(super) fn join(
        world: &Rc<World>,
        node: NodeId,
        epoch: u64,
        endpoint: Endpoint,
        inbox: Rc<dyn Inbox>,
    ) -> Rc<Self> {
        let mut network = world.network.borrow_mut();
        let node = network.listeners.as_mut().map_or(endpoint.me, |listeners| {
            listeners.retain(|_, listener| *listener != node);
            listeners.insert(endpoint.listen, node);
            node
        });
        let transport = Rc::new_cyclic(|this| Self {
            this: this.clone(),
            world: Rc::downgrade(world),
            node,
            epoch,
            inbox: Rc::downgrade(&inbox),
            handshake: inbox.handshake().clone(),
            queue: Rc::new(RefCell::new(SendQueue::new(endpoint.queue_bytes))),
            peers: RefCell::new(endpoint.peers),
            heard: RefCell::default(),
        });
        network.transports.insert(node, Rc::downgrade(&transport));
        let all = Vec::from_iter(network.transports.values().filter_map(Weak::upgrade));
        drop(network);
        world.set_inbox(node, inbox);
        for other in all {
            other.dial(|route| other.node == node || route.node == node);
        }
        transport
    }

    fn world(&self) -> Option<Rc<World>> {
        self.world
            .upgrade()
            .filter(|world| world.is_alive(self.node, self.epoch))
    }

    fn dialled(&self, world: &World, peer: NodeId) -> Option<Route> {
        let node = match &world.network.borrow().listeners {
            Some(listeners) => *listeners.get(self.peers.borrow().get(&peer)?)?,
            None => peer,
        };
        Some(Route {
            peer,
            is_dialled: true,
            node,
            known_as: self.handshake.me(),
        })
    }

    /// A real node closes its own connection to a peer that it removes or that gets another address.
    fn has_closed(&self, world: &World, route: Route) -> bool {
        route.is_dialled
            && world.network.borrow().listeners.is_some()
            && self.dialled(world, route.peer) != Some(route)
    }

    /// Chooses as a real node does: its own connection, or else one that the peer has opened.
    fn route_to(&self, world: &World, peer: NodeId) -> Option<Route> {
        let heard = self.heard.borrow();
        let is_refused = |route: &Route| {
            heard
                .get(route)
                .is_some_and(|heard| heard.channel.standing() == Standing::Refused)
        };
        let dialled = self.dialled(world, peer).filter(|route| !is_refused(route));
        let mut accepted = heard
            .keys()
            .filter(|route| route.peer == peer && !route.is_dialled && !is_refused(route));
        (dialled.filter(|route| world.is_up(route.node)))
            .or_else(|| accepted.find(|route| world.is_up(route.node)).copied())
            // A node that is down may be back when the message arrives.
            .or(dialled)
    }

    fn packet(&self, route: Route, message: Bytes) -> Packet {
        Packet {
            from: self.node,
            route,
            age: (self.epoch, self.handshake.revision()),
            identity: self.handshake.encoded(),
            message,
        }
    }

    fn dial(&self, is_wanted: impl Fn(&Route) -> bool) {
        let Some(world) = self.world() else { return };
        let peers = self.peers.borrow();
        for route in peers
            .keys()
            .filter_map(|peer| self.dialled(&world, *peer))
            .filter(is_wanted)
        {
            self.greet(route);
        }
    }

    /// Sends a hello by itself. It is never lost, because a real node would connect again.
    fn greet(&self, route: Route) {
        let Some(world) = self.world().filter(|world| world.is_up(route.node)) else {
            return;
        };
        let network = world.network.borrow();
        if network.listeners.is_none() || self.has_closed(&world, route) {
            return;
        }
        let link = network.link(self.node, route.node);
        if network.is_cut(self.node, route.node) || link.loss >= 1.0 {
            let this = self.this.clone();
            return world.schedule(REDIAL, move |_| {
                if let Some(this) = this.upgrade() {
                    this.greet(route);
                }
            });
        }
        let packet = self.packet(route, Bytes::new());
        world.schedule(link.delay.end, move |world| network::arrive(world, packet));
    }

    pub(super) fn receive(&self, packet: Packet) {
        let Some((world, inbox)) = self.world().zip(self.inbox.upgrade()) else {
            return;
        };
        let Packet {
            from,
            route: sent,
            age,
            identity,
            message,
        } = packet;
        let route = Route {
            peer: sent.known_as,
            is_dialled: !sent.is_dialled,
            node: from,
            known_as: sent.peer,
        };
        if self.has_closed(&world, route) {
            return;
        }
        let known = self
            .heard
            .borrow()
            .get(&route)
            .map(|heard| (heard.age, Rc::clone(&heard.channel)));
        let channel = match known {
            Some((known, channel)) if known == age => channel,
            _ => {
                let channel = Rc::new(Channel::new(
                    &self.handshake,
                    route.peer,
                    route.is_dialled,
                    from.to_string(),
                ));
                let known = known.map(|(known, _)| known);
                if known < Some(age) {
                    self.heard.borrow_mut().insert(
                        route,
                        Heard {
                            age,
                            channel: Rc::clone(&channel),
                        },
                    );
                }
                if !route.is_dialled && known.is_none_or(|(epoch, _)| epoch < age.0) {
                    self.greet(route);
                }
                inbox.deliver(&channel, unframed(&hello(sent.peer, identity)));
                channel
            }
        };
        if !message.is_empty() {
            inbox.deliver(&channel, message);
        }
    }
}

/// Only streams need the length prefix. The simulated network delivers whole messages.
fn unframed(frame: &Frame) -> Bytes {
    Bytes::from(frame.concat()).slice(4..)
}

impl Transport for NodeTransport {
    fn send(&self, to: NodeId, frame: Frame) -> Result<FrameId, SendError> {
        let world = self.world().ok_or(SendError::Disconnected)?;
        let route = self.route_to(&world, to).ok_or(SendError::Disconnected)?;
        network::send(
            &world,
            self.epoch,
            &self.queue,
            self.packet(route, unframed(&frame)),
        )
    }

    fn withdraw(&self, _to: NodeId, frame_id: FrameId) -> bool {
        self.queue.borrow_mut().remove(frame_id).is_some()
    }

    fn add_peer(&self, id: NodeId, address: String) {
        self.peers.borrow_mut().insert(id, address);
        self.dial(|route| route.peer == id);
    }

    fn remove_peer(&self, id: NodeId) {
        self.peers.borrow_mut().remove(&id);
    }

    fn greet_all(&self) {
        self.dial(|_| true);
        for route in self.heard.borrow().keys().filter(|route| !route.is_dialled) {
            self.greet(*route);
        }
    }
}
