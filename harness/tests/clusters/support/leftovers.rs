//! Finds the resources that a run has left on this machine.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use node::tag;

/// A readable description of each leftover resource.
pub type Leftovers = BTreeSet<String>;

/// Finds the resources of all runs whose names start with `run` and whose state directory is `state`.
pub fn find(run: &str, state: &Path) -> Leftovers {
    let tag = format!("{}{run}-", tag::PREFIX);
    let mut left = Leftovers::new();
    processes(run, &mut left);
    cgroups(Path::new("/sys/fs/cgroup"), &tag, 0, &mut left);
    for device in entries(Path::new("/sys/block")) {
        let file = fs::read_to_string(device.join("loop/backing_file")).unwrap_or_default();
        if Path::new(file.trim()).starts_with(state) && file.contains(&tag) {
            left.insert(format!("{} on {}", device.display(), file.trim()));
        }
    }
    let mounts = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
    let ours = mounts.lines().filter(|line| line.contains(&tag));
    left.extend(ours.map(|line| format!("mount {line}")));
    let nodes = entries(&state.join("nodes")).filter(|path| name(path).starts_with(&tag));
    left.extend(nodes.map(|path| format!("node directory {}", path.display())));
    // An owner with nothing to undo leaves only an empty directory, which the next heal removes.
    let owners = entries(&state.join("journal"))
        .filter(|path| name(path).starts_with(&format!("{run}-")))
        .flat_map(|owner| entries(&owner).chain(entries(&owner.join("memory"))))
        .filter(|path| path.extension().is_some_and(|ending| ending == "json"));
    left.extend(owners.map(|path| format!("journal {}", path.display())));
    left
}

fn entries(dir: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries.map(|entry| entry.path())
}

fn name(path: &Path) -> String {
    path.file_name()
        .unwrap_or_default()
        .to_string_lossy()
        .into_owned()
}

/// Returns the PIDs of all live processes.
pub fn pids() -> impl Iterator<Item = i32> {
    let pids = entries(Path::new("/proc")).filter_map(|path| name(&path).parse().ok());
    pids.filter(|pid| !is_dead(*pid))
}

/// Reads a file in `/proc/PID`, with spaces in place of NUL bytes. The result is empty if the process is gone.
pub fn texts(pid: i32, file: &str) -> String {
    let bytes = fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default();
    String::from_utf8_lossy(&bytes).replace('\0', " ")
}

/// An agent has the run's name in its arguments, and its children have it in their environment.
fn processes(run: &str, left: &mut Leftovers) {
    let names_run = |text: &str, before: &str, after: char| {
        let named = text.split(before).skip(1);
        let mut rests = named.filter_map(|name| name.strip_prefix(run));
        rests.any(|rest| rest.starts_with([after, '-']))
    };
    for pid in pids().filter(|pid| *pid != std::process::id() as i32) {
        let arguments = texts(pid, "cmdline");
        if names_run(&arguments, "\"run\":\"", '"')
            || names_run(&texts(pid, "environ"), "DEPBENCH_RUN=", ' ')
        {
            left.insert(format!("process {pid}: {arguments:.100}"));
        }
    }
}

fn cgroups(dir: &Path, tag: &str, depth: usize, left: &mut Leftovers) {
    // The listing has the types, which saves a system call for each of thousands of control files.
    let all = fs::read_dir(dir).into_iter().flatten().flatten();
    let groups = all.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    for path in groups.map(|entry| entry.path()) {
        if name(&path).starts_with(tag) {
            left.insert(format!("cgroup {}", path.display()));
        } else if depth < 4 {
            cgroups(&path, tag, depth + 1, left);
        }
    }
}

/// Returns the network, PID and mount namespaces of a process.
pub fn namespaces_of(pid: i32) -> Vec<String> {
    ["net", "pid", "mnt"]
        .iter()
        .filter_map(|kind| fs::read_link(format!("/proc/{pid}/ns/{kind}")).ok())
        .map(|link| link.to_string_lossy().into_owned())
        .collect()
}

/// The processes in any of these namespaces.
pub fn processes_in(namespaces: &[String]) -> Vec<i32> {
    let is_inside = |pid: &i32| {
        let own = namespaces_of(*pid);
        own.iter().any(|name| namespaces.contains(name))
    };
    pids().filter(is_inside).collect()
}

/// Returns whether a process is gone or is a zombie.
pub fn is_dead(pid: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(')')
        .is_none_or(|(_, rest)| rest.trim().starts_with(['Z', 'X']))
}
