//! Reads the place of a fault that is written in words, such as `2 followers` or `leader->follower`.

use clusters::spec::{ClusterSpec, SshRole};
use serde_json::{Value, json};
use vocab::ids::Role;

use crate::document::YamlNode;
use crate::read::read;

/// The names that other systems have for the roles.
const SYNONYMS: [(&str, Role); 5] = [
    ("primary", Role::Leader),
    ("master", Role::Leader),
    ("secondary", Role::Follower),
    ("standby", Role::Follower),
    ("replica", Role::Follower),
];

const COUNTS: [(&str, u32); 6] = [
    ("a", 1),
    ("the", 1),
    ("one", 1),
    ("two", 2),
    ("three", 3),
    ("four", 4),
];

/// Reads a role, a number of members, the name of a node, or a link. A single word is a node unless it is exactly a role.
pub(super) fn parse(text: &str, roles: &[Role]) -> Value {
    let is_role = |word: &str| roles.iter().any(|role| role.as_str() == word);
    if let Some((from, to)) = text.split_once("->") {
        let (from, to) = (from.trim(), to.trim());
        return if is_role(from) {
            json!({"role": from, "to": role_named(to, roles).map_or(to.to_owned(), String::from)})
        } else {
            json!({"link": {"from": from, "to": to}})
        };
    }
    match counted(text, roles) {
        Some((role, count)) => json!({"role": role, "count": count}),
        None if is_role(text) => json!({"role": text}),
        None => json!({"node": text}),
    }
}

/// Reads `2 followers`, `one follower` or `followers:2`.
fn counted(text: &str, roles: &[Role]) -> Option<(Role, u32)> {
    let (count, name) = match (text.split_once(':'), text.split_once(' ')) {
        (Some((name, count)), _) | (None, Some((count, name))) => (count.trim(), name.trim()),
        (None, None) if text.ends_with('s') => text.split_at(text.find(char::is_alphabetic)?),
        (None, None) => return None,
    };
    let word = COUNTS
        .iter()
        .find(|(word, _)| word.eq_ignore_ascii_case(count));
    let count = word.map(|(_, count)| *count).or(count.parse().ok())?;
    let role = role_named(name, roles)
        .or_else(|| role_named(name.strip_suffix('s')?, roles))
        .or_else(|| role_named(&format!("{}y", name.strip_suffix("ies")?), roles))?;
    Some((role, count))
}

/// Finds a role by its name or a synonym, in upper or lower case.
fn role_named(word: &str, roles: &[Role]) -> Option<Role> {
    let named = roles.iter().map(|role| (role.as_str(), *role));
    let mut all = named.chain(SYNONYMS);
    all.find_map(|(name, role)| name.eq_ignore_ascii_case(word).then_some(role))
}

/// Reads a place such as `Leader` or `primary` as a role, unless the cluster has a node of that name.
pub(crate) fn roles_for_absent_nodes(root: &mut YamlNode) {
    let Some(Ok(cluster)) = root.get("cluster").map(read::<ClusterSpec>) else {
        return;
    };
    let nodes = [SshRole::Server, SshRole::Client]
        .map(|role| cluster.names(role))
        .concat();
    let roles = super::known_roles(root);
    let role = |word: Option<&YamlNode>| {
        let word = word?.text()?;
        role_named(word, &roles).filter(|_| !nodes.iter().any(|node| node == word))
    };
    each_place(root, false, &|place: &mut YamlNode| {
        let ends = place
            .get("link")
            .and_then(|link| role(link.get("from")).zip(role(link.get("to"))));
        let (key, fields) = match (role(place.get("node")), ends) {
            _ if place.get("role").is_some() => return,
            (Some(role), _) => ("node", vec![("role", role)]),
            (None, Some((from, to))) => ("link", vec![("role", from), ("to", to)]),
            (None, None) => return,
        };
        place.remove(|found| found == key);
        for (field, role) in fields {
            place.insert(field, YamlNode::from_json(place.span, &json!(role)));
        }
    });
}

/// Visits the values of `on`, wherever faults are defined, swept or changed.
fn each_place(node: &mut YamlNode, is_place: bool, visit: &dyn Fn(&mut YamlNode)) {
    if is_place {
        visit(node);
    }
    for element in node.elements_mut() {
        each_place(element, is_place, visit);
    }
    for entry in node.entries_mut() {
        let is_place = entry.key.text.rsplit('.').next() == Some("on");
        each_place(&mut entry.node, is_place, visit);
    }
}
