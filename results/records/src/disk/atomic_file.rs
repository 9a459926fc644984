//! Writes whole files in one step or not at all.

use std::fs::{self, File, Metadata};
use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _, fchown};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;
use tempfile::NamedTempFile;

use super::text_file::read_text;
use crate::error::ResultsError;

/// Linux follows no more symbolic links than this in one path.
const MAX_LINKS: usize = 40;

/// Whether a file is on its disk before it gets its name.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Durability {
    Cached,
    Synced,
}

/// Replaces or creates the file at `path`, so that a reader sees either the old or the new content.
///
/// The file keeps its mode, and its owner and group as far as this process may give them. A symbolic link is itself replaced,
/// because one in a run from somebody else may lead to any file.
///
/// # Errors
/// Fails if the file or its directory cannot be written. The old file is then left unchanged.
pub fn replace_file(path: &Path, content: &[u8]) -> Result<(), ResultsError> {
    replace(path, content, Durability::Cached).map_err(ResultsError::write(path))
}

/// Like [`replace_file`], but also atomic if the machine crashes. It is for files that cannot be computed again.
pub fn write_atomically(path: &Path, content: &[u8]) -> Result<(), ResultsError> {
    replace(path, content, Durability::Synced).map_err(ResultsError::write(path))
}

/// Like [`write_atomically`], but for a path that the user has named, so a symbolic link is followed. A device, a pipe or an open
/// file such as `/dev/stdout` cannot be replaced, and is written to.
pub fn write_named_file(path: &Path, content: &[u8]) -> Result<(), ResultsError> {
    write_through_links(path, content).map_err(ResultsError::write(path))
}

/// Creates a file with all of its content, or not at all.
///
/// # Errors
/// Fails with [`io::ErrorKind::AlreadyExists`] if the name is taken, and if the file cannot be written.
pub fn create_file(path: &Path, content: &[u8]) -> io::Result<()> {
    // This is the better answer where no draft can be written either.
    if path.symlink_metadata().is_ok() {
        return Err(io::ErrorKind::AlreadyExists.into());
    }
    draft(path, content, None, Durability::Synced)?.persist_noclobber(path)?;
    Ok(())
}

fn replace(path: &Path, content: &[u8], durability: Durability) -> io::Result<()> {
    let old = path.symlink_metadata().ok().filter(Metadata::is_file);
    draft(path, content, old.as_ref(), durability)?.persist(path)?;
    Ok(())
}

