//! Finds earlier runs.

pub mod server;

use std::fs;
use std::path::{Path, PathBuf};

/// The maximum depth of the search for runs. Benchmarks keep their runs in subfolders.
const MAX_DEPTH: u32 = 4;

/// Returns whether `dir` is a run directory.
pub fn is_run(dir: &Path) -> bool {
    dir.join("environment.json").is_file()
}

/// Returns the runs in a folder, or the folder itself if it is a run. Links are not followed.
pub fn runs_in(folder: &Path) -> Vec<PathBuf> {
    let (mut runs, mut open) = (Vec::new(), vec![(folder.to_owned(), MAX_DEPTH)]);
    while let Some((dir, depth)) = open.pop() {
        if is_run(&dir) {
            runs.push(dir);
        } else if depth > 0 {
            let entries = fs::read_dir(dir).into_iter().flatten().flatten();
            let folders = entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
            open.extend(folders.map(|entry| (entry.path(), depth - 1)));
        }
    }
    runs.sort();
    runs
}
