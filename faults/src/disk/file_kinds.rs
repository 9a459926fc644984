//! Groups the files that a server syncs into kinds, each named by a pattern that `files` accepts.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::reading::{Probe, Reading};

/// Bounds the probes of a server whose file names are random.
const MAX_KINDS: usize = 16;
/// Longer names are cut, so that their patterns stay within the limit of `files`.
const MAX_NAME_CHARS: usize = 80;

/// The number of syncs for each pattern.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FileKinds(BTreeMap<String, u64>);

impl FileKinds {
    /// Counts a sync of `path`, which is relative to the data directory.
    pub(crate) fn count(&mut self, path: &str) {
        let pattern = pattern_of(path);
        if !pattern.is_empty() && (self.0.len() < MAX_KINDS || self.0.contains_key(&pattern)) {
            *self.0.entry(pattern).or_default() += 1;
        }
    }

    /// One probe `syncs_of:PATTERN` for each kind, the most frequent first.
    pub(crate) fn readings(self) -> impl Iterator<Item = Reading> {
        let mut kinds = Vec::from_iter(self.0);
        kinds.sort_by_key(|(_, count)| Reverse(*count));
        kinds.into_iter().map(|(pattern, count)| {
            Probe::counting(format!("syncs_of:{pattern}")).reading(count as f64)
        })
    }
}

/// A name that is only a number says nothing, so its directory names the kind.
fn pattern_of(path: &str) -> String {
    let mut names = path.rsplit('/').map(generalise);
    match (names.next().unwrap_or_default(), names.next()) {
        (name, Some(parent)) if name == "*" => format!("{parent}/*"),
        (name, _) => name,
    }
}

/// Replaces numbers and special characters by `*`, because the numbers differ between members and trials.
fn generalise(name: &str) -> String {
    const SEPARATORS: [char; 3] = ['.', '-', '_'];
    let mut pattern = String::new();
    for part in name.split_inclusive(SEPARATORS) {
        let word = part.trim_end_matches(SEPARATORS);
        let is_number = word.contains(|c: char| c.is_ascii_digit())
            && word.chars().all(|c| c.is_ascii_hexdigit());
        for c in part.chars() {
            let is_literal = SEPARATORS.contains(&c) || (c.is_ascii_alphabetic() && !is_number);
            if is_literal && pattern.len() < MAX_NAME_CHARS {
                pattern.push(c);
            } else if let Some(before) = pattern.trim_end_matches(SEPARATORS).strip_suffix('*') {
                pattern.truncate(before.len() + 1);
            } else {
                pattern.push('*');
            }
        }
    }
    pattern
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::disk::selection::{Selection, Selector};

    #[test]
    fn patterns_drop_numbers_and_match_their_files() {
        for (path, expected) in [
            ("member/wal/0000000000000000-00000000000000af.wal", "*.wal"),
            ("member/snap/db", "db"),
            ("version-2/log.100000001", "log.*"),
            ("pg_wal/00000001000000000000000A", "pg_wal/*"),
            ("ib_logfile0", "ib_logfile*"),
            ("a [b]\n.log", "a*b*.log"),
        ] {
            assert_eq!(pattern_of(path), expected);
            let mut selector = Selector::default();
            selector.set(Selection {
                files: Some(expected.to_owned()),
                ..Selection::default()
            });
            assert!(selector.picks(Some(path)), "{path}");
        }
    }
}
