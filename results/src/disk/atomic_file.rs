//! Files that are only ever seen whole.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::path::Path;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::error::ResultsError;

/// Puts `content` in the place of the file at `path`: a reader sees the old or the new file, and never half of one.
///
/// # Errors
/// When it cannot be written; the old file stays then.
pub fn replace_file(path: &Path, content: &[u8]) -> Result<(), ResultsError> {
    replace(path, |file| file.write_all(content))
}

/// As [`replace_file`], also after a crash of the machine.
pub(crate) fn write_atomically(path: &Path, content: &[u8]) -> Result<(), ResultsError> {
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

pub(crate) fn write_json(path: &Path, value: &impl Serialize) -> Result<(), ResultsError> {
    let mut text = serde_json::to_string_pretty(value)
        .map_err(|error| ResultsError::write(path)(error.into()))?;
    text.push('\n');
    write_atomically(path, text.as_bytes())
}

pub(crate) fn read_json<T: DeserializeOwned>(path: &Path) -> Result<T, ResultsError> {
    let text = in_utf8(fs::read(path).map_err(ResultsError::read(path))?);
    serde_json::from_slice(text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&text))
        .map_err(|error| ResultsError::malformed(path, Some(error.line() as u64), &error))
}

/// The whole lines of a file: a last line that a crash cut off is left out; a file that was never begun is empty.
pub(super) fn read_whole_lines(path: &Path) -> Result<Vec<u8>, ResultsError> {
    match fs::read(path) {
        Ok(bytes) => {
            let mut bytes = in_utf8(bytes);
            let whole = bytes
                .iter()
                .rposition(|byte| *byte == b'\n')
                .map_or(0, |last| last + 1);
            bytes.truncate(whole);
            Ok(bytes)
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(ResultsError::read(path)(error)),
    }
}

/// Some programs save text in UTF-16, with a mark at its beginning that says so.
fn in_utf8(bytes: Vec<u8>) -> Vec<u8> {
    let read: fn([u8; 2]) -> u16 = match bytes.get(..2) {
        Some([0xff, 0xfe]) => u16::from_le_bytes,
        Some([0xfe, 0xff]) => u16::from_be_bytes,
        _ => return bytes,
    };
    let (units, _) = bytes[2..].as_chunks::<2>();
    let units: Vec<u16> = units.iter().map(|unit| read(*unit)).collect();
    String::from_utf16_lossy(&units).into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_torn_last_line_is_left_out() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("lines");
        for (content, whole) in [("a\nb\nc", "a\nb\n"), ("a", ""), ("", ""), ("a\n", "a\n")] {
            fs::write(&path, content).unwrap();
            assert_eq!(read_whole_lines(&path).unwrap(), whole.as_bytes());
        }
        assert!(
            read_whole_lines(&dir.path().join("absent"))
                .unwrap()
                .is_empty()
        );
    }

    #[test]
    fn a_file_that_cannot_be_replaced_stays_and_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("taken");
        fs::create_dir_all(path.join("inside")).unwrap();
        let error = write_atomically(&path, b"x").unwrap_err();
        assert!(error.to_string().contains("taken"), "{error}");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
