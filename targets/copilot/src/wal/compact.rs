//! How the log file is replaced by a shorter one.
//!
//! A checkpoint of the state is written to a new file. Meanwhile, changes still go to the old file and are also collected in
//! memory. They follow the checkpoint into the new file in their order, in the background while they are many. Then the next flush
//! appends the rest and renames the file over the old one. Nothing reads the new file before that, so any number of crashes leaves
//! one complete file with every acknowledged record.
//!
//! Under a heavy load, the log's flushes wait until the new file is well ahead of them. Otherwise the changes would pile up as fast
//! as they are written, and the new file would begin several times as long as the store.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;

use bytes::{Bytes, BytesMut};
use depfast::{Env, ValueEvent};
use kv::wal::Sidecar;

use super::file::{LogFile, is_disk_full, remove_unfinished, rename_into_place};
use super::piece::{self, FramePart};
use super::{END, Lsn, Wal};
use crate::core::Record;
use crate::roster::Roster;

/// The number of bytes written between flushes, which limits how long they can delay the log's own flushes.
const BYTES_PER_FLUSH: usize = 1 << 20;

/// The same for the changes that follow the checkpoint. It is more than the log flushes at once, so that they catch up with it.
const CHANGES_PER_FLUSH: usize = 8 << 20;

/// How many bytes the new file gets for each byte of the log, which keeps the changes to half of the checkpoint's size.
const HEAD_START: u64 = 3;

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
    /// The end of the log when the checkpoint was taken, and the changes since then that the new file lacks.
    since: RefCell<Option<(Lsn, VecDeque<Bytes>)>>,
    /// The size of all changes since then.
    since_bytes: Cell<u64>,
    /// How many bytes of the new file are written so far.
    state_bytes: ValueEvent<u64>,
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
            since_bytes: Cell::default(),
            state_bytes: ValueEvent::new(env, 0),
            written: RefCell::default(),
            gap: Cell::default(),
            done: Cell::default(),
        }
    }

    pub(super) fn note(&self, piece: &Bytes) {
        if let Some((_, since)) = &mut *self.since.borrow_mut() {
            since.push_back(piece.clone());
            self.since_bytes.update(|bytes| bytes + piece.len() as u64);
        }
    }

    /// By how many bytes the collected changes exceed the state that is written so far. A large store takes long to write even
    /// on a healthy disk, so only changes that outpace it count as a backlog.
    pub(super) fn backlog(&self) -> u64 {
        let since = self.since.borrow();
        let collected = since.as_ref().map_or(0, |_| self.since_bytes.get());
        collected.saturating_sub(self.state_bytes.get())
    }

    /// Waits until the new file is far enough ahead, is complete, or has been given up.
    pub(super) async fn keep_pace(&self) {
        let is_ahead = |written: &u64| {
            let changes = self.since_bytes.get().saturating_sub(self.log_bytes / 8);
            changes * HEAD_START <= *written || self.is_written() || self.since.borrow().is_none()
        };
        self.state_bytes.wait("new log ahead", is_ahead).await;
    }

    /// The size of the changes that the new file lacks.
    fn lacking_bytes(&self) -> usize {
        let since = self.since.borrow();
        since
            .iter()
            .flat_map(|(_, changes)| changes)
            .map(Bytes::len)
            .sum()
    }

    /// Takes the oldest of those changes, for one flush.
    fn take_changes(&self) -> Vec<Bytes> {
        let (mut since, mut bytes) = (self.since.borrow_mut(), 0);
        let next = || {
            let change = since
                .as_mut()?
                .1
                .pop_front_if(|_| bytes < CHANGES_PER_FLUSH)?;
            bytes += change.len();
            Some(change)
        };
        std::iter::from_fn(next).collect()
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
        compaction.since_bytes.set(0);
        compaction
            .since
            .replace(Some((self.end(), VecDeque::new())));
        let result = self.replace_file(state).await;
        compaction.since.replace(None);
        compaction.state_bytes.set(0);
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
        self.catch_up(&file).await?;
        // Wakes a flush that keeps pace.
        compaction.state_bytes.set(file.end());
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
        let file =
            LogFile::begin(&self.env, self.compaction.log_bytes, Some(self.position())).await?;
        let parts = parts(
            Some((state.head, state.store)),
            Some(state.roster),
            state.records,
        );
        append_parts(&file, parts, |end| self.compaction.state_bytes.set(end)).await?;
        Ok(file)
    }

    /// Writes the collected changes for as long as that reduces them, because nothing else is flushed while the switch writes the rest.
    async fn catch_up(&self, file: &LogFile) -> io::Result<()> {
        let (compaction, mut before) = (&self.compaction, usize::MAX);
        loop {
            let mut lacking = compaction.lacking_bytes();
            if lacking as u64 <= compaction.log_bytes / 16 || lacking >= before {
                return Ok(());
            }
            self.env.mark("changes written before a switch of files");
            before = lacking;
            while lacking > 0 {
                let changes = compaction.take_changes();
                lacking = lacking.saturating_sub(changes.iter().map(Bytes::len).sum());
                file.append(&changes, "write state").await?;
                compaction.state_bytes.set(file.end());
            }
        }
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
                file.append(&Vec::from(since), "last of the new log")
                    .await?;
            }
            file.append(&[], "last of the new log").await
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
        self.queue.borrow_mut().drain(..queued);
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

/// Creates a new log with this checkpoint's header and store, roster and records. It takes the place of any other only when it is
/// complete.
pub(crate) async fn write_log(
    env: &Env,
    log_bytes: u64,
    state: Option<(Bytes, kv::Snapshot)>,
    roster: Option<Roster>,
    records: Vec<Record>,
) -> io::Result<()> {
    let file = LogFile::begin(env, log_bytes, None).await?;
    append_parts(&file, parts(state, roster, records), |_| {}).await?;
    file.append(&[], "last of the new log").await?;
    rename_into_place(env).await?;
    // Otherwise a copy of this directory over an earlier one would leave that one's note beside this log.
    Sidecar::open_or_create(env, END, file.position()).await?;
    Ok(())
}

fn parts(
    state: Option<(Bytes, kv::Snapshot)>,
    roster: Option<Roster>,
    records: Vec<Record>,
) -> impl Iterator<Item = FramePart> {
    let state = state.into_iter().flat_map(|(head, store)| {
        std::iter::once(FramePart::Head(head)).chain(store.map(FramePart::Store))
    });
    state
        .chain(roster.map(FramePart::Roster))
        .chain(records.into_iter().map(FramePart::Change))
}

/// Writes parts in several flushes, and reports the file's length after each.
async fn append_parts(
    file: &LogFile,
    parts: impl Iterator<Item = FramePart>,
    written: impl Fn(u64),
) -> io::Result<()> {
    let mut pieces = parts.peekable();
    while pieces.peek().is_some() {
        let mut bytes = BytesMut::new();
        while bytes.len() < BYTES_PER_FLUSH
            && let Some(piece) = pieces.next()
        {
            piece::put(&piece, &mut bytes);
        }
        file.append(&[bytes.freeze()], "write state").await?;
        written(file.end());
    }
    Ok(())
}
