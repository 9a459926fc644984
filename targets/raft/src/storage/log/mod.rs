//! The log in memory: an index of all batches, and a cache of the latest ones.
//!
//! # The problem
//!
//! A follower may need any entry since the last compaction, but a slow follower must not make the leader's memory grow with
//! the data that it lacks. A new leader may also overwrite the end of a follower's log, although the log file is
//! append-only.
//!
//! # The algorithm
//!
//! Each batch has a slot with its term, its range of indexes and its position in the log file. The slots alone answer Raft's
//! consistency checks. [`Log::shrink`] evicts the contents of the oldest batches to meet a budget of bytes, and
//! [`Log::since`] then returns their position in the file instead. A conflict removes slots from the end. The replacing
//! batch is appended to the file, and recovery repeats the truncation when it reads that batch. Compaction removes slots
//! from the front.
//!
//! # Why this is safe
//!
//! - Only durable batches are evicted, so every entry can be read from memory or from the file.
//! - Entries with the same index and term are identical, so [`Log::missing`] reports a conflict only where terms differ. A
//!   late or duplicated message therefore removes nothing.
//! - Only entries that a finished snapshot covers are compacted, and the term of the last one is kept for the consistency
//!   check.
//! - After a truncation, old files are kept until the replacing record is durable, because until then recovery needs them.

mod slice;
#[cfg(test)]
mod tests;

use std::collections::VecDeque;

use super::batch::Batch;
use super::record::LogStart;
use super::wal::Lsn;
use crate::types::{LogIndex, Term};
pub use slice::LogSlice;

/// The log of one replica. It holds the position of every batch, and the bytes of the latest ones.
#[derive(Debug, Default)]
pub struct Log {
    start: LogStart,
    slots: VecDeque<Slot>,
    /// How many of the first slots are only on disk.
    on_disk: usize,
    /// Bytes of the batches in memory.
    in_memory: usize,
    /// The end of the latest record that supersedes earlier entries.
    settled: Lsn,
}

/// The value of `settled` after entries were removed, until the record that replaces them is appended.
const UNSETTLED: Lsn = Lsn(u64::MAX);

impl Slot {
    const fn start(&self) -> Lsn {
        Lsn(self.end.0 - self.length as u64)
    }
}

/// One batch, or the part of it that a later leader has not truncated.
#[derive(Debug)]
struct Slot {
    term: Term,
    first: LogIndex,
    last: LogIndex,
    /// The position after the batch's record in the log file.
    end: Lsn,
    /// The length of that record.
    length: usize,
    batch: Option<Batch>,
}

impl Log {
    /// Creates an empty log whose first entry will follow `start`.
    pub fn starting(start: LogStart) -> Self {
        Self {
            start,
            ..Self::default()
        }
    }

    /// The index and the term of the entry just before the first one in the log.
    pub const fn start(&self) -> LogStart {
        self.start
    }

    /// Returns the index of the first entry, or the index that it will have if the log is empty.
    pub const fn first_index(&self) -> LogIndex {
        self.start.after.next()
    }

    /// Returns the index of the last entry, or that of the [start](Self::start) if the log is empty.
    pub fn last(&self) -> LogIndex {
        self.slots.back().map_or(self.start.after, |slot| slot.last)
    }

    /// The term of the entry at [`last`](Self::last).
    pub fn last_term(&self) -> Term {
        self.slots.back().map_or(self.start.term, |slot| slot.term)
    }

    /// Returns the term of the entry at `index`, which may be the log's start. Returns `None` outside the log.
    pub fn term_at(&self, index: LogIndex) -> Option<Term> {
        if index == self.start.after {
            return Some(self.start.term);
        }
        Some(self.slots[self.holder(index)?].term)
    }

    /// Notes the end of the record that resets the log.
    pub(super) const fn settle(&mut self, end: Lsn) {
        self.settled = end;
    }

    /// Returns the position up to which the log must be durable before obsolete files can be removed. Until then,
    /// recovery needs them.
    pub(super) const fn settled(&self) -> Lsn {
        self.settled
    }

    /// Returns the total size of the log's records in bytes.
    pub(super) fn bytes(&self) -> u64 {
        self.slots.iter().map(|slot| slot.length as u64).sum()
    }

    /// Sets the term of the entry before the log, once it is known.
    pub(super) const fn set_start_term(&mut self, term: Term) {
        self.start.term = term;
    }

    /// Returns the first position in the log file that is still needed, if any.
    pub(super) fn oldest(&self) -> Option<Lsn> {
        self.slots.front().map(Slot::start)
    }

