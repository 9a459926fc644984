//! How the log file is replaced by a shorter one.
//!
//! A checkpoint of the state is written to a new file. Meanwhile, changes still go to the old file and are also collected in
//! memory. When the checkpoint is complete, the next flush appends the collected changes to the new file and renames it over
//! the old one. A crash at any time therefore leaves one complete file with every acknowledged record.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;

use bytes::{Buf, Bytes, BytesMut};
use depfast::{Env, ValueEvent};

use super::file::{LogFile, LogOwner, is_disk_full, remove_unfinished, rename_into_place};
use super::piece::{self, FramePart};
use super::{Lsn, Wal};
use crate::core::Record;
use crate::roster::Roster;

/// The number of bytes written between flushes, which limits how long they can delay the log's own flushes.
const BYTES_PER_FLUSH: usize = 1 << 20;

/// The state of a replica at one moment.
pub(crate) struct Checkpoint {
    /// The encoded state, without the store and the undecided entries.
    pub(crate) head: Bytes,
    pub(crate) store: kv::Snapshot,
    pub(crate) roster: Roster,
    /// The records that rebuild the entries which are not executed yet.
    pub(crate) records: Vec<Record>,
}

/// A replacement of the log file, under way or due.
pub(super) struct Compaction {
    log_bytes: u64,
    /// The length of the file when it became the log.
    initial_length: Cell<u64>,
    due: ValueEvent<bool>,
    /// The end of the log when the checkpoint was taken, and the changes since then.
    since: RefCell<Option<(Lsn, BytesMut)>>,
    /// How many bytes of the checkpoint are written so far.
    state_bytes: Cell<u64>,
    /// The new file, once its checkpoint is complete.
    written: RefCell<Option<Rc<LogFile>>>,
    /// The position at which the state changed without records. Only a new file can make that change and later ones
    /// durable.
    gap: Cell<Option<Lsn>>,
    done: Cell<u64>,
}

impl Compaction {
    pub(super) fn new(env: &Env, log_bytes: u64, initial_length: u64) -> Self {
        Self {
            log_bytes,
            initial_length: Cell::new(initial_length),
            due: ValueEvent::new(env, false),
            since: RefCell::default(),
            state_bytes: Cell::default(),
            written: RefCell::default(),
            gap: Cell::default(),
            done: Cell::default(),
        }
    }

    pub(super) fn note(&self, pieces: &[u8]) {
        if let Some((_, since)) = &mut *self.since.borrow_mut() {
            since.extend_from_slice(pieces);
        }
    }

    /// By how many bytes the collected changes exceed the state that is written so far. A large store takes long to write even
    /// on a healthy disk, so only changes that outpace it count as a backlog.
    pub(super) fn backlog(&self) -> u64 {
        let since = self.since.borrow();
        let collected = since.as_ref().map_or(0, |(_, bytes)| bytes.len() as u64);
        collected.saturating_sub(self.state_bytes.get())
    }

    pub(super) fn is_written(&self) -> bool {
        self.written.borrow().is_some()
    }

    /// Whether replaying the log file reproduces the current state.
    pub(super) const fn is_gapless(&self) -> bool {
        self.gap.get().is_none()
    }

    /// Schedules a compaction if the file has grown enough.
    pub(super) fn schedule_if_due(&self, length: u64) {
        let grown = length - self.initial_length.get();
        if grown > self.log_bytes.max(self.initial_length.get()) && !self.due.get() {
            self.due.set(true);
        }
    }
}

impl Wal {
    /// Suspends the coroutine until the log file should be replaced.
    pub(crate) async fn compaction_due(&self) {
        self.compaction.due.wait("long log", |due| *due).await;
    }

    /// Records that the state has changed without log records. Nothing further counts as durable until a checkpoint of
    /// this or a later state is.
    pub(crate) fn state_replaced(&self) {
        if !self.is_persistent() {
            return;
        }
        let gap = Lsn(self.end().0 + 1);
        self.set_end(gap);
        self.compaction.gap.set(Some(gap));
        self.compaction.due.set(true);
    }

