//! Makes sure that a call or an answer counts only between the members and the logs for which it was meant.
//!
//! Each end of a connection first sends a *hello*, with both node IDs and its [`Identity`]. It sends another one whenever
//! its identity changes. The receiver drops every frame unless the latest hello before it passes these checks:
//!
//! 1. Each end is the node that the other one meant, whoever listens at the address.
//! 2. The ends share the protocol, its version and the settings.
//! 3. Each end has the log by which the other one knows it, or one with a greater epoch. A member without its log has
//!    forgotten its promises. Only the protocol raises an epoch, when it has a safe way to replace or add a member.
//! 4. The ends belong to one group.
//!
//! # What a group is
//!
//! Founders share nothing but IDs and addresses, which other groups may have too. So a group is identified by the random IDs
//! of its logs, which admitted nodes pass on to each other. Two nodes that know a common log are in one group. Other nodes
//! may meet only if they disagree about no log. A node that knows the logs of most members is *established*, and then meets
//! only members and the node that it invites. A founder, which has members from the start, meets only nodes with the same
//! members. A node without members meets only the node that invites it, and only while it holds no state of another group.
//!
//! # Why this is safe
//!
//! A refusal only loses messages, which every protocol tolerates, and nothing is learned from a refused peer. A node learns
//! a member's log before it handles any frame from it, and tells its [`Observer`] in the same step. From then on that member's
//! calls and answers come from that log, or from one that the protocol has put in its place.
//!
//! The handshake guards against mistakes, and authenticates nobody. It cannot recognise an old copy of a log, or the loss
//! of a log of which the peer has never heard. A peer that sends anything else before its hello is refused.

mod channel;
mod identity;
mod mismatch;
mod rules;

use std::cell::{Cell, Ref, RefCell};
use std::rc::{Rc, Weak};
use std::time::Duration;

use bytes::Bytes;

use crate::env::{Env, Transport};
use crate::id::NodeId;
use crate::wire::Wire;
pub(crate) use channel::{Channel, Standing, hello};
use identity::Party;
pub use identity::{Identity, Incarnation};
pub use mismatch::Mismatch;
pub use rules::Check;
use rules::Meeting;

/// A new log is normally unconfirmed until its peers dial it again, so that is reported only after this time.
const CONFIRMATION_TIME: Duration = Duration::from_secs(3);

/// The part of a protocol that hears the results of handshakes.
pub trait Observer {
    /// Called when the node's log or the known logs have changed, before any frame that depends on that is handled.
    fn logs_changed(&self, identity: &Identity);

    /// Called when a peer is refused, which has been logged already. If `is_own_choice` is false, the peer has opened the
    /// connection, so it may be anybody and should not make this node stop.
    fn refused(&self, peer: NodeId, why: &Mismatch, is_own_choice: bool);
}

/// A node's side of all its handshakes. Clones are handles to the same one.
#[derive(Clone)]
pub struct Handshake(Rc<Inner>);

struct Inner {
    env: Env,
    own: RefCell<Party>,
    encoded: RefCell<Bytes>,
    /// Counts the changes of the identity.
    revision: Cell<u64>,
    observer: RefCell<Option<Weak<dyn Observer>>>,
    transport: RefCell<Option<Weak<dyn Transport>>>,
}

impl Handshake {
    pub(crate) fn new(env: &Env, id: NodeId, identity: Identity) -> Self {
        let own = Party { id, identity };
        Self(Rc::new(Inner {
            env: env.clone(),
            encoded: RefCell::new(own.encode()),
            own: RefCell::new(own),
            revision: Cell::default(),
            observer: RefCell::default(),
            transport: RefCell::default(),
        }))
    }

    pub(crate) fn attach(&self, transport: &Rc<dyn Transport>) {
        self.0.transport.replace(Some(Rc::downgrade(transport)));
    }

    /// Sets the observer. It misses nothing if the coroutine has not waited since it joined.
    pub fn observe(&self, observer: Weak<dyn Observer>) {
        self.0.observer.replace(Some(observer));
    }

