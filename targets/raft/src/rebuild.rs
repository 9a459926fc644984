//! Raft's part of [rebuilding a group](kv::rebuild).

use std::io;

use bytes::BytesMut;
use depfast::Env;
use kv::Store;
use kv::owner::{Owner, Protocol};
use kv::rebuild::{NewLogs, Salvage};

use crate::config::{Config, Durability};
use crate::identity::StoredIdentity;
use crate::replica::scan_log;
use crate::storage::{SnapshotMeta, Snapshots, Wal, WalOptions};
use crate::types::{LogIndex, Term};
use crate::{membership, snapshot};

const fn options(config: &Config) -> WalOptions {
    WalOptions {
        durability: Durability::Fsync,
        log_memory: config.log_memory,
        segment_bytes: config.segment_bytes,
    }
}

/// Applies the whole log in the environment's directory. Of the configuration, only the limits are used.
///
/// # Errors
///
/// Fails if the log cannot be read or is damaged.
pub async fn salvage(env: &Env, config: &Config) -> io::Result<Salvage> {
    let snapshots = Snapshots::open(env, Durability::Fsync).await?;
    let (wal, recovered) = Wal::open(env, &options(config), snapshots.latest().as_ref()).await?;
    let mut store = match snapshots.reader() {
        Some(reader) => snapshot::restore(&reader).await?,
        None => Store::default(),
    };
    store.set_max_sessions(config.max_sessions);
    scan_log(&wal, &recovered.log, |batch| {
        for entry in batch
            .entries()
            .filter(|entry| !membership::is_internal(entry))
        {
            store.apply(entry, &mut BytesMut::new());
        }
    })
    .await?;
    Ok(Salvage {
        store,
        entries: recovered.log.last().0,
        stranded: 0,
    })
}

/// Makes the environment's empty directory that of a member whose group begins with `store`.
///
/// # Errors
///
/// Fails on a disk error.
pub async fn found(env: &Env, config: &Config, store: &Store, logs: &NewLogs) -> io::Result<()> {
    let snapshots = Snapshots::open(env, Durability::Fsync).await?;
    // The log stays empty. At its first start, the replica takes its position and its term from the snapshot.
    Wal::open(env, &options(config), None).await?;
    // The store counts as the first entry, so that a later member gets it in a snapshot.
    let meta = SnapshotMeta {
        index: LogIndex(1),
        term: Term(1),
        configuration: membership::to_bytes(&config.members),
    };
    let mut writer = snapshots.begin(meta).await?;
    for chunk in store.snapshot() {
        writer.write(chunk).await?;
    }
    writer.finish().await?;
    StoredIdentity::create(env, config.id, logs).await?;
    let owner = Owner::new(Protocol::Raft, config.id, &config.members, false);
    owner.write(env).await
}
