//! Keeps the files that the controller has uploaded, by their checksums, and gives each node its own copies.
//!
//! The copies and unfinished uploads lie in the node's directory, so they are removed with it whatever dies. Only the cache
//! outlives a run.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::options::AgentOptions;
use super::wire::{Checksum, UploadEntry};

/// How long an unused file stays in the cache.
const MAX_IDLE: Duration = Duration::from_secs(7 * 24 * 3600);

/// Returns the directory on a node that mirrors the controller's root directory.
pub(crate) fn mirror_dir(node_dir: &Path) -> PathBuf {
    node_dir.join("controller")
}

/// Returns the path to which the controller writes content that the cache lacks.
pub(crate) fn incoming_file(node_dir: &Path, checksum: Checksum) -> PathBuf {
    node_dir.join("incoming").join(checksum.to_string())
}

/// The cache of a machine, as one node uses it.
pub(super) struct UploadCache {
    dir: PathBuf,
    node_dir: PathBuf,
}

impl UploadCache {
    pub(super) fn of(options: &AgentOptions) -> UploadCache {
        UploadCache {
            dir: options.journal.with_file_name("depbench-uploads"),
            node_dir: options.dir.clone(),
        }
    }

    /// Makes the node's copy of the controller's `path`. Returns false if its content is missing or damaged.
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

    /// Copies a file out of the cache. A hard link would be faster, but would let a server change what later runs get.
    fn copy(&self, checksum: Checksum, to: &Path, is_executable: bool) -> io::Result<bool> {
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&self.dir)?;
        let cached = self.dir.join(checksum.to_string());
        if_found(fs::rename(incoming_file(&self.node_dir, checksum), &cached))?;
        let Some(mut content) = if_found(File::open(&cached))? else {
            return Ok(false);
        };
        content.set_modified(SystemTime::now())?;
        // Two spellings of one path may be installed at the same time.
        let mut copy = tempfile::NamedTempFile::new_in(&self.node_dir)?;
        io::copy(&mut content, copy.as_file_mut())?;
        if Checksum::of(copy.path())? != checksum {
            return Ok(false);
        }
        let copy = copy.persist(to)?;
        copy.set_permissions(Permissions::from_mode(if is_executable {
            0o700
        } else {
            0o600
        }))?;
        // Otherwise the kernel would write them back during the first trial.
        content.sync_all()?;
        copy.sync_all()?;
        Ok(true)
    }

    /// Removes the files that no run has used for [`MAX_IDLE`].
    pub(super) fn evict(&self) {
        for entry in fs::read_dir(&self.dir).into_iter().flatten().flatten() {
            let used = entry.metadata().and_then(|metadata| metadata.modified());
            if used.is_ok_and(|used| used.elapsed().is_ok_and(|idle| idle > MAX_IDLE)) {
                // Another agent of this machine may have been faster.
                let _gone = fs::remove_file(entry.path());
            }
        }
    }
}

fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        result => result.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn installs_only_intact_and_recent_content_and_only_below_the_node() {
        let state = tempfile::tempdir().unwrap();
        let [dir, node_dir, source] =
            ["cache", "node", "source"].map(|name| state.path().join(name));
        let cache = UploadCache { dir, node_dir };
        fs::write(&source, "abc").unwrap();
        let checksum = Checksum::of(&source).unwrap();
        assert!(checksum.to_string().starts_with("ba7816bf8f01cfea"));
        let entry = UploadEntry::File {
            checksum,
            bytes: 3,
            is_executable: false,
        };
        let install = |path: &str| cache.install(Path::new(path), entry);
        let incoming = incoming_file(&cache.node_dir, checksum);
        let send = |content| crate::agent::files::put(&incoming, 0, 0o600, content).unwrap();

        assert_eq!(install("/lab/a"), Ok(false));
        send(b"abd");
        assert_eq!(install("/lab/a"), Ok(false));
        send(b"abc");
        assert_eq!(install("/other/../bin/a"), Ok(true));
        let copy = mirror_dir(&cache.node_dir).join("other/../bin/a");
        assert_eq!(fs::read(&copy).unwrap(), b"abc");
        assert!(
            install("/lab/../../a")
                .unwrap_err()
                .contains("above the root")
        );

        fs::write(copy, "changed by a server").unwrap();
        cache.evict();
        assert_eq!(install("/lab/b"), Ok(true));
        let cached = File::open(cache.dir.join(checksum.to_string())).unwrap();
        cached
            .set_modified(SystemTime::now() - 2 * MAX_IDLE)
            .unwrap();
        cache.evict();
        assert_eq!(install("/lab/c"), Ok(false));
    }
}
