//! The cgroups of a node, in version 1 and 2: its resource budget, the groups for its server, contention programs and
//! clients, their limits, and their usage counters.
//!
//! A node has a **parent** group `depbench-<run>-<node>` that carries its CPU budget, and three children in which
//! processes live ([`Child`]): so a contention program hurts its own node only, and a node that is slowed down frees
//! nothing for the others. Every change is in the journal before it is made.

mod abandoned;
mod admission;
mod adopt;
mod build;
mod controller;
mod cpuset;
mod disk;
mod disk_budget;
mod files;
mod hierarchy;
mod inherited;
mod label;
mod limit;
mod mark;
mod mount;
mod node;
mod oom;
mod placeholder;
mod quota;
mod release;
mod remove;
mod stat;
mod vacate;

use std::path::PathBuf;

pub use abandoned::{Abandoned, abandoned, groups_named};
pub use admission::Admission;
pub use adopt::AdoptedProcess;
pub use controller::CgroupController;
pub use cpuset::{CpuSet, CpuSetError};
pub use disk::DiskLimit;
pub use disk_budget::{DiskBudget, DiskRates, TighterLimit};
pub use hierarchy::{CgroupMode, Hierarchies};
pub use limit::MemoryPolicy;
pub use mark::are_marked;
pub use node::{Child, NodeCgroup, NodeSpec};
pub use oom::OomWaker;
pub use quota::{CpuBandwidth, QuotaError};
pub use stat::{CgroupStat, Scope};

pub(crate) use inherited::inherited_cpu_quota;
pub(crate) use mark::marked;
pub(crate) use release::release;
pub(crate) use remove::remove_tree;
pub(crate) use vacate::{VacatedGroup, restore_processes};

use crate::error::SystemError;
use crate::identity::ProcessId;
use crate::journal::JournalError;

/// A cgroup could not be made, changed, or read.
#[derive(Debug, thiserror::Error)]
pub enum CgroupError {
    /// An operation on a control file failed.
    #[error(transparent)]
    System(#[from] SystemError),
    /// Version 1 refuses a CPU quota that exceeds the quota of a group above.
    #[error(
        "this CPU limit exceeds the quota of the surrounding container or cgroup: choose a smaller limit, or raise that quota"
    )]
    AboveOuterQuota,
    /// The kernel has no such controller, or it is not accessible.
    #[error("this node has no usable {controller} controller ({mode}): {remedy}")]
    NoController {
        /// The controller that the operation requires.
        controller: CgroupController,
        /// A description of the cgroup setup that was found.
        mode: String,
        /// Advice to the user, which is printed with the error.
        remedy: &'static str,
    },
    /// The limit lies below what is in use and the kernel refuses it.
    #[error(
        "cannot limit memory to {limit} bytes: {used} bytes are in use and the kernel (cgroup v1) could not reclaim them; choose a larger limit or set it earlier"
    )]
    InUse {
        /// The limit asked for.
        limit: u64,
        /// The group's current memory usage in bytes.
        used: u64,
    },
    /// A group that holds processes cannot enable controllers for its children.
    #[error(
        "cannot set limits on cgroups under {}, because it holds processes that cannot be moved, as happens in a container with a private cgroup namespace: start the container with `--cgroupns=host`, or run depbench outside of it", path.display()
    )]
    Occupied {
        /// The group's directory in the cgroup file system.
        path: PathBuf,
    },
    /// A group has a quota already.
    #[error("{} has a CPU quota already, set by another fault: clear that fault first, or use one fault with the smaller share", path.display())]
    Limited {
        /// The group's directory in the cgroup file system.
        path: PathBuf,
    },
    /// One of our cgroups has been removed.
    #[error("{} is gone: somebody else removed the node's cgroup, so its processes are no longer limited", path.display())]
    Removed {
        /// The group's directory in the cgroup file system.
        path: PathBuf,
    },
    /// A running process cannot be moved into our cgroups.
    #[error("cannot move {process} into a cgroup: {reason}")]
    NotAdopted {
        /// The process that could not be adopted.
        process: ProcessId,
        /// The obstacle, phrased to complete the error message.
        reason: String,
    },
    /// The undo could not be written, so nothing was changed.
    #[error(transparent)]
    Journal(#[from] JournalError),
}
