//! The parts of the write-ahead log that Raft and Copilot share.
//!
//! # The problem
//!
//! A replica must remember every vote and entry that it has acknowledged, even after a power failure. A flush per record
//! would be too slow. And a restarted replica must distinguish a write that the crash interrupted, which it can ignore, from
//! damage to acknowledged data, which it must not ignore.
//!
//! # The algorithm
//!
//! An append only queues a record. One coroutine writes the queued records as a [frame](depfast::disk::frame), flushes it,
//! and advances [`WalProgress::durable`]. Records that arrive meanwhile form the next frame (group commit). Recovery reads
//! frames up to the first invalid one, and then searches the rest of the file for a later frame. Each protocol defines its
//! own records and files, and decides when a file can be removed.
//!
//! # Why this is safe
//!
//! - A replica acknowledges a record only after the durable position has passed it.
//! - Only one frame is written at a time, so a crash can tear only the last frame, which was not acknowledged.
//! - A later frame proves that an invalid frame was once durable. The replica then reports [`Damage`] and does not start. An
//!   idle log appends an empty frame to provide this proof for its last records.
//! - Damage to the end of a file can erase that frame together with the records, and so can an earlier copy of the file. A log
//!   therefore also notes its durable end in a [`Sidecar`], up to ten times a second, and is damaged if it ends earlier. A crash
//!   cannot cause that, because the end was durable before it was noted. To notice the loss of the very last records too would
//!   take a second flush before every answer.
//! - A failed flush stops the replica. The kernel may have dropped the data, so a successful retry would prove nothing.
//!
//! # Modules
//!
//! | module | what it holds |
//! |---|---|
//! | `progress` | how far a log is durable; the loops that flush it and prove its end |
//! | `frame` | records that are written at once |
//! | `reader` | reading a file at the start of a replica |
//! | `sidecar` | a small value beside the log, which shows when data is lost |
//! | `damage` | why a log is refused |

mod damage;
mod frame;
mod progress;
mod reader;
mod sidecar;

use bytes::Bytes;
use depfast::wire::Wire;

pub use damage::{Damage, DamageKind};
pub use frame::FrameBuilder;
pub use progress::WalProgress;
pub use reader::FrameReader;
pub use sidecar::Sidecar;

/// The offset of a file's first frame. No frame shares a page with the header, so a torn one cannot damage it.
pub const FIRST: u64 = 4096;

/// How many bytes may wait for a replica's own disk by default, before the replica stops taking new entries.
pub const DISK_BACKLOG: u64 = 128 << 20;

/// Encodes a file header, which consists of a magic number, the file's metadata and a checksum of both.
pub fn write_header(parts: &[&[u8]]) -> Bytes {
    let mut header = parts.concat();
    let checksum = crc32fast::hash(&header);
    header.extend_from_slice(&checksum.to_le_bytes());
    header.into()
}

/// Returns the metadata of a header of `length` bytes, or `None` if the checksum or the magic number is wrong.
pub fn read_header<'a>(bytes: &'a [u8], length: usize, magic: &[u8; 8]) -> Option<&'a [u8]> {
    let (covered, checksum) = bytes.get(..length)?.split_last_chunk()?;
    let is_whole = crc32fast::hash(covered) == u32::from_le_bytes(*checksum);
    covered.strip_prefix(magic).filter(|_| is_whole)
}

/// Encodes a value with a checksum after it.
pub fn write_checked(value: &impl Wire) -> Bytes {
    write_header(&[&value.encode()])
}

/// Decodes the value with which `bytes` begin. Returns `None` if its checksum is wrong.
pub fn read_checked<T: Wire>(bytes: &[u8]) -> Option<T> {
    let mut rest = Bytes::copy_from_slice(bytes);
    let decoded = Wire::take(&mut rest)?;
    let checksum = crc32fast::hash(&bytes[..bytes.len() - rest.len()]);
    (u32::take(&mut rest)? == checksum).then_some(decoded)
}

/// Returns the zeros to write after a frame of `length` bytes that extends into unwritten space, with `room` bytes left
/// in the file. The next flushes then change no file metadata, which halves their duration. Long frames get no zeros,
/// because everything would just be written twice.
pub fn zeros_ahead(length: u64, room: u64) -> Bytes {
    static ZEROS: [u8; 128 << 10] = [0; 128 << 10];
    if length > ZEROS.len() as u64 / 4 {
        return Bytes::new();
    }
    Bytes::from_static(&ZEROS[..room.min(ZEROS.len() as u64) as usize])
}
