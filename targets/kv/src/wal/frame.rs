//! Records that are written at once.

use std::io;

use bytes::Bytes;
use depfast::disk::frame::{Content, HEAD, Head};

/// A [frame](depfast::disk::frame) that is being filled.
pub struct FrameBuilder {
    place: u64,
    previous: u64,
    end: u64,
    digest: crc32fast::Hasher,
    /// What is written; the head, which comes first, is still empty.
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

    /// Adds a record, and says where it ends. The digest covers its first `covered` bytes.
    pub fn push(&mut self, record: Bytes, covered: usize) -> u64 {
        self.digest.update(&record[..covered]);
        self.end += record.len() as u64;
        self.parts.push(record);
        self.end
    }

    /// Where it begins.
    pub const fn place(&self) -> u64 {
        self.place
    }

    /// Where it ends.
    pub const fn end(&self) -> u64 {
        self.end
    }

    /// How many bytes the records take.
    pub const fn length(&self) -> u64 {
        self.end - self.place - HEAD as u64
    }

    /// What is to be written at its place, into a file with that salt.
    ///
    /// # Errors
    ///
    /// It is too long.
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
