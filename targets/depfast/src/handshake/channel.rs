//! One end of a connection, which lets frames pass only while the handshake holds.

use std::cell::{Cell, RefCell};

use bytes::Bytes;

use super::identity::Party;
use super::{Handshake, Incarnation, Mismatch};
use crate::env::Frame;
use crate::id::NodeId;
use crate::wire::Wire;

/// The first byte of a hello.
const HELLO: u8 = 2;

/// What is known about the other end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    Refused,
    /// It has said nothing yet, or one end has yet to learn of the other's new log.
    Pending,
    Admitted,
}

enum Remote {
    Silent,
    /// Its hello cannot be read, or it has sent something else first.
    Unreadable,
    /// The node that it means to talk to, and what it has last said about itself.
    Greeted(NodeId, Party),
}

pub(crate) struct Channel {
    handshake: Handshake,
    /// The node that was dialled, or that the dialler claims to be.
    pub(crate) peer: NodeId,
    pub(crate) is_dialled: bool,
    address: String,
    remote: RefCell<Remote>,
    /// The standing, and the revision of this node's identity for which it holds.
    cached: Cell<Option<(u64, Standing)>>,
    /// The revision at which the handshake last acted on the hello.
    handled: Cell<Option<u64>>,
}

impl Channel {
    pub(crate) fn new(
        handshake: &Handshake,
        peer: NodeId,
        is_dialled: bool,
        address: String,
    ) -> Self {
        Self {
            handshake: handshake.clone(),
            peer,
            is_dialled,
            address,
            remote: RefCell::new(Remote::Silent),
            cached: Cell::default(),
            handled: Cell::default(),
        }
    }

    /// Handles a frame, and returns whether it is a call or an answer that counts.
    pub(crate) fn receive(&self, frame: &Bytes) -> bool {
        let is_hello = frame.first() == Some(&HELLO);
        if is_hello {
            let hello = Wire::take(&mut frame.slice(1..));
            self.set_remote(
                hello.map_or(Remote::Unreadable, |(to, peer)| Remote::Greeted(to, peer)),
            );
        } else if matches!(*self.remote.borrow(), Remote::Silent) {
            self.set_remote(Remote::Unreadable);
        }
        let (handshake, revision) = (&self.handshake, Some(self.handshake.revision()));
        if self.handled.replace(revision) != revision {
            match &*self.remote.borrow() {
                Remote::Greeted(to, peer) => {
                    handshake.meet(peer, (self.peer, *to), self.is_dialled, &self.address);
                }
                Remote::Silent | Remote::Unreadable => {
                    let (log, why) = (Incarnation::default(), Mismatch::NoHandshake);
                    handshake.refuse(self.peer, log, &why, self.is_dialled, &self.address);
                }
            }
        }
        self.standing() == Standing::Admitted && !is_hello
    }

    fn set_remote(&self, remote: Remote) {
        self.remote.replace(remote);
        self.cached.set(None);
        self.handled.set(None);
    }

    /// This runs none of the node's code, so a transport may call it at any time.
    pub(crate) fn standing(&self) -> Standing {
        let revision = self.handshake.revision();
        if let Some((_, standing)) = self.cached.get().filter(|(at, _)| *at == revision) {
            return standing;
        }
        let standing = match &*self.remote.borrow() {
            Remote::Silent => Standing::Pending,
            Remote::Unreadable => Standing::Refused,
            Remote::Greeted(to, peer) => {
                self.handshake
                    .standing(peer, (self.peer, *to), self.is_dialled)
            }
        };
        self.cached.set(Some((revision, standing)));
        standing
    }
}

/// Frames a hello: `length u32 | 2 | recipient u32 | sender`, where `sender` comes from [`Handshake::encoded`].
pub(crate) fn hello(to: NodeId, sender: Bytes) -> Frame {
    let length = u32::try_from(5 + sender.len()).expect("an identity is small");
    let front = [&length.to_le_bytes()[..], &[HELLO], &to.0.to_le_bytes()].concat();
    vec![front.into(), sender]
}