    /// Borrows this node's identity. The borrow must end before the next wait or [update](Self::update).
    pub fn identity(&self) -> Ref<'_, Identity> {
        Ref::map(self.0.own.borrow(), |own| &own.identity)
    }

    /// Changes this node's identity. Peers get the new one before any later message.
    pub fn update(&self, change: impl FnOnce(&mut Identity)) {
        let mut new = self.identity().clone();
        change(&mut new);
        new.peer_logs.remove(&self.me());
        if new == *self.identity() {
            return;
        }
        let old = std::mem::replace(&mut self.0.own.borrow_mut().identity, new.clone());
        self.0.encoded.replace(self.0.own.borrow().encode());
        self.0.revision.set(self.revision() + 1);
        if let Some(transport) = self.0.transport.borrow().as_ref().and_then(Weak::upgrade) {
            transport.greet_all();
        }
        if (old.log, &old.peer_logs) != (new.log, &new.peer_logs)
            && let Some(observer) = self.observer()
        {
            observer.logs_changed(&new);
        }
    }

    /// Whether this node knows the logs of most members, itself included.
    pub fn is_established(&self) -> bool {
        self.0.own.borrow().is_established()
    }

    pub(crate) fn revision(&self) -> u64 {
        self.0.revision.get()
    }

    pub(crate) fn encoded(&self) -> Bytes {
        self.0.encoded.borrow().clone()
    }

    pub(crate) fn me(&self) -> NodeId {
        self.0.own.borrow().id
    }

    fn observer(&self) -> Option<Rc<dyn Observer>> {
        self.0.observer.borrow().as_ref()?.upgrade()
    }

    fn judge<T>(
        &self,
        peer: &Party,
        meant: (NodeId, NodeId),
        is_dialled: bool,
        ask: impl FnOnce(Meeting<'_>) -> T,
    ) -> Result<T, Mismatch> {
        let own = &*self.0.own.borrow();
        let dialler = if is_dialled { own.id } else { peer.id };
        let meeting = Meeting {
            own,
            peer,
            meant,
            dialler,
            skipped: self.0.env.skipped_check(),
        };
        meeting.check().map(|()| ask(meeting))
    }

    fn standing(&self, peer: &Party, meant: (NodeId, NodeId), is_dialled: bool) -> Standing {
        match self.judge(peer, meant, is_dialled, |meeting| meeting.is_current()) {
            Ok(true) => Standing::Admitted,
            Ok(false) => Standing::Pending,
            Err(_) => Standing::Refused,
        }
    }

    /// Learns from a peer, or reports why it is refused.
    fn meet(&self, peer: &Party, meant: (NodeId, NodeId), is_dialled: bool, address: &str) {
        match self.judge(peer, meant, is_dialled, |meeting| meeting.own_log()) {
            Ok(log) => self.update(|own| {
                own.log = log;
                if is_dialled && own.invited == Some((peer.id, 0)) {
                    own.invited = Some((peer.id, peer.identity.log.id));
                }
                // Two groups may invite a node at once. If both noted its log, they would take each other for one group.
                let is_undecided = own.invited.is_some() && peer.identity.members.is_empty();
                let theirs = peer.log_of(peer.id).filter(|_| !is_undecided);
                let theirs = theirs.map(|log| (peer.id, log));
                for (id, log) in theirs.into_iter().chain(peer.identity.peer_logs.clone()) {
                    if id != meant.1 {
                        own.learn(id, log);
                    }
                }
            }),
            Err(why) => self.refuse(meant.0, peer.identity.log, &why, is_dialled, address),
        }
    }

    fn refuse(
        &self,
        peer: NodeId,
        log: Incarnation,
        why: &Mismatch,
        is_dialled: bool,
        address: &str,
    ) {
        self.report(peer, log, why, address);
        if let Some(observer) = self.observer() {
            observer.refused(peer, why, is_dialled);
        }
    }

    fn report(&self, peer: NodeId, log: Incarnation, why: &Mismatch, address: &str) {
        // A node that has dialled itself reports that at the dialling end.
        if log.has_id() && (peer, log) == (self.me(), self.identity().log) {
            return;
        }
        let (me, reason) = (self.me().0, why.explain(peer));
        let text = format!(
            "member {me} refuses member {} at {}, because {reason}",
            peer.0,
            address.escape_debug()
        );
        // The two connections with a peer have different addresses, but they are one mistake.
        let topic = format!("{peer} {} {reason}", log.id);
        if !matches!(why, Mismatch::Unconfirmed { .. }) {
            return self.0.env.warn_once(&topic, &text);
        }
        let this = self.clone();
        self.0.env.spawn(async move {
            this.0
                .env
                .timeout("confirmation of a log", CONFIRMATION_TIME)
                .await;
            if this
                .0
                .own
                .borrow()
                .log_of(peer)
                .is_none_or(|known| known.id != log.id)
            {
                this.0.env.warn_once(&topic, &text);
            }
        });
    }
}