fn write_through_links(path: &Path, content: &[u8]) -> io::Result<()> {
    // Opening the file leaves it to the kernel whether this process may write to it and follow its links.
    let mut old = match File::options().append(true).open(path) {
        Ok(file) => Some((file.metadata()?, file)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => return Err(error),
    };
    let name = own_name(path);
    match (&mut old, name) {
        (Some((old, file)), name) if !old.is_file() || name.is_none() => {
            if is_standard_output(old) {
                // A second descriptor has its own position, so later output would overwrite the content.
                let mut out = io::stdout().lock();
                out.write_all(content).and_then(|()| out.flush())
            } else {
                file.write_all(content)
            }
        }
        (_, Some(name)) => replace(&name, content, Durability::Synced),
        (_, None) => Err(io::ErrorKind::NotFound.into()),
    }
}

/// Follows symbolic links to the name that a directory has for a file, which need not exist. The links in `/proc` stand for open
/// files instead of names.
fn own_name(path: &Path) -> Option<PathBuf> {
    let mut path = path.to_owned();
    for _ in 0..=MAX_LINKS {
        let Ok(target) = fs::read_link(&path) else {
            return Some(path);
        };
        let dir = directory_of(&path).canonicalize().ok()?;
        if dir.starts_with("/proc") {
            break;
        }
        path = dir.join(target);
    }
    None
}

fn directory_of(path: &Path) -> &Path {
    let parent = path.parent().filter(|dir| !dir.as_os_str().is_empty());
    parent.unwrap_or(Path::new("."))
}

fn is_standard_output(file: &Metadata) -> bool {
    let out = io::stdout().as_fd().try_clone_to_owned();
    out.and_then(|out| File::from(out).metadata())
        .is_ok_and(|out| (out.dev(), out.ino()) == (file.dev(), file.ino()))
}

/// Writes a file beside `path` that can take the place of the `old` one. It is removed when it is dropped.
fn draft(
    path: &Path,
    content: &[u8],
    old: Option<&Metadata>,
    durability: Durability,
) -> io::Result<NamedTempFile> {
    // Nobody may open the draft of a private file before it has its mode. A new file gets the mode that the umask leaves.
    let mode = if old.is_some() { 0o600 } else { 0o666 };
    let mut options = File::options();
    options.write(true).create_new(true).mode(mode);
    let draft = tempfile::Builder::new()
        .prefix(".depbench-")
        .make_in(directory_of(path), |name| options.open(name))?;
    let mut file = draft.as_file();
    file.write_all(content)?;
    if let Some(old) = old {
        // Only root can give a file away, and some file systems have neither owners nor modes.
        let _refused = fchown(file, Some(old.uid()), Some(old.gid()))
            .or_else(|_| fchown(file, None, Some(old.gid())));
        let _refused = file.set_permissions(old.permissions());
    }
    if durability == Durability::Synced {
        file.sync_all()?;
    }
    Ok(draft)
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
    use std::io::Read as _;
    use std::os::fd::AsRawFd as _;
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    #[test]
    fn a_named_file_is_replaced_behind_its_links_and_keeps_its_mode() {
        let dir = tempfile::tempdir().unwrap();
        let [file, link, outer] = ["file", "link", "outer"].map(|name| dir.path().join(name));
        symlink("file", &link).unwrap();
        symlink(&link, &outer).unwrap();
        write_named_file(&outer, b"old").unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o640)).unwrap();
        let reader = File::open(&file).unwrap();

        write_named_file(&outer, b"new").unwrap();
        assert!(outer.is_symlink() && link.is_symlink());
        assert_eq!(fs::read(&file).unwrap(), b"new");
        assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o640);
        assert_eq!(io::read_to_string(reader).unwrap(), "old");
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 3);
    }

    #[test]
    fn a_link_in_a_run_does_not_lead_a_report_to_another_file() {
        let dir = tempfile::tempdir().unwrap();
        let [precious, report] = ["precious", "report.html"].map(|name| dir.path().join(name));
        fs::write(&precious, "mine").unwrap();
        symlink(&precious, &report).unwrap();
        replace_file(&report, b"page").unwrap();
        assert_eq!(fs::read(&precious).unwrap(), b"mine");
        assert_eq!(fs::read(&report).unwrap(), b"page");
    }

    #[test]
    fn a_new_file_has_the_usual_mode_and_takes_no_name_that_is_in_use() {
        let dir = tempfile::tempdir().unwrap();
        let [usual, new] = ["usual", "new"].map(|name| dir.path().join(name));
        fs::write(&usual, "mine").unwrap();
        create_file(&new, b"x").unwrap();
        let mode = |path: &Path| path.metadata().unwrap().mode();
        assert_eq!(mode(&new), mode(&usual));
        let error = create_file(&usual, b"x").unwrap_err();
        assert_eq!(error.kind(), io::ErrorKind::AlreadyExists);
        assert_eq!(fs::read(&usual).unwrap(), b"mine");
    }

    #[test]
    fn pipes_and_open_files_are_written_to() {
        let (mut reader, writer) = io::pipe().unwrap();
        let mut log = NamedTempFile::new().unwrap();
        log.write_all(b"earlier ").unwrap();
        for open in [writer.as_raw_fd(), log.as_raw_fd()] {
            write_named_file(Path::new(&format!("/dev/fd/{open}")), b"text").unwrap();
        }
        let mut piped = [0; 4];
        reader.read_exact(&mut piped).unwrap();
        assert_eq!(&piped, b"text");
        assert_eq!(fs::read(log.path()).unwrap(), b"earlier text");
    }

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
