use std::cmp::Reverse;

use vocab::problem::{MAX_SUGGESTION_BYTES, nearest};

use crate::document::{MapEntry, YamlNode, YamlValue};

/// The position that a dotted path refers to.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Resolved {
    /// The index of the child at each level, as far as the file has the path.
    pub(crate) indices: Vec<usize>,
    /// Keys that the file leaves to their defaults.
    pub(crate) absent: Vec<String>,
}

/// The error for a path that refers to no field.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UnknownPath {
    pub(crate) message: String,
    pub(crate) nearest: Option<String>,
}

/// Follows `path` from the root of a document. Keys may contain dots themselves; elements of lists are identified by
/// their `name` or by their only key.
pub(crate) fn resolve(root: &YamlNode, path: &str) -> Result<Resolved, UnknownPath> {
    if path.is_empty() {
        return Err(UnknownPath {
            message: "the path is empty".to_owned(),
            nearest: None,
        });
    }
    follow(root, path, "", &Resolved::default())
}

impl Resolved {
    /// Creates a path of nested keys from the root, whether or not they exist.
    pub(crate) fn below_root(keys: &[&str]) -> Resolved {
        Resolved {
            indices: Vec::new(),
            absent: keys.iter().copied().map(str::to_owned).collect(),
        }
    }

    fn into(&self, indices: &[usize]) -> Resolved {
        Resolved {
            indices: [self.indices.as_slice(), indices].concat(),
            absent: Vec::new(),
        }
    }

    fn with_absent(&self, rest: &str) -> Resolved {
        Resolved {
            indices: self.indices.clone(),
            absent: rest.split('.').map(str::to_owned).collect(),
        }
    }

    /// Returns whether either path contains the other.
    pub(crate) fn overlaps(&self, other: &Resolved) -> bool {
        self.is_inside(other) || other.is_inside(self)
    }

    /// Returns whether this path equals `outer` or lies inside it.
    pub(crate) fn is_inside(&self, outer: &Resolved) -> bool {
        if outer.absent.is_empty() {
            self.indices.starts_with(&outer.indices)
        } else {
            self.indices == outer.indices && self.absent.starts_with(&outer.absent)
        }
    }
}

fn follow(
    node: &YamlNode,
    rest: &str,
    so_far: &str,
    done: &Resolved,
) -> Result<Resolved, UnknownPath> {
    if rest.is_empty() {
        return Ok(done.clone());
    }
    match &node.value {
        YamlValue::Map(entries) => {
            let mut best = None;
            // The longest key is tried first, so `cpu.quota` wins over `cpu`.
            let mut entries: Vec<(usize, &MapEntry)> = entries.iter().enumerate().collect();
            entries.sort_by_key(|(_, entry)| Reverse(entry.key.text.len()));
            for (index, MapEntry { key, node }) in entries {
                let Some(rest) = after(rest, &key.text) else {
                    continue;
                };
                let done = done.into(&[index]);
                match follow(node, rest, &join(so_far, &key.text), &done) {
                    Ok(resolved) if resolved.absent.is_empty() => return Ok(resolved),
                    outcome => best = best.or(Some(outcome)),
                }
            }
            best.unwrap_or_else(|| Ok(done.with_absent(rest)))
        }
        YamlValue::List(elements) => {
            let mut names = Vec::new();
            for (index, element) in elements.iter().enumerate() {
                let Some((name, inner)) = name_of(element) else {
                    continue;
                };
                if let (Some(rest), Some(target)) = (after(rest, name), element.descendant(inner)) {
                    let done = done.into(&[&[index][..], inner].concat());
                    return follow(target, rest, &join(so_far, name), &done);
                }
                names.push(name);
            }
            Err(no_element(rest, so_far, &names))
        }
        YamlValue::Scalar(_) | YamlValue::Foreign(_) | YamlValue::Pruned => Err(UnknownPath {
            message: format!("`{so_far}` is a single value without fields"),
            nearest: Some(so_far.to_owned()),
        }),
    }
}

/// Strips `key` and the following dot from the start of `rest`.
fn after<'a>(rest: &'a str, key: &str) -> Option<&'a str> {
    let after = rest.strip_prefix(key).filter(|_| !key.is_empty())?;
    match after {
        "" => Some(""),
        _ => after.strip_prefix('.').filter(|after| !after.is_empty()),
    }
}

fn join(so_far: &str, key: &str) -> String {
    match so_far {
        "" => key.to_owned(),
        _ => format!("{so_far}.{key}"),
    }
}

