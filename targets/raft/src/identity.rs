//! Raft's part of the [handshake](depfast::handshake): what it stores, whom it invites, and when it stops.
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
//! - A log that holds a term takes the place of the mere record that its member had one, which is all that version 0.3.0 keeps.
//!   It takes the place of no log with an ID, because an old log whose ID is lost looks the same.
//!
//! # Who stops
//!
//! A refused replica stops only if no group can depend on it. Either it is a founder that has never entered a term, or it has never
//! had a peer and has founded an empty group at the very address at which the expected log began. A replica that waits to be added
//! goes on waiting, because the caller may be a former member that has missed the removal of its predecessor.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use depfast::handshake::{Identity, Incarnation, Mismatch, Observer};
use depfast::wire::fields;
use depfast::{Disk, Env};
use kv::owner::{NotTheOwner, Owner, Protocol, check_peers};
use kv::server::{ADDRESS_BITS, log_id};
use kv::wal::Sidecar;

use crate::config::{Config, Durability};
use crate::manifest::Manifest;
use crate::membership::{self, GroupMembers, Membership};
use crate::message::VERSIONS;
use crate::promise;
use crate::replica::Raft;
use crate::storage::{DamageKind, explain};
use crate::types::{LogIndex, ReplicaId, Term};

const FILE: &str = "raft.identity";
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

/// The content of the file `raft.identity`. Its logs are a copy of those in the [manifest](crate::manifest), for versions 0.4.0 and
/// 0.5.0. A replica that keeps its log in memory has no file.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct StoredIdentity {
    pub(crate) log: Incarnation,
    pub(crate) peer_logs: Vec<(ReplicaId, Incarnation)>,
    /// Whether the log is known to hold a durable term.
    pub(crate) has_term: bool,
    /// The peers that may run version 0.2.0 or earlier.
    pub(crate) outdated: Vec<ReplicaId>,
}

fields!(StoredIdentity: log, peer_logs, has_term, outdated);

impl StoredIdentity {
    /// Reads or creates the identity of a log that holds `term`. The file and the manifest then agree about the logs.
    pub(crate) async fn open(
        env: &Env,
        config: &Config,
        term: Term,
        members: &Membership,
        manifest: &mut Manifest,
    ) -> io::Result<Sidecar<Self>> {
        let stored = match config.durability {
            Durability::Fsync => Self::open_file(env, config, term, members, manifest).await?,
            Durability::Memory => {
                let stored = Sidecar::in_memory(env);
                stored.set(Self::first(env, config, false, members.group(), &[]));
                stored
            }
        };
        // Either one may be ahead, after a crash or a downgrade.
        stored.update(|stored| {
            let mut known = Identity::default();
            for (id, log) in manifest.peer_logs.iter().chain(&stored.peer_logs) {
                known.learn(*id, *log);
            }
            stored.log.epoch = stored.log.epoch.max(manifest.log.epoch);
            stored.peer_logs = Vec::from_iter(known.peer_logs);
            (manifest.log, manifest.peer_logs) = (stored.log, stored.peer_logs.clone());
        });
        Ok(stored)
    }

    async fn open_file(
        env: &Env,
        config: &Config,
        term: Term,
        members: &Membership,
        manifest: &Manifest,
    ) -> io::Result<Sidecar<Self>> {
        let roster: Vec<ReplicaId> = Sidecar::read(&env.disk(), "raft.roster")
            .await?
            .unwrap_or_default();
        let mut first = Self::first(env, config, term > Term(0), members.group(), &roster);
        if manifest.log.has_id() {
            first.log = manifest.log;
        }
        // Version 0.5.0 has given its log an ID, and only this file holds it. With a new one, all peers would refuse the log for good.
        if !manifest.log.has_id()
            && term > Term(0)
            && Self::read(&env.disk()).await?.is_none()
            && Sidecar::<u64>::read(&env.disk(), promise::FILE)
                .await?
                .is_some()
        {
            return Err(explain(DamageKind::Missing { file: FILE.into() }.into()));
        }
        let stored = Sidecar::open_or_create(env, FILE, first).await?;
        // Version 0.3.0 may also have run on this log after it got its ID.
        if roster.contains(&config.id) {
            stored.update(|stored| {
                stored.has_term = true;
                stored.log.epoch = stored.log.epoch.max(LISTED_EPOCH);
            });
        }
        let found = stored.get();
        if found.has_term && term == Term(0) {
            return Err(LostLog { witness: config.id }.into());
        }
        if manifest.log.has_id() && manifest.log.id != found.log.id {
            return Err(NotTheOwner::ForeignFile(FILE).into());
        }
        // Neither the log nor a snapshot nor an owner file names the founders, so the options have.
        let is_guess = !manifest.log.has_id()
            && members.first_index() == LogIndex::ZERO
            && !members.group().is_empty();
        if is_guess && Owner::read(&env.disk(), Protocol::Raft).await?.is_none() {
            check_peers(
                config.id,
                &members.all_members(),
                found.peer_logs.iter().map(|(id, _)| *id),
            )?;
        }
        Ok(stored)
    }