    /// Replaces the log file by one that begins with `state`, which must be the current state.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, which leaves the old file in place.
    pub(crate) async fn compact(&self, state: Checkpoint) -> io::Result<()> {
        let compaction = &self.compaction;
        compaction.state_bytes.set(0);
        compaction
            .since
            .replace(Some((self.end(), BytesMut::new())));
        let result = self.replace_file(state).await;
        compaction.since.replace(None);
        // A compaction that became due in the meantime was for the old file. The next flush checks the length again.
        compaction.due.set(!compaction.is_gapless());
        if result.is_err() {
            remove_unfinished(&self.env).await?;
        }
        result
    }

    async fn replace_file(&self, state: Checkpoint) -> io::Result<()> {
        let (compaction, before) = (&self.compaction, self.compactions());
        let file = self.write_state(state).await?;
        compaction.written.replace(Some(Rc::new(file)));
        self.wake();
        let is_over = |_: &Lsn| !compaction.is_written();
        self.durable().wait("new log", is_over).await;
        if self.compactions() == before {
            return Err(io::ErrorKind::StorageFull.into());
        }
        Ok(())
    }

    /// How often the log file was replaced.
    pub(crate) const fn compactions(&self) -> u64 {
        self.compaction.done.get()
    }

    async fn write_state(&self, state: Checkpoint) -> io::Result<LogFile> {
        let (salt, owner) = (
            self.position().0.wrapping_add(1),
            self.owner.borrow().clone(),
        );
        let file = LogFile::begin(&self.env, self.compaction.log_bytes, salt).await?;
        if let Some(owner) = owner {
            file.write_owner(&owner).await?;
        }
        append_state(&file, state, &self.compaction.state_bytes).await?;
        Ok(file)
    }

    /// Switches to the new file, or abandons it if there is no space for the collected changes.
    pub(super) async fn switch(&self) -> io::Result<()> {
        let compaction = &self.compaction;
        let Some(file) = compaction.written.borrow().clone() else {
            return Ok(());
        };
        let Some((moment, since)) = compaction.since.take() else {
            return Ok(());
        };
        let (queued, end) = (self.queue.borrow().len(), self.end());
        let complete = async {
            if !since.is_empty() {
                file.append(since.freeze(), "last of the new log").await?;
            }
            file.append(Bytes::new(), "last of the new log").await
        };
        match complete.await {
            Err(error) if is_disk_full(&error) => {
                compaction.written.replace(None);
                // Wakes `replace_file`.
                self.durable().set(self.durable().get());
                return Ok(());
            }
            result => result?,
        }
        self.queue.borrow_mut().advance(queued);
        rename_into_place(&self.env).await?;
        compaction.initial_length.set(file.end());
        self.current.replace(Some(file));
        if compaction.gap.get().is_some_and(|gap| gap <= moment) {
            compaction.gap.set(None);
        }
        compaction.written.replace(None);
        compaction.done.set(compaction.done.get() + 1);
        self.became_durable(end);
        Ok(())
    }
}

/// Creates a log that begins with `state`.
pub(crate) async fn write_first_log(
    env: &Env,
    log_bytes: u64,
    owner: &LogOwner,
    state: Checkpoint,
) -> io::Result<()> {
    let file = LogFile::begin(env, log_bytes, env.random_u64()).await?;
    file.write_owner(owner).await?;
    append_state(&file, state, &Cell::default()).await?;
    file.append(Bytes::new(), "last of the new log").await?;
    rename_into_place(env).await
}

/// Writes a checkpoint in several flushes, and keeps the file's length in `written`.
async fn append_state(file: &LogFile, state: Checkpoint, written: &Cell<u64>) -> io::Result<()> {
    let changes = state.records.into_iter().map(FramePart::Change);
    let mut pieces = std::iter::once(FramePart::Head(state.head))
        .chain(state.store.map(FramePart::Store))
        .chain([FramePart::Roster(state.roster)])
        .chain(changes)
        .peekable();
    while pieces.peek().is_some() {
        let mut bytes = BytesMut::new();
        while bytes.len() < BYTES_PER_FLUSH
            && let Some(piece) = pieces.next()
        {
            piece::put(&piece, &mut bytes);
        }
        file.append(bytes.freeze(), "write state").await?;
        written.set(file.end());
    }
    Ok(())
}
