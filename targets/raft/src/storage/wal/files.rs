//! Tracks the segment files, and reuses or removes those that are no longer needed.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;

use depfast::disk::Flush;
use depfast::{Disk, Env, File, ValueEvent};
use kv::wal::FIRST;

use super::recovery::UNFINISHED;
use super::segment::{LastFrame, Lsn, Segment, SegmentHeader, name, write_header};
use crate::storage::is_full;

/// The number of segments that are kept for reuse, which is as many as one snapshot frees. A flush into a reused file
/// writes only the records. A new file takes about twice as much, in zeros or in the file system's journal (see
/// `examples/preallocation.rs`).
const MAX_SPARE_SEGMENTS: u64 = 4;
/// The maximum number of files that are kept open for reading.
const MAX_OPEN_READERS: usize = 4;

pub(super) struct Files {
    env: Env,
    disk: Disk,
    /// The number that names this log in all its files.
    pub(super) log: u64,
    pub(super) segment_bytes: u64,
    /// The oldest segment on disk.
    oldest: Cell<u64>,
    /// The value that `needed` will have once the log is durable far enough.
    released: Cell<u64>,
    /// The oldest segment that is still needed. Earlier ones are spares.
    needed: Cell<u64>,
    /// The pending releases: a log position, and the oldest segment that is needed once that position is durable.
    releases: RefCell<VecDeque<(Lsn, u64)>>,
    /// The segment that is written to.
    active: Cell<u64>,
    /// The segment after the active one, if it is ready.
    pub(super) next: ValueEvent<Option<Segment>>,
    /// Wakes the maintenance coroutine.
    pub(super) maintenance: ValueEvent<()>,
    readers: RefCell<VecDeque<(u64, Rc<File>)>>,
}

impl Files {
    /// Resumes with `found`, which holds the number of the oldest segment and the active segment, or creates the first
    /// segment.
    pub(super) async fn open(
        env: &Env,
        log: u64,
        segment_bytes: u64,
        found: Option<(u64, Segment)>,
    ) -> io::Result<(Self, Segment)> {
        let numbers = |(oldest, active): &(u64, Segment)| (*oldest, active.number);
        let (oldest, active) = found.as_ref().map_or((1, 1), numbers);
        let files = Self {
            env: env.clone(),
            disk: env.disk(),
            log,
            segment_bytes,
            oldest: Cell::new(oldest),
            released: Cell::new(oldest),
            needed: Cell::new(oldest),
            releases: RefCell::default(),
            active: Cell::new(active),
            next: ValueEvent::new(env, None),
            maintenance: ValueEvent::new(env, ()),
            readers: RefCell::default(),
        };
        let segment = match found {
            Some((_, segment)) => segment,
            None => files.make(active).await?,
        };
        Ok((files, segment))
    }

    /// Creates the segment after the active one.
    pub(super) async fn make_next(&self) -> io::Result<Segment> {
        self.make(self.active.get() + 1).await
    }

    /// Makes a segment, from a spare one if there is one.
    async fn make(&self, number: u64) -> io::Result<Segment> {
        let made = self.make_unfinished(number).await;
        if let Err(error) = &made
            && is_full(error)
        {
            // The space is freed, because other writers may need it more.
            self.disk.remove(UNFINISHED).wait("remove segment").await?;
        }
        let segment = made?;
        let name = name(number);
        self.disk
            .rename(UNFINISHED, &name)
            .wait("name segment")
            .await?;
        Ok(segment)
    }

