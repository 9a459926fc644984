//! The limit of open files, connections included.

use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// More is never needed, and some programs iterate over all descriptors below the limit when they start.
const MAX_OPEN_FILES: u64 = 1 << 20;

/// Raises the limit of this process and its children to the system's maximum. The usual 1024 are too few for a cluster under
/// load.
pub fn allow_all() {
    if let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) {
        let wanted = hard.min(MAX_OPEN_FILES).max(soft);
        // If it is refused, a process that needs more files reports that.
        let _refused = setrlimit(Resource::RLIMIT_NOFILE, wanted, hard);
    }
}

/// The limit of this process.
pub fn allowed() -> usize {
    let (soft, _) = getrlimit(Resource::RLIMIT_NOFILE).unwrap_or((MAX_OPEN_FILES, MAX_OPEN_FILES));
    usize::try_from(soft).unwrap_or(usize::MAX)
}
