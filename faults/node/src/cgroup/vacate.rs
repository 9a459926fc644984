//! Vacates a cgroup that holds processes, so that it can have children with controllers.
//!
//! In cgroup version 2 only the root of the hierarchy may hold processes and enable controllers for its children. The root
//! that a container sees is not that root. So its processes are moved into a child cgroup while a run needs controllers.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::hierarchy::{CgroupMode, Hierarchies};
use super::{label, remove};
use crate::error::is_gone;
use crate::tag;

/// The child cgroup that holds the moved processes.
const WAITING: &str = "depbench-waiting";

/// The number of attempts to move processes that keep forking.
const MAX_ATTEMPTS: u32 = 200;

/// A vacated cgroup. It stays vacated while this process or a fork of it runs. The last one to end, or the next heal, moves
/// the processes back.
#[derive(Debug)]
pub(crate) struct VacatedGroup {
    base: PathBuf,
    lock: File,
}

impl VacatedGroup {
    /// Vacates the cgroup below which ours are made; `None` if that is not needed. Must be called outside of namespaces of our
    /// own, because it must see all processes.
    pub(crate) fn make() -> io::Result<Option<VacatedGroup>> {
        let hierarchies = Hierarchies::detect();
        match (hierarchies.mode(), &hierarchies.v2) {
            (CgroupMode::V2, Some(base)) => {
                let names = hierarchies.v2_controllers.iter();
                let names: Vec<&str> = names
                    .filter_map(|controller| controller.name_v2())
                    .collect();
                VacatedGroup::make_in(base, &names)
            }
            _ => Ok(None),
        }
    }

    fn make_in(base: &Path, controllers: &[&str]) -> io::Result<Option<VacatedGroup>> {
        let waiting = base.join(WAITING);
        if !waiting.exists() && (is_hierarchy_root(base) || members(base)?.is_empty()) {
            return Ok(None);
        }
        let lock = loop {
            match fs::create_dir(&waiting) {
                Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
                _ => {}
            }
            // Another process may just have removed it.
            let held = label::hold(&waiting).and_then(|lock| Ok((lock.metadata()?.ino(), lock)));
            match (held, fs::metadata(&waiting)) {
                (Ok((inode, lock)), Ok(there)) if there.ino() == inode => break lock,
                (Err(error), _) if !is_gone(&error) => return Err(error),
                _ => {}
            }
        };
        let vacated = VacatedGroup {
            base: base.to_owned(),
            lock,
        };
        match vacated.clear(&waiting, controllers) {
            Ok(()) => Ok(Some(vacated)),
            Err(error) => {
                // The first error is the one to report.
                let _failed = vacated.leave();
                Err(error)
            }
        }
    }

    /// Moves the processes out of the base, and enables missing controllers.
    fn clear(&self, waiting: &Path, controllers: &[&str]) -> io::Result<()> {
        move_all(&self.base, waiting)?;
        let control = self.base.join("cgroup.subtree_control");
        let enabled = fs::read_to_string(&control)?;
        let missing = |name: &&&str| !enabled.split_whitespace().any(|word| word == **name);
        let missing: Vec<&str> = controllers.iter().filter(missing).copied().collect();
        if missing.is_empty() {
            return Ok(());
        }
        // Record them first, so that only these controllers are disabled again.
        label::write(waiting, label::TEXT, missing.join(" ").as_bytes())?;
        fs::write(&control, switch('+', &missing))
    }

    /// Moves the processes back, unless another run needs the vacated cgroup.
    pub(crate) fn leave(self) -> io::Result<()> {
        // The agent is dead by now, but a child of it that was just starting may still have a copy of the file.
        self.lock.unlock()?;
        restore_processes_in(&self.base)
    }
}

/// Moves the processes back if no run needs the vacated cgroup any more.
pub(crate) fn restore_processes() -> io::Result<()> {
    match Hierarchies::detect().v2 {
        Some(base) => restore_processes_in(&base),
        None => Ok(()),
    }
}

fn restore_processes_in(base: &Path) -> io::Result<()> {
    let waiting = base.join(WAITING);
    let taken = match label::take(&waiting) {
        Err(error) if is_gone(&error) => return Ok(()),
        taken => taken?,
    };
    // Leftovers of a dead run must be healed first.
    if taken.is_none() || contains_our_groups(base)? {
        return Ok(());
    }
    let enabled = label::read(&waiting, label::TEXT).unwrap_or_default();
    let enabled = String::from_utf8_lossy(&enabled).into_owned();
    let enabled: Vec<&str> = enabled.split_whitespace().collect();
    if !enabled.is_empty() {
        fs::write(base.join("cgroup.subtree_control"), switch('-', &enabled))?;
    }
    move_all(&waiting, base)?;
    remove::remove_tree(&waiting)
}

/// Whether `group` is the one that holds the moved processes.
pub(super) fn is_holding_group(group: &Path) -> bool {
    group.file_name().is_some_and(|name| name == WAITING)
}

/// Whether it is the root of the hierarchy, the only group without a file for its type.
pub(super) fn is_hierarchy_root(group: &Path) -> bool {
    !group.join("cgroup.type").exists()
}

