//! Snapshots: the state of the store at some log index, in a file of its own.
//!
//! A snapshot is written in chunks under a temporary name. When it is durable, it atomically replaces the previous one, so a
//! crash leaves either the old or the new snapshot. A receiver writes the same chunks at the same offsets as the sender, so
//! an offset identifies a chunk for both.

mod format;
mod reader;
mod writer;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;

use bytes::Bytes;
use depfast::{Disk, Env, File};

pub(crate) use format::{HEAD as RECORD_HEAD, SnapshotRecord};
pub use reader::{Chunk, SnapshotReader};
pub use writer::SnapshotWriter;

use super::record::LogStart;
use crate::config::Durability;
use crate::types::{LogIndex, Term};

pub(crate) const NAME: &str = "snapshot";
/// The file name suffix of unfinished snapshots.
const UNFINISHED: &str = ".unfinished";

/// The last entry that the snapshot covers, and the members at that point.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotMeta {
    /// The index of the last entry that the snapshot covers.
    pub index: LogIndex,
    /// The term of that entry.
    pub term: Term,
    /// The members of the group at that entry, in the protocol's encoding.
    pub configuration: Bytes,
}

impl SnapshotMeta {
    /// Returns the start of a log that continues from this snapshot.
    pub const fn log_start(&self) -> LogStart {
        LogStart {
            after: self.index,
            term: self.term,
        }
    }
}

/// The snapshots of one replica: the current one, and those that are being written.
pub struct Snapshots {
    /// This is `None` for an in-memory replica.
    disk: Option<Disk>,
    current: RefCell<Option<Current>>,
    /// The index of the latest snapshot that is finished, or is about to replace the current one.
    finished: Cell<LogIndex>,
    begun: Cell<u64>,
}

#[derive(Clone)]
struct Current {
    meta: SnapshotMeta,
    first_chunk: u64,
    length: u64,
    content: SnapshotLocation,
}

#[derive(Clone)]
enum SnapshotLocation {
    File(Rc<File>),
    /// The records, keyed by the offsets that they would have in a file.
    Memory(Rc<RefCell<BTreeMap<u64, Bytes>>>),
}

impl Current {
    async fn read(disk: &Disk) -> io::Result<Option<Self>> {
        let file = match disk.open_existing(NAME).wait("open snapshot").await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
            opened => Rc::new(opened?),
        };
        let length = file.length_when_opened();
        let content = SnapshotLocation::File(file);
        let (meta, first_chunk) = reader::read_meta(&content).await?;
        Ok(Some(Self {
            meta,
            first_chunk,
            length,
            content,
        }))
    }
}

impl Snapshots {
    /// Finds the current snapshot, and removes what a crash left unfinished.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, or if the snapshot is damaged. The message gives the location.
    pub async fn open(env: &Env, durability: Durability) -> io::Result<Rc<Self>> {
        let disk = match durability {
            Durability::Fsync => Some(env.disk()),
            Durability::Memory => None,
        };
        let mut current = None;
        if let Some(disk) = &disk {
            for name in disk.list().wait("list snapshots").await? {
                if name.starts_with(NAME) && name.ends_with(UNFINISHED) {
                    disk.remove(&name).wait("remove snapshot").await?;
                }
            }
            current = Current::read(disk).await?;
        }
        let finished = current.as_ref().map(|current: &Current| current.meta.index);
        Ok(Rc::new(Self {
            disk,
            current: RefCell::new(current),
            finished: Cell::new(finished.unwrap_or_default()),
            begun: Cell::default(),
        }))
    }

    /// Returns the metadata of the current snapshot, if there is one.
    pub fn latest(&self) -> Option<SnapshotMeta> {
        Some(self.current.borrow().as_ref()?.meta.clone())
    }

    /// How many bytes the current snapshot has; zero if there is none.
    pub fn length(&self) -> u64 {
        let current = self.current.borrow();
        current.as_ref().map_or(0, |current| current.length)
    }

    /// Returns a reader of the current snapshot. It remains usable after the snapshot is replaced.
    pub fn reader(&self) -> Option<SnapshotReader> {
        self.current.borrow().clone().map(SnapshotReader::new)
    }

    /// Begins a snapshot, which takes effect when it is [finished](SnapshotWriter::finish). Dropping the writer earlier
    /// discards it.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. If the disk is [full](super::is_full), nothing is lost but this snapshot.
    pub async fn begin(self: &Rc<Self>, meta: SnapshotMeta) -> io::Result<SnapshotWriter> {
        let number = self.begun.get() + 1;
        self.begun.set(number);
        let name = format!("{NAME}.{number}{UNFINISHED}");
        let content = match &self.disk {
            Some(disk) => {
                SnapshotLocation::File(Rc::new(disk.open(&name).wait("begin snapshot").await?))
            }
            None => SnapshotLocation::Memory(Rc::default()),
        };
        SnapshotWriter::begin(Rc::clone(self), name, meta, content).await
    }
}
