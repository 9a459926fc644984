//! The operations on a data directory, which run on its I/O thread.

use std::fs::{self, OpenOptions};
use std::io;
use std::path::Path;

use super::disk::IoOutput;
use crate::disk::{DirectoryChange, OpenMode};

pub(super) enum IoOperation {
    Open(String, OpenMode),
    List,
    Change(DirectoryChange),
}

pub(super) fn perform(directory: &Path, operation: IoOperation) -> io::Result<IoOutput> {
    match operation {
        IoOperation::Open(name, OpenMode::ReadOnly) => {
            let file = fs::File::open(directory.join(name))?;
            let length = file.metadata()?.len();
            Ok(IoOutput::Opened(file, length))
        }
        IoOperation::Open(name, mode) => open_durably(directory, &name, mode),
        IoOperation::List => list(directory).map(IoOutput::Names),
        IoOperation::Change(change) => {
            match change {
                DirectoryChange::Rename { from, to } => {
                    fs::rename(directory.join(from), directory.join(to))?;
                }
                DirectoryChange::Remove { name } => match fs::remove_file(directory.join(name)) {
                    Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                    _ => {}
                },
            }
            fs::File::open(directory)?.sync_all()?;
            Ok(IoOutput::Done)
        }
    }
}

/// Opens a file and flushes any data that an earlier process left in the page cache, because readers assume that it is
/// durable.
fn open_durably(directory: &Path, name: &str, mode: OpenMode) -> io::Result<IoOutput> {
    fs::create_dir_all(directory)?;
    let file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(mode == OpenMode::Create)
        .truncate(false)
        .open(directory.join(name))?;
    file.sync_all()?;
    fs::File::open(directory)?.sync_all()?;
    if let Some(parent) = directory.canonicalize()?.parent() {
        fs::File::open(parent)?.sync_all()?;
    }
    let length = file.metadata()?.len();
    Ok(IoOutput::Opened(file, length))
}

fn list(directory: &Path) -> io::Result<Vec<String>> {
    fs::create_dir_all(directory)?;
    let mut names = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if let Ok(name) = entry.file_name().into_string()
            && entry.file_type()?.is_file()
        {
            names.push(name);
        }
    }
    names.sort_unstable();
    Ok(names)
}
