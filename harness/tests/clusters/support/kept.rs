//! Keeps the files of a run that failed, because the tests' temporary directories are removed.

use std::fs;
use std::path::{Path, PathBuf};

/// Larger files are programs and disk images.
const MAX_FILE_BYTES: u64 = 8 << 20;

/// Copies a folder into the build directory, and returns the copy's path.
pub fn keep(folder: &Path) -> PathBuf {
    let kept = Path::new(env!("CARGO_TARGET_TMPDIR")).join("failed-runs");
    fs::create_dir_all(&kept).unwrap();
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("run").replace("::", "-") + "-";
    let copy = tempfile::Builder::new().prefix(&test).tempdir_in(kept);
    let copy = copy.unwrap().keep();
    copy_files(folder, &copy);
    copy
}

/// Keeps the folder if the test is failing, and reports that in the form that `scripts/test.sh` lists in its summary.
pub fn keep_if_failing(folder: &Path) {
    if std::thread::panicking() {
        println!("kept: {}", keep(folder).display());
    }
}

/// Errors are ignored, because the processes of a failed run may still be removing their files.
fn copy_files(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).into_iter().flatten().flatten() {
        let (path, copy) = (entry.path(), to.join(entry.file_name()));
        match entry.metadata() {
            Ok(found) if found.is_dir() && fs::create_dir(&copy).is_ok() => {
                copy_files(&path, &copy);
            }
            Ok(found) if found.is_file() && found.len() <= MAX_FILE_BYTES => {
                let _gone = fs::copy(path, copy);
            }
            _ => {}
        }
    }
}
