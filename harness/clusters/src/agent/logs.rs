//! Keeps the logs of a node from filling its disk.
//!
//! Programs write straight into their logs, so that nothing that is measured ever waits for the agent. The middle of a long log
//! is freed afterwards, by punching a hole into the file. All that is kept stays at its offset, and readers step over the hole.

use std::collections::BTreeMap;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::Duration;

use nix::errno::Errno;
use nix::fcntl::{FallocateFlags, fallocate};
use nix::unistd::{Whence, lseek};

use super::wire::{LogPiece, MAX_PAYLOAD};

/// The number of bytes that are kept at each end of a log.
pub const KEPT_BYTES_PER_LOG_END: u64 = 4 << 20;

/// Holes begin and end at multiples of this. File systems fill a part of a block with zeros instead of freeing it.
const HOLE_ALIGNMENT: u64 = 1 << 20;

/// The interval at which logs are trimmed. A program can exceed the limit by its output during one interval.
const TRIM_INTERVAL: Duration = Duration::from_millis(100);

/// Trims logs from a thread of its own, because freeing blocks may wait for a busy disk. The thread exits when this
/// value is dropped.
#[derive(Default)]
pub(super) struct LogTrimmer {
    /// Sends the path and the start offset of a log to the thread. It is `None` before the first log.
    thread: Option<Sender<(PathBuf, u64)>>,
}

impl LogTrimmer {
    /// Bounds the size of a log from now on. Its current length counts as its beginning, because any existing content
    /// comes from an earlier program.
    ///
    /// # Errors
    /// Fails if no thread can be started.
    pub(super) fn watch(&mut self, log: PathBuf) -> io::Result<()> {
        let thread = match &self.thread {
            Some(thread) => thread,
            None => {
                let (tell, told) = channel();
                std::thread::Builder::new().spawn(move || keep_trimming(&told))?;
                self.thread.insert(tell)
            }
        };
        let begin = fs::metadata(&log).map_or(0, |log| log.len());
        thread.send((log, begin)).map_err(io::Error::other)
    }
}

fn keep_trimming(told: &Receiver<(PathBuf, u64)>) {
    let mut logs = BTreeMap::<PathBuf, WatchedLog>::new();
    loop {
        match told.recv_timeout(TRIM_INTERVAL) {
            Ok((path, begin)) => logs.entry(path).or_default().begin = begin,
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        for (path, log) in &mut logs {
            // The program may not have opened the log yet. On a file system without sparse files, the log is not
            // trimmed.
            let _untrimmed = log.trim(path);
        }
    }
}

#[derive(Default)]
struct WatchedLog {
    /// The offset at which the output of the latest program begins.
    begin: u64,
    /// The holes that were punched last.
    holes: [Range<u64>; 2],
}

impl WatchedLog {
    fn trim(&mut self, path: &Path) -> io::Result<()> {
        let holes = ranges_to_free(self.begin, fs::metadata(path)?.len());
        for (hole, before) in holes.iter().zip(&self.holes) {
            if hole != before && !hole.is_empty() {
                let file = OpenOptions::new().write(true).open(path)?;
                let punch =
                    FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE;
                let length = hole.end - hole.start;
                fallocate(&file, punch, hole.start.cast_signed(), length.cast_signed())?;
            }
        }
        self.holes = holes;
        Ok(())
    }
}

/// Returns the two ranges to free: the output of earlier programs, and the middle of the latest program's output.
fn ranges_to_free(begin: u64, length: u64) -> [Range<u64>; 2] {
    let round_down = |offset: u64| offset - offset % HOLE_ALIGNMENT;
    let end = round_down(length.saturating_sub(KEPT_BYTES_PER_LOG_END));
    [
        0..round_down(begin).min(end),
        (begin + KEPT_BYTES_PER_LOG_END).next_multiple_of(HOLE_ALIGNMENT)..end,
    ]
}

/// Reads the next piece of a log, from `offset` or from the end of the hole there. The piece is empty at the end of the log.
///
/// # Errors
/// Fails if the log cannot be read.
pub fn read_log(path: &Path, offset: u64) -> io::Result<LogPiece> {
    let file = File::open(path)?;
    loop {
        let Some(data) = next_data(&file, offset)? else {
            return Ok(LogPiece::default());
        };
        let mut bytes = vec![0; MAX_PAYLOAD.min((data.end - data.start) as usize)];
        let length = file.read_at(&mut bytes, data.start)?;
        bytes.truncate(length);
        // If the hole has grown over the piece meanwhile, zeros were read.
        let end = data.start + length as u64;
        if next_data(&file, offset)?.is_some_and(|now| now.start == data.start && now.end >= end) {
            let left_out = data.start - offset;
            return Ok(LogPiece { left_out, bytes });
        }
    }
}

/// Returns the first range of data at or after `offset`, skipping holes.
fn next_data(file: &File, offset: u64) -> io::Result<Option<Range<u64>>> {
    loop {
        let found = lseek(file, offset.cast_signed(), Whence::SeekData)
            .and_then(|start| Ok(start..lseek(file, start, Whence::SeekHole)?));
        match found {
            // The range became a hole between the two `lseek` calls.
            Ok(data) if data.is_empty() => {}
            Ok(data) => return Ok(Some(data.start.cast_unsigned()..data.end.cast_unsigned())),
            Err(Errno::ENXIO) => return Ok(None),
            Err(error) => return Err(error.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::os::unix::fs::MetadataExt;

    use super::*;

    const MIB: u64 = 1 << 20;

    /// Returns the readable bytes and the number of omitted bytes.
    fn read_all(path: &Path) -> (Vec<u8>, u64) {
        let (mut all, mut left_out) = (Vec::new(), 0);
        loop {
            let piece = read_log(path, all.len() as u64 + left_out).unwrap();
            if piece.bytes.is_empty() {
                return (all, left_out);
            }
            left_out += piece.left_out;
            all.extend(piece.bytes);
        }
    }

    #[test]
    fn a_log_keeps_the_beginning_and_the_end_of_its_latest_program() {
        let mut file = tempfile::NamedTempFile::new().unwrap();
        let path = file.path().to_owned();
        let mut log = WatchedLog::default();
        let mut program = |name: &str, mebibytes: u64| {
            log.begin = fs::metadata(&path).unwrap().len();
            write!(file, "{name} begins").unwrap();
            for _ in 0..mebibytes {
                file.write_all(&vec![b'.'; MIB as usize]).unwrap();
                log.trim(&path).unwrap();
            }
            write!(file, "{name} ends").unwrap();
            let used = fs::metadata(&path).unwrap().blocks() * 512;
            assert!(used < 12 * MIB, "{used}");
            let (bytes, left_out) = read_all(&path);
            assert!(!bytes.contains(&0));
            let words = String::from_utf8(bytes).unwrap().replace('.', "");
            (words, left_out / MIB)
        };
        assert_eq!(program("a", 2), ("a beginsa ends".to_owned(), 0));
        assert_eq!(program("b", 20), ("a endsb beginsb ends".to_owned(), 13));
        assert_eq!(program("c", 20), ("b endsc beginsc ends".to_owned(), 33));
    }
}
