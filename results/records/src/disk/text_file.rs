//! Reads the text files of a run, even if an editor or a spreadsheet has changed their encoding or line endings.

use std::path::Path;
use std::{fs, io};

use crate::error::ResultsError;

/// Whether the last line of an append-only file can be trusted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    /// The trial is complete, so the last line is complete even without a newline.
    Whole,
    /// The trial is incomplete, so a last line without a newline may be truncated.
    MayBeTorn,
}

/// Reads a file as UTF-8, removes any byte order mark, and converts all line endings to line feeds.
pub(super) fn read_text(path: &Path) -> io::Result<Vec<u8>> {
    let bytes = in_utf8(fs::read(path)?);
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&bytes);
    let mut text = Vec::with_capacity(bytes.len());
    for (index, part) in bytes.split(|byte| *byte == b'\r').enumerate() {
        if index > 0 && !part.starts_with(b"\n") {
            text.push(b'\n');
        }
        text.extend_from_slice(part);
    }
    Ok(text)
}

/// Returns the complete lines of a file, each ending with a newline. A missing file is treated as empty.
pub(super) fn read_lines(path: &Path, ending: Ending) -> Result<Vec<u8>, ResultsError> {
    let mut text = match read_text(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        text => text.map_err(ResultsError::read(path))?,
    };
    let last_end = text.iter().rposition(|byte| *byte == b'\n');
    let ended = last_end.map_or(0, |end| end + 1);
    match ending {
        Ending::MayBeTorn => text.truncate(ended),
        Ending::Whole if ended < text.len() => text.push(b'\n'),
        Ending::Whole => {}
    }
    Ok(text)
}

/// Converts text to UTF-8 if it starts with a UTF-16 byte order mark, as some programs save it.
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
    fn only_an_incomplete_trial_has_a_torn_last_line() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("lines");
        assert_eq!(read_lines(&path, Ending::MayBeTorn).unwrap(), b"");
        for (content, torn, whole) in [
            ("a\nb\nc", "a\nb\n", "a\nb\nc\n"),
            ("a\rb\r\nc", "a\nb\n", "a\nb\nc\n"),
            ("\u{feff}a\r", "a\n", "a\n"),
            ("a", "", "a\n"),
            ("", "", ""),
        ] {
            fs::write(&path, content).unwrap();
            assert_eq!(
                read_lines(&path, Ending::MayBeTorn).unwrap(),
                torn.as_bytes()
            );
            assert_eq!(read_lines(&path, Ending::Whole).unwrap(), whole.as_bytes());
        }
    }
}
