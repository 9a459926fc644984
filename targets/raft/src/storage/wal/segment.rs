//! The files of the log: segments, numbered without gaps.

use bytes::{Buf, Bytes, BytesMut};
use depfast::File;
use depfast::disk::frame;
use depfast::wire::{Wire, fields};
use kv::wal;

/// The length of a segment's header.
pub(crate) const HEADER: usize = 40;
const MAGIC: &[u8; 8] = b"DFRAFT\x00\x02";

/// A log sequence number, which is a position in the log file. When the log is durable up to it, so is everything
/// appended before it.
///
/// Positions are never reused, even if a file is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Lsn(pub u64);

impl Lsn {
    pub(super) const fn new(segment: u64, offset: u64) -> Self {
        Self(segment << 32 | offset)
    }

    pub(crate) const fn segment(self) -> u64 {
        self.0 >> 32
    }

    pub(crate) const fn offset(self) -> u64 {
        self.0 & 0xffff_ffff
    }

    /// Returns the distance in bytes to `other`, unless that is earlier or in another segment.
    pub(in crate::storage) fn gap(self, other: Self) -> Option<u64> {
        let same = self.segment() == other.segment();
        other.0.checked_sub(self.0).filter(|_| same)
    }

    pub(super) const fn plus(self, bytes: usize) -> Self {
        Self(self.0 + bytes as u64)
    }

    /// Rounds up to the next position at which a frame can begin.
    pub(super) const fn aligned(self) -> Self {
        Self(frame::aligned(self.0))
    }
}

impl Wire for Lsn {
    fn put(&self, out: &mut BytesMut) {
        self.0.put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        Wire::take(from).map(Self)
    }
}

/// What a file beside the segments says about the log to which it belongs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogPlace {
    /// The random number that all segments of the log have in their headers. It is never zero.
    pub log: u64,
    /// How far the log was durable when the file was written.
    pub durable: Lsn,
}

fields!(LogPlace: log, durable);

/// A segment that is written to.
pub(crate) struct Segment {
    pub(crate) number: u64,
    pub(crate) file: File,
    pub(crate) salt: u64,
    /// The offset up to which the file has been written before. Writes beyond it change file system metadata, which
    /// makes a flush slower.
    pub(super) initialized: u64,
    pub(crate) last: LastFrame,
}

/// The last frame that was written to the log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LastFrame {
    /// The position of the frame, or zero if there is none.
    pub(crate) place: Lsn,
    /// The end of the frame, or the position for the first frame if there is none.
    pub(crate) end: Lsn,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct SegmentHeader {
    /// The [number of the log](LogPlace::log).
    pub(crate) log: u64,
    /// A value that enters all frame checksums, so that neither the old contents of a reused file nor client data can
    /// be mistaken for a frame.
    pub(crate) salt: u64,
    /// The minimum length of the file in bytes.
    pub(crate) length: u64,
}

/// The name of a segment's file.
pub(crate) fn name(number: u64) -> String {
    format!("{number:010}.log")
}

/// The number of the segment whose file has this name.
pub(crate) fn number(file: &str) -> Option<u64> {
    let number = file.strip_suffix(".log")?.parse().ok()?;
    (number > 0 && name(number) == file).then_some(number)
}

pub(crate) fn write_header(number: u64, header: SegmentHeader) -> Bytes {
    // The offset in a log position has 32 bits.
    let length = u32::try_from(header.length).unwrap_or(u32::MAX);
    wal::write_header(&[
        MAGIC,
        &number.to_le_bytes(),
        &header.salt.to_le_bytes(),
        &length.to_le_bytes(),
        &header.log.to_le_bytes(),
    ])
}

/// Decodes the header of segment `expected`. Returns `None` if `bytes` do not begin with it.
pub(crate) fn read_header(bytes: &[u8], expected: u64) -> Option<SegmentHeader> {
    let mut fields = wal::read_header(bytes, HEADER, MAGIC)?;
    let number = fields.try_get_u64_le().ok()?;
    let salt = fields.try_get_u64_le().ok()?;
    let length = fields.try_get_u32_le().ok()?.into();
    let log = fields.try_get_u64_le().ok()?;
    (number == expected).then_some(SegmentHeader { log, salt, length })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_header_is_valid_only_for_its_own_segment() {
        let header = SegmentHeader {
            log: 45,
            salt: 123,
            length: 16 << 20,
        };
        let good = write_header(7, header);
        assert_eq!(good.len(), HEADER);
        assert_eq!(read_header(&good, 7), Some(header));
        assert_eq!(read_header(&good, 8), None);
    }

    #[test]
    fn segment_names_match_their_numbers() {
        assert_eq!(number(&name(12)), Some(12));
        for other in ["12.log", "0000000000.log", "snapshot", "000000001x.log"] {
            assert_eq!(number(other), None, "{other}");
        }
    }
}
