//! Snapshots of the state machine, and log compaction.
//!
//! A snapshot is taken when the log has grown by a given size since the last one, and by the size of that one. The store is
//! written chunk by chunk while it goes on changing. Then the log is compacted up to the *previous* snapshot, so that a
//! follower that lags a little gets entries instead of a whole snapshot. When the disk is full the log is compacted as far
//! as possible.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use kv::Store;
use kv::store::Restoring;

use crate::membership;
use crate::mutation::Mutation;
use crate::rate_limiter::RateLimiter;
use crate::replica::Raft;
use crate::storage::{DiskSpace, SnapshotMeta, SnapshotReader, is_full};
use crate::types::LogIndex;

/// The rate in bytes per second at which snapshots are written and sent. It leaves most of the disk and the network to
/// the log.
pub(crate) const RATE: u64 = 64 << 20;
/// How long to wait before a full disk is tried again.
const FULL_DISK_PAUSE: Duration = Duration::from_secs(1);

impl Raft {
    pub(crate) async fn compact_forever(self: Rc<Self>) {
        let mut before = self
            .snapshots
            .latest()
            .map_or(LogIndex::ZERO, |meta| meta.index);
        let mut written = 0;
        loop {
            self.wal
                .durable()
                .wait("log to compact", |_| {
                    self.wal.durable_bytes() - written >= self.snapshot_threshold()
                        && self.state.borrow().applied > before
                })
                .await;
            let end = self.wal.durable_bytes();
            match self.take_snapshot().await {
                Ok(index) => {
                    self.compact_log(before);
                    (before, written) = (index, end);
                }
                Err(error) if is_full(&error) => {
                    self.env.timeout("full disk", FULL_DISK_PAUSE).await;
                }
                Err(error) => return self.wal.fail(error),
            }
        }
    }

    /// How much the log must grow before the next snapshot: at least by the size of the last one, so that a large store is
    /// not written all the time.
    fn snapshot_threshold(&self) -> u64 {
        self.snapshot_bytes.max(self.snapshots.length())
    }

    /// Compacts the log as far as possible whenever the disk is full.
    pub(crate) async fn free_disk_space_forever(self: Rc<Self>) {
        loop {
            self.wal
                .space()
                .wait("a full disk", |space| *space == DiskSpace::Full)
                .await;
            let latest = self.snapshots.latest().map(|meta| meta.index);
            let applied = self.state.borrow().applied;
            if applied > latest.unwrap_or_default() {
                match self.take_snapshot().await {
                    Err(error) if !is_full(&error) => return self.wal.fail(error),
                    _ => {}
                }
            }
            self.compact_log(applied);
            self.env.timeout("full disk", FULL_DISK_PAUSE).await;
        }
    }

    /// Writes a snapshot of the currently applied state.
    pub(crate) async fn take_snapshot(&self) -> io::Result<LogIndex> {
        let (meta, chunks) = {
            let state = self.state.borrow();
            let index = state.applied;
            let meta = SnapshotMeta {
                index,
                term: state
                    .log
                    .term_at(index)
                    .expect("what is applied is in the log"),
                configuration: membership::to_bytes(&self.members_to_pass_on(&state, index)),
            };
            (meta, state.store.snapshot())
        };
        let index = meta.index;
        let mut writer = self.snapshots.begin(meta).await?;
        let mut rate_limiter = RateLimiter::new(&self.env, RATE);
        for chunk in chunks {
            rate_limiter.acquire(chunk.len()).await;
            writer.write(chunk).await?;
        }
        writer.finish(self.wal.place()).await?;
        Ok(index)
    }

    /// Compacts the log up to `index`, as far as a snapshot covers it.
    ///
    /// While the caller wrote its snapshot, a later one from the leader may have become the latest. Until that is installed,
    /// the log beyond the applied entries may still contradict it, and so may the changes of the members there.
    fn compact_log(&self, index: LogIndex) {
        let mut state = self.state.borrow_mut();
        let state = &mut *state;
        let mut covered = self
            .snapshots
            .latest()
            .map_or(LogIndex::ZERO, |meta| meta.index);
        if covered > state.applied && !self.mutates(Mutation::CompactBeforeInstall) {
            self.env.mark("compactions during an install");
            covered = state.applied;
        }
        self.assert_applied(state, covered);
        self.wal.compact(&mut state.log, index.min(covered));
        state.membership.compact(covered);
    }
}

/// Restores the store from a snapshot.
pub(crate) async fn restore(reader: &SnapshotReader) -> io::Result<Store> {
    let (mut restoring, mut place) = (Restoring::default(), reader.first());
    while let Some(chunk) = reader.chunk_at(place).await? {
        restoring.take(&chunk.bytes).map_err(bad)?;
        place = chunk.next;
    }
    restoring.finish().map_err(bad)
}

fn bad(error: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}
