//! Reading a file of a log at the start of a replica.

use std::io;

use bytes::{Buf, Bytes, BytesMut};
use depfast::File;
use depfast::disk::frame::{Content, HEAD, Head, find};

/// How much of the file is read at a time.
const CHUNK: usize = 1 << 20;

/// A sequential reader of the frames in a file.
pub struct FrameReader {
    file: File,
    /// The log position of the file's first byte.
    start: u64,
    /// The buffered bytes that have not been skipped yet, and their log position.
    bytes: BytesMut,
    at: u64,
}

impl FrameReader {
    /// Creates a reader at the start of a file whose log position is `start`.
    pub fn new(file: File, start: u64) -> Self {
        Self {
            file,
            start,
            bytes: BytesMut::new(),
            at: start,
        }
    }

    /// The length of the file.
    pub const fn length(&self) -> u64 {
        self.file.length_when_opened()
    }

    /// Returns the file, so that it can be written to.
    pub fn into_file(self) -> File {
        self.file
    }

    /// Returns the next `count` bytes without consuming them, or fewer at the end of the file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read.
    pub async fn ahead(&mut self, count: usize) -> io::Result<&[u8]> {
        while self.bytes.len() < count {
            let offset = self.at - self.start + self.bytes.len() as u64;
            let chunk = self.file.read(offset, CHUNK).wait("read log").await?;
            if chunk.is_empty() {
                break;
            }
            self.bytes.extend_from_slice(&chunk);
        }
        Ok(&self.bytes[..count.min(self.bytes.len())])
    }

    /// Advances to a later position.
    async fn skip_to(&mut self, place: u64) -> io::Result<()> {
        while self.at < place && !self.ahead(1).await?.is_empty() {
            let step = usize::try_from(place - self.at).unwrap_or(usize::MAX);
            let step = step.min(self.bytes.len());
            self.bytes.advance(step);
            self.at += step as u64;
        }
        Ok(())
    }

    /// Returns the header of the frame at `place` and as much of its records as the file holds, or `None` if no frame
    /// begins there.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read.
    pub async fn frame(&mut self, salt: u64, place: u64) -> io::Result<Option<(Head, Bytes)>> {
        self.skip_to(place).await?;
        let Some(head) = Head::decode(self.ahead(HEAD).await?, salt, place) else {
            return Ok(None);
        };
        let length = match head.content {
            Content::Records { length, .. } => length as usize,
            Content::Seal => 0,
        };
        let frame = self.ahead(HEAD + length).await?;
        Ok(Some((head, Bytes::copy_from_slice(&frame[HEAD..]))))
    }

    /// Whether any frame follows the invalid one at `place`. If so, the invalid frame was once intact, because only the
    /// last frame can be torn.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read.
    pub async fn has_frame_after(&mut self, salt: u64, place: u64) -> io::Result<bool> {
        self.skip_to(place + HEAD as u64).await?;
        loop {
            let at = self.at;
            let rest = self.ahead(CHUNK).await?;
            if find(rest, salt, at).is_some() {
                return Ok(true);
            }
            // A header may straddle the end of the buffer.
            let Some(step) = rest.len().checked_sub(HEAD).filter(|step| *step > 0) else {
                return Ok(false);
            };
            self.skip_to(at + step as u64).await?;
        }
    }
}
