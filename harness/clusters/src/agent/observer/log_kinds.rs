//! Finds log lines of a kind that has not appeared before.

use std::collections::HashSet;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// If there is more new output than this, only its end is read.
const MAX_READ_BYTES: u64 = 16 << 10;

/// The maximum number of kinds of lines. A log with more has no patterns that this module can recognise.
const MAX_KINDS: usize = 1000;

/// The maximum number of lines that one call reports, and the maximum length of each in characters.
const MAX_REPORTED: (usize, usize) = (3, 240);

pub(super) struct LogKinds {
    /// Standard output and standard error, and how far each was read.
    logs: [(PathBuf, u64); 2],
    kinds: HashSet<String>,
}

impl LogKinds {
    /// Starts reading at the current end of a program's logs.
    pub(super) fn of(dir: &Path, program: &str) -> LogKinds {
        let logs = ["out", "err"].map(|stream| dir.join(format!("{program}.{stream}")));
        LogKinds {
            logs: logs.map(|path| (path.clone(), length(&path))),
            kinds: HashSet::new(),
        }
    }

    /// The current lengths of both logs.
    pub(super) fn lengths(&self) -> [u64; 2] {
        self.logs.each_ref().map(|(path, _)| length(path))
    }

    /// The first line of each kind that is new since the last call.
    pub(super) fn new_lines(&mut self) -> Vec<String> {
        let mut lines = Vec::new();
        for (path, offset) in &mut self.logs {
            for line in whole_lines(path, offset).unwrap_or_default().lines() {
                let kind = kind_of(line);
                if !kind.is_empty() && self.kinds.len() < MAX_KINDS && self.kinds.insert(kind) {
                    lines.push(line.trim().chars().take(MAX_REPORTED.1).collect());
                }
            }
        }
        lines.truncate(MAX_REPORTED.0);
        lines
    }
}

fn length(path: &Path) -> u64 {
    fs::metadata(path).map_or(0, |file| file.len())
}

fn whole_lines(path: &Path, offset: &mut u64) -> Option<String> {
    let end = Some(length(path)).filter(|end| end > offset)?;
    let start = end.saturating_sub(MAX_READ_BYTES).max(*offset);
    let mut bytes = vec![0; (end - start) as usize];
    File::open(path)
        .ok()?
        .read_exact_at(&mut bytes, start)
        .ok()?;
    let is_end = |byte: &u8| *byte == b'\n';
    let first = if start == *offset {
        0
    } else {
        bytes.iter().position(is_end)?
    };
    let last = bytes.iter().rposition(is_end)?;
    *offset = start + last as u64 + 1;
    Some(String::from_utf8_lossy(&bytes[first..last]).into_owned())
}

/// Classifies a line by its first words without digits, which leaves out times, counts, addresses and most identifiers.
fn kind_of(line: &str) -> String {
    let words = line.split(|c: char| !c.is_alphanumeric());
    words
        .filter(|word| word.len() > 2 && !word.contains(char::is_numeric))
        .take(12)
        .collect()
}

#[cfg(test)]
mod tests {
    use std::io::Write;

    use super::*;

    #[test]
    fn reports_only_the_first_complete_line_of_each_kind() {
        let dir = tempfile::tempdir().unwrap();
        let mut file = File::create(dir.path().join("store.err")).unwrap();
        writeln!(file, "of an earlier trial").unwrap();
        let mut kinds = LogKinds::of(dir.path(), "store");
        write!(
            file,
            "10:01 sent 5 entries\n\n10:02 sent 77 entries\n10:03 buffer of 8e9f"
        )
        .unwrap();
        assert_eq!(kinds.new_lines(), ["10:01 sent 5 entries"]);
        writeln!(file, " is full").unwrap();
        assert_eq!(kinds.new_lines(), ["10:03 buffer of 8e9f is full"]);
        writeln!(file, "{}the end", "10:04 sent 1 entries\n".repeat(5000)).unwrap();
        assert_eq!(kinds.new_lines(), ["the end"]);
    }
}
