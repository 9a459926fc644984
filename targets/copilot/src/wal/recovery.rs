//! Reads the checkpoint and the records of the log file when a replica starts.

use std::io;

use bytes::Bytes;
use depfast::Disk;
use depfast::disk::frame::{Content, HEAD, aligned};
use kv::wal::{DamageKind, FIRST, FrameReader, read_checked};
use kv::{Restoring, Store};

use super::NAME;
use super::file::{HEADER, LogFile, LogOwner, OWNER, WalHeader, cut};
use super::piece::{self, FramePart};
use crate::core::Record;
use crate::roster::Roster;

/// No log is replaced more often than this. Earlier versions drew each salt at random, and those are almost never so close.
const MAX_COMPACTIONS: u64 = 1 << 32;

/// The checkpoint and the records that were read from a log file.
#[derive(Debug, Default)]
pub(crate) struct Recovered {
    /// The checkpoint's header and store, if the file was ever compacted.
    pub(crate) state: Option<(Bytes, Store)>,
    /// The changes after the checkpoint, in order.
    pub(crate) records: Vec<Record>,
    /// This is `None` for a new log, and for one of version 0.2.0 or earlier.
    pub(crate) roster: Option<Roster>,
    /// This is `None` for a new log, and for one of version 0.5.0 or earlier.
    pub(crate) owner: Option<LogOwner>,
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
    /// Refuses a file that ends before a [position](LogFile::position) that was once durable.
    pub(super) fn check_reaches(&self, (salt, end): (u64, u64)) -> Result<(), DamageKind> {
        let (own_salt, own_end) = self.file.position();
        match salt.wrapping_sub(own_salt) {
            0 if own_end < end => Err(changed(aligned(own_end))),
            1..=MAX_COMPACTIONS => Err(DamageKind::Outdated { file: NAME.into() }),
            _ => Ok(()),
        }
    }
}

/// Reads the log file, up to a torn end; `None` if there is no file.
pub(super) async fn read(disk: &Disk) -> io::Result<Option<ScannedFile>> {
    let file = match disk.open_existing(NAME).wait("open log").await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        opened => opened?,
    };
    let mut reader = FrameReader::new(file, 0);
    let length = reader.length();
    let header = WalHeader::decode(reader.ahead(HEADER).await?);
    let header = header.ok_or_else(|| DamageKind::Header { file: NAME.into() })?;
    header.check_length(length, FIRST)?;
    let owner = reader
        .ahead(FIRST as usize)
        .await?
        .get(OWNER..)
        .and_then(read_checked);
    let (mut reading, mut state_end) = (RecoveredParts::default(), 0);
    let (mut previous, mut end, mut is_proven) = (0, FIRST, true);
    while let Some(body) = next_body(&mut reader, header.salt, aligned(end), previous).await? {
        previous = aligned(end);
        end = previous + (HEAD + body.len()) as u64;
        is_proven = body.is_empty();
        if reading.add(previous, body)? {
            state_end = end;
        }
    }
    header.check_length(length, end)?;
    if reader.has_frame_after(header.salt, aligned(end)).await? {
        return Err(changed(aligned(end)).into());
    }
    Ok(Some(ScannedFile {
        recovered: reading.finish(owner)?,
        file: LogFile::resume(reader.into_file(), header, length, (previous, end)),
        state_end,
        is_proven,
    }))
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
    fn add(&mut self, offset: u64, mut body: Bytes) -> Result<bool, DamageKind> {
        let unreadable = || unreadable(offset);
        let mut has_state = false;
        while !body.is_empty() {
            match piece::take(&mut body).ok_or_else(unreadable)? {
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

    fn finish(self, owner: Option<LogOwner>) -> Result<Recovered, DamageKind> {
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
            owner,
        })
    }
}
