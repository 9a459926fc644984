use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use nix::fcntl::{FallocateFlags, FcntlArg, OFlag, fallocate, fcntl};
use nix::sys::statvfs::statvfs;
use vocab::units::Bytes;

use crate::error::{SystemError, cannot};

/// The space to leave free on the file system that holds the image.
const RESERVE: u64 = 512 << 20;
/// The size of each write.
const PIECE: usize = 4 << 20;
/// The alignment of buffers for direct I/O, which is the largest block size of any file system.
const ALIGNMENT: usize = 64 << 10;

/// Creates an unlinked file and writes `size` zero bytes to it. Otherwise the first write to a block would update the
/// file's extents in the middle of a measurement.
pub(super) fn create(dir: &Path, size: Bytes) -> Result<File, SystemError> {
    let mut file = reserve(dir, size)?;
    fill(&mut file, size.as_usize()).map_err(cannot(format!(
        "write a disk image of {size} in {}",
        dir.display()
    )))?;
    Ok(file)
}

/// Writes past the page cache where the file system can. Flushing gigabytes at once would stall every sync on the machine.
fn fill(file: &mut File, size: usize) -> io::Result<()> {
    let memory = vec![0_u8; PIECE + ALIGNMENT];
    let zeros = &memory[memory.as_ptr().align_offset(ALIGNMENT)..][..PIECE];
    let _buffered_otherwise = fcntl(&*file, FcntlArg::F_SETFL(OFlag::O_DIRECT));
    for _ in 0..size / PIECE {
        file.write_all(zeros)?;
    }
    // The rest may end within a block.
    fcntl(&*file, FcntlArg::F_SETFL(OFlag::empty()))?;
    file.write_all(&zeros[..size % PIECE])?;
    file.sync_all()
}

/// Creates an unlinked file with `size` bytes preallocated.
pub(crate) fn reserve(dir: &Path, size: Bytes) -> Result<File, SystemError> {
    let free = statvfs(dir).map_err(cannot(format!(
        "look at the file system of {}",
        dir.display()
    )))?;
    let free = free.blocks_available() * free.fragment_size();
    if free < size.0 + RESERVE {
        let (free, kept) = (Bytes(free), Bytes(RESERVE));
        let full = io::Error::other(format!("only {free} are free, and {kept} must remain free"));
        let attempt = format!("make a disk image of {size} in {}", dir.display());
        return Err(cannot(attempt)(full));
    }
    let file = File::options()
        .read(true)
        .write(true)
        .mode(0o600)
        .custom_flags(libc::O_TMPFILE)
        .open(dir)
        .map_err(cannot(format!(
            "make a file without a name in {}",
            dir.display()
        )))?;
    fallocate(&file, FallocateFlags::empty(), 0, size.0 as i64)
        .map_err(cannot(format!("find room for {size} in {}", dir.display())))?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_is_written_whatever_the_size() {
        for size in [1, PIECE, 2 * PIECE + 513] {
            let mut file = tempfile::tempfile().unwrap();
            fill(&mut file, size).unwrap();
            assert_eq!(file.metadata().unwrap().len(), size as u64);
        }
    }
}
