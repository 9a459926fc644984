//! A node's I/O budget, and the lower limits that faults impose temporarily.
//!
//! None of these limits has an entry in the journal: they end with the node's groups, whose removal has one.

use std::fmt;
use std::path::Path;
use std::sync::{MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};
use vocab::units::Bytes;

use super::disk::DiskLimit;
use super::files::write_all;
use super::limit::file;
use super::{CgroupController, CgroupError, CgroupMode, Child, NodeCgroup, Scope};
use crate::blockdev::{DeviceNumber, DeviceStat};
use crate::journal::FileWrite;

/// Per-second disk limits, which apply to reads and writes separately. `None` means unlimited.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DiskRates {
    /// Bytes per second.
    pub bytes: Option<u64>,
    /// Operations per second.
    pub operations: Option<u32>,
}

impl DiskRates {
    /// Returns the lower limit of each kind.
    #[must_use]
    pub fn min(self, other: DiskRates) -> DiskRates {
        DiskRates {
            bytes: self.bytes.into_iter().chain(other.bytes).min(),
            operations: self.operations.into_iter().chain(other.operations).min(),
        }
    }

    /// The files of the group at `dir` that set these limits and lift any others.
    fn files(self, mode: CgroupMode, dir: &Path, disk: DeviceNumber) -> Vec<FileWrite> {
        let limits = [
            (DiskLimit::Bytes(0), self.bytes),
            (DiskLimit::Operations(0), self.operations.map(u64::from)),
        ];
        let limits = limits.into_iter();
        match mode {
            CgroupMode::V1 => limits
                .flat_map(|(kind, value)| {
                    let line = format!("{disk} {}", value.unwrap_or(0));
                    kind.files_v1().map(|name| file(dir, name, &line))
                })
                .collect(),
            CgroupMode::V2 | CgroupMode::None => {
                let words = limits.flat_map(|(kind, value)| {
                    let value = value.map_or("max".to_owned(), |value| value.to_string());
                    kind.keys_v2().map(|key| format!(" {key}={value}"))
                });
                let words: String = words.collect();
                vec![file(dir, "io.max", &format!("{disk}{words}"))]
            }
        }
    }
}

impl From<DiskLimit> for DiskRates {
    fn from(limit: DiskLimit) -> DiskRates {
        let (bytes, operations) = match limit {
            DiskLimit::Bytes(bytes) => (Some(bytes), None),
            DiskLimit::Operations(operations) => (None, Some(operations)),
        };
        DiskRates { bytes, operations }
    }
}

impl fmt::Display for DiskRates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = self.bytes.map(|bytes| format!("{}/s", Bytes(bytes)));
        let operations = self.operations.map(|count| format!("{count} operations/s"));
        let limits: Vec<String> = bytes.into_iter().chain(operations).collect();
        f.write_str(&limits.join(" and "))
    }
}

/// The disk capacity that a node's server and its competing programs share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DiskBudget {
    /// The limits that hold at all times.
    pub peak: DiskRates,
    /// The limits that hold while a program floods the disk, as those of a cloud volume that has used up its burst credits.
    pub sustained: DiskRates,
    /// How often in a second the server may read from the swap space that a memory limit adds.
    pub swap_reads: Option<u32>,
}

impl fmt::Display for DiskBudget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.peak)?;
        match self.peak.min(self.sustained) {
            flooded if flooded == self.peak => Ok(()),
            flooded => write!(f, "; {flooded} while it is flooded"),
        }
    }
}

/// A budget that is in force.
#[derive(Debug)]
pub(super) struct BudgetedDisk {
    disk: DeviceNumber,
    budget: DiskBudget,
    /// All active limits, including the budget. Faults may end in any order, so none of them can simply restore the
    /// previous value.
    limits: Vec<(Scope, DiskRates)>,
}

/// A limit on top of a budget. It holds until it is lifted or the node's groups are removed.
#[derive(Debug)]
pub struct TighterLimit {
    group: NodeCgroup,
    limit: (Scope, DiskRates),
}

