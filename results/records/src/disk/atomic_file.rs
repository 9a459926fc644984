//! Atomic replacement of files.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::text_file::read_text;
use crate::error::ResultsError;

/// Atomically replaces the file at `path`, so that a reader sees either the old or the new content.
///
/// # Errors
/// Fails if the file cannot be written. The old file is then left unchanged.
pub fn replace_file(path: &Path, content: &[u8]) -> Result<(), ResultsError> {
    replace(path, |file| file.write_all(content))
}

/// Like [`replace_file`], but syncs the content first, so that the replacement is atomic even if the machine crashes.
pub fn write_atomically(path: &Path, content: &[u8]) -> Result<(), ResultsError> {
    replace(path, |file| {
        file.write_all(content)?;
        file.sync_all()
    })
}

fn replace(
    path: &Path,
    write: impl FnOnce(&mut File) -> io::Result<()>,
) -> Result<(), ResultsError> {
    let mut beside = path.as_os_str().to_owned();
    beside.push(".new");
    let beside = Path::new(&beside);
    let written = File::create(beside)
        .and_then(|mut file| write(&mut file))
        .and_then(|()| fs::rename(beside, path));
    if written.is_err() {
        // An unfinished file is useless, and a second error would add nothing.
        let _ = fs::remove_file(beside);
    }
    written.map_err(ResultsError::write(path))
}

/// Replaces a file with a value as JSON.
///
/// # Errors
/// Fails if the file cannot be written.
pub fn write_json(path: &Path, value: &impl Serialize) -> Result<(), ResultsError> {
    let mut text = serde_json::to_string_pretty(value)
        .map_err(|error| ResultsError::write(path)(error.into()))?;
    text.push('\n');
    write_atomically(path, text.as_bytes())
}

/// Reads a JSON file.
///
/// # Errors
/// Fails if the file cannot be read or parsed.
pub fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, ResultsError> {
    let text = read_text(path).map_err(ResultsError::read(path))?;
    serde_json::from_slice(&text)
        .map_err(|error| ResultsError::malformed(path, Some(error.line() as u64), &error))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_replacement_names_the_path_and_leaves_no_temporary_file() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("taken");
        fs::create_dir_all(path.join("inside")).unwrap();
        let error = write_atomically(&path, b"x").unwrap_err();
        assert!(error.to_string().contains("taken"), "{error}");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
