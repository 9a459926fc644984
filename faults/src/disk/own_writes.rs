//! Counts the bytes that this process itself has flushed to the servers' disks.
//!
//! The proof of a disk limit may have to use the counter of the whole disk. An agent's canary writes to that disk too, and
//! against a limit of 128 KB/s its 40 KB/s would look like a limit that leaks. The kernel has no counter by process and disk.

use std::collections::BTreeMap;
use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

/// The flushed bytes, keyed by the device number of their file system.
static FLUSHED: Mutex<BTreeMap<u64, u64>> = Mutex::new(BTreeMap::new());

/// Counts bytes of a file that have reached its disk.
pub fn count(file: &File, bytes: u64) {
    if let Ok(metadata) = file.metadata() {
        let mut flushed = FLUSHED.lock().unwrap_or_else(PoisonError::into_inner);
        *flushed.entry(metadata.dev()).or_default() += bytes;
    }
}

/// The bytes that were counted for the file system of a directory.
pub fn below(dir: &Path) -> u64 {
    let device = dir.metadata().ok().map(|metadata| metadata.dev());
    let flushed = FLUSHED.lock().unwrap_or_else(PoisonError::into_inner);
    device
        .and_then(|device| flushed.get(&device).copied())
        .unwrap_or_default()
}
