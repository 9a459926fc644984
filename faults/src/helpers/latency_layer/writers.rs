//! Tracks the threads that have written to a file, to detect where a fault delays more or less than a slow disk would.

use std::collections::VecDeque;

const MAX_THREADS: usize = 32;

#[derive(Default, Clone)]
pub(super) struct Writers {
    /// The latest threads that wrote without asking for a sync.
    threads: VecDeque<u32>,
    is_unsynced: bool,
}

impl Writers {
    /// Records a plain write, and returns whether the previous one has gone without a sync.
    pub(super) fn record_write(&mut self, thread: u32) -> bool {
        if !self.threads.contains(&thread) {
            self.threads.push_front(thread);
            self.threads.truncate(MAX_THREADS);
        }
        std::mem::replace(&mut self.is_unsynced, true)
    }

    pub(super) fn record_sync(&mut self) {
        self.is_unsynced = false;
    }

    /// Whether a writer other than `syncer` sleeps uninterruptibly, as it does while it waits for the file's lock.
    pub(super) fn are_blocked_by(&self, syncer: u32) -> bool {
        self.threads
            .iter()
            .filter(|thread| **thread != syncer)
            .any(|thread| {
                let stat =
                    std::fs::read(format!("/proc/{thread}/task/{thread}/stat")).unwrap_or_default();
                stat.rsplit(|byte| *byte == b')')
                    .next()
                    .is_some_and(|fields| fields.starts_with(b" D"))
            })
    }
}
