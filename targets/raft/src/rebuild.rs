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

use std::io;

use bytes::BytesMut;
use depfast::Env;
use depfast::wire::Wire;
use kv::Store;
use kv::owner::{Owner, Protocol};
use kv::rebuild::{Logs, Merge, Salvage, Source};

use crate::config::{Config, Durability};
use crate::convert::{Directory, read_directory};
use crate::manifest::Manifest;
use crate::storage::{Log, LogStart, SnapshotMeta, Snapshots, Wal, WalOptions};
use crate::types::{LogIndex, Term};
use crate::{membership, snapshot};

/// A log with all its entries applied.
pub struct OldLog {
    log: Log,
    store: Store,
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
        let Directory {
            snapshot: reader,
            recovered,
            is_cut_short,
            log,
            peer_logs,
        } = read_directory(&env.disk().read_only()).await?;
        let mut store = match &reader {
            Some(reader) => snapshot::restore(reader).await?,
            None => Store::default(),
        };
        recovered.log.visit(LogIndex::ZERO, |_, _, entry| {
            let entry = entry.expect("the whole log is in memory");
            if !membership::is_internal(entry) {
                store.apply(entry, &mut BytesMut::new());
            }
        });
        let source = Source {
            log,
            peer_logs: Logs::from_iter(peer_logs),
            is_empty: recovered.log.last() == LogIndex::ZERO,
            is_cut_short,
        };
        let log = recovered.log;
        Ok((source, OldLog { log, store }))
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

    fn finish(self) -> Salvage {
        let salvage = |OldLog { log, store }| Salvage {
            store,
            entries: log.last().0,
            ..Salvage::default()
        };
        self.best.map(salvage).unwrap_or_default()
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
    writer.finish(wal.place()).await?;
    let owner = Owner::new(Protocol::Raft, config.id, &config.members, false);
    owner.write(env).await
}