    /// Reads the file, if there is one, and changes nothing.
    pub(crate) async fn read(disk: &Disk) -> io::Result<Option<Self>> {
        Sidecar::read(disk, FILE).await
    }

    /// Writes the file of a member of a rebuilt group.
    pub(crate) async fn create(env: &Env, manifest: &Manifest) -> io::Result<()> {
        let identity = Self {
            log: manifest.log,
            peer_logs: manifest.peer_logs.clone(),
            ..Self::default()
        };
        Sidecar::open_or_create(env, FILE, identity).await.map(drop)
    }

    /// The identity of a log that is new, or that an earlier version has written.
    fn first(
        env: &Env,
        config: &Config,
        has_term: bool,
        group: &GroupMembers,
        roster: &[ReplicaId],
    ) -> Self {
        let address = config.members.get(&config.id).map_or("", |own| &own.peer);
        let peers = group.keys().copied().filter(|id| *id != config.id);
        // Experiments restart founders that keep their logs in memory. Their IDs therefore depend on nothing but their members,
        // which still tells one group from another.
        let number = match config.durability {
            Durability::Memory if !group.is_empty() => {
                let members = crc32fast::hash(&membership::to_bytes(group));
                u64::from(members) << 1
            }
            Durability::Memory | Durability::Fsync => env.random_u64(),
        };
        Self {
            log: Incarnation {
                id: log_id(address, number),
                epoch: if has_term { LISTED_EPOCH } else { 0 },
            },
            peer_logs: (peers.clone().filter(|id| roster.contains(id)))
                .map(|id| (id, Incarnation::default()))
                .collect(),
            has_term,
            outdated: peers.filter(|_| has_term && roster.is_empty()).collect(),
        }
    }

    pub(crate) fn announced(self, config: &Config, term: Term, group: &GroupMembers) -> Identity {
        let mut identity = kv::server::identity(
            Protocol::Raft,
            VERSIONS,
            config.max_sessions,
            config.durability,
        );
        identity.members.extend(group.keys());
        identity.has_history = term > Term(0);
        identity.least_successor_epoch = LISTED_EPOCH + 1;
        identity.log = self.log;
        identity.peer_logs.extend(self.peer_logs);
        identity
    }
}

impl Raft {
    /// What this replica tells its peers about itself.
    pub fn identity(&self) -> Identity {
        self.rpc.handshake().identity().clone()
    }

    /// Records that the log has a term, so that its loss is noticed even if the identity survives.
    pub(crate) async fn record_first_term(self: Rc<Self>) {
        while self.state.borrow().term() == Term(0) {
            self.env.timeout("first term", self.timing.heartbeat).await;
        }
        self.wal.flushed("durable term").await;
        self.identity.update(|stored| stored.has_term = true);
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
        self.identity
            .flushed(|stored| stored.peer_logs.contains(&(learner, log)))
            .await;
    }

    pub(crate) fn stop_without_log(&self, witness: ReplicaId) {
        self.env.mark("refused replicas without a log");
        self.wal.fail(LostLog { witness }.into());
    }
}

impl Observer for Raft {
    fn logs_changed(&self, identity: &Identity) {
        self.identity.update(|stored| {
            stored.log = identity.log;
            stored.peer_logs = Vec::from_iter(identity.peer_logs.clone());
        });
        let stored = self.identity.get();
        self.update_manifest(|manifest| {
            (manifest.log, manifest.peer_logs) = (stored.log, stored.peer_logs);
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
            self.stop_without_log(peer);
        }
    }
}
