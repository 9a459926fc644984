//! The frames of a log file. A frame is the unit that is written and flushed at once.
//!
//! Recovery must distinguish a write that a crash interrupted from damage to durable data. A frame is written only when
//! everything before it is on stable storage, so **the presence of a frame proves that all earlier frames were durable**. A
//! broken frame that another one follows is therefore damaged. A broken last frame is taken for a torn write, which was
//! never acknowledged. Any part of it may be missing, because the kernel writes pages in any order.
//!
//! Damage to the last frame would look like a torn write, so a log that has been idle for [`QUIET`] appends an empty frame
//! as proof. Only the frame that was flushed just before a crash has no such proof.
//!
//! The layout is `place u64 | previous u64 | length u32 | digest u32 | kind u32 | checksum u32 | records…`, little endian
//! and aligned to eight bytes. The checksum covers the fields before it and the file's salt. Each log defines what the
//! digest covers.

use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};

/// The length of a frame header in bytes.
pub const HEAD: usize = 32;
/// The idle time after which a log appends an empty frame as proof. It is long enough that a busy log never needs one.
pub const QUIET: Duration = Duration::from_millis(100);
const ALIGNMENT: u64 = 8;
const KIND_RECORDS: u32 = 1;
const KIND_SEAL: u32 = 2;

/// The header of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// The log position of this frame.
    pub place: u64,
    /// The log position of the previous frame.
    pub previous: u64,
    /// Whether a frame holds records or marks the end of its file.
    pub content: Content,
}

/// Whether a frame holds records or marks the end of its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content {
    /// Records follow the header. A frame that only proves its predecessor has none.
    Records {
        /// The total length of the records in bytes, without the frame header.
        length: u32,
        /// The checksum against which the records are verified.
        digest: u32,
    },
    /// The frame is empty, and the log continues in another file.
    Seal,
}

impl Head {
    /// Encodes the header, with a checksum that includes the file's `salt`.
    pub fn encode(&self, salt: u64) -> Bytes {
        let mut bytes = BytesMut::with_capacity(HEAD);
        bytes.put_u64_le(self.place);
        bytes.put_u64_le(self.previous);
        let (length, digest, kind) = match self.content {
            Content::Records { length, digest } => (length, digest, KIND_RECORDS),
            Content::Seal => (0, 0, KIND_SEAL),
        };
        bytes.put_u32_le(length);
        bytes.put_u32_le(digest);
        bytes.put_u32_le(kind);
        bytes.put_u32_le(checksum(&bytes, salt));
        bytes.freeze()
    }

    /// Decodes the header of the frame at position `place`. Returns `None` if there is no valid header.
    pub fn decode(mut bytes: &[u8], salt: u64, place: u64) -> Option<Self> {
        // The position is checked first, because it rules out nearly everything that is not a header.
        if *bytes.first_chunk()? != place.to_le_bytes() {
            return None;
        }
        let (covered, sum) = bytes.split_at_checked(HEAD - 4)?;
        if *sum.first_chunk()? != checksum(covered, salt).to_le_bytes() {
            return None;
        }
        bytes.advance(8);
        let previous = bytes.try_get_u64_le().ok()?;
        let length = bytes.try_get_u32_le().ok()?;
        let digest = bytes.try_get_u32_le().ok()?;
        let content = match bytes.try_get_u32_le().ok()? {
            KIND_RECORDS => Content::Records { length, digest },
            KIND_SEAL => Content::Seal,
            _ => return None,
        };
        Some(Self {
            place,
            previous,
            content,
        })
    }
}

fn checksum(covered: &[u8], salt: u64) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(&salt.to_le_bytes());
    hasher.update(covered);
    hasher.finalize()
}

/// Returns the first position at or after `end` at which a frame can begin.
pub const fn aligned(end: u64) -> u64 {
    end.next_multiple_of(ALIGNMENT)
}

/// Returns the position of the first frame header in `bytes`, which begin at position `place`.
pub fn find(bytes: &[u8], salt: u64, place: u64) -> Option<u64> {
    (aligned(place)..place + bytes.len() as u64)
        .step_by(ALIGNMENT as usize)
        .find(|at| Head::decode(&bytes[(at - place) as usize..], salt, *at).is_some())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HERE: Head = Head {
        place: 64,
        previous: 32,
        content: Content::Records {
            length: 5,
            digest: 7,
        },
    };

    #[test]
    fn a_frame_header_decodes_only_at_its_own_position() {
        let bytes = HERE.encode(9);
        assert_eq!(bytes.len(), HEAD);
        assert_eq!(Head::decode(&bytes, 9, 64), Some(HERE));
        assert_eq!(Head::decode(&bytes, 8, 64), None);
        assert_eq!(Head::decode(&bytes, 9, 72), None);
        for position in 0..HEAD {
            let mut bad = bytes.to_vec();
            bad[position] ^= 1;
            assert_eq!(Head::decode(&bad, 9, 64), None);
        }
    }

    #[test]
    fn a_frame_is_found_among_other_bytes() {
        let bytes = [&[7; 24][..], &HERE.encode(9), b"rest"].concat();
        assert_eq!(find(&bytes, 9, 40), Some(64));
        assert_eq!(find(&bytes, 8, 40), None);
        assert_eq!(find(&bytes[32..], 9, 72), None);
    }
}
