//! Reads the checkpoint and the records of the log file when a replica starts.

use std::io;

use bytes::Bytes;
use depfast::Disk;
use depfast::disk::frame::{Content, HEAD, aligned};
use kv::wal::{DamageKind, FIRST, FrameReader};
use kv::{Restoring, Store};

use super::file::{HEADER, LogFile, Position, WalHeader, cut};
use super::piece::{self, FramePart};
use super::{END, NAME};
use crate::core::Record;
use crate::roster::Roster;
use crate::wire::Wire;

/// The checkpoint and the records that were read from a log file.
#[derive(Debug, Default)]
pub(crate) struct Recovered {
    /// The checkpoint's header and store, if the file was ever compacted.
    pub(crate) state: Option<(Bytes, Store)>,
    /// The changes after the checkpoint, in order.
    pub(crate) records: Vec<Record>,
    /// This is `None` for a new log.
    pub(crate) roster: Option<Roster>,
}

impl Recovered {
    /// Whether the log has neither a checkpoint nor records.
    pub(crate) const fn is_blank(&self) -> bool {
        self.state.is_none() && self.records.is_empty()
    }
}

/// A file that was read.
pub(super) struct ScannedFile {
    pub(super) recovered: Recovered,
    pub(super) file: LogFile,
    /// The offset at which the checkpoint ends.
    pub(super) state_end: u64,
    /// Whether damage to the last frame would be noticed.
    pub(super) is_proven: bool,
}

impl ScannedFile {
    /// Refuses a file that ends before a position that was once durable, or that belongs to another log.
    pub(super) fn check_reaches(&self, noted: Position) -> Result<(), DamageKind> {
        let own = self.file.position();
        if own.log != noted.log {
            let (file, other) = (NAME.into(), END.into());
            Err(DamageKind::Foreign { file, other })
        } else if own.file < noted.file {
            Err(DamageKind::Outdated { file: NAME.into() })
        } else if own.file == noted.file && own.end < noted.end {
            Err(ends_at(own.end))
        } else {
            Ok(())
        }
    }
}

/// Opens the log file; `None` if there is none.
pub(super) async fn open(disk: &Disk) -> io::Result<Option<FrameReader>> {
    match disk.open_existing(NAME).wait("open log").await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        opened => Ok(Some(FrameReader::new(opened?, 0))),
    }
}

/// Reads the log file, up to a torn end; `None` if there is no file.
pub(super) async fn read(disk: &Disk) -> io::Result<Option<ScannedFile>> {
    let Some(mut reader) = open(disk).await? else {
        return Ok(None);
    };
    let header = WalHeader::decode(reader.ahead(HEADER).await?);
    let header = header.ok_or_else(|| DamageKind::Header { file: NAME.into() })?;
    scan(reader, header, FramePart::decode).await.map(Some)
}

/// Reads the frames of a file with this header.
pub(super) async fn scan(
    mut reader: FrameReader,
    header: WalHeader,
    decode: impl Fn(Bytes) -> Option<FramePart>,
) -> io::Result<ScannedFile> {
    let length = reader.length();
    header.check_length(length, FIRST)?;
    let (mut reading, mut state_end) = (RecoveredParts::default(), 0);
    let (mut previous, mut end, mut is_proven) = (0, FIRST, true);
    while let Some(body) = next_body(&mut reader, header.salt, aligned(end), previous).await? {
        previous = aligned(end);
        end = previous + (HEAD + body.len()) as u64;
        is_proven = body.is_empty();
        if reading.add(previous, body, &decode)? {
            state_end = end;
        }
    }
    header.check_length(length, end)?;
    if reader.has_frame_after(header.salt, aligned(end)).await? {
        return Err(ends_at(end).into());
    }
    Ok(ScannedFile {
        recovered: reading.finish()?,
        file: LogFile::resume(reader.into_file(), header, length, (previous, end)),
        state_end,
        is_proven,
    })
}

/// The damage of a file whose last frame ends too early.
pub(super) fn ends_at(end: u64) -> DamageKind {
    changed(aligned(end))
}

fn changed(offset: u64) -> DamageKind {
    let file = NAME.into();
    DamageKind::Changed { file, offset }
}

fn unreadable(offset: u64) -> DamageKind {
    let file = NAME.into();
    DamageKind::Unreadable { file, offset }
}

/// The body of the frame at `place`; `None` if there is none, or it is broken.
async fn next_body(
    reader: &mut FrameReader,
    salt: u64,
    place: u64,
    previous: u64,
) -> io::Result<Option<Bytes>> {
    let Some((head, body)) = reader.frame(salt, place).await? else {
        return Ok(None);
    };
    let Content::Records { length, digest } = head.content else {
        return Err(unreadable(place).into());
    };
    if head.previous != previous {
        return Err(changed(place).into());
    }
    if body.len() < length as usize {
        // The file had grown before the frame was written.
        let end = place + HEAD as u64 + u64::from(length);
        return Err(cut(reader.length(), end).into());
    }
    Ok((crc32fast::hash(&body) == digest).then_some(body))
}

#[derive(Debug, Default)]
struct RecoveredParts {
    head: Option<Bytes>,
    store: Restoring,
    roster: Option<Roster>,
    records: Vec<Record>,
}

impl RecoveredParts {
    /// Adds the body of the frame at `offset`. Returns whether it holds a part of the checkpoint.
    fn add(
        &mut self,
        offset: u64,
        mut body: Bytes,
        decode: &impl Fn(Bytes) -> Option<FramePart>,
    ) -> Result<bool, DamageKind> {
        let unreadable = || unreadable(offset);
        let mut has_state = false;
        while !body.is_empty() {
            match piece::take(&mut body, decode).ok_or_else(unreadable)? {
                FramePart::Change(record) => self.records.push(record),
                FramePart::Roster(roster) => self.roster = Some(roster),
                FramePart::Head(head) => {
                    has_state = true;
                    self.head = Some(head);
                }
                FramePart::Store(chunk) => {
                    has_state = true;
                    self.store.take(&chunk).map_err(|_bad| unreadable())?;
                }
            }
        }
        Ok(has_state)
    }

    fn finish(self) -> Result<Recovered, DamageKind> {
        // A file is renamed into place only when its checkpoint is complete.
        let unreadable = |_bad| unreadable(FIRST);
        let state = match self.head {
            Some(head) => Some((head, self.store.finish().map_err(unreadable)?)),
            None => None,
        };
        Ok(Recovered {
            state,
            records: self.records,
            roster: self.roster,
        })
    }
}