fn contains_our_groups(base: &Path) -> io::Result<bool> {
    for entry in fs::read_dir(base)? {
        let path = entry?.path();
        if path.is_dir() && tag::is_tagged(&path) && !is_holding_group(&path) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Formats a line such as `+cpu +memory`, which switches all the controllers atomically.
pub(super) fn switch(sign: char, controllers: &[&str]) -> String {
    let words: Vec<String> = controllers
        .iter()
        .map(|name| format!("{sign}{name}"))
        .collect();
    words.join(" ")
}

fn members(group: &Path) -> io::Result<Vec<i32>> {
    let text = fs::read_to_string(group.join("cgroup.procs"))?;
    Ok(text.lines().filter_map(|line| line.parse().ok()).collect())
}

fn move_all(from: &Path, to: &Path) -> io::Result<()> {
    for _ in 0..MAX_ATTEMPTS {
        let members = members(from)?;
        if members.is_empty() {
            return Ok(());
        }
        if members.contains(&0) {
            return Err(io::Error::other(format!(
                "{} holds processes that cannot be seen from here",
                from.display()
            )));
        }
        for member in members {
            match fs::write(to.join("cgroup.procs"), member.to_string()) {
                Err(error) if error.raw_os_error() != Some(libc::ESRCH) => return Err(error),
                _ => {}
            }
        }
    }
    Err(io::Error::other(format!(
        "processes in {} start others faster than they can be moved",
        from.display()
    )))
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command};

    use super::*;
    use crate::cgroup::CgroupController;

    /// A cgroup like a container's root, with a process in it and a controller that it can delegate.
    struct Container {
        base: PathBuf,
        controller: &'static str,
        process: Child,
    }

    impl Container {
        fn start(name: &str) -> Option<Container> {
            let root = Hierarchies::detect().v2?;
            let all = fs::read_to_string(root.join("cgroup.controllers")).unwrap();
            let known = ["memory", "hugetlb"].into_iter();
            let controller = known
                .filter(|name| all.split_whitespace().any(|word| word == *name))
                .find(|name| {
                    fs::write(root.join("cgroup.subtree_control"), format!("+{name}")).is_ok()
                })?;
            let base = root.join(format!("{name}-{}", std::process::id()));
            fs::create_dir(&base).unwrap();
            let process = Command::new("sleep").arg("600").spawn().unwrap();
            fs::write(base.join("cgroup.procs"), process.id().to_string()).unwrap();
            Some(Container {
                base,
                controller,
                process,
            })
        }

        fn enabled(&self) -> String {
            let text = fs::read_to_string(self.base.join("cgroup.subtree_control")).unwrap();
            text.trim().to_owned()
        }

        fn room(&self) -> VacatedGroup {
            VacatedGroup::make_in(&self.base, &[self.controller])
                .unwrap()
                .unwrap()
        }
    }

    impl Drop for Container {
        fn drop(&mut self) {
            let _ended_before = self.process.kill();
            let _status = self.process.wait();
            remove::remove_tree(&self.base).unwrap();
        }
    }

    #[test]
    fn a_cgroup_stays_vacated_until_its_last_user_leaves() {
        let Some(container) = Container::start("room") else {
            println!("skipped: needs root and a controller of cgroup version 2");
            return;
        };
        let process = [container.process.id() as i32];
        let (base, waiting) = (&container.base, container.base.join(WAITING));
        let (first, other) = (container.room(), container.room());
        assert!(members(base).unwrap().is_empty());
        assert_eq!(members(&waiting).unwrap(), process);
        assert_eq!(container.enabled(), container.controller);

        let _copy_of_a_starting_child = first.lock.try_clone().unwrap();
        first.leave().unwrap();
        assert_eq!(
            container.enabled(),
            container.controller,
            "the other needs it"
        );
        // If all processes of the other run are killed, its cgroups must be healed first.
        let group = base.join("depbench-run-s1");
        fs::create_dir(&group).unwrap();
        other.lock.unlock().unwrap();
        restore_processes_in(base).unwrap();
        assert_eq!(
            container.enabled(),
            container.controller,
            "a group still stands"
        );
        fs::remove_dir(&group).unwrap();
        restore_processes_in(base).unwrap();
        assert_eq!(members(base).unwrap(), process);
        assert_eq!(
            (container.enabled().as_str(), waiting.exists()),
            ("", false)
        );
        restore_processes_in(base).unwrap();
    }

    #[test]
    fn an_occupied_cgroup_reports_a_remedy() {
        let Some(container) = Container::start("no-room") else {
            println!("skipped: needs root and a controller of cgroup version 2");
            return;
        };
        if container.controller != "memory" {
            // The kernel's rule applies to every controller, although depbench does not enable this one.
            let busy = fs::write(container.base.join("cgroup.subtree_control"), "+hugetlb");
            assert_eq!(busy.unwrap_err().raw_os_error(), Some(libc::EBUSY));
            return;
        }
        let error =
            super::super::build::enable(&container.base, &[CgroupController::Memory]).unwrap_err();
        assert!(error.to_string().contains("--cgroupns=host"), "{error}");
    }
}
