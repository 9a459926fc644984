//! The file of the log: a header, then frames ([`depfast::disk::frame`]), one for each flush.
//!
//! The length of the file is a multiple of a fixed step. The file is extended durably before a frame is written that would
//! leave no room for the next frame's header. A truncated file is therefore always detected, either by its length or by a
//! frame header.
//!
//! The header names the log, which keeps its ID through all compactions. The salt of a file is that of the file which it has
//! replaced plus one. So `copilot.end` shows whether the file is an earlier one, or belongs to another log.

use std::cell::Cell;
use std::io;

use bytes::{Buf, Bytes};
use depfast::disk::Flush;
use depfast::disk::frame::{HEAD, aligned};
use depfast::wire::fields;
use depfast::{Env, File};
use kv::wal::{DamageKind, FIRST, FrameBuilder, read_header, write_header, zeros_ahead};

use super::NAME;

/// The name of a file that is to take the log's place.
const UNFINISHED: &str = "copilot.log.unfinished";
/// The length of the file header.
pub(super) const HEADER: usize = 36;
const MAGIC: &[u8; 8] = b"DFCOPLT\x02";
/// The minimum and the maximum step by which a file is extended.
const MIN_GROWTH_STEP: u64 = 64 << 10;
const MAX_GROWTH_STEP: u64 = 4 << 20;

/// How far a log is durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) log: u64,
    /// How many files have been replaced.
    pub(super) file: u64,
    pub(super) end: u64,
}

fields!(Position: log, file, end);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct WalHeader {
    /// A value that enters the checksum of every frame header, so that client data cannot be mistaken for one.
    pub(super) salt: u64,
    /// The step by which the file is extended.
    pub(super) step: u64,
    /// The ID of the log, which is the salt of its first file.
    pub(super) log: u64,
}

impl WalHeader {
    fn encode(self) -> Bytes {
        let [salt, step, log] = [self.salt, self.step, self.log].map(u64::to_le_bytes);
        write_header(&[MAGIC, &salt, &step, &log])
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let mut fields = read_header(bytes, HEADER, MAGIC)?;
        let salt = fields.try_get_u64_le().ok()?;
        let step = fields.try_get_u64_le().ok()?;
        let log = fields.try_get_u64_le().ok()?;
        (step > 0).then_some(Self { salt, step, log })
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
    /// Creates a file that will replace the log. It may be renamed as soon as this returns. Without a `predecessor`, it begins a
    /// new log.
    pub(super) async fn begin(
        env: &Env,
        log_bytes: u64,
        predecessor: Option<Position>,
    ) -> io::Result<Self> {
        let (log, number) =
            predecessor.map_or_else(|| (env.random_u64(), 0), |old| (old.log, old.file + 1));
        let disk = env.disk();
        remove_unfinished(env).await?;
        let file = disk.open(UNFINISHED).wait("begin log").await?;
        let header = WalHeader {
            salt: log.wrapping_add(number),
            log,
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

    /// Where the last frame ends.
    pub(super) const fn end(&self) -> u64 {
        self.end.get()
    }

    /// Returns its durable end.
    pub(super) const fn position(&self) -> Position {
        Position {
            log: self.header.log,
            file: self.header.salt.wrapping_sub(self.header.log),
            end: self.end(),
        }
    }

    /// Writes a frame durably. An empty frame proves that all earlier frames were durable.
    ///
    /// All earlier frames must be durable, so calls must not overlap. `label` names the wait.
    pub(super) async fn append(&self, body: &[Bytes], label: &'static str) -> io::Result<()> {
        let place = aligned(self.end.get());
        let mut frame = FrameBuilder::new(place, self.previous.get());
        for part in body {
            frame.push(part.clone(), part.len());
        }
        let end = frame.end();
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
