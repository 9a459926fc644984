use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::files::members;
use crate::error::ignore_missing;

/// The number of attempts, 10 ms apart. The kernel keeps a group busy for about 100 ms after its last process ended.
const MAX_ATTEMPTS: u32 = 500;

/// Kills the processes in the cgroup at `path` and its descendants, and removes those cgroups. A missing cgroup is not
/// an error.
pub(crate) fn remove_tree(path: &Path) -> io::Result<()> {
    let mut result = Ok(());
    for _ in 0..MAX_ATTEMPTS {
        let groups = tree(path)?;
        if groups.is_empty() {
            return Ok(());
        }
        groups.iter().try_for_each(|group| kill_members(group))?;
        let mut groups = groups.iter();
        result = groups.try_for_each(|group| ignore_missing(fs::remove_dir(group)));
        match &result {
            Ok(()) => return Ok(()),
            Err(error) if error.raw_os_error() == Some(libc::EBUSY) => {}
            Err(_) => return result,
        }
        thread::sleep(Duration::from_millis(10));
    }
    result
}

/// The groups at and under `path`, innermost first; none if `path` is gone.
fn tree(path: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut groups = Vec::new();
    for entry in entries {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            groups.extend(tree(&entry.path())?);
        }
    }
    groups.push(path.to_owned());
    Ok(groups)
}

fn kill_members(group: &Path) -> io::Result<()> {
    // Frozen processes do not die before they are thawed.
    for (file, thawed) in [("freezer.state", "THAWED"), ("cgroup.freeze", "0")] {
        let path = group.join(file);
        if path.exists() {
            ignore_missing(fs::write(path, thawed))?;
        }
    }
    for pid in members(&group.join("cgroup.procs"))? {
        let process = Pid::from_raw(pid);
        if process != Pid::this() {
            match kill(process, Signal::SIGKILL) {
                Ok(()) | Err(nix::Error::ESRCH) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    Ok(())
}
