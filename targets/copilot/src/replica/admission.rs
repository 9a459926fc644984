//! Puts envelopes on requests and checks them, by the rules of [`roster`](crate::roster).

use std::io;

use bytes::Bytes;
use depfast::RpcEvent;

use super::Copilot;
use crate::core::ReplicaId;
use crate::message::{HEARTBEAT, THREE_OF_FIVE};
use crate::mutation::Mutation;
use crate::roster::{Envelope, Incarnation, LostLog, QuorumMismatch, Roster};
use crate::wire::Wire;

impl Copilot {
    pub(super) fn call(&self, peer: ReplicaId, method: u8, body: Bytes) -> RpcEvent {
        let envelope = self.roster.borrow().envelope(peer).encode();
        self.rpc
            .call(peer, method | self.quorum_bit(), vec![envelope, body])
    }

    pub(super) fn cast(&self, peer: ReplicaId, method: u8, body: Bytes) {
        let envelope = self.roster.borrow().envelope(peer).encode();
        self.rpc
            .cast(peer, method | self.quorum_bit(), vec![envelope, body]);
    }

    fn quorum_bit(&self) -> u8 {
        if self.roster.borrow().is_three_of_five {
            THREE_OF_FIVE
        } else {
            0
        }
    }

    /// Whether the sender of a request has the same fast quorum. A replica stops only when a majority has the other one, so
    /// that a misconfigured member cannot stop a healthy group.
    pub(super) fn has_same_quorum(&self, from: ReplicaId, method: u8) -> bool {
        let (mut state, bit) = (self.state.borrow_mut(), method & THREE_OF_FIVE);
        if bit == self.quorum_bit() {
            state.mismatched_peers.remove(&from);
            return true;
        }
        state
            .mismatched_peers
            .extend(self.peers.contains(&from).then_some(from));
        if state.mismatched_peers.len() >= state.core.quorums().majority() {
            self.wal
                .fail(io::Error::other(QuorumMismatch::Group(Roster::setting(
                    bit != 0,
                ))));
        }
        false
    }

    /// Whether a request is from the known log of a peer, and is meant for this replica's log.
    pub(super) fn admits(&self, from: ReplicaId, envelope: Envelope) -> bool {
        self.learn_incarnation(from, envelope.sender);
        if self.mutates(Mutation::IgnoreLostLogs) && self.is_voter() {
            return true;
        }
        let is_known = self
            .roster
            .borrow()
            .of(from)
            .is_some_and(|known| known.id == envelope.sender.id);
        if !is_known || self.wal.failure().with(Option::is_some) {
            return false;
        }
        let Some(expected) = envelope.recipient else {
            // The peer should know this log by the time that it counts a vote from it.
            self.cast(from, HEARTBEAT, self.heartbeat());
            return true;
        };
        let mut roster = self.roster.borrow_mut();
        if expected.id == roster.own.id {
            roster.own.epoch = roster.own.epoch.max(expected.epoch);
            return true;
        }
        // With a lower epoch it is a late request to a predecessor.
        if expected.epoch >= roster.own.epoch {
            if roster.is_voter {
                self.env.mark("refused replicas without a log");
                self.wal.fail(io::Error::other(LostLog { witness: from }));
            } else {
                roster.own.epoch = expected.epoch.saturating_add(1);
            }
        }
        false
    }

    pub(super) fn learn_incarnation(&self, peer: ReplicaId, incarnation: Incarnation) {
        let mut roster = self.roster.borrow_mut();
        if self.peers.contains(&peer) && roster.learn(peer, incarnation) {
            self.wal.append_roster(&roster);
        }
    }

    /// Whether this replica takes part in quorums.
    pub fn is_voter(&self) -> bool {
        self.roster.borrow().is_voter
    }

    /// Returns the log incarnations that this replica knows for its group.
    pub fn roster(&self) -> Roster {
        self.roster.borrow().clone()
    }
}
