//! Reads and writes the control files of cgroups.

use std::fs;
use std::io;
use std::path::Path;

use super::CgroupError;
use crate::error::{cannot, is_gone};
use crate::journal::FileWrite;

/// Reads a whole file.
pub(super) fn read(path: &Path) -> Result<String, CgroupError> {
    let attempt = format!("read {}", path.display());
    Ok(fs::read_to_string(path).map_err(cannot(attempt))?)
}

/// Writes a value in one write: unlike a buffered writer, this sees the kernel's refusal.
pub(super) fn write(path: &Path, value: &str) -> Result<(), CgroupError> {
    let attempt = format!("write {value:?} to {}", path.display());
    fs::write(path, value).map_err(|error| {
        if path.ends_with("cpu.cfs_quota_us") && error.raw_os_error() == Some(libc::EINVAL) {
            return CgroupError::AboveOuterQuota;
        }
        cannot(attempt)(error).into()
    })
}

/// Writes these values, in this order.
pub(super) fn write_all(writes: &[FileWrite]) -> Result<(), CgroupError> {
    let mut writes = writes.iter();
    writes.try_for_each(|FileWrite { path, content }| write(path, content))
}

/// The processes or threads that a `cgroup.procs` or `tasks` lists; none if the group is gone. Those of another PID
/// namespace, which are listed as 0, cannot be named from here and are left out.
pub(super) fn members(list: &Path) -> io::Result<Vec<i32>> {
    let text = match fs::read_to_string(list) {
        Err(error) if is_gone(&error) => return Ok(Vec::new()),
        text => text?,
    };
    let members = text.lines().filter_map(|line| line.parse().ok());
    Ok(members.filter(|member| *member > 0).collect())
}