/// Returns the name of a list element, and the child indices that lead to the named node. A `command` target has its own
/// `name` field.
pub(crate) fn name_of(element: &YamlNode) -> Option<(&str, &'static [usize])> {
    fn own(node: &YamlNode) -> Option<&str> {
        node.get("name").and_then(YamlNode::text)
    }
    match (own(element), element.entries()) {
        (Some(name), _) => Some((name, &[])),
        (None, [only]) => Some((own(&only.node).unwrap_or(&only.key.text), &[0])),
        (None, _) => None,
    }
}

fn no_element(rest: &str, so_far: &str, names: &[&str]) -> UnknownPath {
    let wanted = rest.split('.').next().unwrap_or(rest);
    let near = nearest(wanted, names.iter().copied());
    let known: Vec<String> = names.iter().map(|name| format!("`{name}`")).collect();
    UnknownPath {
        message: match known.as_slice() {
            [] => format!("`{so_far}` is empty, it has no `{wanted}`"),
            _ => format!("`{so_far}` has no `{wanted}`, only {}", known.join(", ")),
        },
        nearest: near.map(|near| format!("{so_far}.{near}{}", &rest[wanted.len()..])),
    }
}

/// Every path that leads to a field of the document, and is short enough to be suggested.
pub(crate) fn paths(root: &YamlNode) -> Vec<String> {
    let mut found = Vec::new();
    collect(root, "", &mut found);
    found
}

fn collect(node: &YamlNode, so_far: &str, found: &mut Vec<String>) {
    if so_far.len() > MAX_SUGGESTION_BYTES {
        return;
    }
    if !so_far.is_empty() {
        found.push(so_far.to_owned());
    }
    for entry in node.entries() {
        collect(&entry.node, &join(so_far, &entry.key.text), found);
    }
    for element in node.elements() {
        if let Some((name, inner)) = name_of(element)
            && let Some(target) = element.descendant(inner)
        {
            collect(target, &join(so_far, name), found);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::{Source, parse};

    const FILE: &str = "
workload: {clients: 64, mode: {closed: {}}}
faults: [{name: slow, type: {cpu.quota: {share: 5%}}}, {name: a.b, type: {net.delay: {delay: 4ms}}}]
targets: [{depfast-raft: {}}, {etcd: {path: /x}}, {command: {name: valkey, port: 6379}}]
";

    fn root() -> YamlNode {
        parse(&Source::new("x", FILE)).0.unwrap()
    }

    fn value(path: &str) -> Option<String> {
        let root = root();
        let resolved = resolve(&root, path).unwrap();
        assert!(resolved.absent.is_empty(), "{resolved:?}");
        root.descendant(&resolved.indices)
            .and_then(|node| node.text())
            .map(str::to_owned)
    }

    #[test]
    fn keys_with_dots_and_named_elements_are_followed() {
        assert_eq!(value("workload.clients").unwrap(), "64");
        assert_eq!(value("faults.slow.type.cpu.quota.share").unwrap(), "5%");
        assert_eq!(value("faults.a.b.type.net.delay.delay").unwrap(), "4ms");
        assert_eq!(value("targets.etcd.path").unwrap(), "/x");
        assert_eq!(value("targets.valkey.port").unwrap(), "6379");
        assert_eq!(value("faults.slow.type"), None);
    }

    #[test]
    fn fields_left_to_their_default_are_absent() {
        assert_eq!(
            resolve(&root(), "workload.value").unwrap().absent,
            ["value"]
        );
        assert_eq!(
            resolve(&root(), "phases.fault").unwrap().absent,
            ["phases", "fault"]
        );
    }

    #[test]
    fn unknown_path_error_names_where_it_fails() {
        let nowhere = |path: &str| resolve(&root(), path).unwrap_err();
        assert_eq!(
            nowhere("faults.slwo.during").message,
            "`faults` has no `slwo`, only `slow`, `a.b`"
        );
        assert_eq!(
            nowhere("faults.slwo.during").nearest.unwrap(),
            "faults.slow.during"
        );
        assert_eq!(
            nowhere("workload.clients.x").message,
            "`workload.clients` is a single value without fields"
        );
        assert!(resolve(&root(), "").is_err());
    }

    #[test]
    fn every_listed_path_resolves() {
        let paths = paths(&root());
        assert!(paths.contains(&"faults.a.b.type.net.delay.delay".to_owned()));
        for path in paths {
            assert!(resolve(&root(), &path).unwrap().absent.is_empty(), "{path}");
        }
    }

    #[test]
    fn detects_overlapping_paths() {
        let path = |path: &str| resolve(&root(), path).unwrap();
        assert!(path("workload.mode").overlaps(&path("workload.mode.closed")));
        assert!(path("workload.value").overlaps(&path("workload.value")));
        assert!(!path("workload.value").overlaps(&path("workload.write")));
    }
}
