//! BSD process accounting, with which the kernel appends a record to a file whenever a process ends. See acct(5).
//!
//! It is a setting of one PID namespace and ends with that namespace, so it needs no entry in the journal.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::ExitStatus;

use nix::NixPath;

use super::Termination;

// The layout of `struct acct_v3`. Earlier versions have no process IDs.
const RECORD_BYTES: usize = 64;
const VERSION_OFFSET: usize = 1;
const STATUS_OFFSET: usize = 4;
const PID_OFFSET: usize = 16;
const PARENT_OFFSET: usize = 20;
const NAME_OFFSET: usize = 48;

/// Accounting is on until this value is dropped.
pub(super) struct Accounting {
    file: File,
    offset: u64,
}

impl Accounting {
    /// Returns `None` without the privilege or the kernel's support.
    pub(super) fn start(dir: &Path) -> Option<Accounting> {
        // In a namespace that is not our own, this would replace the accounting of the machine's administrator.
        if std::process::id() != 1 {
            return None;
        }
        let path = dir.join(".accounting");
        let file = File::create_new(&path).ok()?;
        let mut accounting = Accounting { file, offset: 0 };
        // Switching it off writes a record of the caller. That proves the format, and that the kernel has not suspended
        // accounting because the disk is nearly full.
        let works = enable(&path) && disable() && !accounting.read().is_empty() && enable(&path);
        fs::remove_file(path).ok()?;
        works.then_some(accounting)
    }

    /// Returns the processes that have ended since the last call, each paired with its parent's ID.
    pub(super) fn read(&mut self) -> Vec<(i32, Termination)> {
        let (mut ended, mut record) = (Vec::new(), [0; RECORD_BYTES]);
        while self.file.read_exact_at(&mut record, self.offset).is_ok() {
            self.offset += RECORD_BYTES as u64;
            ended.extend(parse(&record));
        }
        ended
    }
}

impl Drop for Accounting {
    fn drop(&mut self) {
        disable();
    }
}

fn enable(path: &Path) -> bool {
    // SAFETY: the string outlives the call.
    path.with_nix_path(|path| unsafe { libc::acct(path.as_ptr()) }) == Ok(0)
}

fn disable() -> bool {
    // SAFETY: the call accepts a null pointer.
    unsafe { libc::acct(std::ptr::null()) == 0 }
}

fn parse(record: &[u8; RECORD_BYTES]) -> Option<(i32, Termination)> {
    // The highest bit gives the byte order, which is our own.
    if record[VERSION_OFFSET] & 0x7f != 3 {
        return None;
    }
    let number = |at: usize| Some(i32::from_ne_bytes(*record[at..].first_chunk()?));
    let name = record[NAME_OFFSET..].split(|byte| *byte == 0).next()?;
    let ended = Termination {
        pid: number(PID_OFFSET)?,
        name: String::from_utf8_lossy(name).into_owned(),
        status: ExitStatus::from_raw(number(STATUS_OFFSET)?),
    };
    Some((number(PARENT_OFFSET)?, ended))
}
