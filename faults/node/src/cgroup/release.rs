//! Moving adopted processes back to their own cgroups.

use std::fs;
use std::io;
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use super::adopt::AdoptedProcess;
use super::files::members;
use super::node::Child;
use super::remove::remove_tree;
use super::{placeholder, vacate};
use crate::error::is_gone;

/// The number of attempts, 10 ms apart, to move processes that keep forking.
const MAX_ATTEMPTS: u32 = 200;

/// Moves an adopted process and its children back to their own cgroups, and removes ours. None of them is killed.
pub(crate) fn release(adopted: &AdoptedProcess) -> io::Result<()> {
    let strayed = empty(adopted)?;
    remove_tree(&adopted.group)?;
    adopted.placeholder.map_or(Ok(()), placeholder::end)?;
    // The journal entry is removed, so this error is reported once.
    match strayed {
        None => Ok(()),
        Some(stray) => Err(io::Error::other(stray)),
    }
}

/// Empties the server child. Returns a message if a process could not go back to its own cgroup.
fn empty(adopted: &AdoptedProcess) -> io::Result<Option<String>> {
    let server = adopted.group.join(Child::Server.name());
    let mut strayed = None;
    let mut left = Vec::new();
    for _ in 0..MAX_ATTEMPTS {
        left = members(&server.join(members_file(adopted)))?;
        if left.is_empty() {
            return Ok(strayed);
        }
        for member in &left {
            strayed = move_home(*member, adopted)?.or(strayed);
        }
        thread::sleep(Duration::from_millis(10));
    }
    Err(io::Error::other(format!(
        "{} still holds {left:?}, which would be killed",
        server.display()
    )))
}

/// The file that lists the threads in version 1, the processes in version 2.
fn members_file(adopted: &AdoptedProcess) -> &'static str {
    if adopted.threads.is_empty() {
        "cgroup.procs"
    } else {
        "tasks"
    }
}

/// Moves a member to its original cgroup. If that fails, it uses the nearest ancestor that accepts the member, and
/// returns a message.
fn move_home(member: i32, adopted: &AdoptedProcess) -> io::Result<Option<String>> {
    let known = adopted
        .threads
        .iter()
        .find(|(thread, _)| thread.pid == member && thread.is_alive());
    let home = known.map_or(&adopted.home, |(_, home)| home);
    let mut group: PathBuf = home.clone();
    loop {
        match fs::write(group.join(members_file(adopted)), member.to_string()) {
            // It has ended meanwhile.
            Err(error) if error.raw_os_error() == Some(libc::ESRCH) => return Ok(None),
            Err(error) if is_gone(&error) || refuses_processes(&error) => match group.parent() {
                Some(above) if above.starts_with("/sys/fs/cgroup") => group = above.to_owned(),
                _ => return Err(error),
            },
            Err(error) => return Err(error),
            Ok(()) if group == *home || vacate::is_holding_group(home) => return Ok(None),
            Ok(()) => {
                return Ok(Some(format!(
                    "process {member} is in {} now, because its own group {} was removed meanwhile: restart the process to restore its limits",
                    group.display(),
                    home.display()
                )));
            }
        }
    }
}

/// Returns whether the error means that a v2 cgroup has controllers enabled for its children, or is in a threaded
/// subtree.
fn refuses_processes(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EBUSY | libc::EOPNOTSUPP))
}
