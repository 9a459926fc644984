//! Performs an undo. It succeeds if there is nothing left to undo.

use std::error::Error;
use std::fmt;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::mount::{MntFlags, umount2};
use nix::sys::signal::Signal;

use super::entry::JournalHeader;
use super::marked;
use super::undo::{FileWrite, Undo};
use crate::cgroup;
use crate::devmapper;
use crate::error::{ignore_missing, is_gone};
use crate::identity::ProcessId;
use crate::links::{LinkName, Links};
use crate::mount;
use crate::namespace::{Namespace, NamespaceId, NetworkId};
use crate::netns::NetNs;
use crate::swapdisk;
use crate::tag;
use crate::tool::{Tool, ToolCall, iptables, tc};

/// How long a namespace may take to disappear after its first process has ended, even on a busy machine.
const NAMESPACE_EXIT_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) type Reason = Box<dyn Error + Send + Sync>;

/// The namespaces in which a change was made, and the process that made it.
#[derive(Clone, Copy)]
pub(super) struct Site {
    process: ProcessId,
    pid_namespace: NamespaceId,
    net_namespace: NetworkId,
    mount_namespace: NamespaceId,
}

impl Site {
    pub(super) fn of(header: &JournalHeader) -> Site {
        Site {
            process: header.process,
            pid_namespace: header.pid_namespace,
            net_namespace: header.net_namespace,
            mount_namespace: header.mount_namespace,
        }
    }

    /// The site of a change that the calling thread has found.
    pub(super) fn here() -> io::Result<Site> {
        Ok(Site {
            process: ProcessId::current()?,
            pid_namespace: NamespaceId::current(Namespace::Pid)?,
            net_namespace: NetworkId::current()?,
            mount_namespace: NamespaceId::current(Namespace::Mount)?,
        })
    }
}

/// Performs an undo in the namespaces in which the change was made.
pub(super) fn perform(undo: &Undo, site: Site) -> Result<(), Reason> {
    let network = site.net_namespace;
    match undo {
        Undo::WriteFiles { writes } => writes.iter().try_for_each(write),
        Undo::RemoveCgroup { paths } => {
            let mut paths = paths.iter();
            Ok(paths.try_for_each(|path| cgroup::remove_tree(path))?)
        }
        Undo::ReleaseCgroup { processes } => {
            // Attempt every hierarchy, so that a missing cgroup in one does not leave the process in the others.
            let released: Vec<_> = processes.iter().map(cgroup::release).collect();
            Ok(released.into_iter().collect::<io::Result<()>>()?)
        }
        Undo::Resume { process } => signal(site, process, Signal::SIGCONT),
        Undo::Kill { process } => signal(site, process, Signal::SIGKILL),
        Undo::KillMarked { mark } => marked::kill_all(mark),
        Undo::SwapOff { device, image } => swapdisk::swap_off(device, *image)
            .map_err(|error| format!("{}: {error}", device.display()).into()),
        Undo::RemoveDelay { name } => {
            devmapper::remove(name).map_err(|error| format!("{name}: {error}").into())
        }
        Undo::Unmount { path } => unmount(site, path),
        Undo::RemoveDir { path } => remove_dir(path),
        Undo::RemoveContainers { label } => remove_containers(label),
        Undo::DeleteQdisc {
            device,
            parent,
            handle,
        } => in_network(network, || {
            Ok(Links::open()?.delete_qdisc(device, *parent, *handle)?)
        }),
        Undo::DeleteFilters { device, preference } => in_network(network, || {
            Ok(Links::open()?.delete_filters(device, *preference)?)
        }),
        Undo::DeleteClsact { device } => in_network(network, || delete_clsact(device)),
        Undo::DeleteLink { name } => in_network(network, || Ok(Links::open()?.delete(name)?)),
        Undo::DeleteTable { version, table } => in_network(network, || {
            Ok(iptables::delete_if_unused(*version, *table)?)
        }),
        Undo::DeleteChain { chain } => in_network(network, || Ok(iptables::delete(chain)?)),
    }
}

/// Deletes a link's `clsact` qdisc, unless it still has filters.
fn delete_clsact(device: &LinkName) -> Result<(), Reason> {
    let links = Links::open()?;
    match links.index(device) {
        Err(error) if error.is(libc::ENODEV) => return Ok(()),
        found => found?,
    };
    for shown in tc::show_filters(device) {
        if !shown.run()?.trim().is_empty() {
            return Ok(());
        }
    }
    Ok(links.delete_clsact(device)?)
}

