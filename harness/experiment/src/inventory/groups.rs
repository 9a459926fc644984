//! Resolves the hosts of an inventory, their groups, and the variables that apply to each.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use vocab::problem::nearest;

use super::CONVERT;
use super::host_names::expand;
use crate::Diagnostic;
use crate::document::{MapEntry, MapKey, Scalar, WholeNumber, YamlNode, YamlValue};

/// The groups that assign a role, each with that role.
pub(super) const ROLES: [(&str, &str); 2] = [("servers", "server"), ("clients", "client")];

/// The key under which `ansible-inventory --list` prints `hostvars`, the variables of each host.
pub(super) const PRINTED: &str = "_meta";

/// The sections that a group may have.
const SECTIONS: [&str; 3] = ["hosts", "children", "vars"];

/// The group that every host and every group is in.
const ALL: &str = "all";

/// The group of the hosts that are in no other group. Ansible removes all other hosts from it.
const UNGROUPED: &str = "ungrouped";

/// The variable that orders groups of the same depth. Its default is 1.
const PRIORITY: &str = "ansible_group_priority";

/// All groups and hosts of an inventory.
#[derive(Default)]
pub(super) struct InventoryGroups {
    groups: BTreeMap<String, InventoryGroup>,
    hosts: BTreeMap<String, HostVariables>,
}

/// A group, merged from all of its definitions.
#[derive(Default)]
struct InventoryGroup {
    parents: BTreeSet<String>,
    variables: Vec<MapEntry>,
    priority: Option<i128>,
    /// The length of the longest path from `all` to this group.
    depth: usize,
}

/// A host, merged from all of its definitions.
struct HostVariables {
    /// The first occurrence of the host's name.
    key: MapKey,
    variables: Vec<MapEntry>,
    groups: BTreeSet<String>,
}

/// A server, a client or both.
pub(super) struct InventoryHost<'a> {
    pub(super) key: &'a MapKey,
    pub(super) roles: Vec<&'static str>,
    /// The groups that contain the host, ordered from the lowest variable precedence to the highest.
    pub(super) groups: Vec<&'a str>,
    /// The effective variables. The host's own take precedence over those of its groups.
    pub(super) variables: BTreeMap<&'a str, &'a MapEntry>,
}

impl InventoryGroups {
    /// Reads the tree of an inventory.
    pub(super) fn of(root: &YamlNode, problems: &mut Vec<Diagnostic>) -> InventoryGroups {
        let mut groups = InventoryGroups::default();
        if !matches!(root.value, YamlValue::Map(_)) {
            problems.push(Diagnostic::new(root.span, "expected a map of groups"));
        }
        groups.group(ALL);
        let printed = root.get(PRINTED);
        let sections = root.entries().iter();
        for group in sections.filter(|entry| entry.key.text != PRINTED) {
            groups.add(group, printed.is_some(), problems);
        }
        let printed = printed.and_then(|printed| printed.get("hostvars"));
        for MapEntry { key, node } in printed.map(YamlNode::entries).unwrap_or_default() {
            if let Some(host) = groups.hosts.get_mut(&key.text) {
                host.variables.extend_from_slice(node.entries());
            }
        }
        if !groups.measure() {
            problems.push(Diagnostic::new(root.span, "a group contains itself"));
        }
        groups
    }

