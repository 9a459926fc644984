//! Copilot's write-ahead log. [`kv::wal`] explains the group commit, and why a crash loses no acknowledged record.
//!
//! The log is one append-only file with a record for each vote, promise, acceptance, decision and view. When it has grown
//! too long, it is replaced by a file that begins with a checkpoint of the state (`compact.rs`). Installing a peer's
//! snapshot changes the state without any record, so nothing after it counts as durable until such a checkpoint is written.
//!
//! A write that finds the disk full is repeated. Nothing counts as durable meanwhile, so to the protocol this is a stalled disk.

mod compact;
mod convert;
mod file;
mod piece;
mod recovery;
#[cfg(test)]
mod tests;

use std::cell::{Cell, RefCell};
use std::io;
use std::ops::Deref;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::{Disk, Env};
pub use kv::wal::{Damage, DamageKind};
use kv::wal::{Sidecar, WalProgress};

use crate::config::Durability;
use crate::core::Record;
use crate::roster::Roster;
use compact::Compaction;
pub(crate) use compact::{Checkpoint, write_log};
pub(crate) use convert::convert;
use file::{LogFile, Position};
use piece::FramePart;
pub(crate) use recovery::Recovered;

const NAME: &str = "copilot.log";
/// The file that notes how far the log is durable.
const END: &str = "copilot.end";
/// The pause before a write to a full disk is repeated.
const FULL_DISK_PAUSE: Duration = Duration::from_millis(100);
/// How many bytes of small records share an allocation.
const ENCODING_BYTES: usize = 16 << 10;
/// How a member with a damaged log is replaced.
const REMEDY: &str = "start this one with `--replace` on an empty directory, while all others run";

/// A log sequence number. When the log is flushed up to it, everything appended before it is durable.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Lsn(u64);

/// The log file of one replica.
pub(crate) struct Wal {
    env: Env,
    /// This is `None` for an in-memory replica.
    current: RefCell<Option<Rc<LogFile>>>,
    /// The encoded records that wait for the next flush. A compaction shares them, so large ones are not copied again.
    queue: RefCell<Vec<Bytes>>,
    /// The buffer from which they are cut.
    encoded: RefCell<BytesMut>,
    /// The frame for which the disk had no space, and its end. It precedes the queue.
    refused: RefCell<Option<(Vec<Bytes>, Lsn)>>,
    progress: WalProgress<Lsn>,
    /// The position up to which records were flushed. After a snapshot was installed, this is ahead of what counts as
    /// durable.
    flushed_to: Cell<Lsn>,
    /// Whether the last frame needs a proof.
    needs_proof: Cell<bool>,
    compaction: Compaction,
}

/// Reads a log of any version, and changes nothing. `new` supplies what an old one does not tell. Also returns whether the log is
/// known to have been longer, as a copy that was made while its replica ran often is.
pub(crate) async fn read_log(disk: &Disk, new: &Roster) -> io::Result<(Recovered, bool)> {
    if let Some((recovered, lack)) = convert::read_old(disk, new).await? {
        return Ok((recovered, lack.is_some()));
    }
    let noted = Sidecar::<Position>::read(disk, END).await?;
    let found = recovery::read(disk).await?.ok_or_else(missing)?;
    let noted = noted.filter(|noted| noted.log == found.file.position().log);
    let is_cut_short = noted.is_some_and(|noted| found.check_reaches(noted).is_err());
    Ok((found.recovered, is_cut_short))
}

fn missing() -> DamageKind {
    DamageKind::Missing { file: NAME.into() }
}

/// Exposes the end and the durable position as methods of the log.
impl Deref for Wal {
    type Target = WalProgress<Lsn>;

    fn deref(&self) -> &WalProgress<Lsn> {
        &self.progress
    }
}

