use std::fmt;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use nix::unistd::{AccessFlags, access};
use serde::{Deserialize, Serialize};

use super::mount::{CgroupMount, CgroupVersion};
use super::{CgroupController, CgroupError};

/// Which cgroup version carries this node's controllers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CgroupMode {
    /// One hierarchy per controller or group of controllers.
    V1,
    /// A unified hierarchy for all controllers.
    V2,
    /// No cgroup hierarchy is usable by this process.
    None,
}

impl fmt::Display for CgroupMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            CgroupMode::V1 => "cgroup v1",
            CgroupMode::V2 => "cgroup v2",
            CgroupMode::None => "no cgroups",
        })
    }
}

/// A version 1 hierarchy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct HierarchyV1 {
    /// The hierarchy's controllers that depbench uses.
    pub(super) controllers: Vec<CgroupController>,
    /// The directory that our groups are made in.
    pub(super) base: PathBuf,
}

/// The cgroup hierarchies that this process may make groups in.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Hierarchies {
    pub(super) v1: Vec<HierarchyV1>,
    /// The version 2 directory that our groups are made in. In a hybrid setup it has no controllers, but still provides
    /// pressure counters and `cgroup.kill`.
    pub(super) v2: Option<PathBuf>,
    /// The controllers that groups under `v2` can have.
    pub(super) v2_controllers: Vec<CgroupController>,
    /// The hierarchies that are mounted but inaccessible, each with the reason.
    pub(super) refused: Vec<String>,
}

impl Hierarchies {
    /// Detects the mounted hierarchies without changing anything.
    pub fn detect() -> Hierarchies {
        let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
        let own = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        Hierarchies::of(&mounts, &own)
    }

    /// Detects the hierarchies from the contents of `/proc/self/mountinfo` and `/proc/self/cgroup`.
    fn of(mounts: &str, own: &str) -> Hierarchies {
        let mut found = Hierarchies::default();
        for mount in mounts.lines().filter_map(CgroupMount::parse) {
            match mount.version {
                CgroupVersion::V1(controllers) => found.add_v1(controllers, mount.at),
                CgroupVersion::V2 => found.add_v2(&mount.at, &mount.root, own),
            }
        }
        found
    }

    /// Returns the cgroup version in use, which is v2 if that has the cpu controller.
    pub fn mode(&self) -> CgroupMode {
        if self.v2_controllers.contains(&CgroupController::Cpu) {
            CgroupMode::V2
        } else if !self.v1.is_empty() {
            CgroupMode::V1
        } else {
            CgroupMode::None
        }
    }

    /// Whether groups can have this controller.
    pub fn has(&self, controller: CgroupController) -> bool {
        match self.mode() {
            CgroupMode::V1 => self.v1_base(controller).is_some(),
            CgroupMode::V2 => {
                controller.name_v2().is_none() || self.v2_controllers.contains(&controller)
            }
            CgroupMode::None => false,
        }
    }

    /// The controllers that groups can have.
    pub fn controllers(&self) -> Vec<CgroupController> {
        CgroupController::ALL
            .into_iter()
            .filter(|controller| self.has(*controller))
            .collect()
    }

    /// The directories in which our groups are made.
    pub fn bases(&self) -> impl Iterator<Item = &Path> {
        let v1 = self.hierarchies_v1().iter();
        v1.map(|hierarchy| hierarchy.base.as_path())
            .chain(self.v2.as_deref())
    }

    /// The version 1 hierarchies that groups are made in; none where version 2 carries the controllers.
    pub(super) fn hierarchies_v1(&self) -> &[HierarchyV1] {
        match self.mode() {
            CgroupMode::V1 => &self.v1,
            CgroupMode::V2 | CgroupMode::None => &[],
        }
    }

    /// Describes the hierarchies that are mounted but unusable, each with the reason.
    pub fn refused(&self) -> &[String] {
        &self.refused
    }

    pub(super) fn v1_base(&self, controller: CgroupController) -> Option<&Path> {
        self.v1
            .iter()
            .find(|hierarchy| hierarchy.controllers.contains(&controller))
            .map(|hierarchy| hierarchy.base.as_path())
    }

