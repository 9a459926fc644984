//! Batches of entries, the log in memory, the log file, snapshots.
//!
//! ```text
//!  Snapshots ── begin → SnapshotWriter: write, write, …, finish ──→ latest(), reader() → SnapshotReader: chunk_at
//!  Wal       ── append, note → durable();  compact(log, index) once a snapshot covers it;  install(log, snapshot)
//! ```
//!
//! A snapshot must be finished before the log is [compacted](Wal::compact) up to it, and before a received one is
//! [installed](Wal::install).

mod batch;
mod log;
mod record;
mod recovered;
pub(crate) mod snapshot;
pub(crate) mod wal;

use std::io;

pub use batch::{Batch, BatchBuilder};
pub use kv::wal::{Damage, DamageKind};
pub use log::{Log, LogSlice};
pub(crate) use record::PREFIX;
pub use record::{HardState, LogStart, Record, Summary};
pub use recovered::Recovered;
pub use snapshot::{Chunk, SnapshotMeta, SnapshotReader, SnapshotWriter, Snapshots};
pub use wal::{DiskSpace, Extent, LogPlace, Lsn, Piece, SEGMENT_BYTES, Wal, WalOptions};

/// Adds advice for the operator to an error that reports a damaged log.
pub(crate) fn explain(error: io::Error) -> io::Error {
    let remedy = "remove this one from its group, start it with `--join` on an empty directory, and add it again";
    Damage::explain(error, remedy)
}

/// Whether an error means only that the disk is full. The existing data is then intact, and the replica can continue.
pub fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}