impl Wal {
    /// Opens the log file and reads it, ignoring a torn end. A compaction is due when the records after the checkpoint
    /// are larger than both the checkpoint and `log_bytes`.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. If the file is damaged, the error holds a [`Damage`].
    pub(crate) async fn open(
        env: &Env,
        durability: Durability,
        log_bytes: u64,
    ) -> io::Result<(Rc<Self>, Recovered)> {
        let (mut recovered, mut initial_length) = (Recovered::default(), 0);
        let (mut current, mut needs_proof) = (None, false);
        let mut noted_end = Sidecar::in_memory(env);
        if durability == Durability::Fsync {
            noted_end = Sidecar::open(env, END).await?;
            let noted = Some(noted_end.get()).filter(|noted| *noted != Position::default());
            let found = recovery::read(&env.disk()).await.and_then(|found| {
                if let Some(noted) = noted {
                    found.as_ref().ok_or_else(missing)?.check_reaches(noted)?;
                }
                Ok(found)
            });
            let file = match found.map_err(|error| Damage::explain(error, REMEDY))? {
                Some(found) => {
                    file::remove_unfinished(env).await?;
                    (recovered, initial_length) = (found.recovered, found.state_end);
                    if !found.is_proven {
                        match found.file.append(&[], "prove log").await {
                            // The flusher repeats it, as it does any other write.
                            Err(error) if file::is_disk_full(&error) => needs_proof = true,
                            result => result?,
                        }
                    }
                    found.file
                }
                None => {
                    let file = LogFile::begin(env, log_bytes, None).await?;
                    file::rename_into_place(env).await?;
                    file
                }
            };
            current = Some(Rc::new(file));
        }
        let wal = Rc::new(Self {
            env: env.clone(),
            current: RefCell::new(current),
            queue: RefCell::default(),
            encoded: RefCell::new(BytesMut::with_capacity(ENCODING_BYTES)),
            refused: RefCell::default(),
            progress: WalProgress::new(env, Lsn::default()),
            flushed_to: Cell::default(),
            needs_proof: Cell::new(needs_proof),
            compaction: Compaction::new(env, log_bytes, initial_length),
        });
        let (flusher, prover) = (Rc::clone(&wal), Rc::clone(&wal));
        env.spawn(async move {
            let has_work = || {
                !flusher.queue.borrow().is_empty()
                    || flusher.compaction.is_written()
                    || flusher.needs_proof.get()
                    || flusher.is_full()
            };
            flusher.flush_forever(has_work, || flusher.flush()).await;
        });
        env.spawn(async move {
            let prove = || {
                prover.needs_proof.set(true);
                prover.wake();
                prover.end()
            };
            prover.prove_forever(Lsn::default(), prove).await;
        });
        let noter = Rc::clone(&wal);
        env.spawn(async move {
            noter
                .note_end_forever(&noted_end, || noter.position())
                .await;
        });
        Ok((wal, recovered))
    }

    fn position(&self) -> Position {
        self.current
            .borrow()
            .as_ref()
            .map(|file| file.position())
            .unwrap_or_default()
    }

    /// Whether the log is stored on disk.
    pub(crate) fn is_persistent(&self) -> bool {
        self.current.borrow().is_some()
    }

    /// Whether the log waits for space on its disk.
    pub(crate) fn is_full(&self) -> bool {
        self.refused.borrow().is_some()
    }

    /// How many bytes of records wait for the current file, or for the file that replaces it if that is more.
    pub(crate) fn backlog(&self) -> u64 {
        let unflushed = self.end().0 - self.flushed_to.get().0;
        unflushed.max(self.compaction.backlog())
    }

    /// Queues records for the next flush.
    pub(crate) fn append(&self, records: &[Record]) {
        if !records.is_empty() {
            self.append_parts(records.iter().cloned().map(FramePart::Change));
        }
    }

    /// Queues a changed roster for the next flush.
    pub(crate) fn append_roster(&self, roster: &Roster) {
        self.append_parts([FramePart::Roster(roster.clone())]);
    }

    /// Writes a roster durably. Nothing may have been queued since the log was opened.
    pub(crate) async fn write_first_roster(&self, roster: &Roster) -> io::Result<()> {
        assert_eq!(self.end(), Lsn::default(), "a flush may be under way");
        let Some(file) = self.current.borrow().clone() else {
            return Ok(());
        };
        let mut bytes = BytesMut::new();
        piece::put(&FramePart::Roster(roster.clone()), &mut bytes);
        file.append(&[bytes.freeze()], "first roster").await
    }

    fn append_parts(&self, parts: impl IntoIterator<Item = FramePart>) {
        if !self.is_persistent() {
            return;
        }
        let mut encoded = self.encoded.borrow_mut();
        for part in parts {
            piece::put(&part, &mut encoded);
            let added = encoded.split().freeze();
            self.compaction.note(&added);
            self.set_end(Lsn(self.end().0 + added.len() as u64));
            self.queue.borrow_mut().push(added);
        }
        self.wake();
    }

    async fn flush(&self) -> io::Result<()> {
        // Voting makes it a pilot's turn to propose. Yielding lets its proposal share this flush.
        self.env.yield_now().await;
        self.compaction.keep_pace().await;
        if self.compaction.is_written() {
            return self.switch().await;
        }
        let Some(file) = self.current.borrow().clone() else {
            return Ok(());
        };
        let (bytes, end) = self.refused.borrow().clone().unwrap_or_else(|| {
            self.needs_proof.set(false);
            (self.queue.take(), self.end())
        });
        match file.append(&bytes, "log flush").await {
            Ok(()) => self.became_durable(end),
            Err(error) if file::is_disk_full(&error) => {
                self.refused.replace(Some((bytes, end)));
                self.env.timeout("full disk", FULL_DISK_PAUSE).await;
            }
            Err(error) => return Err(error),
        }
        self.compaction.schedule_if_due(file.end());
        Ok(())
    }

    fn became_durable(&self, end: Lsn) {
        self.refused.take();
        self.flushed_to.set(end);
        let is_gapless = self.compaction.is_gapless();
        let durable = self.durable();
        durable.set(if is_gapless { end } else { durable.get() });
    }
}
