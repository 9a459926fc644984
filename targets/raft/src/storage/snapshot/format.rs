//! The format of a snapshot file. It consists of records like those of the log: first the metadata, then the chunks, then an
//! end marker. The last record names the log beside which the file was written. It is the only one that a receiver does not share.
//!
//! Every record contains its own offset, so a missing or misplaced record is detected.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use super::SnapshotMeta;
use crate::storage::record::{PREFIX, seal, unseal};
use crate::storage::{LogPlace, Lsn};
use crate::types::{LogIndex, Term};

const MAGIC: &[u8; 8] = b"DFSNAP\x00\x01";
const KIND_META: u8 = 16;
const KIND_CHUNK: u8 = 17;
const KIND_END: u8 = 18;
const KIND_PLACE: u8 = 19;
/// The length of a record's header: prefix, kind and offset.
pub(crate) const HEAD: usize = PREFIX + 1 + 8;
/// The length of the last record.
pub(super) const PLACE_BYTES: u64 = HEAD as u64 + 16;

/// A record of a snapshot file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum SnapshotRecord {
    Meta(SnapshotMeta),
    Chunk(Bytes),
    End,
    Place(LogPlace),
}

impl SnapshotRecord {
    /// Encodes the record, with its header, for the offset `place`.
    pub(crate) fn encode(&self, place: u64) -> Bytes {
        let mut bytes = BytesMut::new();
        bytes.put_bytes(0, PREFIX);
        bytes.put_u8(match self {
            Self::Meta(_) => KIND_META,
            Self::Chunk(_) => KIND_CHUNK,
            Self::End => KIND_END,
            Self::Place(_) => KIND_PLACE,
        });
        bytes.put_u64_le(place);
        match self {
            Self::Meta(meta) => {
                bytes.put_slice(MAGIC);
                bytes.put_u64_le(meta.index.0);
                bytes.put_u64_le(meta.term.0);
                bytes.put_slice(&meta.configuration);
            }
            Self::Chunk(chunk) => bytes.put_slice(chunk),
            Self::End => {}
            Self::Place(named) => {
                bytes.put_u64_le(named.log);
                bytes.put_u64_le(named.durable.0);
            }
        }
        seal(&mut bytes);
        bytes.freeze()
    }

    /// Whether `bytes` begin with the header of a record for the offset `place`.
    pub(super) fn is_at(bytes: &[u8], place: u64) -> bool {
        bytes.get(PREFIX + 1..HEAD) == Some(&place.to_le_bytes())
    }

    /// Decodes a complete record. Returns `None` if it is damaged or belongs at another offset.
    pub(super) fn decode(bytes: &Bytes, place: u64) -> Option<Self> {
        let mut body = unseal(bytes)?;
        let kind = body.try_get_u8().ok()?;
        if body.try_get_u64_le().ok()? != place {
            return None;
        }
        match kind {
            KIND_META => {
                if body.split_to(MAGIC.len().min(body.len())) != MAGIC[..] {
                    return None;
                }
                Some(Self::Meta(SnapshotMeta {
                    index: LogIndex(body.try_get_u64_le().ok()?),
                    term: Term(body.try_get_u64_le().ok()?),
                    configuration: body,
                }))
            }
            KIND_CHUNK => Some(Self::Chunk(body)),
            KIND_END => Some(Self::End),
            KIND_PLACE => Some(Self::Place(LogPlace {
                log: body.try_get_u64_le().ok()?,
                durable: Lsn(body.try_get_u64_le().ok()?),
            })),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_decode_only_at_their_own_offsets() {
        let meta = SnapshotMeta {
            index: LogIndex(7),
            term: Term(2),
            configuration: Bytes::from_static(b"members"),
        };
        let chunk = Bytes::from_static(b"chunk");
        for record in [
            SnapshotRecord::Meta(meta),
            SnapshotRecord::Chunk(chunk),
            SnapshotRecord::End,
            SnapshotRecord::Place(LogPlace {
                log: 3,
                durable: Lsn(9),
            }),
        ] {
            let bytes = record.encode(100);
            assert_eq!(SnapshotRecord::decode(&bytes, 100), Some(record));
            assert_eq!(SnapshotRecord::decode(&bytes, 101), None);
            for position in 0..bytes.len() {
                let mut damaged = BytesMut::from(&bytes[..]);
                damaged[position] ^= 1;
                assert_eq!(SnapshotRecord::decode(&damaged.freeze(), 100), None);
            }
        }
    }
}
