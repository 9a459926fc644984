//! Gives a node its copies of the files that the controller has uploaded.
//!
//! They may be keys, so nothing is kept for later runs. All of them lie in the node's directory, which the journal removes
//! whatever dies.

use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Component, Path, PathBuf};

use super::options::AgentOptions;
use super::wire::{Checksum, UploadEntry};

/// Returns the directory on a node that mirrors the controller's root directory.
pub(crate) fn mirror_dir(node_dir: &Path) -> PathBuf {
    node_dir.join("controller")
}

/// Returns the path to which the controller writes the content of a file.
pub(crate) fn incoming_file(node_dir: &Path, checksum: Checksum) -> PathBuf {
    node_dir.join("incoming").join(checksum.to_string())
}

/// Removes the folder in which depbench 0.6.0 and earlier left every upload.
pub(super) fn remove_old_cache(options: &AgentOptions) {
    let _usually_missing = fs::remove_dir_all(options.journal.with_file_name("depbench-uploads"));
}

/// The uploads of one node.
pub(super) struct Uploads {
    pub(super) node_dir: PathBuf,
}

impl Uploads {
    /// Makes the node's copy of the controller's `path`. Returns false if its content does not have the checksum.
    pub(super) fn install(&self, path: &Path, entry: UploadEntry) -> Result<bool, String> {
        let installed = self.make_parents(path).and_then(|copy| match entry {
            UploadEntry::Directory => fs::create_dir_all(copy).map(|()| true),
            UploadEntry::File {
                checksum,
                is_executable,
                ..
            } => self.copy(checksum, &copy, is_executable),
        });
        installed.map_err(|error| {
            format!(
                "cannot store a copy of {} in {}: {error}",
                path.display(),
                self.node_dir.display()
            )
        })
    }

    /// Makes every directory through which `path` leads, also those that it leaves again by `..`, and returns its copy's path.
    fn make_parents(&self, path: &Path) -> io::Result<PathBuf> {
        let mirror = mirror_dir(&self.node_dir);
        let mut copy = mirror.clone();
        for component in path.components() {
            fs::create_dir_all(&copy)?;
            match component {
                Component::Normal(name) => copy.push(name),
                Component::ParentDir if copy == mirror => {
                    return Err(io::Error::other("the path leads above the root directory"));
                }
                Component::ParentDir => _ = copy.pop(),
                Component::RootDir | Component::CurDir | Component::Prefix(_) => {}
            }
        }
        Ok(copy)
    }

    /// Copies a file's content, which other paths may have too. A hard link would let a change of one show in the others.
    fn copy(&self, checksum: Checksum, to: &Path, is_executable: bool) -> io::Result<bool> {
        let mut content = File::open(incoming_file(&self.node_dir, checksum))?;
        // Two spellings of one path may be installed at the same time.
        let mut copy = tempfile::NamedTempFile::new_in(&self.node_dir)?;
        io::copy(&mut content, copy.as_file_mut())?;
        if Checksum::of(copy.path())? != checksum {
            return Ok(false);
        }
        let copy = copy.persist(to)?;
        // The node's directory is private. A server that is not root can read any file, but runs only those that everybody may run.
        let mode = if is_executable { 0o711 } else { 0o600 };
        copy.set_permissions(Permissions::from_mode(mode))?;
        // Otherwise the kernel would write them back during the first trial.
        content.sync_all()?;
        copy.sync_all()?;
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn installs_only_intact_content_and_only_below_the_node() {
        let state = tempfile::tempdir().unwrap();
        let [node_dir, source] = ["node", "source"].map(|name| state.path().join(name));
        let uploads = Uploads { node_dir };
        fs::write(&source, "abc").unwrap();
        let checksum = Checksum::of(&source).unwrap();
        assert!(checksum.to_string().starts_with("ba7816bf8f01cfea"));
        let entry = UploadEntry::File {
            checksum,
            bytes: 3,
            is_executable: false,
        };
        let install = |path: &str| uploads.install(Path::new(path), entry);
        let incoming = incoming_file(&uploads.node_dir, checksum);
        let send = |content| crate::agent::files::put(&incoming, 0, 0o600, content).unwrap();

        send(b"abd");
        assert_eq!(install("/lab/a"), Ok(false));
        send(b"abc");
        assert_eq!(install("/other/../bin/a"), Ok(true));
        let copy = mirror_dir(&uploads.node_dir).join("other/../bin/a");
        assert_eq!(fs::read(&copy).unwrap(), b"abc");
        assert!(
            install("/lab/../../a")
                .unwrap_err()
                .contains("above the root")
        );

        fs::write(copy, "changed by a server").unwrap();
        assert_eq!(install("/lab/b"), Ok(true));
    }
}
