//! Finds the rare situations that a protocol marks, so that a new mark needs no entry in a list.

use std::fs;
use std::path::Path;

/// The situations that the source files under `path` pass to [`Env::mark`](depfast::Env::mark).
///
/// # Panics
///
/// If a file cannot be read.
pub fn marks_in(path: &Path) -> Vec<String> {
    if path.is_dir() {
        let entries = fs::read_dir(path).unwrap();
        return entries
            .flat_map(|entry| marks_in(&entry.unwrap().path()))
            .collect();
    }
    if path.extension().is_none_or(|extension| extension != "rs") {
        return Vec::new();
    }
    let source = fs::read_to_string(path).unwrap();
    let literal = |call: &str| {
        Some(
            call.trim_start()
                .strip_prefix('"')?
                .split_once('"')?
                .0
                .to_owned(),
        )
    };
    source.split(".mark(").skip(1).filter_map(literal).collect()
}
