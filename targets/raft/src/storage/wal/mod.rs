//! Raft's write-ahead log. [`kv::wal`] explains the group commit, and why a crash loses no acknowledged record.
//!
//! Old entries must be removed without rewriting newer ones, so the log is split into numbered files called segments. A
//! segment is removed or reused once a snapshot covers its entries. That loses no vote, because each new segment begins with
//! a [`Summary`] of the earlier ones. Frames in a reused file cannot be mistaken for new ones, because each frame contains its
//! position in the log, and positions are never reused.
//!
//! | module | what it holds |
//! |---|---|
//! | `segment` | the files: names, headers, positions |
//! | `files` | the list of segments, and their reuse |
//! | `flush` | from the queue to stable storage |
//! | `maintenance` | the next segment, made ahead of time or recycled; a full disk |
//! | `read` | reading back what is no longer in memory |
//! | `recovery` | reading everything at the start |

mod files;
mod flush;
mod maintenance;
mod read;
pub(crate) mod recovery;
pub(crate) mod segment;

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;
use std::ops::Deref;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use depfast::disk::frame::HEAD;
use depfast::{Env, Instant, ValueEvent};
use kv::wal::{FIRST, FrameBuilder, Sidecar, WalProgress};

pub use read::{Extent, Piece};
pub use segment::{LogPlace, Lsn};

use super::batch::Batch;
use super::explain;
use super::log::Log;
use super::record::{HardState, LogStart, PREFIX, Summary};
use super::recovered::{LogContinuation, Recovered};
use super::snapshot::{SnapshotMeta, SnapshotReader};
use crate::config::Durability;
use crate::types::LogIndex;
use files::Files;
use recovery::{END, Evidence, recover};
use segment::{LastFrame, read_header};

/// A reasonable [`WalOptions::segment_bytes`]: new segments are rarely needed, and two of them fit on a small disk.
pub const SEGMENT_BYTES: u64 = 16 << 20;

/// The durability and the size limits of a write-ahead log.
#[derive(Clone, Copy, Debug)]
pub struct WalOptions {
    /// Whether the log is written to disk.
    pub durability: Durability,
    /// How many bytes of entries are to stay in memory.
    pub log_memory: usize,
    /// The size of a segment. A larger batch gets a larger segment.
    pub segment_bytes: u64,
}

/// Whether the log can grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskSpace {
    /// The disk has room, so new entries are accepted.
    Enough,
    /// The disk is full. The rest of the current segment is reserved for the term, the vote and the writes in flight,
    /// so no new writes should be accepted. The state returns to [`Enough`](Self::Enough) when another segment fits.
    Full,
}

/// The log of one replica, on disk.
///
/// A full disk is not a [failure](WalProgress::failure): the log goes on when there is space.
pub struct Wal {
    env: Env,
    /// This is `None` for an in-memory replica.
    files: Option<Files>,
    /// The frames to be written. New records are added to the last one.
    queue: RefCell<VecDeque<FrameBuilder>>,
    /// The length of the frame that is being written.
    flushing: Cell<u64>,
    /// When the latest flush began, and how long the latest finished one took.
    flush_began: Cell<Instant>,
    flush_took: Cell<Duration>,
    /// The last frame, written or not.
    last_frame: Cell<Lsn>,
    summary: RefCell<Summary>,
    progress: WalProgress<Lsn>,
    durable_bytes: Cell<u64>,
    space: ValueEvent<DiskSpace>,
}

/// Exposes the end and the durable position as methods of the log.
impl Deref for Wal {
    type Target = WalProgress<Lsn>;

    fn deref(&self) -> &WalProgress<Lsn> {
        &self.progress
    }
}

