use std::path::Path;

use vocab::problem::nearest;

use super::groups::{InventoryGroups, PRINTED, ROLES};
use super::machine::InventoryMachine;
use super::variable_files;
use crate::Diagnostic;
use crate::document::{MapEntry, YamlNode};

/// The fields of an `ssh` cluster, from an inventory in `folder`.
pub(super) fn fields(
    root: &YamlNode,
    folder: &Path,
    problems: &mut Vec<Diagnostic>,
) -> Vec<MapEntry> {
    let groups = InventoryGroups::of(root, problems);
    let hosts = groups.hosts();
    if root.get(PRINTED).is_none() {
        problems.extend(variable_files::refused(folder, &hosts, root.span));
    }
    for (group, role) in ROLES {
        if !hosts.iter().any(|host| host.roles.contains(&role)) {
            problems.push(empty_group_error(&groups, root, group, role));
        }
    }
    let (mut nodes, mut configurations) = (Vec::new(), Vec::<YamlNode>::new());
    for host in &hosts {
        let machine = InventoryMachine::of(host, folder, problems);
        nodes.push(machine.node());
        configurations.extend(machine.configuration(problems));
    }
    let configuration = configurations.first().cloned();
    let first = configuration.as_ref().and_then(YamlNode::text);
    let others = configurations.iter().filter(|file| file.text() != first);
    problems.extend(others.map(|file| {
        let problem = "this host uses a different ssh configuration from the others, expected the same one for all";
        Diagnostic::new(file.span, problem)
    }));
    let nodes = MapEntry::new("nodes", YamlNode::list(root.span, nodes));
    let configuration = configuration.map(|file| MapEntry::new("config", file));
    [nodes].into_iter().chain(configuration).collect()
}

/// Returns the error for a required group without hosts.
fn empty_group_error(
    groups: &InventoryGroups,
    root: &YamlNode,
    group: &str,
    role: &str,
) -> Diagnostic {
    let span = root.first_key();
    if groups.names().any(|name| name == group) {
        let problem = format!("the group `{group}` has no host, expected the {role}s");
        return Diagnostic::new(span, problem);
    }
    let problem = format!("there is no group `{group}`, expected the {role}s in it");
    let problem = Diagnostic::new(span, problem);
    let is_known = |name: &&str| ROLES.iter().any(|(known, _)| known == name);
    match nearest(group, groups.names().filter(|name| !is_known(name))) {
        Some(near) => problem.help(format!("did you mean the inventory's group `{near}`?")),
        None => problem,
    }
}
