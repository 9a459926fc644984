use std::collections::HashSet;

use super::build::{Fatal, fatal};
use super::{MapEntry, MapKey, Quoting, Scalar, YamlNode, YamlValue};
use crate::diagnostic::Diagnostic;

/// The key that merges the entries of other maps.
const MERGE: &str = "<<";

/// The maximum length of a key in characters, which is YAML's limit for implicit keys. A key is repeated in the path of
/// every field below it.
const MAX_KEY_LENGTH: usize = 1024;

/// A map that is not closed yet.
#[derive(Default)]
pub(super) struct OpenMap {
    entries: Vec<MapEntry>,
    keys: HashSet<String>,
    /// The entries merged from other maps. The map's own keys take precedence, and otherwise the first entry with a key
    /// wins.
    merged: Vec<MapEntry>,
    pending: PendingKey,
}

/// The key whose value comes next.
#[derive(Default)]
enum PendingKey {
    #[default]
    None,
    Key(MapKey),
    Merge,
    /// A duplicate key, whose value is dropped.
    Repeated,
}

impl OpenMap {
    /// Consumes the next key or value, and adds any errors to `found`.
    pub(super) fn take(
        &mut self,
        node: YamlNode,
        found: &mut Vec<Diagnostic>,
    ) -> Result<(), Fatal> {
        match std::mem::take(&mut self.pending) {
            PendingKey::None => self.pending = self.key(node, found)?,
            PendingKey::Key(key) => self.entries.push(MapEntry { key, node }),
            // With several merge keys, the last one wins, as in PyYAML.
            PendingKey::Merge => drop(self.merged.splice(..0, merged_entries(node)?)),
            PendingKey::Repeated => {}
        }
        Ok(())
    }

    fn key(&mut self, node: YamlNode, found: &mut Vec<Diagnostic>) -> Result<PendingKey, Fatal> {
        let YamlValue::Scalar(Scalar { text, style }) = node.value else {
            return fatal(node.span, "a key must be a single word");
        };
        if text == MERGE && style == Quoting::Plain {
            return Ok(PendingKey::Merge);
        }
        let span = node.span;
        if text.chars().count() > MAX_KEY_LENGTH {
            return fatal(
                span,
                format!("a key has at most {MAX_KEY_LENGTH} characters"),
            );
        }
        if !self.keys.insert(text.clone()) {
            let twice = Diagnostic::new(span, format!("`{text}` is given twice"));
            found.push(twice.label("the second one").help("keep one of them"));
            return Ok(PendingKey::Repeated);
        }
        Ok(PendingKey::Key(MapKey { span, text }))
    }

    /// Returns the offset at which the map's last value ends.
    pub(super) fn end(&self) -> Option<usize> {
        self.entries.last().map(|entry| entry.node.span.end)
    }

    /// Returns the map's own entries, followed by the merged ones.
    pub(super) fn close(mut self) -> Vec<MapEntry> {
        for entry in self.merged {
            if self.keys.insert(entry.key.text.clone()) {
                self.entries.push(entry);
            }
        }
        self.entries
    }
}

/// The entries of a map, or of several in a list.
fn merged_entries(node: YamlNode) -> Result<Vec<MapEntry>, Fatal> {
    let span = node.span;
    let maps = match node.value {
        YamlValue::List(maps) => maps,
        value => vec![YamlNode { span, value }],
    };
    let mut entries = Vec::new();
    for map in maps {
        let YamlValue::Map(more) = map.value else {
            return fatal(map.span, "`<<` can only merge a map, or a list of maps");
        };
        entries.extend(more);
    }
    Ok(entries)
}

#[cfg(test)]
mod tests {
    use super::super::{Source, parse};

    /// Returns the entries of the given map after merging, or the first error.
    fn merged(yaml: &str) -> Result<String, String> {
        let bases = "one: &one {a: 1, b: 1}\ntwo: &two {b: 2, c: 2}\n";
        let (root, found) = parse(&Source::new("x", format!("{bases}it: {yaml}\n")));
        if let Some(problem) = found.first() {
            return Err(problem.message.clone());
        }
        let root = root.unwrap();
        let entries = root.get("it").unwrap().entries().iter();
        let shown =
            entries.map(|entry| format!("{}{}", entry.key.text, entry.node.text().unwrap()));
        Ok(shown.collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn own_keys_override_merged_keys() {
        assert_eq!(merged("{<<: *one, b: 3}").unwrap(), "b3 a1");
        assert_eq!(merged("{b: 3, <<: *one}").unwrap(), "b3 a1");
        assert_eq!(merged("\n  <<: *one\n  c: 3").unwrap(), "c3 a1 b1");
        assert_eq!(merged("{<<: {a: 5}}").unwrap(), "a5");
    }

    #[test]
    fn first_merged_map_wins() {
        assert_eq!(merged("{<<: [*one, *two]}").unwrap(), "a1 b1 c2");
        assert_eq!(merged("{<<: [*two, *one]}").unwrap(), "b2 c2 a1");
        assert_eq!(merged("{<<: *one, <<: *two}").unwrap(), "b2 c2 a1");
    }

    #[test]
    fn merges_only_maps() {
        assert_eq!(merged("{'<<': 1}").unwrap(), "<<1");
        for wrong in ["{<<: 1}", "{<<: }", "{<<: [*one, 2]}"] {
            assert!(
                merged(wrong)
                    .unwrap_err()
                    .starts_with("`<<` can only merge")
            );
        }
    }
}
