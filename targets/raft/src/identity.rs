//! Raft's part of the [handshake](depfast::handshake): what it announces, whom it invites, and when it stops.
//!
//! A replica without its log has forgotten its votes and the entries that it has acknowledged. Together with a member that
//! lags, it would elect a leader that lacks committed writes. So each log has an ID, which is durable before the replica
//! sends anything, and the handshake refuses a member that has another one.
//!
//! # Why epochs are safe
//!
//! A log takes the place of a known one in two cases only:
//!
//! - A learner has caught up. Its log then holds the committed removal of any predecessor, so it votes for no candidate
//!   that still counts that one. Until then only its leader talks to it. The epoch grows with the leader's term, so a
//!   deposed leader cannot displace a member that a later one has added.
//! - A log that got its ID when it was [converted](crate::convert) takes the place of the mere record that its member had a log.
//!   It takes the place of no log with an ID, because an old log whose ID is lost looks the same.
//!
//! # Who stops
//!
//! A refused replica stops only if no group can depend on it. Either it is a founder that has never entered a term, or it has never
//! had a peer and has founded an empty group at the very address at which the expected log began. A replica that waits to be added
//! goes on waiting, because the caller may be a former member that has missed the removal of its predecessor.

use std::io;
use std::time::Duration;

use depfast::Env;
use depfast::handshake::{Identity, Incarnation, Mismatch, Observer};
use kv::owner::Protocol;
use kv::server::{ADDRESS_BITS, log_id};

use crate::config::{Config, Durability};
use crate::manifest::Manifest;
use crate::membership::{self, GroupMembers};
use crate::message::VERSION;
use crate::replica::Raft;
use crate::types::{ReplicaId, Term};

/// The least epoch of a log that peers may know without its ID.
pub(crate) const LISTED_EPOCH: u64 = 1;
/// A lone founder delays its first election by this time, in which any former peers dial it at least once.
pub(crate) const FOUNDING_DELAY: Duration = Duration::from_millis(600);

/// A replica does not have the log that it is known to have had.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the log is new, but replica {} has a record that this member had one before, so it may have lost votes and writes that it has acknowledged. Check `--data` and the addresses in `--member`. If the log is gone, remove the member with `DF.MEMBER REMOVE`, empty its directory, start it with `--join`, and add it with `DF.MEMBER ADD`",
    witness.0
)]
pub struct LostLog {
    /// The replica that knows of the earlier log.
    pub witness: ReplicaId,
}

impl From<LostLog> for io::Error {
    fn from(lost: LostLog) -> Self {
        Self::new(io::ErrorKind::InvalidInput, lost)
    }
}

/// Draws the ID of a log that has none yet.
pub(crate) fn new_log(env: &Env, config: &Config) -> Incarnation {
    let address = config.members.get(&config.id).map_or("", |own| &own.peer);
    // Experiments restart founders that keep their logs in memory. Their IDs therefore depend on nothing but their members,
    // which still tells one group from another.
    let number = if config.durability == Durability::Memory && !config.joins {
        u64::from(crc32fast::hash(&membership::to_bytes(&config.members))) << 1
    } else {
        env.random_u64()
    };
    let id = log_id(address, number);
    Incarnation { id, epoch: 0 }
}

/// What a replica tells its peers when it starts.
pub(crate) fn announced(
    config: &Config,
    manifest: &Manifest,
    term: Term,
    group: &GroupMembers,
) -> Identity {
    let mut identity = kv::server::identity(
        Protocol::Raft,
        VERSION,
        config.max_sessions,
        config.durability,
    );
    identity.members.extend(group.keys());
    identity.has_history = term > Term(0);
    identity.least_successor_epoch = LISTED_EPOCH + 1;
    identity.log = manifest.log;
    identity
        .peer_logs
        .extend(manifest.peer_logs.iter().copied());
    identity
}

impl Raft {
    /// What this replica tells its peers about itself.
    pub fn identity(&self) -> Identity {
        self.rpc.handshake().identity().clone()
    }

    /// Lets the invited learner, which has caught up, take the place of any log that its ID had up to `term`.
    pub(crate) async fn accept_learner(&self, term: Term) {
        let own = self.identity();
        let Some((learner, id)) = own.invited.filter(|(_, log)| *log != 0) else {
            return;
        };
        let known = own.peer_logs.get(&learner).copied().unwrap_or_default();
        let first = term.0 << 24;
        let epoch = known
            .epoch
            .saturating_add(1)
            .clamp(first, first | 0xff_ffff);
        let log = Incarnation { id, epoch };
        self.rpc.handshake().update(|own| own.learn(learner, log));
        // Otherwise a power cut could leave the group with a member that everybody refuses.
        self.wal.flushed("accepted learner").await;
    }
}

impl Observer for Raft {
    fn logs_changed(&self, identity: &Identity) {
        self.update_manifest(|manifest| {
            manifest.log = identity.log;
            manifest.peer_logs = Vec::from_iter(identity.peer_logs.clone());
        });
    }

    fn refused(&self, peer: ReplicaId, why: &Mismatch, is_own_choice: bool) {
        if is_own_choice {
            self.learner_refused(peer, why);
        }
        let Mismatch::LostLog { member, known } = *why else {
            return;
        };
        let own = self.identity();
        let is_lost = if own.members.iter().eq([&self.me]) {
            own.peer_logs.is_empty()
                && !self.manifest.borrow().is_rebuilt
                && (known.id ^ own.log.id) & ADDRESS_BITS == 0
        } else {
            self.state.borrow().term() == Term(0) && is_own_choice
        };
        if member == self.me && is_lost {
            self.env.mark("refused replicas without a log");
            self.wal.fail(LostLog { witness: peer }.into());
        }
    }
}
