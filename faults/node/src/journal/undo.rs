use std::fmt;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::cgroup::AdoptedProcess;
use crate::devmapper;
use crate::identity::ProcessId;
use crate::links::LinkName;
use crate::swapdisk;
use crate::tag;
use crate::tool::iptables::{Chain, IpVersion, Table};
use crate::tool::tc::{Parent, Preference, QdiscHandle};

/// An action that reverts one change. It succeeds even if it is repeated or its object is already gone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum Undo {
    /// Writes values back into kernel files (under `/sys` or `/proc/sys`), in this order.
    WriteFiles {
        /// Each file with the value to restore.
        writes: Vec<FileWrite>,
    },
    /// Kills the processes in the cgroups at and under these tagged paths, then removes them.
    RemoveCgroup {
        /// One path per hierarchy.
        paths: Vec<PathBuf>,
    },
    /// Moves the threads of an adopted process back into the groups they came from, then removes our groups.
    ReleaseCgroup {
        /// The process's original group in each cgroup hierarchy.
        #[serde(rename = "lodgings")]
        processes: Vec<AdoptedProcess>,
    },
    /// Resumes a stopped process (`SIGCONT`).
    Resume {
        /// Includes the start time, so that a later process with the same ID is not mistaken for this one.
        process: ProcessId,
    },
    /// Kills a process (`SIGKILL`).
    Kill {
        /// Includes the start time, so that a later process with the same ID is not mistaken for this one.
        process: ProcessId,
    },
    /// Kills (`SIGKILL`) every process whose environment has this value in [`tag::MARK`].
    KillMarked {
        /// The value of the variable, which is the owner's name.
        mark: String,
    },
    /// Deletes a qdisc, if it is still the one with our handle.
    DeleteQdisc {
        /// The link that the qdisc is attached to.
        device: LinkName,
        /// The point on the link at which the qdisc is attached.
        parent: Parent,
        /// The handle by which the qdisc is recognized as depbench's.
        handle: QdiscHandle,
    },
    /// Deletes our egress filters from a link.
    DeleteFilters {
        /// The link that the filters are attached to.
        device: LinkName,
        /// The preference by which the filters are recognized as depbench's.
        preference: Preference,
    },
    /// Deletes a link's `clsact` qdisc, unless it still has filters.
    DeleteClsact {
        /// The link that the `clsact` qdisc was added to.
        device: LinkName,
    },
    /// Deletes a packet-filter chain of ours and every jump to it.
    DeleteChain {
        /// The chain and where it is jumped to from.
        chain: Chain,
    },
    /// Deletes a packet-filter table that was created for one of our chains, unless it is used.
    DeleteTable {
        /// Selects the IPv4 or the IPv6 packet filter.
        version: IpVersion,
        /// The table, which is deleted only if it is unused.
        table: Table,
    },
    /// Deletes a link of ours (its name starts with `db-`).
    DeleteLink {
        /// The name, which must carry depbench's tag.
        name: LinkName,
    },
    /// Disables our temporary swap space.
    SwapOff {
        /// The loop device that serves as swap space.
        device: PathBuf,
        /// The inode of the backing file. If the device has another backing file, it is no longer ours.
        image: u64,
    },
    /// Clears the delays of a `dm-delay` device, and removes it once its last user has closed it.
    RemoveDelay {
        /// The name, which must carry depbench's tag.
        name: String,
    },
    /// Unmounts a file system of ours ([`tag::LAYER`]); the path must have a tagged component.
    Unmount {
        /// The mount point, as seen in the entry's mount namespace.
        path: PathBuf,
    },
    /// Removes Docker's containers that have this label, with their anonymous volumes.
    RemoveContainers {
        /// The label, which must carry depbench's tag.
        label: String,
    },
    /// Removes a directory and all it holds; the path must have a tagged component.
    RemoveDir {
        /// The directory, which must be at or under a name with depbench's tag.
        path: PathBuf,
    },
}

/// One value for one kernel file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileWrite {
    /// A kernel file under `/sys` or `/proc/sys`.
    pub path: PathBuf,
    /// The value, which is written with a single system call.
    pub content: String,
}

/// How long a change can last.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Lifetime {
    /// The change is kernel state, so nothing is left to undo after a reboot.
    Boot,
    /// The change is on disk, so it must be undone even after a reboot.
    Disk,
}

impl Undo {
    /// Writes one value back.
    pub fn write_file(path: impl Into<PathBuf>, content: impl Into<String>) -> Undo {
        Undo::WriteFiles {
            writes: vec![FileWrite {
                path: path.into(),
                content: content.into(),
            }],
        }
    }

    pub(super) fn lifetime(&self) -> Lifetime {
        match self {
            Undo::RemoveDir { .. } | Undo::RemoveContainers { .. } => Lifetime::Disk,
            _ => Lifetime::Boot,
        }
    }

