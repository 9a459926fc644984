//! Copilot's part of the [handshake](depfast::handshake): what it announces, what it logs, and when it stops.
//!
//! A refused replica stops only if its group cannot depend on it, because it has never met a majority or has been replaced.

use std::error::Error;
use std::io;

use depfast::handshake::{Identity, Mismatch, Observer};
use kv::owner::Protocol;

use super::Copilot;
use crate::config::Config;
use crate::core::ReplicaId;
use crate::roster::{LostLog, QuorumMismatch, Replaced, Roster};

/// The version of the messages and entries.
const VERSION: u32 = 2;
const FAST_QUORUM: &str = "`--fast-quorum`";

pub(super) fn identity(config: &Config, roster: &Roster) -> Identity {
    let mut identity = kv::server::identity(
        Protocol::Copilot,
        VERSION,
        config.sizes.sessions,
        config.durability,
    );
    let ids = Vec::from_iter(config.members.keys().map(|id| id.0.to_string()));
    identity.settings.extend([
        (
            FAST_QUORUM.into(),
            Roster::setting(roster.is_three_of_five).to_string(),
        ),
        ("the list of members".into(), ids.join(", ")),
    ]);
    identity.members.extend(config.members.keys());
    identity.log = roster.own;
    identity.peer_logs.extend(roster.peers.iter().copied());
    identity.is_replacement = !roster.is_voter;
    identity
}

impl Observer for Copilot {
    /// Answers wait for the log, so the change is durable before any of them leaves.
    fn logs_changed(&self, identity: &Identity) {
        let mut roster = self.roster.borrow_mut();
        roster.own = identity.log;
        roster.peers = Vec::from_iter(identity.peer_logs.clone());
        roster.has_met_peers |= !identity.peer_logs.is_empty();
        self.wal.append_roster(&roster);
    }

    fn refused(&self, peer: ReplicaId, why: &Mismatch, is_own_choice: bool) {
        let may_stop = is_own_choice && !self.rpc.handshake().is_established();
        match why {
            Mismatch::LostLog { member, .. } if *member == self.me && may_stop => {
                self.env.mark("refused replicas without a log");
                self.stop(LostLog { witness: peer });
            }
            Mismatch::Replaced { member } if *member == self.me => self.stop(Replaced),
            Mismatch::Setting { name, .. } if name == FAST_QUORUM && may_stop => {
                let mut state = self.state.borrow_mut();
                state.mismatched_peers.insert(peer);
                if state.mismatched_peers.len() >= state.core.quorums().majority() {
                    self.stop(QuorumMismatch::Group(Roster::setting(
                        !self.roster.borrow().is_three_of_five,
                    )));
                }
            }
            _ => {}
        }
    }
}

impl Copilot {
    fn stop(&self, why: impl Error + Send + Sync + 'static) {
        self.wal
            .fail(io::Error::new(io::ErrorKind::InvalidInput, why));
    }

    /// Whether this replica takes part in quorums.
    pub fn is_voter(&self) -> bool {
        self.roster.borrow().is_voter
    }

    /// Returns the log incarnations that this replica knows for its group.
    pub fn roster(&self) -> Roster {
        self.roster.borrow().clone()
    }

    /// What this replica tells its peers about itself.
    pub fn identity(&self) -> Identity {
        self.rpc.handshake().identity().clone()
    }
}
