use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use serde::{Deserialize, Serialize};
use vocab::ids::{NodeName, RunName};

use super::disk_budget::BudgetedDisk;
use super::files::{read, write};
use super::hierarchy::{CgroupMode, Hierarchies, missing};
use super::quota::CpuBandwidth;
use super::stat::{CgroupStat, Scope};
use super::{Admission, CgroupController, CgroupError, CpuSet, label, mark};
use crate::error::cannot;
use crate::journal::{Journal, JournalEntry, NodeRef, Undo};
use crate::tag;

/// A group in which processes of a node live.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Child {
    /// The member of the target.
    Server,
    /// The programs that compete with the server for resources.
    Contention,
    /// The processes that generate the load.
    Client,
}

impl Child {
    /// Every child group of a node.
    pub const ALL: [Child; 3] = [Child::Server, Child::Contention, Child::Client];

    pub(super) fn name(self) -> &'static str {
        match self {
            Child::Server => "server",
            Child::Contention => "contention",
            Child::Client => "client",
        }
    }
}

/// The parameters for creating a node's cgroups.
#[derive(Debug, Clone)]
pub struct NodeSpec {
    /// The run's part of the group name `depbench-<run>-<node>`.
    pub run: RunName,
    /// The node's part of that name.
    pub node: NodeName,
    /// The node's CPU budget, or `None` for no limit.
    pub budget: Option<CpuBandwidth>,
    /// The CPUs that the node runs on, or `None` to inherit them.
    pub cpus: Option<CpuSet>,
}

impl NodeSpec {
    /// Describes a node without a budget or CPU pinning.
    pub fn unlimited(NodeRef { run, node }: NodeRef) -> NodeSpec {
        NodeSpec {
            run,
            node,
            budget: None,
            cpus: None,
        }
    }
}

/// The groups of one node. Clones refer to the same groups.
#[derive(Debug, Clone)]
pub struct NodeCgroup {
    pub(super) inner: Arc<Inner>,
}

#[derive(Debug)]
pub(super) struct Inner {
    pub(super) hierarchies: Hierarchies,
    pub(super) journal: Journal,
    pub(super) name: String,
    budget: Option<CpuBandwidth>,
    pub(super) disk_budget: Mutex<Option<BudgetedDisk>>,
    entry: Mutex<Option<JournalEntry>>,
    /// Shared locks on the groups, by which other processes see that they are in use.
    in_use: OnceLock<Vec<File>>,
}

impl NodeCgroup {
    /// Creates a node's cgroups, after journaling their removal.
    ///
    /// # Errors
    /// Fails if cgroups are inaccessible, a required controller is missing, or the kernel rejects a change. A failure
    /// leaves nothing behind.
    pub fn create(
        hierarchies: &Hierarchies,
        spec: &NodeSpec,
        journal: &Journal,
    ) -> Result<NodeCgroup, CgroupError> {
        Self::made(hierarchies, spec, journal, |paths, _| {
            Ok(Undo::RemoveCgroup { paths })
        })
    }

    pub(super) fn made(
        hierarchies: &Hierarchies,
        spec: &NodeSpec,
        journal: &Journal,
        undo: impl FnOnce(Vec<PathBuf>, &str) -> Result<Undo, CgroupError>,
    ) -> Result<NodeCgroup, CgroupError> {
        let needed = [
            (CgroupController::Cpu, spec.budget.is_some()),
            (CgroupController::Cpuset, spec.cpus.is_some()),
        ];
        for (controller, needed) in needed {
            if needed && !hierarchies.has(controller) {
                return Err(missing(controller, hierarchies));
            }
        }
        if hierarchies.mode() == CgroupMode::None {
            return Err(missing(CgroupController::Cpu, hierarchies));
        }
        let name = format!("{}{}-{}", tag::PREFIX, spec.run, spec.node);
        let paths: Vec<PathBuf> = hierarchies.bases().map(|base| base.join(&name)).collect();
        if let Some(path) = paths.iter().find(|path| path.exists()) {
            let attempt = format!(
                "create {} (if no run of this name is active, run `depbench heal`)",
                path.display()
            );
            return Err(cannot(attempt)(io::Error::from(ErrorKind::AlreadyExists)).into());
        }
        let undo = undo(paths.clone(), &name)?;
        let entry = journal.record(undo.clone())?;
        let group = NodeCgroup {
            inner: Arc::new(Inner {
                hierarchies: hierarchies.clone(),
                // Limits are set on time whatever the disk does. They go with the group, whose entry is on disk.
                journal: journal.in_memory(),
                name,
                budget: spec.budget,
                disk_budget: Mutex::new(None),
                entry: Mutex::new(Some(entry)),
                in_use: OnceLock::new(),
            }),
        };
        match group.build(spec) {
            Ok(()) => {
                let in_use = paths.iter().filter_map(|path| {
                    // Older kernels support neither label. Only the journal then says how to undo the group.
                    let _marked = mark::write(path, journal.mark(), &undo);
                    let _told =
                        label::write(path, label::TEXT, journal.dir().as_os_str().as_bytes());
                    label::hold(path).ok()
                });
                group.inner.in_use.get_or_init(|| in_use.collect());
                Ok(group)
            }
            Err(error) => {
                group.remove()?;
                Err(error)
            }
        }
    }

    /// Returns the node's CPU budget.
    pub fn budget(&self) -> Option<CpuBandwidth> {
        self.inner.budget
    }

