//! Raft's part of [rebuilding a group](kv::rebuild).
//!
//! Of several logs, the one that would win an election is used whole: that with the latest term in its last entry, and then the
//! longest. A log that lacks the last entry of any snapshot comes after all that have it.
//!
//! # Why no acknowledged write is lost
//!
//! A write is acknowledged only by the leader that logged it, so every leader of a later term has it. Let one of the logs hold such
//! a write. A log that is at least as up to date ends with an entry of the same leader that is no earlier, or with one of a later
//! leader. Up to there it equals that leader's log, so it holds the write too. The rule about snapshots passes over no such write:
//! a snapshot is committed, so a log with an acknowledged write beyond it also has its last entry.
//!
//! If the logs include a majority of the chosen one's members, one of them holds each acknowledged write. The first change that
//! the chosen log lacks cannot be committed, because its majority would overlap theirs.

use std::collections::BTreeSet;
use std::io;

use bytes::BytesMut;
use depfast::Env;
use depfast::wire::Wire;
use kv::Store;
use kv::owner::{Owner, Protocol};
use kv::rebuild::{Logs, Merge, Salvage, Source};

use crate::config::{Config, Durability};
use crate::identity::StoredIdentity;
use crate::manifest::Manifest;
use crate::storage::{
    Log, LogStart, SnapshotMeta, SnapshotReader, Snapshots, Wal, WalOptions, read_log,
};
use crate::types::{LogIndex, ReplicaId, Term};
use crate::{membership, snapshot};

/// A log with all its entries applied.
pub struct OldLog {
    log: Log,
    store: Store,
    members: BTreeSet<ReplicaId>,
}

/// The best of the logs so far.
#[derive(Default)]
pub struct OldLogs {
    best: Option<OldLog>,
    /// The end of the latest snapshot.
    committed: LogStart,
}

impl Merge for OldLogs {
    type Log = OldLog;

    async fn read(env: Env) -> io::Result<(Source, OldLog)> {
        let disk = env.disk().read_only();
        let reader = SnapshotReader::open(&disk).await?;
        let meta = reader.as_ref().map(SnapshotReader::meta);
        let (recovered, is_cut_short) = read_log(&disk, meta.map(SnapshotMeta::log_start)).await?;
        let (id, founders, log, peer_logs) = if let Some(manifest) = Manifest::of(&recovered)? {
            (
                Some(manifest.id),
                manifest.founders(),
                manifest.log,
                manifest.peer_logs,
            )
        } else {
            let identity = StoredIdentity::read(&disk).await?.unwrap_or_default();
            // An owner file that cannot be read must not keep the data from being saved.
            let owner = Owner::read(&disk, Protocol::Raft).await.unwrap_or_default();
            let founders = owner
                .as_ref()
                .filter(|owner| !owner.has_joined(false))
                .map(Owner::members);
            let founders = founders.cloned().unwrap_or_default();
            (
                owner.map(|owner| owner.id()),
                founders,
                identity.log,
                identity.peer_logs,
            )
        };
        let mut members = meta
            .and_then(|meta| membership::decode(&meta.configuration))
            .unwrap_or(founders);
        let mut store = match &reader {
            Some(reader) => snapshot::restore(reader).await?,
            None => Store::default(),
        };
        recovered.log.visit(LogIndex::ZERO, |_, _, entry| {
            let entry = entry.expect("the whole log is in memory");
            if let Some(group) = membership::decode(entry) {
                members = group;
            } else if !membership::is_internal(entry) {
                store.apply(entry, &mut BytesMut::new());
            }
        });
        let source = Source {
            id,
            log,
            peer_logs: Logs::from_iter(peer_logs),
            is_empty: recovered.log.last() == LogIndex::ZERO,
            is_cut_short,
            is_learner: false,
        };
        let (log, members) = (recovered.log, members.into_keys().collect());
        Ok((
            source,
            OldLog {
                log,
                store,
                members,
            },
        ))
    }

    fn add(&mut self, new: OldLog) {
        if new.log.start().after > self.committed.after {
            self.committed = new.log.start();
        }
        let LogStart { after, term } = self.committed;
        let rank = |OldLog { log, .. }: &OldLog| {
            (
                log.term_at(after) == Some(term),
                log.last_term(),
                log.last(),
            )
        };
        self.best = self.best.take().into_iter().chain([new]).max_by_key(rank);
    }

    fn finish(self, voters: &[Option<ReplicaId>]) -> Salvage {
        let Some(OldLog {
            log,
            store,
            members,
        }) = self.best
        else {
            return Salvage::default();
        };
        Salvage {
            store,
            entries: log.last().0,
            present: voters
                .iter()
                .flatten()
                .filter(|id| members.contains(id))
                .copied()
                .collect(),
            members,
            ..Salvage::default()
        }
    }
}

/// Makes the environment's empty directory that of a member whose group begins with `store`.
///
/// # Errors
///
/// Fails on a disk error.
pub async fn found(env: &Env, config: &Config, store: &Store, logs: &Logs) -> io::Result<()> {
    let snapshots = Snapshots::open(env, Durability::Fsync).await?;
    let options = WalOptions {
        durability: Durability::Fsync,
        log_memory: config.log_memory,
        segment_bytes: config.segment_bytes,
    };
    let (wal, mut recovered) = Wal::open(env, &options, None).await?;
    // The store counts as the first entry, so that a later member gets it in a snapshot.
    let meta = SnapshotMeta {
        index: LogIndex(1),
        term: Term(1),
        configuration: membership::to_bytes(&config.members),
    };
    // The log begins after the snapshot, so the directory is refused until that is whole, and whenever it is missing.
    wal.install(&mut recovered.log, &meta);
    let mut manifest = Manifest::new(config.id, &config.members);
    manifest.is_rebuilt = true;
    manifest.log = logs[&config.id];
    manifest.peer_logs.extend(
        logs.clone()
            .into_iter()
            .filter(|(peer, _)| *peer != config.id),
    );
    wal.set_manifest(manifest.encode());
    wal.flushed_or_failed("first manifest").await?;
    let mut writer = snapshots.begin(meta).await?;
    for chunk in store.snapshot() {
        writer.write(chunk).await?;
    }
    writer.finish().await?;
    StoredIdentity::create(env, &manifest).await?;
    let owner = Owner::new(Protocol::Raft, config.id, &config.members, false);
    owner.write(env).await
}
