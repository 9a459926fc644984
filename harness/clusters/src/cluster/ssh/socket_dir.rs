use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;
use node::identity::ProcessId;

use crate::cluster::error::ClusterError;

/// `TMPDIR` is not used, because it may be long and a socket's path is limited to 107 bytes.
const PARENT: &str = "/tmp";
const PREFIX: &str = "depbench-ssh-";

/// The directory with the sockets of this controller's ssh connections. It is removed when this value is dropped, or by
/// the next controller when this one was killed.
///
/// Controllers share no directory of their own, because one would remove it while another is about to use it.
pub(super) struct SocketDir(PathBuf);

impl SocketDir {
    pub(super) fn for_sockets() -> Result<SocketDir, ClusterError> {
        SocketDir::make(Path::new(PARENT)).map_err(|error| {
            ClusterError::Impossible(format!(
                "cannot make a directory for ssh sockets in {PARENT}: {error}; it must be writable and have free space"
            ))
        })
    }

    fn make(parent: &Path) -> io::Result<SocketDir> {
        remove_dead(parent);
        let me = ProcessId::current()?;
        // One process may create several clusters in turn.
        for number in 0..1000 {
            let path = parent.join(format!("{PREFIX}{}.{}.{number}", me.pid, me.start_ticks));
            match DirBuilder::new().mode(0o700).create(&path) {
                Ok(()) => return Ok(SocketDir(path)),
                Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {}
                Err(error) => return Err(error),
            }
        }
        Err(io::Error::other("a thousand clusters in one process"))
    }

    pub(super) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for SocketDir {
    fn drop(&mut self) {
        let _left_for_the_next = fs::remove_dir_all(&self.0);
    }
}

/// Removes the directories of this account's dead controllers. Their ssh masters end by themselves when they are idle.
fn remove_dead(parent: &Path) {
    for entry in fs::read_dir(parent).into_iter().flatten().flatten() {
        let Some(owner) = entry.file_name().to_str().and_then(controller_of) else {
            continue;
        };
        let is_ours = |found: fs::Metadata| found.is_dir() && found.uid() == geteuid().as_raw();
        let is_dead = |found| found != Some(owner);
        if entry.metadata().is_ok_and(is_ours) && ProcessId::of(owner.pid).is_ok_and(is_dead) {
            let _somebody_else_did = fs::remove_dir_all(entry.path());
        }
    }
}

/// The process that made the directory of this name.
fn controller_of(name: &str) -> Option<ProcessId> {
    let mut numbers = name.strip_prefix(PREFIX)?.split('.');
    Some(ProcessId {
        pid: numbers.next()?.parse().ok()?,
        start_ticks: numbers.next()?.parse().ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_controllers_do_not_interfere() {
        let parent = tempfile::tempdir().unwrap();
        let come_and_go = || {
            for _ in 0..300 {
                let dir = SocketDir::make(parent.path()).unwrap();
                fs::File::create_new(dir.path().join("socket")).unwrap();
            }
        };
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(come_and_go);
            }
        });
        assert_eq!(fs::read_dir(parent.path()).unwrap().count(), 0);
    }

    #[test]
    fn removes_only_directories_of_dead_controllers() {
        let parent = tempfile::tempdir().unwrap();
        let living = SocketDir::make(parent.path()).unwrap();
        // This name has our PID, but an earlier start time.
        let dead = format!("{PREFIX}{}.0", std::process::id());
        let [left, link, other] = [&format!("{dead}.0"), &format!("{dead}.1"), "other.0.0"]
            .map(|name| parent.path().join(name));
        fs::create_dir(&left).unwrap();
        fs::create_dir(&other).unwrap();
        std::os::unix::fs::symlink(&other, &link).unwrap();
        let _next = SocketDir::make(parent.path()).unwrap();
        let remains = [&left, &link, &other, living.path()].map(Path::exists);
        assert_eq!(remains, [false, true, true, true]);
    }
}