    /// The names of all groups.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.groups.keys().map(String::as_str)
    }

    /// The servers and clients.
    pub(super) fn hosts(&self) -> Vec<InventoryHost<'_>> {
        let mut hosts = Vec::new();
        for member in self.hosts.values() {
            let groups = self.around(member);
            let given = ROLES.iter().filter(|(group, _)| groups.contains(group));
            let roles: Vec<&str> = given.map(|(_, role)| *role).collect();
            if roles.is_empty() {
                continue;
            }
            let variables = groups
                .iter()
                .flat_map(|group| &self.groups[*group].variables)
                .chain(&member.variables)
                .map(|entry| (entry.key.text.as_str(), entry))
                .collect();
            hosts.push(InventoryHost {
                key: &member.key,
                roles,
                groups,
                variables,
            });
        }
        hosts
    }

    fn around<'a>(&'a self, host: &'a HostVariables) -> Vec<&'a str> {
        let direct = host.groups.iter().map(String::as_str);
        let direct = direct.filter(|group| *group != UNGROUPED);
        let mut next: Vec<&str> = direct.chain([ALL]).collect();
        let mut found = BTreeSet::new();
        while let Some(name) = next.pop() {
            if found.insert(name) {
                next.extend(self.groups[name].parents.iter().map(String::as_str));
            }
        }
        let mut around = Vec::from_iter(found);
        around.sort_by_key(|name| {
            let group = &self.groups[*name];
            (group.depth, group.priority.unwrap_or(1), *name)
        });
        around
    }

    /// Adds one definition of a group. Generated inventories use lists where handwritten ones use maps.
    fn add(&mut self, entry: &MapEntry, is_printed: bool, problems: &mut Vec<Diagnostic>) {
        let name = &entry.key.text;
        self.group(name);
        if !is_map_or_null(&entry.node) {
            let problem = format!(
                "the group `{name}` is not a map, expected one of {}",
                sections()
            );
            let problem = Diagnostic::new(entry.node.span, problem);
            problems.push(match name.as_str() {
                "plugin" => problem.help(format!(
                    "only Ansible can run an inventory plugin: {CONVERT}"
                )),
                _ => problem,
            });
        }
        for MapEntry { key, node } in entry.node.entries() {
            match (key.text.as_str(), &node.value) {
                ("hosts" | "children" | "vars", YamlValue::List(_)) if !is_printed => {
                    let problem = format!("`{}` must be a map in YAML inventories", key.text);
                    let problem = Diagnostic::new(key.span, problem);
                    problems.push(problem.help("write `NAME: {}` for each, not `- NAME`"));
                }
                ("hosts", _) => self.add_hosts(name, &members(node), problems),
                ("children", _) => {
                    for child in members(node).iter() {
                        self.add(child, is_printed, problems);
                        self.group(&child.key.text).parents.insert(name.clone());
                    }
                }
                ("vars", _) if !is_map_or_null(node) => {
                    let problem = format!("the group `{name}` has no map of variables");
                    problems.push(Diagnostic::new(node.span, problem));
                }
                ("vars", _) => self.add_variables(name, node, problems),
                // Ansible ignores unknown sections, which would hide a misspelling.
                (other, _) => problems.extend(nearest(other, SECTIONS).map(|near| {
                    let problem =
                        format!("unknown section `{other}`, expected one of {}", sections());
                    Diagnostic::new(key.span, problem).did_you_mean(Some(near))
                })),
            }
        }
    }

    fn add_variables(&mut self, group: &str, new: &YamlNode, problems: &mut Vec<Diagnostic>) {
        let group = self.group(group);
        group.variables.extend_from_slice(new.entries());
        if let Some(MapEntry { key, node }) = new.entry(PRIORITY) {
            match node.whole_number() {
                WholeNumber::Is(priority) => group.priority = Some(priority),
                _ => problems.push(Diagnostic::new(key.span, "expected a whole number")),
            }
        }
    }

    fn add_hosts(&mut self, group: &str, hosts: &[MapEntry], problems: &mut Vec<Diagnostic>) {
        for MapEntry { key, node } in hosts {
            let (names, port) = match expand(&key.text) {
                Ok(expanded) => expanded,
                Err(reason) => {
                    problems.push(Diagnostic::new(key.span, reason));
                    continue;
                }
            };
            if !is_map_or_null(node) {
                let problem = format!("the host `{}` has no map of variables", key.text);
                problems.push(Diagnostic::new(key.span, problem));
            }
            let port = port.map(|port| YamlNode::scalar(key.span, Scalar::plain(port)));
            let port = port.map(|port| MapEntry::new("ansible_port", port));
            for name in names {
                let host = self
                    .hosts
                    .entry(name.clone())
                    .or_insert_with(|| HostVariables {
                        key: MapKey {
                            span: key.span,
                            text: name,
                        },
                        variables: port.iter().cloned().collect(),
                        groups: BTreeSet::new(),
                    });
                host.groups.insert(group.to_owned());
                host.variables.extend_from_slice(node.entries());
            }
        }
    }

    fn group(&mut self, name: &str) -> &mut InventoryGroup {
        self.groups.entry(name.to_owned()).or_default()
    }

    /// Computes the depth of every group. Returns false if the groups form a cycle.
    fn measure(&mut self) -> bool {
        for _ in 0..=self.groups.len() {
            let depth = |(name, group): (&String, &InventoryGroup)| {
                let parents = group.parents.iter().map(|name| self.groups[name].depth);
                let top = usize::from(name != ALL);
                let depth = parents.max().map_or(top, |above| above + 1);
                (depth > group.depth).then(|| (name.clone(), depth))
            };
            let deeper: Vec<(String, usize)> = self.groups.iter().filter_map(depth).collect();
            if deeper.is_empty() {
                return true;
            }
            for (name, depth) in deeper {
                self.group(&name).depth = depth;
            }
        }
        false
    }
}

fn is_map_or_null(node: &YamlNode) -> bool {
    matches!(node.value, YamlValue::Map(_) | YamlValue::Pruned) || node.is_null()
}

/// Returns the names in a section with their values. A single name may be given as a scalar.
fn members(section: &YamlNode) -> Cow<'_, [MapEntry]> {
    let alone = |node: &YamlNode| {
        let name = node.text().filter(|_| !node.is_null())?;
        Some(MapEntry::new(name, YamlNode::map(node.span, Vec::new())))
    };
    match &section.value {
        YamlValue::List(names) => names.iter().filter_map(alone).collect(),
        YamlValue::Scalar(_) => alone(section).into_iter().collect(),
        _ => Cow::Borrowed(section.entries()),
    }
}

fn sections() -> String {
    SECTIONS.map(|name| format!("`{name}`")).join(", ")
}
