//! Folders that no stall of the disk can reach.

use nix::sys::statvfs::statvfs;
use tempfile::TempDir;

const SHARED_MEMORY: &str = "/dev/shm";

/// Each etcd reserves 128 MB for its log, and several tests run at once. A container may have only 64 MB of shared memory.
const MIN_FREE_BYTES: u64 = 2 << 30;

/// Creates a temporary folder for a test that is not about the disk. It is in memory if there is room.
pub fn folder_in_memory() -> TempDir {
    let free = statvfs(SHARED_MEMORY).map_or(0, |fs| fs.blocks_available() * fs.fragment_size());
    // `scripts/leftovers.sh` knows this prefix.
    let mut folder = tempfile::Builder::new();
    folder.prefix("depbench-test-");
    if free >= MIN_FREE_BYTES {
        folder.tempdir_in(SHARED_MEMORY).unwrap()
    } else {
        folder.tempdir().unwrap()
    }
}
