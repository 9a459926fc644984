//! The records of which the log file and the messages consist.
//!
//! `length u32 | checksum u32 | kind u8 | …`, little endian; length and checksum cover what follows the checksum. A batch
//! of entries has the same bytes in the leader's memory, on the wire, in a follower's memory and in both files, so it is
//! encoded and checksummed once.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::batch::Batch;
use crate::types::{LogIndex, ReplicaId, Term};

/// The size of the length and the checksum that precede each record.
pub(crate) const PREFIX: usize = 8;
pub(super) const KIND_ENTRIES: u8 = 1;
const KIND_HARD_STATE: u8 = 2;
const KIND_START: u8 = 3;

/// The state that a replica must persist besides its log entries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct HardState {
    /// The latest term that the replica has seen.
    pub term: Term,
    /// The candidate that the replica voted for in that term.
    pub voted_for: Option<ReplicaId>,
}

/// One record of the log file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// A batch of entries, which replaces all previously logged entries from its first index on.
    Entries(Batch),
    /// The term and vote from here on.
    HardState(HardState),
    /// The term and vote, with all else that a log must remember when its earlier segments are gone.
    Summary(Summary),
    /// A reset of the log, which discards all previously appended entries.
    Start(LogStart),
}

/// What a log holds besides its entries, at one point.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Summary {
    /// The term and the vote.
    pub hard_state: HardState,
    /// The last entry. If the records before this one are gone, the log needs a snapshot that reaches it.
    pub last: LogIndex,
    /// Whose log this is, in the protocol's encoding. It is empty until the replica has said so.
    pub manifest: Bytes,
}

/// The index and the term of the entry just before the first one in the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogStart {
    /// The index before the first entry. A snapshot covers everything up to it.
    pub after: LogIndex,
    /// The term of the entry at `after`.
    pub term: Term,
}

impl HardState {
    /// Encodes the state as a record.
    pub fn encode(&self) -> Bytes {
        self.encode_before(&[])
    }

    fn encode_before(&self, rest: &[u8]) -> Bytes {
        let voted_for = self.voted_for.map_or(u32::MAX, |id| id.0);
        record(
            KIND_HARD_STATE,
            self.term.0,
            &[&voted_for.to_le_bytes(), rest].concat(),
        )
    }
}

impl Summary {
    /// Encodes the summary as a record.
    pub(crate) fn encode(&self) -> Bytes {
        let rest = [&self.last.0.to_le_bytes(), &self.manifest[..]].concat();
        self.hard_state.encode_before(&rest)
    }
}

impl LogStart {
    /// Encodes the start as a record.
    pub(super) fn encode(&self) -> Bytes {
        record(KIND_START, self.after.0, &self.term.0.to_le_bytes())
    }
}

fn record(kind: u8, first: u64, second: &[u8]) -> Bytes {
    let mut record = BytesMut::with_capacity(PREFIX + 17);
    record.put_bytes(0, PREFIX);
    record.put_u8(kind);
    record.put_u64_le(first);
    record.put_slice(second);
    seal(&mut record);
    record.freeze()
}

/// Fills in the length and the checksum at the start of a record.
pub(super) fn seal(record: &mut BytesMut) {
    let length = u32::try_from(record.len() - PREFIX).expect("batches are bounded far below 4 GiB");
    let checksum = crc32fast::hash(&record[PREFIX..]);
    record[..4].copy_from_slice(&length.to_le_bytes());
    record[4..PREFIX].copy_from_slice(&checksum.to_le_bytes());
}

/// Returns the length of the first record in `bytes`, including its prefix, or `None` if its length field is
/// incomplete.
pub(super) fn length(bytes: &[u8]) -> Option<usize> {
    Some(PREFIX + u32::from_le_bytes(*bytes.first_chunk()?) as usize)
}

/// Verifies a complete record and returns its payload, or `None` if it is damaged.
pub(super) fn unseal(record: &Bytes) -> Option<Bytes> {
    if length(record)? != record.len() {
        return None;
    }
    let checksum = u32::from_le_bytes(*record[4..].first_chunk()?);
    (crc32fast::hash(&record[PREFIX..]) == checksum).then(|| record.slice(PREFIX..))
}

impl Record {
    /// Removes and returns the first record of `bytes`, or returns `None` if it is incomplete or damaged.
    pub fn take(bytes: &mut Bytes) -> Option<Self> {
        let length = length(bytes).filter(|length| *length <= bytes.len())?;
        let whole = bytes.slice(..length);
        unseal(&whole)?;
        let record = Self::read(whole)?;
        bytes.advance(length);
        Some(record)
    }

    fn read(whole: Bytes) -> Option<Self> {
        let mut body = &whole[PREFIX..];
        match body.try_get_u8().ok()? {
            KIND_ENTRIES => {
                let term = Term(body.try_get_u64_le().ok()?);
                let first = LogIndex(body.try_get_u64_le().ok()?);
                let count = body.try_get_u32_le().ok()?;
                Batch::checked(term, first, count, whole).map(Self::Entries)
            }
            KIND_HARD_STATE => {
                let term = Term(body.try_get_u64_le().ok()?);
                let id = body.try_get_u32_le().ok()?;
                let voted_for = (id != u32::MAX).then_some(ReplicaId(id));
                let hard_state = HardState { term, voted_for };
                if body.is_empty() {
                    return Some(Self::HardState(hard_state));
                }
                Some(Self::Summary(Summary {
                    hard_state,
                    last: LogIndex(body.try_get_u64_le().ok()?),
                    manifest: Bytes::copy_from_slice(body),
                }))
            }
            KIND_START => Some(Self::Start(LogStart {
                after: LogIndex(body.try_get_u64_le().ok()?),
                term: Term(body.try_get_u64_le().ok()?),
            })),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_survive_encoding() {
        let state = |voted_for| HardState {
            term: Term(9),
            voted_for,
        };
        let start = LogStart {
            after: LogIndex(7),
            term: Term(3),
        };
        let summary = Summary {
            hard_state: state(None),
            last: LogIndex(7),
            manifest: Bytes::from_static(b"manifest"),
        };
        for (mut bytes, record) in [
            (summary.encode(), Record::Summary(summary)),
            (state(None).encode(), Record::HardState(state(None))),
            (
                state(Some(ReplicaId(3))).encode(),
                Record::HardState(state(Some(ReplicaId(3)))),
            ),
            (start.encode(), Record::Start(start)),
        ] {
            assert_eq!(Record::take(&mut bytes), Some(record));
            assert!(bytes.is_empty());
        }
    }

    #[test]
    fn rejects_a_damaged_record() {
        let good = HardState {
            term: Term(9),
            voted_for: None,
        }
        .encode();
        for position in 0..good.len() {
            let mut damaged = BytesMut::from(&good[..]);
            damaged[position] ^= 0x10;
            assert_eq!(Record::take(&mut damaged.freeze()), None, "byte {position}");
            assert_eq!(
                Record::take(&mut good.slice(..position)),
                None,
                "cut at {position}"
            );
        }
    }
}
