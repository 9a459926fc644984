//! Reading a snapshot, to restore the state from it or to send it.

use std::io;

use bytes::Bytes;
use depfast::Disk;

use super::format::{HEAD, PLACE_BYTES, SnapshotRecord};
use super::{Current, NAME, SnapshotLocation, SnapshotMeta};
use crate::storage::{DamageKind, LogPlace, record};

/// The size of the first read of a record, which is enough for most chunks.
const INITIAL_READ_BYTES: usize = 64 << 10;

/// A reader that can start at any chunk of a snapshot.
pub struct SnapshotReader(Current);

/// A part of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chunk {
    /// The chunk as it was passed to the writer.
    pub bytes: Bytes,
    /// The offset of the next chunk.
    pub next: u64,
}

impl SnapshotReader {
    pub(super) const fn new(current: Current) -> Self {
        Self(current)
    }

    /// Opens the snapshot in a directory, if there is one, and changes nothing.
    pub(crate) async fn open(disk: &Disk) -> io::Result<Option<Self>> {
        Ok(Current::read(disk).await?.map(Self))
    }

    /// The last entry that the snapshot covers, and the members at that point.
    pub const fn meta(&self) -> &SnapshotMeta {
        &self.0.meta
    }

    /// The log beside which the snapshot was written.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, or if the snapshot does not end by naming one.
    pub async fn place(&self) -> io::Result<LogPlace> {
        let offset = self.0.length.saturating_sub(PLACE_BYTES);
        match read(&self.0.content, offset).await {
            Ok((SnapshotRecord::Place(place), _)) => Ok(place),
            Err(error) if error.kind() != io::ErrorKind::InvalidData => Err(error),
            _ => Err(DamageKind::Changed {
                file: NAME.into(),
                offset,
            }
            .into()),
        }
    }

    /// Returns the offset of the first chunk.
    pub const fn first(&self) -> u64 {
        self.0.first_chunk
    }

    /// The chunk at `offset`; `None` at the end.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, if the snapshot is damaged, or if no chunk begins at `offset`.
    pub async fn chunk_at(&self, offset: u64) -> io::Result<Option<Chunk>> {
        let (record, length) = read(&self.0.content, offset).await?;
        match record {
            SnapshotRecord::Chunk(bytes) => Ok(Some(Chunk {
                bytes,
                next: offset + length,
            })),
            SnapshotRecord::End => Ok(None),
            SnapshotRecord::Meta(_) | SnapshotRecord::Place(_) => Err(damaged(offset)),
        }
    }
}

/// Returns the snapshot's metadata, and the offset after it.
pub(super) async fn read_meta(content: &SnapshotLocation) -> io::Result<(SnapshotMeta, u64)> {
    match read(content, 0).await? {
        (SnapshotRecord::Meta(meta), length) => Ok((meta, length)),
        _ => Err(damaged(0)),
    }
}

/// The record at `offset`, and its length.
async fn read(content: &SnapshotLocation, offset: u64) -> io::Result<(SnapshotRecord, u64)> {
    let bytes = match content {
        SnapshotLocation::File(file) => {
            let mut bytes = file
                .read(offset, INITIAL_READ_BYTES)
                .wait("read snapshot")
                .await?;
            let length = record::length(&bytes).filter(|length| *length >= HEAD);
            let length = length.ok_or_else(|| damaged(offset))?;
            // Bytes that are no header must not decide how much memory is taken.
            if length > INITIAL_READ_BYTES && SnapshotRecord::is_at(&bytes, offset) {
                bytes = file.read(offset, length).wait("read snapshot").await?;
            }
            bytes.slice(..length.min(bytes.len()))
        }
        SnapshotLocation::Memory(records) => {
            records.borrow().get(&offset).cloned().unwrap_or_default()
        }
    };
    let length = bytes.len() as u64;
    let record = SnapshotRecord::decode(&bytes, offset).ok_or_else(|| damaged(offset))?;
    Ok((record, length))
}

fn damaged(offset: u64) -> io::Error {
    let text = format!("file `{NAME}` is damaged at byte {offset}");
    io::Error::new(io::ErrorKind::InvalidData, text)
}
