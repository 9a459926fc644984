//! Writing a snapshot.

use std::io;
use std::rc::Rc;

use bytes::Bytes;
use depfast::disk::Flush;

use super::format::SnapshotRecord;
use super::{Current, NAME, SnapshotLocation, SnapshotMeta, Snapshots};
use crate::storage::LogPlace;

/// The number of bytes written between flushes, which limits how long they can delay the log's own flushes.
const BYTES_PER_FLUSH: u64 = 1 << 20;

/// A snapshot that is being written, or received.
pub struct SnapshotWriter {
    snapshots: Rc<Snapshots>,
    /// The temporary name of the file, until it is renamed.
    unfinished: Option<String>,
    written: Current,
    flushed: u64,
}

impl SnapshotWriter {
    pub(super) async fn begin(
        snapshots: Rc<Snapshots>,
        name: String,
        meta: SnapshotMeta,
        content: SnapshotLocation,
    ) -> io::Result<Self> {
        let mut writer = Self {
            snapshots,
            unfinished: Some(name),
            written: Current {
                meta: meta.clone(),
                first_chunk: 0,
                length: 0,
                content,
            },
            flushed: 0,
        };
        writer.put(&SnapshotRecord::Meta(meta), Flush::No).await?;
        writer.written.first_chunk = writer.offset();
        Ok(writer)
    }

    /// The last entry that the snapshot covers, and the members at that point.
    pub const fn meta(&self) -> &SnapshotMeta {
        &self.written.meta
    }

    /// Returns the offset of the next chunk.
    pub const fn offset(&self) -> u64 {
        self.written.length
    }

    /// Writes the next chunk.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. If the disk is [full](crate::storage::is_full), nothing is lost but this snapshot.
    pub async fn write(&mut self, chunk: Bytes) -> io::Result<()> {
        let flush = if self.offset() - self.flushed >= BYTES_PER_FLUSH {
            Flush::Data
        } else {
            Flush::No
        };
        self.put(&SnapshotRecord::Chunk(chunk), flush).await
    }

    /// Makes the snapshot durable, as a part of the log at `place`. It replaces the current snapshot unless that is at least as recent.
    ///
    /// # Errors
    ///
    /// Fails on a disk error. If the error satisfies [`is_full`](crate::storage::is_full), the previous snapshot is
    /// certain to still be the current one.
    pub async fn finish(mut self, place: LogPlace) -> io::Result<()> {
        self.put(&SnapshotRecord::End, Flush::No).await?;
        self.put(&SnapshotRecord::Place(place), Flush::Data).await?;
        let index = self.meta().index;
        if self.snapshots.finished.get() >= index {
            return Ok(());
        }
        self.snapshots.finished.set(index);
        if let (Some(disk), Some(name)) = (&self.snapshots.disk, &self.unfinished) {
            disk.rename(name, NAME)
                .wait("switch snapshot")
                .await
                .map_err(|error| io::Error::other(format!("cannot switch snapshots: {error}")))?;
        }
        self.unfinished = None;
        let written = self.written.clone();
        self.snapshots.current.replace(Some(written));
        Ok(())
    }

    async fn put(&mut self, record: &SnapshotRecord, flush: Flush) -> io::Result<()> {
        let place = self.offset();
        let bytes = record.encode(place);
        self.written.length += bytes.len() as u64;
        match &self.written.content {
            SnapshotLocation::File(file) => {
                file.write(place, vec![bytes], flush)
                    .wait("write snapshot")
                    .await?;
                if flush == Flush::Data {
                    self.flushed = self.written.length;
                }
            }
            SnapshotLocation::Memory(records) => {
                records.borrow_mut().insert(place, bytes);
            }
        }
        Ok(())
    }
}

impl Drop for SnapshotWriter {
    fn drop(&mut self) {
        if let (Some(disk), Some(name)) = (&self.snapshots.disk, self.unfinished.take()) {
            // The removal is not awaited, because a file that a crash leaves behind is removed at the next start.
            let _removed = disk.remove(&name);
        }
    }
}
