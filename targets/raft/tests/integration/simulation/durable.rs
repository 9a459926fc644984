//! The log that a replica would recover after a crash, read from its disk without asking the replica.

use std::collections::BTreeMap;

use bytes::Bytes;
use depfast::disk::frame::{Content, HEAD, Head, aligned};
use depfast::sim::Sim;
use depfast_raft::storage::{HardState, Record};
use depfast_raft::{LogIndex, ReplicaId, Term};
use kv::wal::FIRST;

/// The flushed part of one replica's log.
#[derive(Default)]
pub(crate) struct DurableLog {
    pub(crate) hard: HardState,
    pub(crate) terms: BTreeMap<LogIndex, Term>,
    /// A snapshot covers the entries up to here.
    covered: LogIndex,
    /// The positions of the last frame that was read, and of the one that would follow in its segment.
    last: u64,
    next: u64,
}

impl DurableLog {
    pub(crate) fn holds(&self, index: LogIndex, term: Term) -> bool {
        index <= self.covered || self.terms.get(&index) == Some(&term)
    }

    /// Reads the frames that were flushed since the last call.
    pub(crate) fn refresh(&mut self, sim: &Sim, id: ReplicaId) {
        sim.inspect_durable(id, |name, file| {
            let segment = name
                .strip_suffix(".log")
                .map(|number| number.parse::<u64>().unwrap());
            let Some(segment) = segment.filter(|number| *number >= self.next >> 32) else {
                return;
            };
            let mut place = self.next.max(segment << 32 | FIRST);
            while let Some((previous, records, next)) = frame(file, place) {
                if previous != self.last {
                    // Segments were compacted away unread. The next entries tell how far.
                    self.start_after(LogIndex(u64::MAX));
                }
                records.into_iter().for_each(|record| self.replay(record));
                (self.last, self.next, place) = (place, next, next);
            }
        });
    }

    fn start_after(&mut self, covered: LogIndex) {
        self.covered = covered;
        self.terms.clear();
    }

    fn replay(&mut self, record: Record) {
        match record {
            Record::HardState(hard) => self.hard = hard,
            Record::Summary(summary) => self.hard = summary.hard_state,
            Record::Start(start) => {
                self.start_after(start.after);
                self.terms.insert(start.after, start.term);
            }
            Record::Entries(batch) => {
                self.covered = self.covered.min(batch.first().previous());
                self.terms.split_off(&batch.first());
                let indexes = (batch.first().0..=batch.last().0).map(LogIndex);
                self.terms
                    .extend(indexes.map(|index| (index, batch.term())));
            }
        }
    }
}

/// Returns the previous frame's position, the records of the frame at `place`, and the next frame's position. Returns
/// `None` unless the frame is intact.
fn frame(file: &[u8], place: u64) -> Option<(u64, Vec<Record>, u64)> {
    let salt = u64::from_le_bytes(*file.get(16..)?.first_chunk()?);
    let bytes = file.get(place as u32 as usize..)?;
    let head = Head::decode(bytes, salt, place)?;
    let Content::Records { length, digest } = head.content else {
        return None;
    };
    let end = HEAD + length as usize;
    let mut body = Bytes::copy_from_slice(bytes.get(HEAD..end)?);
    let (mut records, mut prefixes) = (Vec::new(), crc32fast::Hasher::new());
    while !body.is_empty() {
        prefixes.update(body.get(..8)?);
        records.push(Record::take(&mut body)?);
    }
    (prefixes.finalize() == digest).then(|| (head.previous, records, aligned(place + end as u64)))
}
