//! Reads entries that were evicted from memory back from their segments.

use std::io;

use kv::wal::DamageKind;

use super::Wal;
use super::segment::{Lsn, name};
use crate::storage::{Batch, Record, explain};
use crate::types::LogIndex;

/// A non-empty, ordered list of the parts to read from nearby records of one segment.
pub type Extent = Vec<Piece>;

/// The part of a record that is still valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Piece {
    /// Where the record begins.
    pub start: Lsn,
    /// The length of the whole record.
    pub length: usize,
    /// The first entry to read from the record.
    pub first: LogIndex,
    /// The last entry to read from the record.
    pub last: LogIndex,
}

impl Piece {
    /// Where the record ends.
    pub(in crate::storage) const fn end(&self) -> Lsn {
        self.start.plus(self.length)
    }
}

impl Wal {
    /// Reads entries back from their segment. Returns none if they were compacted in the meantime.
    ///
    /// # Errors
    ///
    /// Fails on a disk error, or if the data is corrupt.
    pub async fn read(&self, extent: &[Piece]) -> io::Result<Vec<Batch>> {
        let (Some(files), Some(first), Some(last)) = (&self.files, extent.first(), extent.last())
        else {
            return Ok(Vec::new());
        };
        let segment = first.start.segment();
        let Some(file) = files.reader(segment).await? else {
            return Ok(Vec::new());
        };
        let length = (last.end().0 - first.start.0) as usize;
        let bytes = file
            .read(first.start.offset(), length)
            .wait("log read")
            .await?;
        if !files.has(segment) {
            return Ok(Vec::new());
        }
        let take = |piece: &Piece| {
            let from = (piece.start.0 - first.start.0) as usize;
            let mut record =
                bytes.slice(from.min(bytes.len())..(from + piece.length).min(bytes.len()));
            match Record::take(&mut record) {
                Some(Record::Entries(batch))
                    if batch.first() <= piece.first && piece.last <= batch.last() =>
                {
                    let until = batch.ending_before(piece.last.next());
                    Ok(until.starting_at(piece.first))
                }
                _ => Err(DamageKind::Changed {
                    file: name(segment),
                    offset: piece.start.offset(),
                }
                .into()),
            }
        };
        let batches: io::Result<_> = extent.iter().map(take).collect();
        batches.map_err(explain)
    }
}
