use std::path::Path;

use serde::{Deserialize, Serialize};
use vocab::units::{Bytes, Weight};

use super::CgroupError;
use super::controller::CgroupController;
use super::files::{read, write_all};
use super::hierarchy::{CgroupMode, missing};
use super::node::NodeCgroup;
use super::quota::CpuBandwidth;
use super::stat::Scope;
use crate::journal::{FileWrite, JournalEntry, Undo};

/// A memory limit, and the kernel's response when a cgroup exceeds it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemoryPolicy {
    /// The cgroup is throttled and its memory reclaimed (`memory.high`, version 2 only).
    Throttle(Bytes),
    /// Memory is reclaimed, and processes are killed if that is not enough.
    Hard(Bytes),
}

impl NodeCgroup {
    /// Limits CPU time. If the periods are longer than usual, the first one begins now. The former quota is restored by
    /// undoing the entry.
    ///
    /// # Errors
    /// Returns [`CgroupError::AboveOuterQuota`] if cgroup v1 rejects the quota, and [`CgroupError::Limited`] if a child
    /// already has one. Two quotas that are undone in the wrong order would leave one of them in force.
    pub fn set_quota(
        &self,
        scope: Scope,
        quota: CpuBandwidth,
    ) -> Result<JournalEntry, CgroupError> {
        let dir = self.dir(CgroupController::Cpu, scope)?;
        let (former, limited) = match self.mode() {
            CgroupMode::V1 => {
                let quota = read(&dir.join("cpu.cfs_quota_us"))?;
                let period = read(&dir.join("cpu.cfs_period_us"))?;
                let former = quota_v1(&dir, quota.trim(), period.trim());
                (former, quota.trim() != "-1")
            }
            CgroupMode::V2 | CgroupMode::None => {
                let max = read(&dir.join("cpu.max"))?;
                let former = vec![file(&dir, "cpu.max", max.trim())];
                (former, !max.starts_with("max"))
            }
        };
        if limited && scope != Scope::Node {
            return Err(CgroupError::Limited { path: dir });
        }
        let files = self.quota_files(&dir, quota);
        if let Some(brief) = self.lead_in(quota) {
            let both = [self.quota_files(&dir, brief), files.clone()].concat();
            // Version 1 refuses the lead-in below a smaller quota that is not ours, such as a container's.
            if let Ok(entry) = self.change(former.clone(), &both) {
                // Wait out the lead-in's period, so that it is not counted as a period of the quota.
                std::thread::sleep(brief.period().duration());
                return Ok(entry);
            }
        }
        self.change(former, &files)
    }

    /// A quota with very short periods, to be written just before one with long periods.
    ///
    /// The kernel hands out a whole quota when it is written, and another when the group's timer next fires, which is
    /// anywhere within a period. So a fault that lasts one period would leave up to twice its share. The lead-in makes the
    /// timer fire at once, and the long periods count from there.
    fn lead_in(&self, quota: CpuBandwidth) -> Option<CpuBandwidth> {
        let cpus = self.budget().map_or(1.0, CpuBandwidth::cpus);
        let period = CpuBandwidth::shortest_period(cpus);
        // Use exactly the minimum quota, because a rounded one could exceed the budget.
        let brief = CpuBandwidth::new(0.001 / period.as_secs_f64(), period).ok()?;
        (quota.period() > CpuBandwidth::FAULT_PERIOD).then_some(brief)
    }

    /// Returns the writes that set a quota on the cgroup at `dir`.
    pub(super) fn quota_files(&self, dir: &Path, quota: CpuBandwidth) -> Vec<FileWrite> {
        let (limit, period) = (quota.quota_us().to_string(), quota.period_us().to_string());
        match self.mode() {
            CgroupMode::V1 => quota_v1(dir, &limit, &period),
            CgroupMode::V2 | CgroupMode::None => {
                vec![file(dir, "cpu.max", &format!("{limit} {period}"))]
            }
        }
    }

    /// Sets a cgroup's CPU weight relative to its siblings. The default is `1x`. The former weight is restored by
    /// undoing the entry.
    pub fn set_weight(&self, scope: Scope, weight: Weight) -> Result<JournalEntry, CgroupError> {
        let dir = self.dir(CgroupController::Cpu, scope)?;
        let (name, value) = weight_file(self.mode(), weight);
        self.set(&dir, name, &value)
    }

    /// Limits memory. The former limit is restored by undoing the entry.
    ///
    /// # Errors
    /// [`CgroupError::InUse`] when version 1 cannot reclaim enough; `Throttle` needs version 2.
    pub fn limit_memory(
        &self,
        scope: Scope,
        limit: MemoryPolicy,
    ) -> Result<JournalEntry, CgroupError> {
        let dir = self.dir(CgroupController::Memory, scope)?;
        let (name, bytes) = memory_file(self.mode(), limit)
            .ok_or_else(|| missing(CgroupController::Memory, &self.inner.hierarchies))?;
        match self.set(&dir, name, &bytes.0.to_string()) {
            Err(CgroupError::System(error)) if error.is(libc::EBUSY) => Err(CgroupError::InUse {
                limit: bytes.0,
                used: self.stat(scope).memory_bytes.unwrap_or_default(),
            }),
            result => result,
        }
    }

