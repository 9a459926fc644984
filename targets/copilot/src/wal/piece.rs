//! The parts of a log frame, each encoded as `length u32 | bytes`.

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::core::Record;
use crate::roster::Roster;
use crate::wire::Wire;

const PREFIX: usize = 4;

/// A part of a frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FramePart {
    /// One change of the protocol state.
    Change(Record),
    /// The header of a checkpoint, which is the state without the store. If present, it comes first in the file.
    Head(Bytes),
    /// A chunk of the checkpoint's store.
    Store(Bytes),
    /// The logs of the members. The last roster in a file is the valid one.
    Roster(Roster),
}

impl FramePart {
    /// The first byte of a roster.
    pub(super) const ROSTER: u8 = 4;
}

impl Wire for FramePart {
    fn put(&self, out: &mut BytesMut) {
        match self {
            Self::Change(record) => {
                out.put_u8(1);
                record.put(out);
            }
            Self::Head(bytes) => {
                out.put_u8(2);
                out.put_slice(bytes);
            }
            Self::Store(bytes) => {
                out.put_u8(3);
                out.put_slice(bytes);
            }
            Self::Roster(roster) => {
                out.put_u8(Self::ROSTER);
                roster.put(out);
            }
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        Some(match from.try_get_u8().ok()? {
            1 => Self::Change(Wire::take(from)?),
            2 => Self::Head(std::mem::take(from)),
            3 => Self::Store(std::mem::take(from)),
            Self::ROSTER => Self::Roster(Wire::take(from)?),
            _ => return None,
        })
    }
}

pub(super) fn put(piece: &FramePart, out: &mut BytesMut) {
    let start = out.len();
    out.put_bytes(0, PREFIX);
    piece.put(out);
    let body = start + PREFIX;
    let length = u32::try_from(out.len() - body).expect("pieces are far below 4 GiB");
    out[start..body].copy_from_slice(&length.to_le_bytes());
}

/// Consumes the first part. Returns `None` if there is none, or if it cannot be decoded.
pub(super) fn take(
    bytes: &mut Bytes,
    decode: impl Fn(Bytes) -> Option<FramePart>,
) -> Option<FramePart> {
    decode(<Bytes as Wire>::take(bytes)?)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::core::{PilotRole, ReplicaId};

    proptest! {
        #[test]
        fn frame_parts_round_trip_and_truncated_ones_are_rejected(store: Vec<u8>, number: u64, cut: prop::sample::Index) {
            let pieces = [
                FramePart::Head(Bytes::from_static(b"head")),
                FramePart::Store(store.into()),
                FramePart::Change(Record::ViewPromised(PilotRole::Copilot, number, ReplicaId(2))),
            ];
            let mut out = BytesMut::new();
            let mut ends = Vec::new();
            for piece in &pieces {
                put(piece, &mut out);
                ends.push(out.len());
            }
            let length = cut.index(out.len() + 1);
            let mut bytes = out.freeze().slice(..length);
            let read: Vec<_> = std::iter::from_fn(|| take(&mut bytes, FramePart::decode)).collect();
            let whole = ends.iter().filter(|end| **end <= length).count();
            prop_assert_eq!(&read[..], &pieces[..whole]);
        }

        #[test]
        fn any_bytes_are_read_without_panic(bytes: Vec<u8>) {
            let mut bytes = Bytes::from(bytes);
            while take(&mut bytes, FramePart::decode).is_some() {}
        }
    }
}