    fn add_v1(&mut self, mut controllers: Vec<CgroupController>, at: PathBuf) {
        // The same hierarchy may be mounted twice; the first mount is used.
        controllers.retain(|controller| self.v1_base(*controller).is_none());
        if controllers.is_empty() {
            return;
        }
        if let Err(reason) = writable(&at) {
            self.refused.push(reason);
            return;
        }
        self.v1.push(HierarchyV1 {
            controllers,
            base: at,
        });
    }

    fn add_v2(&mut self, at: &Path, root: &Path, own: &str) {
        if self.v2.is_some() {
            return;
        }
        match place_v2(at, root, own) {
            Ok((base, controllers)) => {
                self.v2 = Some(base);
                self.v2_controllers = controllers;
            }
            Err(reason) => self.refused.push(reason),
        }
    }
}

impl fmt::Display for Hierarchies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.mode())?;
        let names: Vec<_> = self.controllers().iter().map(ToString::to_string).collect();
        if names.is_empty() {
            Ok(())
        } else {
            write!(f, " ({})", names.join(", "))
        }
    }
}

/// The error for a controller that is needed but not available.
pub(super) fn missing(controller: CgroupController, hierarchies: &Hierarchies) -> CgroupError {
    let remedy = match hierarchies.mode() {
        CgroupMode::None => "run as root on a machine with cgroups mounted and writable",
        CgroupMode::V1 => "the kernel was built or mounted without it",
        CgroupMode::V2 => {
            "run as root, or have it enabled in cgroup.subtree_control of the groups above; a kernel may also lack it"
        }
    };
    let refused = hierarchies.refused().join("; ");
    let mode = match refused.as_str() {
        "" => hierarchies.to_string(),
        refused => format!("{hierarchies}; {refused}"),
    };
    CgroupError::NoController {
        controller,
        mode,
        remedy,
    }
}

/// Chooses the parent of our v2 cgroups. Root uses the top of the hierarchy, and other users the nearest ancestor
/// cgroup that is delegated to them. Our own cgroup never qualifies, because a cgroup that holds processes cannot
/// enable controllers for its children.
fn place_v2(at: &Path, root: &Path, own: &str) -> Result<(PathBuf, Vec<CgroupController>), String> {
    if nix::unistd::geteuid().is_root() && writable(at).is_ok() {
        return Ok((at.to_owned(), listed_v2(&at.join("cgroup.controllers"))));
    }
    let path = own
        .lines()
        .find_map(|line| line.strip_prefix("0::"))
        .ok_or_else(|| format!("this process is in no group of {}", at.display()))?;
    let inside = Path::new(path).strip_prefix(root).map_err(|_| {
        format!(
            "this process's group {path} is not visible under {}",
            at.display()
        )
    })?;
    at.join(inside)
        .ancestors()
        .skip(1)
        .take_while(|above| above.starts_with(at))
        .filter(|above| writable(above).is_ok())
        .map(|above| (above, listed_v2(&above.join("cgroup.subtree_control"))))
        .find(|(_, enabled)| enabled.contains(&CgroupController::Cpu))
        .map(|(above, enabled)| (above.to_owned(), enabled))
        .ok_or_else(|| {
            format!(
                "no group with the cpu controller above {path} is delegated to this user: run as root, or under `systemd-run --user --scope -p Delegate=yes`"
            )
        })
}

fn listed_v2(file: &Path) -> Vec<CgroupController> {
    let text = fs::read_to_string(file).unwrap_or_default();
    let names: Vec<&str> = text.split_whitespace().collect();
    CgroupController::ALL
        .into_iter()
        .filter(|controller| {
            controller
                .name_v2()
                .is_some_and(|name| names.contains(&name))
        })
        .collect()
}

