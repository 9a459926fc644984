//! Finds the secrets that a wrong file has in the wrong place, so that its error messages do not quote them.

use clusters::secrets::register;

use crate::document::{Source, YamlNode, parse};

/// Registers every text in `secrets` and in a target's `login` that no known field makes harmless.
pub(crate) fn register_misplaced(source: &Source) {
    let (Some(root), _) = parse(source) else {
        return;
    };
    for secret in root.get("secrets").map_or(&[][..], YamlNode::entries) {
        register_except(&secret.node, &["env", "file"]);
    }
    let targets = root.get("targets").map_or(&[][..], YamlNode::elements);
    let settings = targets.iter().flat_map(YamlNode::entries);
    for login in settings.filter_map(|target| target.node.get("login")) {
        register_except(login, &["user", "database", "password"]);
    }
}

fn register_except(node: &YamlNode, known: &[&str]) {
    let entries = node.entries().iter();
    let unknown = entries.filter(|entry| !known.contains(&entry.key.text.as_str()));
    let values = unknown.map(|entry| &entry.node).chain([node]);
    values.filter_map(YamlNode::text).for_each(register);
}
