//! The commands that log entries hold, and their encoding.
//!
//! ```text
//! entry   = kind u8, [stamp], operation       the top bit of kind says whether there is a stamp
//! stamp   = session u64, seq varint, (seq - below) varint, [generation varint]       if the next bit of kind is set
//! string  = length u32, bytes
//! ```
//!
//! All numbers are little endian. The last string of an operation that has a fixed number of them goes to the end of the
//! entry and has no length.

mod keys;
mod op;
mod stamp;
#[cfg(test)]
mod tests;
pub(crate) mod wire;

use bytes::BytesMut;

pub use keys::KeyList;
pub use op::{Op, Query, SetCondition, SetReply};
pub use stamp::{SessionId, Stamp};

const STAMPED: u8 = 0x80;
const HAS_GENERATION: u8 = 0x40;

/// An operation and its optional session stamp. It borrows from the bytes of a request or a log entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command<'a> {
    /// With a stamp, the operation takes effect at most once, however often it appears in the log.
    pub stamp: Option<Stamp>,
    /// The operation to apply to the store.
    pub op: Op<'a>,
}

impl<'a> Command<'a> {
    /// Creates a command without a stamp, which takes effect each time it appears in the log.
    pub const fn plain(op: Op<'a>) -> Self {
        Self { stamp: None, op }
    }

    /// Appends the command to a log entry.
    #[inline]
    pub fn encode(&self, entry: &mut BytesMut) {
        let kind = self.op.kind();
        match &self.stamp {
            None => entry.extend_from_slice(&[kind]),
            Some(stamp) => {
                let flag = stamp.generation.map_or(0, |_| HAS_GENERATION);
                entry.extend_from_slice(&[kind | STAMPED | flag]);
                stamp.encode(entry);
            }
        }
        self.op.encode(entry);
    }

    /// Reads only the stamp of a log entry.
    #[inline]
    pub fn stamp_of(entry: &[u8]) -> Option<Stamp> {
        let (kind, mut rest) = entry
            .split_first()
            .filter(|(kind, _)| *kind & STAMPED != 0)?;
        Stamp::take(&mut rest, kind & HAS_GENERATION != 0)
    }

    /// Reads a log entry; `None` if it is not a command.
    #[inline]
    pub fn decode(entry: &'a [u8]) -> Option<Self> {
        let (kind, mut rest) = entry.split_first()?;
        let stamp = if kind & STAMPED == 0 {
            None
        } else {
            Some(Stamp::take(&mut rest, kind & HAS_GENERATION != 0)?)
        };
        let op = Op::decode(kind & !(STAMPED | HAS_GENERATION), rest)?;
        Some(Self { stamp, op })
    }
}