    async fn make_unfinished(&self, number: u64) -> io::Result<Segment> {
        let mut initialized = 0;
        if let Some(spare) = self.take_spare() {
            self.disk
                .rename(&name(spare), UNFINISHED)
                .wait("recycle segment")
                .await?;
            initialized = self.segment_bytes;
        }
        let file = self.disk.open(UNFINISHED).wait("make segment").await?;
        let length = file.length_when_opened();
        if length > self.segment_bytes {
            file.truncate(self.segment_bytes)
                .wait("cut segment")
                .await?;
        } else if length < self.segment_bytes {
            file.allocate(self.segment_bytes)
                .wait("allocate segment")
                .await?;
            initialized = length.min(initialized);
        }
        let salt = self.env.random_u64();
        let (log, length) = (self.log, self.segment_bytes);
        let header = write_header(number, SegmentHeader { log, salt, length });
        file.write(0, vec![header], Flush::Data)
            .wait("begin segment")
            .await?;
        Ok(Segment {
            number,
            file,
            salt,
            initialized,
            last: LastFrame {
                place: Lsn::default(),
                end: Lsn::new(number, FIRST),
            },
        })
    }

    fn take_spare(&self) -> Option<u64> {
        let oldest = self.oldest.get();
        if oldest >= self.needed.get() {
            return None;
        }
        self.oldest.set(oldest + 1);
        self.readers
            .borrow_mut()
            .retain(|(number, _)| *number != oldest);
        Some(oldest)
    }

    /// Whether `number` is the segment that is being written.
    pub(super) fn is_active(&self, number: u64) -> bool {
        self.active.get() == number
    }

    /// Waits until the next segment is ready, and makes it the active one.
    pub(super) async fn advance(&self) -> Segment {
        loop {
            self.next.wait("log segment", Option::is_some).await;
            if let Some(segment) = self.next.update(Option::take) {
                self.active.set(segment.number);
                self.progress();
                return segment;
            }
        }
    }

    /// Notes that nothing before `needed` will be needed when the log is durable up to `when`.
    pub(super) fn release(&self, needed: Lsn, when: Lsn) {
        let mut releases = self.releases.borrow_mut();
        while releases.pop_back_if(|(later, _)| *later >= when).is_some() {}
        releases.push_back((when, needed.segment()));
        self.maintenance.set(());
    }

    /// Wakes the maintenance coroutine if necessary, after a flush or when a segment is full.
    pub(super) fn progress(&self) {
        let releasing = self.released > self.needed || !self.releases.borrow().is_empty();
        if releasing || self.next.with(Option::is_none) {
            self.maintenance.set(());
        }
    }

    /// Applies the releases that have become durable. Returns whether there are too many spare segments.
    pub(super) fn has_surplus(&self, durable: Lsn) -> bool {
        let mut releases = self.releases.borrow_mut();
        while let Some((_, needed)) = releases.pop_front_if(|(when, _)| *when <= durable) {
            self.released.set(self.released.get().max(needed));
        }
        // A new segment repeats the term and the vote, but that counts only once a frame in it is durable.
        let needed = self.released.get().min(durable.segment());
        self.needed.set(self.needed.get().max(needed));
        self.needed.get() - self.oldest.get() > MAX_SPARE_SEGMENTS
    }

    /// Removes the oldest spare segment.
    pub(super) async fn remove_spare(&self) -> io::Result<()> {
        let Some(spare) = self.take_spare() else {
            return Ok(());
        };
        self.disk.remove(&name(spare)).wait("remove segment").await
    }

    /// Whether a segment is still there.
    pub(super) fn has(&self, number: u64) -> bool {
        number >= self.oldest.get()
    }

    /// Returns a separate handle for reading a segment, or `None` if the segment was removed.
    pub(super) async fn reader(&self, number: u64) -> io::Result<Option<Rc<File>>> {
        let open = |(open, _): &&(u64, Rc<File>)| *open == number;
        if let Some((_, file)) = self.readers.borrow().iter().find(open) {
            return Ok(Some(Rc::clone(file)));
        }
        let opened = self.disk.open_existing(&name(number));
        let opened = opened.wait("open log").await;
        if !self.has(number) {
            return Ok(None);
        }
        let file = Rc::new(opened?);
        let mut readers = self.readers.borrow_mut();
        readers.push_back((number, Rc::clone(&file)));
        if readers.len() > MAX_OPEN_READERS {
            readers.pop_front();
        }
        Ok(Some(file))
    }
}