fn writable(dir: &Path) -> Result<(), String> {
    let explain = |errno: nix::Error| {
        let error = io::Error::from(errno);
        format!("{} cannot be written: {error}", dir.display())
    };
    access(dir, AccessFlags::W_OK | AccessFlags::X_OK).map_err(explain)?;
    access(&dir.join("cgroup.procs"), AccessFlags::W_OK).map_err(explain)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates fake cgroup directories with their control files.
    fn tree(at: &Path, groups: &[(&str, &str, &str)]) {
        for (group, controllers, enabled) in groups {
            let dir = at.join(group);
            fs::create_dir_all(&dir).unwrap();
            fs::write(dir.join("cgroup.procs"), "").unwrap();
            fs::write(dir.join("cgroup.controllers"), controllers).unwrap();
            fs::write(dir.join("cgroup.subtree_control"), enabled).unwrap();
        }
    }

    #[test]
    fn detects_every_hierarchy_layout() {
        let dir = tempfile::tempdir().unwrap();
        let at = dir.path().display();
        let v1 = |name: &str, options: &str| {
            format!("33 32 0:30 / {at}/{name} rw,nosuid shared:9 - cgroup cgroup rw,{options}\n")
        };
        let v2 =
            |name: &str| format!("42 32 0:39 / {at}/{name} rw - cgroup2 cgroup2 rw,nsdelegate\n");
        tree(
            dir.path(),
            &[
                ("cpu,cpuacct", "", ""),
                ("memory", "", ""),
                ("systemd", "", ""),
            ],
        );
        let legacy = v1("cpu,cpuacct", "cpu,cpuacct")
            + &v1("memory", "memory")
            + &v1("systemd", "xattr,name=systemd");
        let told = |mounts: &str, own: &str| Hierarchies::of(mounts, own).to_string();
        assert_eq!(
            told(&legacy, "2:memory:/\n"),
            "cgroup v1 (cpu, cpuacct, memory)"
        );

        // In systemd's hybrid mode, v2 is only for bookkeeping and has none of the controllers that we use.
        tree(
            dir.path(),
            &[("unified", "hugetlb", ""), ("unified/s.scope", "", "")],
        );
        let hybrid = legacy + &v2("unified");
        let found = Hierarchies::of(&hybrid, "2:memory:/s.scope\n0::/s.scope\n");
        assert_eq!(found.to_string(), "cgroup v1 (cpu, cpuacct, memory)");

        let all = "cpuset cpu io memory hugetlb pids\n";
        tree(
            &dir.path().join("all"),
            &[
                ("", all, "cpu io memory\n"),
                ("s.scope", "cpu io memory\n", ""),
            ],
        );
        let found = Hierarchies::of(&v2("all"), "0::/s.scope\n");
        assert_eq!(found.mode(), CgroupMode::V2);
        assert_eq!(found.v2, Some(dir.path().join("all")));
        assert!(
            [
                CgroupController::Cpu,
                CgroupController::Memory,
                CgroupController::Io
            ]
            .iter()
            .all(|controller| found.has(*controller))
        );
    }

    #[test]
    fn uses_the_version_with_the_cpu_controller() {
        let unified = Hierarchies {
            v1: vec![HierarchyV1 {
                controllers: vec![CgroupController::Freezer],
                base: "/f".into(),
            }],
            v2: Some("/u".into()),
            v2_controllers: vec![CgroupController::Cpu, CgroupController::Memory],
            refused: Vec::new(),
        };
        assert_eq!(unified.mode(), CgroupMode::V2);
        assert_eq!(unified.bases().collect::<Vec<_>>(), [Path::new("/u")]);
        assert_eq!(
            unified.to_string(),
            "cgroup v2 (cpu, cpuacct, memory, freezer)"
        );
        let found = Hierarchies {
            v1: vec![HierarchyV1 {
                controllers: vec![CgroupController::Cpu],
                base: "/c".into(),
            }],
            v2: Some("/u".into()),
            ..Hierarchies::default()
        };
        assert_eq!(found.mode(), CgroupMode::V1);
        assert!(found.has(CgroupController::Cpu) && !found.has(CgroupController::Memory));
        assert_eq!(found.to_string(), "cgroup v1 (cpu)");
    }
}
