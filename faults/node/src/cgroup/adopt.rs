//! Adopting running processes: they are moved into cgroups of ours, and later back.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::controller::CgroupController;
use super::files::{read, write};
use super::hierarchy::Hierarchies;
use super::mount::{CgroupMount, CgroupVersion};
use super::node::{Child, NodeCgroup, NodeSpec};
use super::placeholder::KeepAliveProcess;
use super::{CgroupError, Scope, vacate};
use crate::error::cannot;
use crate::identity::ProcessId;
use crate::journal::{Journal, Undo};
use crate::tag;

/// An adopted process in one hierarchy, with the cgroups that it came from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AdoptedProcess {
    /// Our cgroup of the node. The process is in its server child.
    pub group: PathBuf,
    /// The original cgroup of the process's first thread. Processes that it starts meanwhile are moved there, too.
    pub home: PathBuf,
    /// The threads with their original cgroups. Empty in version 2, where all threads of a process move together.
    pub threads: Vec<(ProcessId, PathBuf)>,
    /// A process of ours in `home`, so that it is not empty meanwhile.
    #[serde(rename = "keeper", default, skip_serializing_if = "Option::is_none")]
    pub placeholder: Option<ProcessId>,
}

/// A placeholder with the cgroup that it will wait in.
type HomePlaceholder = (KeepAliveProcess, PathBuf);

impl NodeCgroup {
    /// Makes cgroups for a running process and moves it there as the server. The journal first gets an entry that moves it
    /// back, so that it is never killed. Memory that it already holds stays charged to its old cgroup.
    ///
    /// # Errors
    /// As for [`NodeCgroup::create`]; and when the process has gone, could not go back, or is in a group of depbench
    /// already.
    pub fn adopt(
        hierarchies: &Hierarchies,
        spec: &NodeSpec,
        journal: &Journal,
        process: ProcessId,
    ) -> Result<NodeCgroup, CgroupError> {
        let mut placeholders = Vec::new();
        let group = Self::made(hierarchies, spec, journal, |_, name| {
            let adopted = adopted(hierarchies, name, process, &mut placeholders)?;
            Ok(Undo::ReleaseCgroup { processes: adopted })
        })?;
        match group.move_in(process, placeholders) {
            Ok(()) => Ok(group),
            Err(error) => {
                group.remove()?;
                Err(error)
            }
        }
    }

    fn move_in(
        &self,
        process: ProcessId,
        mut placeholders: Vec<HomePlaceholder>,
    ) -> Result<(), CgroupError> {
        let refused = |reason| CgroupError::NotAdopted { process, reason };
        if !process.is_alive() {
            return Err(refused("it has ended".to_owned()));
        }
        for (placeholder, home) in &mut placeholders {
            placeholder.stay_in(home).map_err(|error| {
                refused(format!(
                    "it could not go back to its own group {}: {error}",
                    home.display()
                ))
            })?;
        }
        let hierarchies = self.hierarchies();
        let moved = hierarchies
            .bases()
            .filter(|base| is_used_for_adoption(hierarchies, base))
            .map(|base| self.dir_in(base, Scope::Child(Child::Server)))
            .try_for_each(|dir| write(&dir.join("cgroup.procs"), &process.pid.to_string()));
        // From now on the placeholders exit when our cgroup is empty.
        drop(placeholders);
        moved
    }
}

/// The cgroups of the threads of `process`, in each hierarchy in which the group `name` will be. Starts placeholders for the
/// cgroups that need one.
fn adopted(
    hierarchies: &Hierarchies,
    name: &str,
    process: ProcessId,
    placeholders: &mut Vec<HomePlaceholder>,
) -> Result<Vec<AdoptedProcess>, CgroupError> {
    let mounts = CgroupMount::all();
    let threads = threads(process)?;
    let refused = |reason: String| CgroupError::NotAdopted { process, reason };
    let mut adopted = Vec::new();
    for base in hierarchies.bases() {
        let group = base.join(name);
        if !is_used_for_adoption(hierarchies, base) {
            adopted.push(AdoptedProcess {
                group,
                home: base.to_owned(),
                threads: Vec::new(),
                placeholder: None,
            });
            continue;
        }
        // Find the innermost mount that contains the base.
        let mount = mounts
            .iter()
            .filter(|mount| base.starts_with(&mount.at))
            .max_by_key(|mount| mount.at.as_os_str().len())
            .ok_or_else(|| {
                refused(format!(
                    "{} is not a mounted cgroup hierarchy",
                    base.display()
                ))
            })?;
        let home_of = |thread: &ProcessId| -> Result<PathBuf, CgroupError> {
            let path = format!("/proc/{}/task/{}/cgroup", process.pid, thread.pid);
            let home = home(&read(Path::new(&path))?, mount)
                .ok_or_else(|| refused(format!("its group under {} is hidden", base.display())))?;
            if tag::is_tagged(&home) && !vacate::is_holding_group(&home) {
                Err(refused(format!(
                    "it is in {}: it already belongs to a depbench run (use `depbench inject --node`)",
                    home.display()
                )))
            } else {
                Ok(home)
            }
        };
        let mut homes = BTreeMap::new();
        for thread in &threads {
            homes.insert(thread.pid, (*thread, home_of(thread)?));
        }
        let (_, home) = homes
            .get(&process.pid)
            .cloned()
            .ok_or_else(|| refused("its first thread has ended".to_owned()))?;
        let threads = match mount.version {
            CgroupVersion::V1(_) => homes.into_values().collect(),
            CgroupVersion::V2 if homes.values().all(|(_, other)| *other == home) => Vec::new(),
            CgroupVersion::V2 => {
                return Err(refused(
                    "its threads are in different groups of cgroup version 2".to_owned(),
                ));
            }
        };
        let needs_placeholder = mount.version == CgroupVersion::V2
            && !vacate::is_hierarchy_root(&home)
            && !vacate::is_holding_group(&home);
        let mut placeholder = None;
        if needs_placeholder {
            let started =
                KeepAliveProcess::start(&group.join(Child::Server.name())).map_err(|error| {
                    refused(format!(
                        "cannot start a placeholder process to keep its cgroup alive: {error}"
                    ))
                })?;
            placeholder = Some(started.process());
            placeholders.push((started, home.clone()));
        }
        adopted.push(AdoptedProcess {
            group,
            home,
            threads,
            placeholder,
        });
    }
    Ok(adopted)
}

