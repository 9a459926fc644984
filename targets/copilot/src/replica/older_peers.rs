//! Works with peers of versions 0.3.0 and earlier, which have no handshake.
//!
//! Version 0.3.0 expects an envelope on each request, its fast quorum in the method's number, and the known logs in
//! heartbeats. So these are sent to all peers. When they come from such a peer, they are given to the handshake.
//!
//! Earlier versions would execute today's entries differently, so they are refused. They also cannot read a roster. A replica
//! with a log of theirs therefore adds nothing to it until most members are upgraded, and can be downgraded until then.

use std::rc::Rc;

use bytes::Bytes;
use depfast::RpcEvent;

use super::Copilot;
use super::admission::FAST_QUORUM;
use crate::core::ReplicaId;
use crate::message::{FAST_ACCEPT, HEARTBEAT, THREE_OF_FIVE};
use crate::roster::{Envelope, Incarnation, Roster};
use crate::wire::Wire;

impl Copilot {
    pub(super) fn call(&self, peer: ReplicaId, method: u8, body: Bytes) -> RpcEvent {
        let envelope = self.roster.borrow().envelope(peer).encode();
        self.rpc
            .call(peer, method | self.quorum_bit(), vec![envelope, body])
    }

    pub(super) fn cast(&self, peer: ReplicaId, method: u8, body: Bytes) {
        // Clients can submit commands before an older log is adopted. Those messages count as lost.
        if self.rpc.handshake().identity().log.has_id() {
            let envelope = self.roster.borrow().envelope(peer).encode();
            self.rpc
                .cast(peer, method | self.quorum_bit(), vec![envelope, body]);
        }
    }

    fn quorum_bit(&self) -> u8 {
        if self.roster.borrow().is_three_of_five {
            THREE_OF_FIVE
        } else {
            0
        }
    }

    /// Takes the envelope off a request, and returns the method if the request may be handled.
    pub(super) fn open_request(&self, from: ReplicaId, number: u8, body: &mut Bytes) -> Option<u8> {
        if number < FAST_ACCEPT {
            let text = format!(
                "member {} refuses member {}, because that one runs version 0.2.0 or earlier. Upgrade all members of the group together. A log of that version stays readable for it until most members are upgraded",
                self.me.0, from.0
            );
            self.env.warn_once(&text, &text);
            return None;
        }
        let (envelope, handshake) = (Envelope::take(body)?, self.rpc.handshake());
        let is_admitted =
            handshake.version_of(from).is_some() || self.admits_envelope(from, number, envelope);
        let is_running =
            handshake.identity().log.has_id() && self.wal.failure().with(Option::is_none);
        (is_admitted && is_running).then_some(number & !THREE_OF_FIVE)
    }

    fn admits_envelope(&self, from: ReplicaId, number: u8, envelope: Envelope) -> bool {
        let mut theirs = self.identity();
        let is_meant =
            |log: &Incarnation| envelope.recipient.is_some_and(|meant| meant.id == log.id);
        let other = theirs.peer_logs.iter().find(|(_, log)| is_meant(log));
        let recipient = other.map_or(self.me, |(id, _)| *id);
        let quorum = Roster::setting(number & THREE_OF_FIVE != 0);
        theirs
            .settings
            .insert(FAST_QUORUM.into(), quorum.to_string());
        theirs.log = envelope.sender;
        theirs.peer_logs = envelope
            .recipient
            .iter()
            .map(|log| (recipient, *log))
            .collect();
        theirs.is_replacement = false;
        let is_admitted =
            self.peers.contains(&from) && self.rpc.handshake().admits(from, recipient, theirs);
        if is_admitted && envelope.recipient.is_none() {
            // The peer should know this log by the time that it counts a vote from it.
            self.cast(from, HEARTBEAT, self.heartbeat());
        }
        is_admitted
    }

    pub(super) fn learn_from_heartbeat(&self, from: ReplicaId, logs: &[(ReplicaId, Incarnation)]) {
        let handshake = self.rpc.handshake();
        if handshake.version_of(from).is_none() {
            handshake.update(|own| logs.iter().for_each(|(id, log)| own.learn(*id, *log)));
        }
    }

    /// Gives a log of version 0.2.0 or earlier its ID once most members are upgraded, and then starts the replica's work.
    pub(super) async fn adopt_older_log(self: Rc<Self>) {
        let handshake = self.rpc.handshake();
        let is_upgraded = |peer: &&ReplicaId| {
            handshake.version_of(**peer).is_some()
                || handshake.identity().peer_logs.contains_key(peer)
        };
        let majority = self.state.borrow().core.quorums().majority();
        while 1 + self.peers.iter().filter(is_upgraded).count() < majority {
            self.env
                .timeout("upgraded peers", self.timing.heartbeat)
                .await;
        }
        self.roster.borrow_mut().own.id = self.env.random_u64() | 1;
        self.wal.append_roster(&self.roster());
        self.wal.flushed("first roster").await;
        handshake.update(|own| own.log = self.roster().own);
        self.run(false);
    }
}
