use std::fmt;

use bytes::BytesMut;

use super::wire::{put_varint, take_u64, take_varint};

/// The ID of a session, which its client chooses at random.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId(pub u64);

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

/// Identifies one command of a client, so that duplicates can be recognized.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Stamp {
    /// The session that issued the command.
    pub session: SessionId,
    /// The generation of that session. A stamp without one belongs to whichever generation is open when it is executed.
    pub generation: Option<u64>,
    /// The command's sequence number within its session. A repeated command keeps it.
    pub seq: u64,
    /// The client has the replies to all commands below this sequence number, and will not retry them. It is at most
    /// `seq`.
    pub below: u64,
}

impl Stamp {
    /// Returns the stamp of a command that opens a session. No client reaches its sequence number, so it never counts
    /// as executed, and each duplicate is ordered and answered.
    pub const fn opening(session: SessionId) -> Self {
        Self {
            session,
            generation: None,
            seq: u64::MAX >> 1,
            below: 0,
        }
    }

    pub(super) fn encode(&self, entry: &mut BytesMut) {
        entry.extend_from_slice(&self.session.0.to_le_bytes());
        put_varint(entry, self.seq);
        put_varint(entry, self.seq - self.below.min(self.seq));
        if let Some(generation) = self.generation {
            put_varint(entry, generation);
        }
    }

    #[inline]
    pub(super) fn take(bytes: &mut &[u8], has_generation: bool) -> Option<Self> {
        let session = SessionId(take_u64(bytes)?);
        let seq = take_varint(bytes)?;
        let below = seq.checked_sub(take_varint(bytes)?)?;
        let generation = if has_generation {
            Some(take_varint(bytes)?)
        } else {
            None
        };
        Some(Self {
            session,
            generation,
            seq,
            below,
        })
    }
}