fn remove_containers(label: &str) -> Result<(), Reason> {
    let docker = || ToolCall::new(Tool::Docker);
    let list = docker().words("ps --all --quiet --filter");
    for id in list.args([format!("label={label}")]).run()?.lines() {
        docker().words("rm --force --volumes").args([id]).run()?;
    }
    Ok(())
}

fn remove_dir(path: &Path) -> Result<(), Reason> {
    let parent = match fs::canonicalize(path.parent().unwrap_or(path)) {
        Err(error) if is_gone(&error) => return Ok(()),
        parent => parent?,
    };
    // Check the tag on the resolved path, because a symlink may have been inserted since the entry was written.
    let real = parent.join(path.file_name().unwrap_or_default());
    if !tag::is_tagged(&real) {
        return Err(format!(
            "it leads to {}, which depbench did not create",
            real.display()
        )
        .into());
    }
    Ok(ignore_missing(fs::remove_dir_all(&real))?)
}

/// Unmounts a file system of ours even if files on it are open. If its mount namespace has ended, so has the mount.
fn unmount(site: Site, path: &Path) -> Result<(), Reason> {
    if NamespaceId::current(Namespace::Mount)? != site.mount_namespace {
        let holder = || {
            let found = site.mount_namespace.find(Namespace::Mount);
            found.filter(|namespace| may_have_layer(namespace, path))
        };
        return wait_for_namespace_exit(holder, path.display());
    }
    if !has_layer(Path::new("/proc/thread-self"), path)? {
        return Ok(());
    }
    let flags = MntFlags::MNT_DETACH | MntFlags::UMOUNT_NOFOLLOW;
    Ok(umount2(path, flags).map_err(io::Error::from)?)
}

fn has_layer(process: &Path, path: &Path) -> io::Result<bool> {
    Ok(mount::layers(process)?.iter().any(|at| at == path))
}

/// Whether our file system may be mounted at `path` in the mount namespace that a file below `/proc` stands for.
fn may_have_layer(namespace: &Path, path: &Path) -> bool {
    // A process that only holds a descriptor of the namespace does not show its mounts.
    let process = namespace.ancestors().nth(2);
    let process = process.filter(|_| namespace.ends_with("ns/mnt"));
    process.is_none_or(|process| has_layer(process, path).unwrap_or(true))
}

/// Waits until nothing holds the namespace of a change any more. The kernel gives the number of a namespace that has ended to
/// the next new one, so `holder` must not go by the number alone.
fn wait_for_namespace_exit(
    holder: impl Fn() -> Option<PathBuf>,
    what: impl fmt::Display,
) -> Result<(), Reason> {
    let deadline = Instant::now() + NAMESPACE_EXIT_TIMEOUT;
    while let Some(path) = holder() {
        if Instant::now() > deadline {
            let path = path.display();
            return Err(format!(
                "{what} belongs to the namespace of {path}: run `depbench heal` from inside it"
            )
            .into());
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

fn write(write: &FileWrite) -> Result<(), Reason> {
    let FileWrite { path, content } = write;
    ignore_missing(fs::write(path, content))
        .map_err(|error| format!("cannot write {content:?} to {}: {error}", path.display()).into())
}

fn signal(site: Site, process: &ProcessId, signal: Signal) -> Result<(), Reason> {
    if NamespaceId::current(Namespace::Pid)? == site.pid_namespace {
        process.signal(signal)?;
        return Ok(());
    }
    // A PID namespace ends with its last process. All its processes are killed when the first one exits, but those that
    // wait for a disk take longer to die.
    let namespace = site.pid_namespace;
    let holder = || {
        let found = namespace.find(Namespace::Pid);
        found.filter(|_| namespace.has_process_as_old_as(site.process))
    };
    wait_for_namespace_exit(holder, process)
}

/// Runs `undo` in network namespace `id`. If that has ended, there is nothing left to undo.
pub(super) fn in_network(
    id: NetworkId,
    undo: impl FnOnce() -> Result<(), Reason> + Send,
) -> Result<(), Reason> {
    if NetworkId::current()? == id {
        return undo();
    }
    let Some(path) = id.inode.find(Namespace::Net) else {
        return Ok(());
    };
    NetNs::open(&path)?.run(|| {
        if NetworkId::current()? == id {
            undo()
        } else {
            // The inode has since been reused for another namespace.
            Ok(())
        }
    })?
}
