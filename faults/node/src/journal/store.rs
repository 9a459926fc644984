//! The files of journal entries, written so that a crash leaves each complete or absent.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::JournalError;
use super::entry::JournalHeader;
use super::memory;
use crate::error::{ignore_missing, is_gone};

/// Writes entry number `sequence` and returns its path once it is synced.
pub(super) fn write(
    dir: &Path,
    sequence: u64,
    header: &JournalHeader,
) -> Result<PathBuf, JournalError> {
    let text = serde_json::to_vec_pretty(header)
        .map_err(|error| JournalError::file("write an entry to", dir)(error.into()))?;
    let temporary = dir.join(format!("{sequence:06}.new"));
    let path = dir.join(format!("{sequence:06}.json"));
    let write = || {
        let mut file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .open(&temporary)?;
        file.write_all(&text)?;
        file.sync_all()?;
        fs::rename(&temporary, &path)?;
        sync_dir(dir)
    };
    write().map_err(JournalError::file("write", &path))?;
    Ok(path)
}

/// Removes an entry. The removal is not synced, because repeating an undo after a power cut is harmless.
pub(super) fn forget(path: &Path) -> Result<(), JournalError> {
    ignore_missing(fs::remove_file(path)).map_err(JournalError::file("remove", path))
}

/// Returns the pending entries of the owner with this directory, latest first.
pub(super) fn list(dir: &Path) -> Result<Vec<PathBuf>, JournalError> {
    let mut entries = files(dir, "json")?;
    if let Some(memory) = memory::find(dir) {
        entries.extend(files(&memory, "json")?);
    }
    put_latest_first(&mut entries);
    Ok(entries)
}

pub(super) fn put_latest_first(entries: &mut [PathBuf]) {
    entries.sort_by(|one, other| other.file_name().cmp(&one.file_name()));
}

/// Removes what a crash in the middle of [`write`] left behind; the change it was for was never made.
pub(super) fn sweep_unfinished(dir: &Path) -> Result<(), JournalError> {
    files(dir, "new")?.iter().try_for_each(|path| forget(path))
}

fn files(dir: &Path, extension: &str) -> Result<Vec<PathBuf>, JournalError> {
    let entries = fs::read_dir(dir).and_then(|entries| {
        let paths = entries.map(|entry| Ok(entry?.path()));
        paths.collect::<io::Result<Vec<_>>>()
    });
    let mut paths = match entries {
        // What the lost entries describe is found by its marks.
        Err(error) if is_gone(&error) => Vec::new(),
        entries => entries.map_err(JournalError::file("list", dir))?,
    };
    paths.retain(|path| path.extension().is_some_and(|found| found == extension));
    Ok(paths)
}

pub(super) fn sync_dir(dir: &Path) -> io::Result<()> {
    File::open(dir)?.sync_all()
}
