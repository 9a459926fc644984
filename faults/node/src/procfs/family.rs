//! The parent and child relationships of processes.

use std::collections::HashMap;
use std::fs;

use super::Stat;

/// The IDs of all visible processes.
pub(crate) fn all_pids() -> impl Iterator<Item = i32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

fn all_stats() -> impl Iterator<Item = Stat> {
    all_pids().filter_map(|pid| Stat::read(format!("/proc/{pid}")).ok()?)
}

/// The processes at and below `roots`. Each comes before its children and its younger siblings.
pub(super) fn trees(roots: &[i32]) -> Vec<Stat> {
    let (mut next, mut children) = (Vec::new(), HashMap::<i32, Vec<Stat>>::new());
    for stat in all_stats() {
        if roots.contains(&stat.process.pid) {
            next.insert(0, stat);
        } else {
            children.entry(stat.parent).or_default().push(stat);
        }
    }
    let mut found = Vec::new();
    while let Some(stat) = next.pop() {
        next.extend(
            children
                .remove(&stat.process.pid)
                .into_iter()
                .flatten()
                .rev(),
        );
        found.push(stat);
    }
    found
}

/// The children of this process, or at least those of its main thread, which inherits orphans.
pub fn own_children() -> Vec<i32> {
    let own = std::process::id().cast_signed();
    match fs::read_to_string(format!("/proc/{own}/task/{own}/children")) {
        Ok(list) => list
            .split_whitespace()
            .filter_map(|pid| pid.parse().ok())
            .collect(),
        // The kernel was built without CONFIG_PROC_CHILDREN.
        Err(_) => all_stats()
            .filter(|stat| stat.parent == own)
            .map(|stat| stat.process.pid)
            .collect(),
    }
}

/// The kernel's short name for the program of a process.
pub fn process_name(pid: i32) -> Option<String> {
    let name = fs::read(format!("/proc/{pid}/comm")).ok()?;
    Some(String::from_utf8_lossy(&name).trim().to_owned())
}
