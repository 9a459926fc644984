use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use super::groups::InventoryHost;
use super::machine::variables;
use super::{CONVERT, shown};
use crate::Diagnostic;
use crate::document::{SourceSpan, decode};

/// Reports variables that affect a node and are set in the files that Ansible reads beside the inventory. Ignoring them
/// could mean logging in as the wrong user, or writing to a different disk than the playbook mounts.
pub(super) fn refused(
    folder: &Path,
    hosts: &[InventoryHost<'_>],
    span: SourceSpan,
) -> Vec<Diagnostic> {
    let groups: BTreeSet<&str> = hosts
        .iter()
        .flat_map(|host| &host.groups)
        .copied()
        .collect();
    let names: BTreeSet<&str> = hosts.iter().map(|host| host.key.text.as_str()).collect();
    let mut files = Vec::new();
    for (subfolder, concerned) in [("group_vars", groups), ("host_vars", names)] {
        for path in entries(&folder.join(subfolder)) {
            if !concerned.contains(subject(&path)) {
                continue;
            }
            if path.is_dir() {
                files.extend(entries(&path));
            } else {
                files.push(path);
            }
        }
    }
    files.sort();
    let start = SourceSpan {
        end: span.start,
        ..span
    };
    let problem = |file: &PathBuf| {
        let text = decode(fs::read(file).ok()?).ok()?;
        let variable = variables().find(|variable| sets(&text, variable))?;
        let file = shown(file);
        let problem =
            format!("{file} sets `{variable}`, but depbench does not read it from that file");
        Some(Diagnostic::new(start, problem).help(CONVERT))
    };
    files.iter().filter_map(problem).collect()
}

/// The group or host that a file or folder of variables is about.
fn subject(path: &Path) -> &str {
    let name = path.file_name().and_then(|name| name.to_str());
    let name = name.unwrap_or_default();
    let endings = [".yml", ".yaml", ".json"];
    let mut bare = endings.iter().filter_map(|end| name.strip_suffix(end));
    bare.next().unwrap_or(name)
}

/// Returns whether a file sets `variable`, whose name may be quoted.
fn sets(text: &str, variable: &str) -> bool {
    let quotes = ['"', '\''];
    text.lines().any(|line| {
        let rest = line.trim_start_matches(quotes).strip_prefix(variable);
        rest.is_some_and(|rest| {
            let rest = rest.trim_start_matches(quotes).trim_start();
            rest.starts_with(':')
        })
    })
}

fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).collect()
}

#[cfg(test)]
mod tests {
    use super::super::groups::InventoryGroups;
    use super::*;
    use crate::document::{Source, parse};

    /// Returns the errors for a file with this text beside an inventory.
    fn found(file: &str, text: &str) -> String {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        let inventory =
            "servers: {hosts: {s1: }}\nclients: {hosts: {c1: }}\nothers: {hosts: {x: }}";
        let inventory = parse(&Source::new("x", inventory)).0.unwrap();
        let groups = InventoryGroups::of(&inventory, &mut Vec::new());
        let found = refused(folder.path(), &groups.hosts(), SourceSpan::default());
        found.into_iter().map(|found| found.message).collect()
    }

    #[test]
    fn rejects_node_variables_in_variable_files() {
        let program = "'depbench_program_source': ./depbench\n";
        let path = "\"depbench_program_path\": /opt/depbench\n";
        let mount = "x: 1\ndepbench_disk_mount : /data\n";
        for (file, text) in [
            ("group_vars/all.yml", "ansible_user: bench\n"),
            ("group_vars/servers.yml", "depbench_disk_device: /dev/vdb\n"),
            ("group_vars/servers/disk.yml", mount),
            ("host_vars/s1.yml", program),
            ("host_vars/s1.yml", path),
        ] {
            let found = found(file, text);
            assert!(found.contains(file), "{file}: {found}");
            assert!(found.contains("does not read it from that file"), "{found}");
        }
    }

    #[test]
    fn allows_unrelated_variables() {
        let playbook = "depbench_targets_wanted: [redis]\n# depbench_disk_device: /dev/vdb\ndepbench_disk_devices: 2\n";
        for (file, text) in [
            ("group_vars/servers.yml", playbook),
            ("group_vars/others.yml", "ansible_user: bench\n"),
            ("host_vars/x.yml", "ansible_user: bench\n"),
            ("host_vars/s10/login.yml", "ansible_user: bench\n"),
        ] {
            assert_eq!(found(file, text), "", "{file}");
        }
    }
}
