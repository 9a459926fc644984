//! The file of the log: a header, then frames ([`depfast::disk::frame`]), one for each flush.
//!
//! The length of the file is a multiple of a fixed step. The file is extended durably before a frame is written that would
//! leave no room for the next frame's header. A truncated file is therefore always detected, either by its length or by a
//! frame header.
//!
//! The header's page also names the log's [owner](LogOwner), at a place that versions up to 0.5.0 do not read. The salt of a file
//! is that of the file which it has replaced plus one, so the salt in `copilot.end` shows whether the file is an earlier one.

use std::cell::Cell;
use std::io;

use bytes::{Buf, Bytes};
use depfast::disk::Flush;
use depfast::disk::frame::{HEAD, aligned};
use depfast::wire::fields;
use depfast::{Env, File};
use kv::wal::{
    DamageKind, FIRST, FrameBuilder, read_header, write_checked, write_header, zeros_ahead,
};

use super::NAME;
use crate::config::Config;
use crate::core::ReplicaId;

/// The name of a file that is to take the log's place.
const UNFINISHED: &str = "copilot.log.unfinished";
/// The length of the file header.
pub(super) const HEADER: usize = 28;
/// The offset of the owner. It has a sector of its own, so writing it cannot tear the header.
pub(super) const OWNER: usize = 512;
const MAGIC: &[u8; 8] = b"DFCOPLT\x01";
/// The minimum and the maximum step by which a file is extended.
const MIN_GROWTH_STEP: u64 = 64 << 10;
const MAX_GROWTH_STEP: u64 = 4 << 20;

/// The replica that has written a log, and its group. Under another ID or among other members, the log's votes would count twice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LogOwner {
    pub(crate) id: ReplicaId,
    pub(crate) members: Vec<ReplicaId>,
}

fields!(LogOwner: id, members);

impl LogOwner {
    pub(crate) fn of(config: &Config) -> Self {
        Self {
            id: config.id,
            members: config.members.keys().copied().collect(),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WalHeader {
    /// A value that enters the checksum of every frame header, so that client data cannot be mistaken for one.
    pub(super) salt: u64,
    /// The step by which the file is extended.
    pub(super) step: u64,
}

impl WalHeader {
    fn encode(self) -> Bytes {
        write_header(&[MAGIC, &self.salt.to_le_bytes(), &self.step.to_le_bytes()])
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut fields = read_header(bytes, HEADER, MAGIC)?;
        let salt = fields.try_get_u64_le().ok()?;
        let step = fields.try_get_u64_le().ok()?;
        (step > 0).then_some(Self { salt, step })
    }

    /// How long a file with frames up to `end` must be.
    fn length(self, end: u64) -> u64 {
        (aligned(end) + HEAD as u64).next_multiple_of(self.step)
    }

    /// Fails if the length `found` shows that a file with frames up to `end` was truncated.
    pub(super) fn check_length(self, found: u64, end: u64) -> Result<(), DamageKind> {
        let length = self.length(end).max(found.next_multiple_of(self.step));
        if found < length {
            return Err(cut(found, length));
        }
        Ok(())
    }
}

/// Returns the damage to report for a truncated file.
pub(super) fn cut(found: u64, length: u64) -> DamageKind {
    DamageKind::Cut {
        file: NAME.into(),
        found,
        length,
    }
}

/// A file that is written to.
pub(super) struct LogFile {
    file: File,
    header: WalHeader,
    length: Cell<u64>,
    /// The offset of the last frame, or zero if there is none.
    previous: Cell<u64>,
    /// The offset after the last frame.
    end: Cell<u64>,
    /// The offset up to which the file was written, with frames or zeros.
    initialized: Cell<u64>,
}

impl LogFile {
    /// Creates a file that will replace the log. It may be renamed as soon as this returns.
    pub(super) async fn begin(env: &Env, log_bytes: u64, salt: u64) -> io::Result<Self> {
        let disk = env.disk();
        remove_unfinished(env).await?;
        let file = disk.open(UNFINISHED).wait("begin log").await?;
        let header = WalHeader {
            salt,
            step: (log_bytes / 16).clamp(MIN_GROWTH_STEP, MAX_GROWTH_STEP),
        };
        let length = header.length(FIRST);
        file.truncate(length).wait("extend log").await?;
        file.write(0, vec![header.encode()], Flush::Data)
            .wait("begin log")
            .await?;
        Ok(Self::resume(file, header, length, (0, FIRST)))
    }

    /// Resumes writing to a file whose last frame spans from `previous` to `end`.
    pub(super) const fn resume(
        file: File,
        header: WalHeader,
        length: u64,
        (previous, end): (u64, u64),
    ) -> Self {
        Self {
            file,
            header,
            length: Cell::new(length),
            previous: Cell::new(previous),
            end: Cell::new(end),
            initialized: Cell::new(end),
        }
    }

    /// Names the owner durably.
    pub(super) async fn write_owner(&self, owner: &LogOwner) -> io::Result<()> {
        let bytes = write_checked(owner);
        if (OWNER + bytes.len()) as u64 > FIRST {
            return Err(io::Error::other("the group has too many members"));
        }
        let written = self.file.write(OWNER as u64, vec![bytes], Flush::Data);
        written.wait("write owner").await
    }

    /// Where the last frame ends.
    pub(super) const fn end(&self) -> u64 {
        self.end.get()
    }

    /// The salt, which identifies the file, and its durable end.
    pub(super) const fn position(&self) -> (u64, u64) {
        (self.header.salt, self.end())
    }

    /// Writes a frame durably. An empty frame proves that all earlier frames were durable.
    ///
    /// All earlier frames must be durable, so calls must not overlap. `label` names the wait.
    pub(super) async fn append(&self, body: Bytes, label: &'static str) -> io::Result<()> {
        let place = aligned(self.end.get());
        let mut frame = FrameBuilder::new(place, self.previous.get());
        let covered = body.len();
        let end = frame.push(body, covered);
        let length = self.header.length(end);
        if length > self.length.get() {
            self.file.truncate(length).wait("extend log").await?;
            self.length.set(length);
        }
        let mut parts = frame.into_parts(self.header.salt)?;
        if end > self.initialized.get() {
            let zeros = zeros_ahead(end - place, self.length.get() - end);
            self.initialized.set(end + zeros.len() as u64);
            parts.push(zeros);
        }
        self.file
            .write(place, parts, Flush::Data)
            .wait(label)
            .await?;
        self.previous.set(place);
        self.end.set(end);
        Ok(())
    }
}

/// Renames the new file over the log.
pub(super) async fn rename_into_place(env: &Env) -> io::Result<()> {
    let renamed = env.disk().rename(UNFINISHED, NAME);
    renamed.wait("new log").await
}

/// Removes a new file that was never renamed, to free its space.
pub(super) async fn remove_unfinished(env: &Env) -> io::Result<()> {
    env.disk().remove(UNFINISHED).wait("remove log").await
}

/// Whether a write failed for lack of space. No flush was tried then, so the write may be repeated.
pub(super) fn is_disk_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}
