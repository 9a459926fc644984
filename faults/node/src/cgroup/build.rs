//! Creates the groups of a node.

use std::fs;
use std::path::{Path, PathBuf};

use super::files::{read, write, write_all};
use super::limit::weights;
use super::node::{Child, NodeCgroup, NodeSpec};
use super::{CgroupController, CgroupError, CgroupMode, CpuSet, Scope, vacate};
use crate::error::cannot;

impl NodeCgroup {
    pub(super) fn build(&self, spec: &NodeSpec) -> Result<(), CgroupError> {
        let hierarchies = &self.inner.hierarchies;
        for hierarchy in hierarchies.hierarchies_v1() {
            let has_cpuset = hierarchy.controllers.contains(&CgroupController::Cpuset);
            let parent = hierarchy.base.join(&self.inner.name);
            for dir in self.family(&parent) {
                make(&dir)?;
                if has_cpuset {
                    inherit_cpuset(&dir)?;
                }
            }
        }
        if let Some(base) = &hierarchies.v2 {
            let parent = base.join(&self.inner.name);
            enable(base, &hierarchies.v2_controllers)?;
            make(&parent)?;
            enable(&parent, &hierarchies.v2_controllers)?;
            Child::ALL
                .iter()
                .try_for_each(|child| make(&parent.join(child.name())))?;
        }
        if let Some(cpus) = &spec.cpus {
            self.pin(cpus)?;
        }
        if let Some(budget) = spec.budget {
            let dir = self.dir(CgroupController::Cpu, Scope::Node)?;
            write_all(&self.quota_files(&dir, budget))?;
            // The budget already limits the node, so other programs need not get its CPU time when they compete for it.
            let (name, _, (_, highest)) = weights(self.mode());
            write(&dir.join(name), &highest.to_string())?;
        }
        Ok(())
    }

    fn pin(&self, cpus: &CpuSet) -> Result<(), CgroupError> {
        let parent = self.dir(CgroupController::Cpuset, Scope::Node)?;
        match self.mode() {
            // In cgroup v1, a child's cpuset does not follow its parent's, so it must shrink first.
            CgroupMode::V1 => {
                let mut family = self.family(&parent);
                family.reverse();
                family
                    .iter()
                    .try_for_each(|dir| write(&dir.join("cpuset.cpus"), &cpus.to_string()))
            }
            CgroupMode::V2 | CgroupMode::None => {
                write(&parent.join("cpuset.cpus"), &cpus.to_string())
            }
        }
    }

    /// The parent and its children.
    fn family(&self, parent: &Path) -> Vec<PathBuf> {
        let children = Child::ALL.iter().map(|child| parent.join(child.name()));
        std::iter::once(parent.to_owned()).chain(children).collect()
    }
}

fn make(dir: &Path) -> Result<(), CgroupError> {
    Ok(fs::create_dir(dir).map_err(cannot(format!("make {}", dir.display())))?)
}

/// Enables controllers for the groups in `dir`. They stay enabled after the run: other programs may have made groups there
/// that need them, and an enabled controller alone limits nothing.
pub(super) fn enable(dir: &Path, controllers: &[CgroupController]) -> Result<(), CgroupError> {
    let path = dir.join("cgroup.subtree_control");
    let enabled = read(&path)?;
    let names = controllers
        .iter()
        .filter_map(|controller| controller.name_v2());
    let missing = names.filter(|name| !enabled.split_whitespace().any(|word| word == *name));
    let missing: Vec<&str> = missing.collect();
    if missing.is_empty() {
        return Ok(());
    }
    // A single write enables either all controllers or none.
    write(&path, &vacate::switch('+', &missing)).map_err(|error| match error {
        CgroupError::System(error) if error.is(libc::EBUSY) => {
            let path = dir.to_owned();
            CgroupError::Occupied { path }
        }
        error => error,
    })
}

/// Gives a new version 1 group its parent's processors and memory nodes; without them no process may enter it.
fn inherit_cpuset(dir: &Path) -> Result<(), CgroupError> {
    let parent = dir.parent().unwrap_or(dir);
    for file in ["cpuset.cpus", "cpuset.mems"] {
        let value = read(&parent.join(file))?;
        write(&dir.join(file), value.trim())?;
    }
    Ok(())
}