impl Wal {
    /// Opens and replays the log, and aligns it with the snapshot. A torn write at its end is ignored.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. If the log is damaged, the error holds a [`Damage`](super::Damage).
    pub async fn open(
        env: &Env,
        options: &WalOptions,
        snapshot: Option<&SnapshotReader>,
    ) -> io::Result<(Rc<Self>, Recovered)> {
        let mut recovered = Recovered::default();
        let (mut files, mut active) = (None, None);
        let (mut last, mut proven) = (LastFrame::default(), Lsn::default());
        let mut noted_end = Sidecar::in_memory(env);
        if options.durability == Durability::Fsync {
            noted_end = Sidecar::open(env, END).await?;
            let evidence = Evidence::of(snapshot, noted_end.get()).await;
            let evidence = evidence.map_err(explain)?;
            let found = recover(&env.disk(), options.log_memory, &evidence, read_header).await;
            let found = found.map_err(explain)?;
            recovered = found.recovered;
            for file in found.unused {
                env.disk().remove(&file).wait("remove segment").await?;
            }
            let log = found.log.unwrap_or_else(|| env.random_u64() | 1);
            let (opened, segment) =
                Files::open(env, log, options.segment_bytes, found.segments).await?;
            last = segment.last;
            if found.is_proven {
                proven = last.end;
            }
            (files, active) = (Some(opened), Some(segment));
        }
        let snapshot = snapshot.map_or_else(LogStart::default, |reader| reader.meta().log_start());
        let logged_last = recovered.log.last();
        let continued = recovered.continue_from(snapshot);
        let continued = continued.map_err(|damage| explain(damage.into()))?;
        let wal = Rc::new(Self {
            env: env.clone(),
            files,
            queue: RefCell::default(),
            flushing: Cell::default(),
            flush_began: Cell::default(),
            flush_took: Cell::default(),
            last_frame: Cell::new(last.place),
            summary: RefCell::new(Summary {
                hard_state: recovered.hard_state,
                last: logged_last,
                manifest: recovered.manifest.clone(),
            }),
            progress: WalProgress::new(env, last.end),
            durable_bytes: Cell::new(recovered.log.bytes()),
            space: ValueEvent::new(env, DiskSpace::Enough),
        });
        if continued == LogContinuation::Reset {
            let end = wal.restart_at(snapshot);
            recovered.log.settle(end);
        }
        wal.release(&recovered.log);
        if let Some(mut active) = active {
            let (flusher, maintainer, prover) = (Rc::clone(&wal), Rc::clone(&wal), Rc::clone(&wal));
            env.spawn(async move {
                let has_work = || !flusher.queue.borrow().is_empty();
                let flush = async || flusher.flush(&mut active).await;
                flusher.flush_forever(has_work, flush).await;
            });
            env.spawn(async move { maintainer.maintain_forever().await });
            env.spawn(async move { prover.prove_forever(proven, || prover.prove()).await });
            let noter = Rc::clone(&wal);
            env.spawn(async move {
                noter.note_end_forever(&noted_end, || noter.place()).await;
            });
        }
        Ok((wal, recovered))
    }

    /// Names this log and its durable end, for a file that is written now.
    pub fn place(&self) -> LogPlace {
        LogPlace {
            log: self.files.as_ref().map_or(0, |files| files.log),
            durable: self.durable().get(),
        }
    }

    /// Appends a batch; it is durable when [`durable`](WalProgress::durable) reaches the returned position.
    pub fn append(&self, batch: &Batch) -> Lsn {
        let end = self.put(batch.bytes().clone());
        self.summary.borrow_mut().last = batch.last();
        end
    }

    /// Appends the term and the vote; they are durable when [`durable`](WalProgress::durable) reaches the returned
    /// position.
    pub fn append_hard_state(&self, state: &HardState) -> Lsn {
        self.summary.borrow_mut().hard_state = *state;
        self.put(state.encode())
    }

    /// Appends the manifest, unless the log has it already or is kept in memory.
    pub fn set_manifest(&self, manifest: Bytes) {
        if self.is_persistent() && self.summary.borrow().manifest != manifest {
            self.summary.borrow_mut().manifest = manifest;
            let record = self.summary.borrow().encode();
            self.put(record);
        }
    }

    /// Forgets the entries up to `index`, which a [finished](super::SnapshotWriter::finish) snapshot covers; entries
    /// after it stay. Obsolete segments are removed or reused in the background.
    pub fn compact(&self, log: &mut Log, index: LogIndex) {
        log.compact(index);
        self.release(log);
    }

    /// Aligns the log with a received snapshot, which must be [finished](super::SnapshotWriter::finish). If the log holds
    /// the snapshot's last entry, the entries after it are kept. Otherwise the log is emptied.
    ///
    /// Returns the position that [`durable`](WalProgress::durable) must reach before anything is answered.
    pub fn install(&self, log: &mut Log, snapshot: &SnapshotMeta) -> Lsn {
        if log.term_at(snapshot.index) == Some(snapshot.term) {
            self.compact(log, snapshot.index);
            return self.end();
        }
        let start = snapshot.log_start();
        *log = Log::starting(start);
        let end = self.restart_at(start);
        log.settle(end);
        self.release(log);
        end
    }