    /// Refuses an undo that would change anything that is not ours.
    pub(super) fn check(&self) -> Result<(), String> {
        match self {
            Undo::WriteFiles { writes } => writes.iter().try_for_each(|w| kernel_file(&w.path)),
            Undo::RemoveCgroup { paths } => paths.iter().try_for_each(|path| our_group(path)),
            Undo::RemoveDir { path } | Undo::Unmount { path } => tagged(path),
            Undo::ReleaseCgroup { processes } => processes.iter().try_for_each(|process| {
                our_group(&process.group)?;
                kernel_file(&process.home)?;
                let mut threads = process.threads.iter();
                threads.try_for_each(|(_, home)| kernel_file(home))
            }),
            Undo::DeleteLink { name } => refuse_unless(name.is_ours(), || {
                format!("link {name} does not start with `{}`", LinkName::PREFIX)
            }),
            Undo::KillMarked { mark } => {
                let is_mark = !mark.is_empty() && !mark.contains('\0');
                refuse_unless(is_mark, || {
                    format!("{mark:?} is not a mark that depbench gives its processes")
                })
            }
            Undo::SwapOff { device, .. } => refuse_unless(swapdisk::is_loop(device), || {
                format!("{} is not a loop device", device.display())
            }),
            Undo::RemoveDelay { name } => refuse_unless(devmapper::is_ours(name), || {
                format!("device {name} does not start with `{}`", tag::PREFIX)
            }),
            Undo::RemoveContainers { label } => {
                refuse_unless(label.starts_with(tag::PREFIX), || {
                    format!("label {label} does not start with `{}`", tag::PREFIX)
                })
            }
            Undo::Resume { .. }
            | Undo::Kill { .. }
            | Undo::DeleteQdisc { .. }
            | Undo::DeleteFilters { .. }
            | Undo::DeleteClsact { .. }
            | Undo::DeleteTable { .. }
            | Undo::DeleteChain { .. } => Ok(()),
        }
    }
}

fn refuse_unless(ours: bool, reason: impl FnOnce() -> String) -> Result<(), String> {
    ours.then_some(()).ok_or_else(reason)
}

fn tagged(path: &Path) -> Result<(), String> {
    refuse_unless(tag::is_tagged(path), || {
        format!(
            "{} is not at or under a name that starts with `{}`",
            path.display(),
            tag::PREFIX
        )
    })
}

fn our_group(path: &Path) -> Result<(), String> {
    kernel_file(path)?;
    tagged(path)
}

fn kernel_file(path: &Path) -> Result<(), String> {
    let down = path
        .components()
        .all(|part| !matches!(part, std::path::Component::ParentDir));
    let kernel = path.starts_with("/sys") || path.starts_with("/proc/sys");
    refuse_unless(down && kernel, || {
        format!("{} is not under /sys or /proc/sys", path.display())
    })
}

impl fmt::Display for Undo {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Undo::WriteFiles { writes } => {
                f.write_str("restore")?;
                let mut writes = writes.iter();
                writes.try_for_each(|FileWrite { path, content }| {
                    write!(f, " {}={}", path.display(), content.trim())
                })
            }
            Undo::RemoveCgroup { paths } => {
                f.write_str("remove cgroup")?;
                let mut paths = paths.iter();
                paths.try_for_each(|path| write!(f, " {}", path.display()))
            }
            Undo::ReleaseCgroup { processes } => {
                f.write_str("move processes back and remove cgroup")?;
                let mut groups = processes.iter().map(|process| process.group.display());
                groups.try_for_each(|group| write!(f, " {group}"))
            }
            Undo::Resume { process } => write!(f, "resume {process}"),
            Undo::Kill { process } => write!(f, "kill {process}"),
            Undo::KillMarked { mark } => write!(f, "kill every process marked {mark}"),
            Undo::DeleteQdisc { device, handle, .. } => {
                write!(f, "delete qdisc {handle} of link {device}")
            }
            Undo::DeleteFilters { device, preference } => {
                write!(f, "delete filters {preference} of link {device}")
            }
            Undo::DeleteClsact { device } => write!(f, "delete clsact of link {device}"),
            Undo::DeleteChain { chain } => write!(f, "delete packet filter {chain}"),
            Undo::DeleteTable { table, .. } => write!(f, "delete packet filter table {table}"),
            Undo::DeleteLink { name } => write!(f, "delete link {name}"),
            Undo::SwapOff { device, .. } => write!(f, "stop swapping to {}", device.display()),
            Undo::RemoveDelay { name } => write!(f, "remove delaying device {name}"),
            Undo::RemoveContainers { label } => write!(f, "remove containers labelled {label}"),
            Undo::Unmount { path } => write!(f, "unmount {}", path.display()),
            Undo::RemoveDir { path } => write!(f, "remove directory {}", path.display()),
        }
    }
}