    /// The hierarchies that the groups are in.
    pub fn hierarchies(&self) -> &Hierarchies {
        &self.inner.hierarchies
    }

    /// Lets commands start inside a child.
    pub fn admission(&self, child: Child) -> Result<Admission, CgroupError> {
        let members: Result<_, _> = self
            .dirs(Scope::Child(child))
            .map(|dir| open_members(&dir))
            .collect();
        members.map(Admission::new)
    }

    /// Lets helpers start so that this controller counts and limits them as part of the child, but without being its members,
    /// which faults stop and kill. Version 2 has one hierarchy for all controllers, so there helpers get a group within the
    /// child's.
    ///
    /// # Errors
    /// Fails if the group is gone, or there is no such controller.
    pub fn admission_to(
        &self,
        controller: CgroupController,
        child: Child,
    ) -> Result<Admission, CgroupError> {
        let dir = self.dir(controller, Scope::Child(child))?;
        let dir = match self.mode() {
            CgroupMode::V1 | CgroupMode::None => dir,
            CgroupMode::V2 => helpers_of(&dir)?,
        };
        Ok(Admission::new(vec![open_members(&dir)?]))
    }

    /// Moves a process that already runs into a child. Memory it already holds stays charged where it was.
    ///
    /// # Errors
    /// Fails if the process or the group is gone.
    pub fn attach(&self, child: Child, pid: i32) -> Result<(), CgroupError> {
        self.dirs(Scope::Child(child))
            .try_for_each(|dir| write(&dir.join("cgroup.procs"), &pid.to_string()))
    }

    /// The processes that live in a child, numbered as this process sees them.
    pub fn members(&self, child: Child) -> Result<Vec<i32>, CgroupError> {
        let Some(dir) = self.dirs(Scope::Child(child)).next() else {
            return Ok(Vec::new());
        };
        let text = read(&dir.join("cgroup.procs"))?;
        Ok(text.lines().filter_map(|line| line.parse().ok()).collect())
    }

    /// Checks that a child still exists in every hierarchy.
    ///
    /// # Errors
    /// [`CgroupError::Removed`] when another program has removed it, and its limits with it.
    pub fn check(&self, child: Child) -> Result<(), CgroupError> {
        let gone = self.dirs(Scope::Child(child)).find(|dir| !dir.exists());
        gone.map_or(Ok(()), |path| Err(CgroupError::Removed { path }))
    }

    /// Returns the cumulative usage. Counters that cannot be read are `None`.
    pub fn stat(&self, scope: Scope) -> CgroupStat {
        let mut stat = CgroupStat::default();
        let hierarchies = &self.inner.hierarchies;
        for hierarchy in hierarchies.hierarchies_v1() {
            stat.read_v1(&self.dir_in(&hierarchy.base, scope));
        }
        if let Some(base) = &hierarchies.v2 {
            let dir = self.dir_in(base, scope);
            if hierarchies.mode() == CgroupMode::V2 {
                stat.read_v2(&dir);
            }
            stat.read_pressure(&dir);
        }
        stat
    }

    /// Kills the processes in the cgroups and removes the cgroups. This method is idempotent.
    ///
    /// # Errors
    /// Fails if a process does not die, or the kernel refuses; the removal then stays in the journal.
    pub fn remove(&self) -> Result<(), CgroupError> {
        let entry = self
            .inner
            .entry
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take();
        Ok(entry.map_or(Ok(()), JournalEntry::undo)?)
    }

    pub(super) fn mode(&self) -> CgroupMode {
        self.inner.hierarchies.mode()
    }

    pub(super) fn dir_in(&self, base: &Path, scope: Scope) -> PathBuf {
        let parent = base.join(&self.inner.name);
        match scope {
            Scope::Node => parent,
            Scope::Child(child) => parent.join(child.name()),
        }
    }

    /// The directories of a group, one per hierarchy.
    fn dirs(&self, scope: Scope) -> impl Iterator<Item = PathBuf> {
        self.inner
            .hierarchies
            .bases()
            .map(move |base| self.dir_in(base, scope))
    }

    /// The directory of a group in which a controller's files are.
    pub(super) fn dir(
        &self,
        controller: CgroupController,
        scope: Scope,
    ) -> Result<PathBuf, CgroupError> {
        let hierarchies = &self.inner.hierarchies;
        let base = match hierarchies.mode() {
            CgroupMode::V1 => hierarchies.v1_base(controller),
            CgroupMode::V2 if hierarchies.has(controller) => hierarchies.v2.as_deref(),
            CgroupMode::V2 | CgroupMode::None => None,
        };
        base.map(|base| self.dir_in(base, scope))
            .ok_or_else(|| missing(controller, hierarchies))
    }
}

fn open_members(dir: &Path) -> Result<OwnedFd, CgroupError> {
    let path = dir.join("cgroup.procs");
    let file = File::options().write(true).open(&path);
    let file = file.map_err(cannot(format!("open {}", path.display())))?;
    Ok(file.into())
}

/// Creates the helpers' cgroup within a child. It has no controllers of its own, so all its usage is charged to the
/// child.
fn helpers_of(child: &Path) -> Result<PathBuf, CgroupError> {
    let dir = child.join("helpers");
    match fs::create_dir(&dir) {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => {
            Err(cannot(format!("make {}", dir.display()))(error).into())
        }
        _ => Ok(dir),
    }
}
