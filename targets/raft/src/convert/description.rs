//! Collects the manifest of an old log from the places in which the releases have kept its parts.
//!
//! | release | what it added |
//! |---|---|
//! | 0.3.0 | `raft.roster`: the members that are known to have logged a term |
//! | 0.4.0 | `raft.identity`: the IDs of this log and of its peers' logs |
//! | 0.5.0 | `raft.promise` |
//! | 0.6.0 | a manifest in the log, of which the last two files are copies. Either may be ahead after a crash. |

use std::io;

use bytes::Bytes;
use depfast::handshake::{Identity, Incarnation};
use depfast::wire::{Wire, fields};
use depfast::{Disk, Env};
use kv::owner::{Owner, Protocol, check_peers};
use kv::wal::Sidecar;

use crate::config::Config;
use crate::identity::{LISTED_EPOCH, LostLog, new_log};
use crate::manifest::{Manifest, Members};
use crate::membership;
use crate::storage::{DamageKind, Recovered, SnapshotReader};
use crate::types::{LogIndex, ReplicaId, Term};

const ROSTER: &str = "raft.roster";
const IDENTITY: &str = "raft.identity";
const PROMISE: &str = "raft.promise";
pub(super) const OLD_FILES: [&str; 3] = [ROSTER, IDENTITY, PROMISE];

/// Today's manifest begins with these fields too, so this also reads that of an interrupted conversion.
struct OldManifest {
    id: ReplicaId,
    founders: Bytes,
    is_rebuilt: bool,
    log: Incarnation,
    peer_logs: Vec<(ReplicaId, Incarnation)>,
    promise: u64,
}

fields!(OldManifest: id, founders, is_rebuilt, log, peer_logs, promise);

#[derive(Clone, Default, PartialEq)]
struct OldIdentity {
    log: Incarnation,
    peer_logs: Vec<(ReplicaId, Incarnation)>,
    /// Whether the log is known to hold a durable term.
    has_term: bool,
    outdated_peers: Vec<ReplicaId>,
}

fields!(OldIdentity: log, peer_logs, has_term, outdated_peers);

/// What an old directory says about its log.
pub(super) struct Description {
    logged: Option<Manifest>,
    identity: Option<OldIdentity>,
    roster: Vec<ReplicaId>,
    promise: Option<u64>,
}

impl Description {
    pub(super) async fn read(disk: &Disk, recovered: &Recovered) -> io::Result<Self> {
        let mut rest = recovered.manifest.clone();
        let logged = OldManifest::take(&mut rest).map(|old| {
            let founders = membership::decode(&old.founders).unwrap_or_default();
            let mut manifest = Manifest::new(old.id, &founders);
            (manifest.is_rebuilt, manifest.promise) = (old.is_rebuilt, old.promise);
            (manifest.log, manifest.peer_logs) = (old.log, old.peer_logs);
            manifest.commanded = Wire::take(&mut rest).unwrap_or_default();
            manifest
        });
        Ok(Self {
            logged,
            identity: Sidecar::read(disk, IDENTITY).await?,
            roster: Sidecar::read(disk, ROSTER).await?.unwrap_or_default(),
            promise: Sidecar::read(disk, PROMISE).await?,
        })
    }

    /// The log and those of its peers, if they have IDs.
    pub(super) fn logs(self) -> Option<(Incarnation, Vec<(ReplicaId, Incarnation)>)> {
        let logged = self.logged.map(|logged| (logged.log, logged.peer_logs));
        logged.or(self.identity.map(|old| (old.log, old.peer_logs)))
    }

    /// Returns the whole manifest. The command gives only what no file says.
    pub(super) async fn into_manifest(
        self,
        env: &Env,
        config: &Config,
        recovered: &Recovered,
        snapshot: Option<&SnapshotReader>,
    ) -> io::Result<Manifest> {
        let has_term = recovered.hard_state.term > Term(0);
        self.refuse_losses(config.id, has_term)?;
        let owner = Owner::read(&env.disk(), Protocol::Raft).await?;
        let has_joined =
            (owner.as_ref()).map_or(config.joins, |owner| owner.has_joined(config.joins));
        let covered = snapshot.and_then(|reader| membership::decode(&reader.meta().configuration));
        let mut changes = Vec::new();
        recovered.log.visit(LogIndex::ZERO, |_, _, entry| {
            changes.extend(entry.and_then(membership::decode));
        });
        let is_guess = self.logged.is_none() && owner.is_none() && covered.is_none() && !has_joined;

        let mut manifest = match self.logged {
            // Version 0.6.0 has taken the members of an earlier snapshot for the founders, even if the replica had joined.
            Some(logged) if has_joined && covered.is_some() => logged.without_founders(),
            Some(logged) => logged,
            None if has_joined => Manifest::new(config.id, &Members::new()),
            None => {
                // Replaying the changes up to a snapshot leads to its members from anywhere, so those serve as founders.
                let given = owner.as_ref().map_or(&config.members, Owner::members);
                let mut manifest = Manifest::new(config.id, covered.as_ref().unwrap_or(given));
                manifest.commanded.extend(given.keys());
                manifest
            }
        };
        manifest.promise = manifest.promise.max(self.promise.unwrap_or_default());

        let identity = self.identity.unwrap_or_default();
        let is_listed = self.roster.contains(&manifest.id)
            || (has_term && !manifest.log.has_id() && !identity.log.has_id());
        let named = [manifest.log, identity.log]
            .into_iter()
            .find(|log| log.has_id());
        let epoch = manifest.log.epoch.max(identity.log.epoch);
        manifest.log = Incarnation {
            epoch: epoch.max(if is_listed { LISTED_EPOCH } else { 0 }),
            ..named.unwrap_or_else(|| new_log(env, config))
        };

        let mut known = Identity::default();
        for (id, log) in manifest.peer_logs.iter().chain(&identity.peer_logs) {
            known.learn(*id, *log);
        }
        // A roster is out of date once the logs have IDs. A member that it lists has a log whose ID is yet to be learned.
        let founders = manifest.founders();
        let group = changes.last().or(covered.as_ref()).unwrap_or(&founders);
        let is_peer = |id: &&ReplicaId| named.is_none() && **id != manifest.id;
        for id in self.roster.iter().filter(is_peer) {
            if (is_guess && changes.is_empty()) || group.contains_key(id) {
                known.learn(*id, Incarnation::default());
            }
        }
        manifest.peer_logs = Vec::from_iter(known.peer_logs);
        if is_guess {
            let members = changes.into_iter().flatten().chain(founders).collect();
            check_peers(
                config.id,
                &members,
                manifest.peer_logs.iter().map(|(id, _)| *id),
            )?;
        }
        Ok(manifest)
    }

    /// Fails if the small files show that the log is not the one beside which they were written.
    fn refuse_losses(&self, id: ReplicaId, has_term: bool) -> io::Result<()> {
        let had_term = self.roster.contains(&id) || self.identity.iter().any(|old| old.has_term);
        match (&self.logged, &self.identity) {
            _ if had_term && !has_term => Err(LostLog { witness: id }.into()),
            // Version 0.5.0 has given its log an ID, and only that file holds it. With a new one, all peers would refuse the log for good.
            (None, None) if has_term && self.promise.is_some() => {
                let file = IDENTITY.into();
                Err(DamageKind::Missing { file }.into())
            }
            (Some(logged), Some(identity)) if logged.log.id != identity.log.id => {
                let (file, other) = (IDENTITY.into(), "*.log".into());
                Err(DamageKind::Foreign { file, other }.into())
            }
            _ => Ok(()),
        }
    }
}