    /// Forgets the entries up to `index`, which must be in the log or its start; a snapshot must cover them.
    pub(super) fn compact(&mut self, index: LogIndex) {
        let Some(term) = self.term_at(index) else {
            return;
        };
        self.start = LogStart { after: index, term };
        while let Some(slot) = self.slots.pop_front_if(|slot| slot.last <= index) {
            self.on_disk = self.on_disk.saturating_sub(1);
            self.in_memory -= slot.batch.map_or(0, |batch| batch.bytes().len());
        }
        let Some(slot) = self.slots.front_mut().filter(|slot| slot.first <= index) else {
            return;
        };
        slot.first = index.next();
        if let Some(batch) = slot.batch.take() {
            let kept = batch.starting_at(slot.first);
            self.in_memory = self.in_memory - batch.bytes().len() + kept.bytes().len();
            slot.batch = Some(kept);
        }
    }

    /// The first position in the log whose entry has the same term as the one at `index`.
    pub fn first_of_term_at(&self, index: LogIndex) -> LogIndex {
        let Some(holder) = self.holder(index) else {
            return self.last().next();
        };
        let term = self.slots[holder].term;
        let first = self.slots.partition_point(|slot| slot.term < term);
        self.slots[first].first
    }

    /// Returns the position of the slot that holds `index`.
    fn holder(&self, index: LogIndex) -> Option<usize> {
        if index > self.last() || index <= self.start.after {
            return None;
        }
        // Most look-ups are for the last batch.
        let last = self.slots.len() - 1;
        if self.slots[last].first <= index {
            return Some(last);
        }
        Some(self.slots.partition_point(|slot| slot.last < index))
    }

    /// Appends a batch that begins right after the end; its record ends at `end` in the log file.
    ///
    /// # Panics
    ///
    /// Panics if the batch does not directly follow the last entry.
    pub fn append(&mut self, batch: Batch, end: Lsn) {
        assert_eq!(batch.first(), self.last().next(), "a log has no holes");
        let (term, first, last, length) = (
            batch.term(),
            batch.first(),
            batch.last(),
            batch.bytes().len(),
        );
        self.in_memory += length;
        if self.settled == UNSETTLED {
            self.settled = end;
        }
        self.slots.push_back(Slot {
            term,
            first,
            last,
            end,
            length,
            batch: Some(batch),
        });
    }

    /// Removes the entry at `index` and all after it.
    pub fn truncate_from(&mut self, index: LogIndex) {
        if index <= self.last() {
            self.settled = UNSETTLED;
        }
        while self.slots.back().is_some_and(|slot| slot.first >= index) {
            if let Some(Slot {
                batch: Some(batch), ..
            }) = self.slots.pop_back()
            {
                self.in_memory -= batch.bytes().len();
            }
        }
        self.on_disk = self.on_disk.min(self.slots.len());
        let Some(slot) = self.slots.back_mut().filter(|slot| slot.last >= index) else {
            return;
        };
        slot.last = index.previous();
        if let Some(batch) = slot.batch.take() {
            let kept = batch.ending_before(index);
            self.in_memory = self.in_memory - batch.bytes().len() + kept.bytes().len();
            slot.batch = Some(kept);
        }
    }

    /// Evicts the oldest batches from memory until at most `budget` bytes remain. Batches beyond `durable` are never
    /// evicted.
    pub fn shrink(&mut self, durable: Lsn, budget: usize) {
        while self.in_memory > budget {
            let Some(slot) = self
                .slots
                .get_mut(self.on_disk)
                .filter(|slot| slot.end <= durable)
            else {
                return;
            };
            if let Some(batch) = slot.batch.take() {
                self.in_memory -= batch.bytes().len();
            }
            self.on_disk += 1;
        }
    }

    /// Returns the index of the first entry of `batch` that the log lacks, if any. The caller must remove the
    /// conflicting entries from that index on.
    pub fn missing(&self, batch: &Batch) -> Option<LogIndex> {
        // Entries that a snapshot covers are committed, so they cannot conflict.
        let mut index = batch.first().max(self.first_index());
        while index <= batch.last() {
            let Some(holder) = self.holder(index) else {
                return Some(index);
            };
            let held = &self.slots[holder];
            if held.term != batch.term() {
                return Some(index);
            }
            index = held.last.next();
        }
        None
    }

    /// Calls `see` with each entry after `after`, and its bytes if they are in memory.
    pub fn visit(&self, after: LogIndex, mut see: impl FnMut(LogIndex, Term, Option<&[u8]>)) {
        let begin = self.slots.partition_point(|slot| slot.last <= after);
        for slot in self.slots.range(begin..) {
            let mut entries = slot.batch.as_ref().map(Batch::entries);
            for index in slot.first.0..=slot.last.0 {
                let entry = entries.as_mut().and_then(Iterator::next);
                if index > after.0 {
                    see(LogIndex(index), slot.term, entry);
                }
            }
        }
    }
}
