//! Applying committed entries to the state machine.
//!
//! While entries are read from the log file, a new leader may replace the uncommitted ones and commit its own in their place.
//! A committed entry never changes. So what was read is applied only up to the commit index from *before* the read.

use std::io;
use std::rc::Rc;

use bytes::BytesMut;
use kv::ReplicaRole;

use crate::membership;
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::RaftState;
use crate::storage::{Batch, LogSlice};
use crate::types::LogIndex;

/// How many bytes of entries are applied before other coroutines run.
const APPLY_BYTES: usize = 256 << 10;

/// Consecutive entries, and the commit index of the moment at which they were looked up.
struct FetchedEntries {
    batches: Vec<Batch>,
    commit: LogIndex,
}

impl Raft {
    /// Applies entries on followers and candidates. A leader applies its batches when it answers their clients.
    pub(crate) async fn apply_forever(self: Rc<Self>) {
        loop {
            self.committed
                .wait("committed entries", |()| {
                    let state = self.state.borrow();
                    state.applied < state.commit && state.role() != ReplicaRole::Leader
                })
                .await;
            let commit = self.state.borrow().commit;
            if let Err(error) = self.apply_until(commit).await {
                self.wal.fail(error);
                return;
            }
        }
    }

    /// Applies committed entries for which no client waits at this replica.
    pub(crate) async fn apply_until(&self, until: LogIndex) -> io::Result<()> {
        loop {
            let (applied, installed) = {
                let state = self.state.borrow();
                (state.applied, state.installed)
            };
            if applied >= until {
                return Ok(());
            }
            let fetched = self.fetch(applied.next(), APPLY_BYTES).await;
            {
                let mut state = self.state.borrow_mut();
                // A snapshot may have replaced the log in the meantime.
                if state.installed == installed {
                    self.apply_fetched(&mut state, fetched?);
                }
            }
            self.env.yield_now().await;
        }
    }

    fn apply_fetched(&self, state: &mut RaftState, mut fetched: FetchedEntries) {
        if self.mutates(Mutation::ApplyReplaced) {
            fetched.commit = state.commit;
        }
        let mut unread = BytesMut::new();
        for batch in &fetched.batches {
            if batch.last() > fetched.commit && state.commit > fetched.commit {
                self.env
                    .mark("commits during a read of uncommitted entries");
            }
            let (first, last) = (state.applied.next(), batch.last().min(fetched.commit));
            if !(batch.first()..=last).contains(&first) {
                continue;
            }
            self.assert_committed(state, last, batch.term());
            state.store.prefetch(batch.entries());
            for (index, entry) in (batch.first().0..=last.0).zip(batch.entries()) {
                if index >= first.0 && !membership::is_internal(entry) {
                    state.store.apply(entry, &mut unread);
                    unread.clear();
                }
            }
            state.applied = last;
        }
    }

    /// The entries from `index` on, from memory or from the log file.
    async fn fetch(&self, index: LogIndex, bytes: usize) -> io::Result<FetchedEntries> {
        let (slice, commit) = {
            let state = self.state.borrow();
            (state.log.since(index, bytes), state.commit)
        };
        let batches = match slice {
            LogSlice::InMemory(batches) => batches,
            LogSlice::OnDisk(extent) => self.wal.read(&extent).await?,
            LogSlice::Compacted => {
                return Err(io::Error::other(
                    "the entries to apply were already removed by log compaction",
                ));
            }
        };
        Ok(FetchedEntries { batches, commit })
    }
}