impl TighterLimit {
    /// Returns to the budget, or to the lowest of the other limits that are still on top of it.
    ///
    /// # Errors
    /// Fails if the kernel rejects the change. A removed cgroup is not an error, because the limit disappeared with it.
    pub fn lift(self) -> Result<(), CgroupError> {
        let mut budgeted = self.group.budgeted();
        let Some(budgeted) = budgeted.as_mut() else {
            return Ok(());
        };
        if let Some(at) = budgeted
            .limits
            .iter()
            .position(|limit| *limit == self.limit)
        {
            budgeted.limits.remove(at);
        }
        let written = self.group.write_limits(budgeted, self.limit.0);
        written.or_else(|error| match self.group.check(Child::Server) {
            Ok(()) => Err(error),
            Err(_) => Ok(()),
        })
    }
}

impl NodeCgroup {
    /// Gives the node a budget for a whole disk.
    ///
    /// # Errors
    /// Fails if there is no such disk, or no `blkio` (`io`) controller.
    pub fn set_disk_budget(
        &self,
        disk: DeviceNumber,
        budget: DiskBudget,
    ) -> Result<(), CgroupError> {
        let scope = self.disk_scope(Scope::Node);
        let budgeted = BudgetedDisk {
            disk,
            budget,
            limits: vec![(scope, budget.peak)],
        };
        self.write_limits(&budgeted, scope)?;
        *self.budgeted() = Some(budgeted);
        Ok(())
    }

    /// The node's budget for its disk.
    pub fn disk_budget(&self) -> Option<DiskBudget> {
        self.budgeted().as_ref().map(|budgeted| budgeted.budget)
    }

    /// Returns the I/O that has been charged to the budget so far.
    pub fn disk_budget_stat(&self) -> Option<DeviceStat> {
        let disk = self.budgeted().as_ref()?.disk;
        self.disk_stat(self.disk_scope(Scope::Node), disk)
    }

    /// Whether programs that contend for the disk must join the server's `blkio` group to share its budget. In version 1 a
    /// limit on a group does not apply to the groups within it.
    pub fn charges_disk_to_server(&self) -> bool {
        self.mode() == CgroupMode::V1 && self.budgeted().is_some()
    }

    /// Puts a limit on top of the budget; `None` if the node has no budget for its disk.
    ///
    /// # Errors
    /// Fails if the kernel refuses.
    pub fn tighten_disk(
        &self,
        scope: Scope,
        rates: DiskRates,
    ) -> Result<Option<TighterLimit>, CgroupError> {
        let limit = (self.disk_scope(scope), rates);
        let written = match self.budgeted().as_mut() {
            None => return Ok(None),
            Some(budgeted) => {
                budgeted.limits.push(limit);
                self.write_limits(budgeted, limit.0)
            }
        };
        let group = self.clone();
        let tighter = TighterLimit { group, limit };
        match written {
            Ok(()) => Ok(Some(tighter)),
            Err(error) => tighter.lift().and(Err(error)),
        }
    }

    /// The group that carries the limits of a scope.
    fn disk_scope(&self, scope: Scope) -> Scope {
        match (self.mode(), scope) {
            (CgroupMode::V1, Scope::Node) => Scope::Child(Child::Server),
            _ => scope,
        }
    }

    fn write_limits(&self, budgeted: &BudgetedDisk, scope: Scope) -> Result<(), CgroupError> {
        let of_scope = budgeted.limits.iter().filter(|(of, _)| *of == scope);
        let lowest = of_scope.fold(DiskRates::default(), |all, (_, rates)| all.min(*rates));
        let dir = self.dir(CgroupController::Io, scope)?;
        write_all(&lowest.files(self.mode(), &dir, budgeted.disk))
    }

    fn budgeted(&self) -> MutexGuard<'_, Option<BudgetedDisk>> {
        let budgeted = self.inner.disk_budget.lock();
        budgeted.unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn writes_all_limits_together_in_both_versions() {
        let written = |mode| -> Vec<String> {
            let disk = DeviceNumber { major: 7, minor: 1 };
            let rates = DiskRates::from(DiskLimit::Operations(240));
            let files = rates.files(mode, Path::new(""), disk).into_iter();
            let line = |write: FileWrite| format!("{}: {}", write.path.display(), write.content);
            files.map(line).collect()
        };
        assert_eq!(
            written(CgroupMode::V2),
            ["io.max: 7:1 rbps=max wbps=max riops=240 wiops=240"]
        );
        assert_eq!(
            written(CgroupMode::V1),
            [
                "blkio.throttle.read_bps_device: 7:1 0",
                "blkio.throttle.write_bps_device: 7:1 0",
                "blkio.throttle.read_iops_device: 7:1 240",
                "blkio.throttle.write_iops_device: 7:1 240"
            ]
        );
    }
}