    /// Limits the node's memory to `size` for the lifetime of its cgroups.
    ///
    /// # Errors
    /// Fails if there is no memory controller.
    pub fn set_memory_size(&self, size: Bytes) -> Result<(), CgroupError> {
        let (name, bytes) = memory_file(self.mode(), MemoryPolicy::Hard(size))
            .ok_or_else(|| missing(CgroupController::Memory, &self.inner.hierarchies))?;
        // Servers size their caches by the limit of their own group, and most do not look at its parent.
        for scope in [Scope::Node, Scope::Child(super::Child::Server)] {
            let dir = self.dir(CgroupController::Memory, scope)?;
            write_all(&[file(&dir, name, &bytes.0.to_string())])?;
        }
        Ok(())
    }

    /// Keeps the memory of a group from being swapped. The former setting is restored by undoing the entry.
    ///
    /// # Errors
    /// Fails if the kernel refuses, or has no swap accounting (version 2).
    pub fn forbid_swap(&self, scope: Scope) -> Result<JournalEntry, CgroupError> {
        let dir = self.dir(CgroupController::Memory, scope)?;
        let name = match self.mode() {
            CgroupMode::V1 => "memory.swappiness",
            CgroupMode::V2 | CgroupMode::None => "memory.swap.max",
        };
        self.set(&dir, name, "0")
    }

    fn set(&self, dir: &Path, name: &str, value: &str) -> Result<JournalEntry, CgroupError> {
        let former = file(dir, name, read(&dir.join(name))?.trim());
        self.change(vec![former], &[file(dir, name, value)])
    }

    /// Journals the former values and then writes the new ones. A failed change is undone immediately.
    pub(super) fn change(
        &self,
        former: Vec<FileWrite>,
        new: &[FileWrite],
    ) -> Result<JournalEntry, CgroupError> {
        let entry = self
            .inner
            .journal
            .record(Undo::WriteFiles { writes: former })?;
        match write_all(new) {
            Ok(()) => Ok(entry),
            Err(error) => {
                entry.undo()?;
                Err(error)
            }
        }
    }
}

/// Returns the control file for weights, its default, and the lowest and the highest value.
pub(super) fn weights(mode: CgroupMode) -> (&'static str, f64, (f64, f64)) {
    match mode {
        CgroupMode::V1 => ("cpu.shares", 1024.0, (2.0, 262_144.0)),
        CgroupMode::V2 | CgroupMode::None => ("cpu.weight", 100.0, (1.0, 10_000.0)),
    }
}

/// Returns the control file and the value for a weight.
fn weight_file(mode: CgroupMode, weight: Weight) -> (&'static str, String) {
    let (name, normal, range) = weights(mode);
    let value = (normal * weight.ratio()).round().clamp(range.0, range.1);
    (name, format!("{value}"))
}

/// Returns the control file and the value for a memory limit, or `None` if this cgroup version does not support it.
fn memory_file(mode: CgroupMode, limit: MemoryPolicy) -> Option<(&'static str, Bytes)> {
    match (mode, limit) {
        (CgroupMode::V1, MemoryPolicy::Hard(bytes)) => Some(("memory.limit_in_bytes", bytes)),
        (CgroupMode::V2, MemoryPolicy::Hard(bytes)) => Some(("memory.max", bytes)),
        (CgroupMode::V2, MemoryPolicy::Throttle(bytes)) => Some(("memory.high", bytes)),
        (CgroupMode::V1, MemoryPolicy::Throttle(_)) | (CgroupMode::None, _) => None,
    }
}

/// Returns the writes for a v1 quota. The kernel checks the quota and the period together against the parent, so the
/// quota is lifted first to keep every step valid.
fn quota_v1(dir: &Path, quota: &str, period: &str) -> Vec<FileWrite> {
    let mut writes = vec![
        file(dir, "cpu.cfs_quota_us", "-1"),
        file(dir, "cpu.cfs_period_us", period),
    ];
    if quota != "-1" {
        writes.push(file(dir, "cpu.cfs_quota_us", quota));
    }
    writes
}

pub(super) fn file(dir: &Path, name: &str, content: &str) -> FileWrite {
    FileWrite {
        path: dir.join(name),
        content: content.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_version_has_its_file_and_scale_of_weights() {
        let weight = |text: &str| -> Weight { text.parse().unwrap() };
        let of = |mode, text| {
            let (name, value) = weight_file(mode, weight(text));
            format!("{name}={value}")
        };
        assert_eq!(of(CgroupMode::V1, "15x"), "cpu.shares=15360");
        assert_eq!(of(CgroupMode::V2, "15x"), "cpu.weight=1500");
        // This is the kernel's maximum weight.
        assert_eq!(of(CgroupMode::V2, "100x"), "cpu.weight=10000");
    }

    #[test]
    fn version_2_throttles_and_version_1_cannot() {
        let (high, hard) = (
            MemoryPolicy::Throttle(Bytes(9)),
            MemoryPolicy::Hard(Bytes(9)),
        );
        let name = |mode, limit| memory_file(mode, limit).map(|(name, _)| name);
        assert_eq!(name(CgroupMode::V2, high), Some("memory.high"));
        assert_eq!(name(CgroupMode::V2, hard), Some("memory.max"));
        assert_eq!(name(CgroupMode::V1, hard), Some("memory.limit_in_bytes"));
        assert_eq!(name(CgroupMode::V1, high), None);
        assert_eq!(name(CgroupMode::None, hard), None);
    }
}
