//! Collects the records that are written and flushed together as one frame.

use std::io;

use bytes::Bytes;
use depfast::disk::frame::{Content, HEAD, Head};

/// A [frame](depfast::disk::frame) that is being filled.
pub struct FrameBuilder {
    place: u64,
    previous: u64,
    end: u64,
    digest: crc32fast::Hasher,
    /// The buffers to write. The first is an empty placeholder for the header.
    parts: Vec<Bytes>,
}

impl FrameBuilder {
    /// A frame without records, which follows the one at `previous`.
    pub fn new(place: u64, previous: u64) -> Self {
        Self {
            place,
            previous,
            end: place + HEAD as u64,
            digest: crc32fast::Hasher::new(),
            parts: vec![Bytes::new()],
        }
    }

    /// Adds a record, and returns its end position. The digest covers its first `covered` bytes.
    pub fn push(&mut self, record: Bytes, covered: usize) -> u64 {
        self.digest.update(&record[..covered]);
        self.end += record.len() as u64;
        self.parts.push(record);
        self.end
    }

    /// Returns the log position of the frame's header.
    pub const fn place(&self) -> u64 {
        self.place
    }

    /// Returns the log position after the frame's last record.
    pub const fn end(&self) -> u64 {
        self.end
    }

    /// The total length of the records in bytes, without the frame header.
    pub const fn length(&self) -> u64 {
        self.end - self.place - HEAD as u64
    }

    /// Returns the buffers to write at the frame's position, in a file with the given salt.
    ///
    /// # Errors
    ///
    /// Fails if the records are too long for one frame.
    pub fn into_parts(mut self, salt: u64) -> io::Result<Vec<Bytes>> {
        let head = Head {
            place: self.place,
            previous: self.previous,
            content: Content::Records {
                length: u32::try_from(self.length()).map_err(io::Error::other)?,
                digest: self.digest.finalize(),
            },
        };
        self.parts[0] = head.encode(salt);
        Ok(self.parts)
    }
}
