//! Finds earlier runs and reads their metrics.

pub mod server;

use std::fs;
use std::path::{Path, PathBuf};

use clusters::secrets::{redact, redact_json};
use results::regression::RunMetrics;
use results::{ResultsError, RunDir};
use trials::run::RunReport;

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

/// Reads the metrics from a `metrics.json`, or recomputes them for a run directory, whose recordings may be newer than
/// that file.
///
/// # Errors
/// Fails if the path is neither of these, or cannot be read.
pub fn metrics(path: &Path) -> Result<RunMetrics, ResultsError> {
    let mut run = if path.exists() && !path.is_dir() {
        RunMetrics::read(path)?
    } else {
        let dir = RunDir::open(path)?;
        RunReport::of(&dir)?.metrics(&dir)
    };
    // Earlier versions stored secrets.
    for cell in &mut run.cells {
        redact_json(&mut cell.settings);
    }
    let environment = &mut run.environment;
    for text in environment
        .versions
        .values_mut()
        .chain(&mut environment.command)
    {
        *text = redact(text);
    }
    Ok(run)
}