/// Whether adopted processes are moved in this hierarchy. They are not moved in the cpuset hierarchy of version 1, which would
/// overwrite the CPU affinity of the process.
pub(super) fn is_used_for_adoption(hierarchies: &Hierarchies, base: &Path) -> bool {
    !hierarchies.hierarchies_v1().iter().any(|hierarchy| {
        hierarchy.base == base && hierarchy.controllers == [CgroupController::Cpuset]
    })
}

/// Returns the cgroup that `/proc/PID/cgroup` names for a mount, or `None` if it is outside the mounted subtree.
fn home(text: &str, mount: &CgroupMount) -> Option<PathBuf> {
    let path = text.lines().find_map(|line| {
        let mut fields = line.splitn(3, ':').skip(1);
        let (controllers, path) = (fields.next()?, fields.next()?);
        let fits = match &mount.version {
            CgroupVersion::V1(ours) => controllers
                .split(',')
                .any(|name| ours.iter().any(|controller| controller.name_v1() == name)),
            CgroupVersion::V2 => controllers.is_empty(),
        };
        fits.then(|| PathBuf::from(path))
    })?;
    let inside = path.strip_prefix(&mount.root).ok()?;
    // A group outside of this process's view of the hierarchy is `/../…`.
    if inside.components().any(|part| part == Component::ParentDir) {
        return None;
    }
    let home = mount.at.join(inside);
    home.is_dir().then_some(home)
}

fn threads(process: ProcessId) -> Result<Vec<ProcessId>, CgroupError> {
    let path = format!("/proc/{}/task", process.pid);
    let entries = fs::read_dir(&path).map_err(cannot(format!("read {path}")))?;
    let names = entries.flatten().map(|entry| entry.file_name());
    let numbers = names.filter_map(|name| name.to_str()?.parse().ok());
    // Threads that have exited meanwhile are skipped.
    let threads = numbers.filter_map(|number| ProcessId::of(number).ok().flatten());
    Ok(threads.collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_original_cgroup_in_both_versions() {
        let dir = tempfile::tempdir().unwrap();
        for group in ["a.slice/b.scope", "docker/1f"] {
            fs::create_dir_all(dir.path().join(group)).unwrap();
        }
        let mount = |version, root: &str| CgroupMount {
            version,
            root: root.into(),
            at: dir.path().to_owned(),
        };
        let memory = || CgroupVersion::V1(vec![CgroupController::Memory]);
        let hybrid =
            "12:cpu,cpuacct:/a.slice\n4:memory:/a.slice/b.scope\n1:name=systemd:/x\n0::/a.slice\n";
        let at = |inside: &str| Some(dir.path().join(inside));
        assert_eq!(home(hybrid, &mount(memory(), "/")), at("a.slice/b.scope"));
        assert_eq!(home(hybrid, &mount(CgroupVersion::V2, "/")), at("a.slice"));
        // A container of version 1 sees its own group as the root of the mount.
        let text = "4:memory:/docker/1f/docker/1f\n";
        assert_eq!(home(text, &mount(memory(), "/docker/1f")), at("docker/1f"));
        for hidden in [
            "0::/../c.slice\n",
            "0::/..\n",
            "0::/a.slice/old.scope (deleted)\n",
            "4:memory:/\n",
            "",
        ] {
            assert_eq!(
                home(hidden, &mount(CgroupVersion::V2, "/")),
                None,
                "{hidden}"
            );
        }
    }
}
