//! `depbench disk-writer`: saturates a disk by repeatedly overwriting unlinked files.

use std::fmt;
use std::fs::File;
use std::io;
use std::num::NonZeroU32;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::Duration;

use nix::sys::statvfs::statvfs;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::units::Bytes;

use super::parent_link::ParentLink;
use super::scratch::{PageBuffer, nameless_file};
use super::{ContentionProgress, HelperError};

/// How a write gets to the disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WriteSync {
    /// Writes bypass the page cache (`O_DIRECT`).
    #[default]
    Direct,
    /// Each write goes to the page cache and is followed by `fdatasync`.
    Fsync,
    /// Writes go to the page cache, and the kernel decides when to write them back.
    None,
}

impl fmt::Display for WriteSync {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            WriteSync::Direct => "direct",
            WriteSync::Fsync => "fsync",
            WriteSync::None => "buffered",
        })
    }
}

/// The configuration of a disk writer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskWriterJob {
    /// The directory in which the files are created.
    pub dir: PathBuf,
    /// The number of writer threads.
    pub writers: NonZeroU32,
    /// The size of each write.
    pub block: Bytes,
    /// How each write is flushed to the disk.
    pub sync: WriteSync,
}

/// The largest file of one writer.
const MAX_FILE_BYTES: u64 = 256 << 20;

/// How long the writer waits to learn whether its files can be created. On a disk that stands still, the fault begins without them.
const CREATION_TIMEOUT: Duration = Duration::from_millis(200);

/// Runs a writer until its stdin ends.
///
/// # Errors
/// Fails if no job arrives, the files cannot be created, or the disk has too little free space.
pub fn main() -> Result<(), HelperError> {
    let (parent_link, job) = ParentLink::job::<DiskWriterJob>()?;
    let blocks = blocks(&job).map_err(HelperError::system("find free space on the disk"))?;
    let written = Arc::new(AtomicU64::new(0));
    let (failed, failures) = mpsc::channel();
    for number in 0..job.writers.get() as usize {
        let flags = match job.sync {
            WriteSync::Direct => nix::libc::O_DIRECT,
            WriteSync::Fsync | WriteSync::None => 0,
        };
        let (dir, failed) = (job.dir.clone(), failed.clone());
        let (written, sync) = (Arc::clone(&written), job.sync);
        let block = PageBuffer::new(job.block.as_usize());
        let write = move || match nameless_file(&dir, number, flags) {
            Ok(file) => {
                drop(failed);
                write_forever(&file, &block, blocks, sync, &written);
            }
            // After the timeout, the probe finds that nothing is written.
            Err(error) => drop(failed.send(error)),
        };
        thread::Builder::new()
            .name("disk-writer".to_owned())
            .spawn(write)
            .map_err(HelperError::system("start a thread"))?;
    }
    drop(failed);
    if let Ok(error) = failures.recv_timeout(CREATION_TIMEOUT) {
        return Err(HelperError::system("make a file")(error));
    }
    parent_link.serve(|| ContentionProgress {
        bytes: written.load(Ordering::Relaxed),
    })
}

/// Returns the number of blocks per file. All files together take at most a quarter of the free space, so that the
/// server does not run out of it.
fn blocks(job: &DiskWriterJob) -> io::Result<u64> {
    let each = free(&job.dir)? / 4 / u64::from(job.writers.get());
    match each.min(MAX_FILE_BYTES) / job.block.0 {
        0 => Err(io::Error::other(format!(
            "a quarter of the free space is too small for {} blocks of {}",
            job.writers, job.block
        ))),
        blocks => Ok(blocks),
    }
}

fn free(dir: &Path) -> io::Result<u64> {
    let disk = statvfs(dir)?;
    Ok(disk.blocks_available() * disk.fragment_size())
}

/// Keeps a writer from spinning on a failing disk, which would add CPU contention to the fault.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

fn write_forever(
    file: &File,
    block: &PageBuffer,
    blocks: u64,
    sync: WriteSync,
    written: &AtomicU64,
) {
    let length = block.bytes().len() as u64;
    for number in (0..blocks).cycle() {
        let mut done = file.write_all_at(block.bytes(), number * length);
        if sync == WriteSync::Fsync {
            done = done.and_then(|()| file.sync_data());
        }
        match done {
            Ok(()) => {
                written.fetch_add(length, Ordering::Relaxed);
            }
            Err(_) => thread::sleep(RETRY_PAUSE),
        }
    }
}
