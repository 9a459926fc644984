use std::fmt;

use serde::{Deserialize, Serialize};

/// A cgroup controller that depbench uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CgroupController {
    /// Limits CPU time by a quota or a weight.
    Cpu,
    /// Accounts for CPU time. It is built into cgroup v2.
    Cpuacct,
    /// Restricts a group to certain processors.
    Cpuset,
    /// Limits and accounts for memory.
    Memory,
    /// Disk limits and counters (`blkio` in version 1).
    Io,
    /// Freezes and thaws processes. It is built into cgroup v2.
    Freezer,
}

impl CgroupController {
    /// Every controller that depbench uses.
    pub const ALL: [CgroupController; 6] = [
        CgroupController::Cpu,
        CgroupController::Cpuacct,
        CgroupController::Cpuset,
        CgroupController::Memory,
        CgroupController::Io,
        CgroupController::Freezer,
    ];

    pub(super) fn name_v1(self) -> &'static str {
        match self {
            CgroupController::Cpu => "cpu",
            CgroupController::Cpuacct => "cpuacct",
            CgroupController::Cpuset => "cpuset",
            CgroupController::Memory => "memory",
            CgroupController::Io => "blkio",
            CgroupController::Freezer => "freezer",
        }
    }

    /// Returns the name by which cgroup v2 enables the controller, or `None` if it is built in.
    pub(super) fn name_v2(self) -> Option<&'static str> {
        match self {
            CgroupController::Io => Some("io"),
            CgroupController::Cpuacct | CgroupController::Freezer => None,
            CgroupController::Cpu | CgroupController::Cpuset | CgroupController::Memory => {
                Some(self.name_v1())
            }
        }
    }
}

impl fmt::Display for CgroupController {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name_v1())
    }
}
