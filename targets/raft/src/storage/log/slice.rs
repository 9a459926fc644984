//! A range of consecutive entries to send or apply, which is either in memory or in the log file.

use super::Log;
use crate::storage::batch::Batch;
use crate::storage::wal::{Extent, Piece};
use crate::types::LogIndex;

/// The largest gap in bytes between records that are still fetched with one read.
const MAX_READ_GAP: u64 = 4096;

/// The result of looking up consecutive entries, which depends on where they are stored.
#[derive(Debug, PartialEq, Eq)]
pub enum LogSlice {
    /// The entries are in memory. The list is empty if there are none.
    InMemory(Vec<Batch>),
    /// The entries must be read from the log file.
    OnDisk(Extent),
    /// The first entry is no longer in the log, because a snapshot covers it.
    Compacted,
}

impl Log {
    /// Returns up to `bytes` of the entries from `index` on, but at least one batch if there is any.
    pub fn since(&self, index: LogIndex, bytes: usize) -> LogSlice {
        if index <= self.start.after {
            return LogSlice::Compacted;
        }
        let Some(holder) = self.holder(index) else {
            return LogSlice::InMemory(Vec::new());
        };
        if holder < self.on_disk {
            return LogSlice::OnDisk(self.extent(holder, index, bytes));
        }
        let mut found = Vec::new();
        let mut size = 0;
        for batch in self
            .slots
            .range(holder..)
            .filter_map(|slot| slot.batch.as_ref())
        {
            let batch = if found.is_empty() {
                batch.starting_at(index)
            } else {
                batch.clone()
            };
            size += batch.bytes().len();
            if size > bytes && !found.is_empty() {
                break;
            }
            found.push(batch);
        }
        LogSlice::InMemory(found)
    }

    /// Records that lie close to each other in the log file, from the one that holds `index`.
    fn extent(&self, holder: usize, index: LogIndex, bytes: usize) -> Extent {
        let mut pieces = Extent::new();
        for slot in self.slots.range(holder..self.on_disk) {
            let piece = Piece {
                start: slot.start(),
                length: slot.length,
                first: slot.first.max(index),
                last: slot.last,
            };
            if let (Some(first), Some(last)) = (pieces.first(), pieces.last()) {
                let far = last
                    .end()
                    .gap(piece.start)
                    .is_none_or(|gap| gap > MAX_READ_GAP);
                if far || piece.end().0 - first.start.0 > bytes as u64 {
                    break;
                }
            }
            pieces.push(piece);
        }
        pieces
    }
}