    fn restart_at(&self, start: LogStart) -> Lsn {
        let end = self.put(start.encode());
        self.summary.borrow_mut().last = start.after;
        end
    }

    fn release(&self, log: &Log) {
        // Without a snapshot, recovery expects the first segment even if that has no entries.
        if let Some(files) = self
            .files
            .as_ref()
            .filter(|_| log.start().after > LogIndex::ZERO)
        {
            let needed = log.oldest().unwrap_or(self.last_frame.get());
            files.release(needed, log.settled());
        }
    }

    fn put(&self, record: Bytes) -> Lsn {
        let length = record.len();
        let end = match &self.files {
            Some(files) => self.enqueue(record, files.segment_bytes),
            None => self.end().plus(length),
        };
        self.set_end(end);
        if self.files.is_none() {
            self.made_durable(end, length as u64);
        }
        end
    }

    fn made_durable(&self, end: Lsn, bytes: u64) {
        self.durable_bytes.set(self.durable_bytes.get() + bytes);
        self.durable().set(end);
    }

    /// Adds a record to the open frame, or starts a new frame, in the next segment if the current one is full.
    fn enqueue(&self, record: Bytes, segment_bytes: u64) -> Lsn {
        let mut queue = self.queue.borrow_mut();
        // A proof frame and a seal must fit after this frame.
        let fits = |at: Lsn| at.offset() + (record.len() + 3 * HEAD) as u64 <= segment_bytes;
        if let Some(open) = queue.back_mut().filter(|open| fits(Lsn(open.end()))) {
            return Lsn(open.push(record, PREFIX));
        }
        let mut place = self.end().aligned();
        let begins_segment = !fits(place.plus(HEAD)) && place.offset() > FIRST;
        if begins_segment {
            place = Lsn::new(place.segment() + 1, FIRST);
        }
        let mut frame = self.frame_at(place);
        if begins_segment {
            frame.push(self.summary.borrow().encode(), PREFIX);
        }
        let end = frame.push(record, PREFIX);
        queue.push_back(frame);
        if queue.len() == 1 {
            self.wake();
        }
        Lsn(end)
    }

    /// A frame that follows the last one.
    fn frame_at(&self, place: Lsn) -> FrameBuilder {
        FrameBuilder::new(place.0, self.last_frame.replace(place).0)
    }

    /// Appends a frame without records.
    fn prove(&self) -> Lsn {
        let frame = self.frame_at(self.end().aligned());
        let end = Lsn(frame.end());
        self.set_end(end);
        self.queue.borrow_mut().push_back(frame);
        self.wake();
        end
    }

    /// Returns the bytes of records that the log had when it was opened, plus those flushed since.
    pub const fn durable_bytes(&self) -> u64 {
        self.durable_bytes.get()
    }

    /// How many bytes were appended and are not durable yet.
    pub fn backlog(&self) -> u64 {
        let queued: u64 = self.queue.borrow().iter().map(FrameBuilder::length).sum();
        queued + self.flushing.get()
    }

    /// Returns how long the latest flush took, or the age of the one in progress if that is more.
    pub fn flush_time(&self) -> Duration {
        match self.flushing.get() {
            0 => self.flush_took.get(),
            _ => (self.flush_took.get()).max(self.env.now().since(self.flush_began.get())),
        }
    }

    /// Returns whether the disk has room for more entries.
    pub const fn space(&self) -> &ValueEvent<DiskSpace> {
        &self.space
    }

    /// Whether `bytes` of records can be stored. On a full disk they must fit into the current segment, and leave room
    /// for the term and the vote.
    pub fn has_room_for(&self, bytes: usize) -> bool {
        let Some(files) = &self.files else {
            return true;
        };
        let end = self.end();
        self.space.get() == DiskSpace::Enough
            || (files.is_active(end.segment())
                && end.offset() + bytes as u64 <= files.segment_bytes / 4 * 3)
    }

    /// Whether the log is stored on disk, so that durable entries can be read back.
    pub const fn is_persistent(&self) -> bool {
        self.files.is_some()
    }
}
