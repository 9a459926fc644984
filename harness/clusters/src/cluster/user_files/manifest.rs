//! Lists the files to upload to a node, and enforces the size limits.

use std::collections::BTreeMap;
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use vocab::units::Bytes;

use crate::agent::wire::{Checksum, UploadEntry};

/// More than this for one node is most likely a mistake, such as a whole build tree.
const MAX_BYTES: Bytes = Bytes(2 << 30);
const MAX_ENTRIES: usize = 10_000;

const OVER_LIMIT_HINT: &str =
    "name fewer files, or install them on the machines and write their absolute paths";

/// The files and directories that a node gets, keyed by their path on the controller.
pub(in crate::cluster) type Manifest = BTreeMap<PathBuf, UploadEntry>;

/// Makes the manifests of a cluster. Each file is read once, so all nodes get the same version of it.
#[derive(Default)]
pub(in crate::cluster) struct ManifestBuilder {
    checksums: BTreeMap<PathBuf, Checksum>,
}

impl ManifestBuilder {
    /// The manifest for the paths that commands have `named`, and those that are `listed` in the field `upload`. A
    /// directory's content is only included if the directory is listed.
    pub(in crate::cluster) fn build(
        &mut self,
        named: &[PathBuf],
        listed: &[PathBuf],
    ) -> Result<Manifest, String> {
        let mut selection = Selection::default();
        for path in named.iter().chain(listed) {
            selection.add(path)?;
        }
        for dir in listed.iter().filter(|path| path.is_dir()) {
            selection.add_content(dir, &dir.canonicalize().map_err(unreadable(dir))?)?;
        }
        selection.check_size()?;
        let entry = |(path, metadata): (PathBuf, Metadata)| {
            let entry = self.entry(&path, &metadata).map_err(unreadable(&path))?;
            Ok((path, entry))
        };
        selection.0.into_iter().map(entry).collect()
    }

    fn entry(&mut self, path: &Path, metadata: &Metadata) -> io::Result<UploadEntry> {
        if metadata.is_dir() {
            return Ok(UploadEntry::Directory);
        }
        if !self.checksums.contains_key(path) {
            self.checksums.insert(path.to_owned(), Checksum::of(path)?);
        }
        Ok(UploadEntry::File {
            checksum: self.checksums[path],
            bytes: metadata.len(),
            is_executable: metadata.permissions().mode() & 0o111 != 0,
        })
    }
}

/// Regular files and directories, before any content is read.
#[derive(Default)]
struct Selection(BTreeMap<PathBuf, Metadata>);

impl Selection {
    fn add(&mut self, path: &Path) -> Result<(), String> {
        if path.to_str().is_none() {
            return Err(format!(
                "cannot upload {}: its name is not valid UTF-8",
                path.display()
            ));
        }
        let metadata = fs::metadata(path).map_err(unreadable(path))?;
        if metadata.is_file() || metadata.is_dir() {
            self.0.insert(path.to_owned(), metadata);
        }
        if self.0.len() > MAX_ENTRIES {
            return Err(format!(
                "with {} there are more than {MAX_ENTRIES} files to upload: {OVER_LIMIT_HINT}",
                path.display()
            ));
        }
        Ok(())
    }

    /// Adds the content of a directory, except for hidden entries such as `.git` and `.env`, and symbolic links other
    /// than those to files below `root`.
    fn add_content(&mut self, dir: &Path, root: &Path) -> Result<(), String> {
        for entry in fs::read_dir(dir).map_err(unreadable(dir))? {
            let entry = entry.map_err(unreadable(dir))?;
            let path = entry.path();
            let is_own_file = |real: PathBuf| real.is_file() && real.starts_with(root);
            let is_hidden = entry.file_name().as_encoded_bytes().starts_with(b".");
            if is_hidden || (path.is_symlink() && !path.canonicalize().is_ok_and(is_own_file)) {
                continue;
            }
            self.add(&path)?;
            if path.is_dir() {
                self.add_content(&path, root)?;
            }
        }
        Ok(())
    }

    fn check_size(&self) -> Result<(), String> {
        let files = self.0.iter().filter(|(_, metadata)| metadata.is_file());
        let sizes = files.map(|(path, metadata)| (metadata.len(), path));
        let total = sizes
            .clone()
            .map(|(bytes, _)| bytes)
            .fold(0, u64::saturating_add);
        match sizes.max().filter(|_| total > MAX_BYTES.0) {
            None => Ok(()),
            Some((_, largest)) => Err(format!(
                "the files to upload, of which {} is the largest, exceed the limit of {MAX_BYTES}: {OVER_LIMIT_HINT}",
                largest.display()
            )),
        }
    }
}

fn unreadable(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("cannot upload {}: {error}", path.display())
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn includes_visible_content_only_of_listed_directories() {
        let home = tempfile::tempdir().unwrap();
        let lib = home.path().join("lib");
        fs::create_dir_all(lib.join("sub")).unwrap();
        for file in ["../private", ".env", "sub/a.so.1"] {
            fs::write(lib.join(file), file).unwrap();
        }
        for (to, link) in [
            ("../private", "outside"),
            (".", "loop"),
            ("sub/a.so.1", "a.so"),
        ] {
            symlink(to, lib.join(link)).unwrap();
        }
        let paths = |named: &[PathBuf], listed: &[PathBuf]| {
            Vec::from_iter(
                ManifestBuilder::default()
                    .build(named, listed)
                    .unwrap()
                    .into_keys(),
            )
        };
        let dir = [lib.clone()];
        assert_eq!(paths(&dir, &[]), dir);
        assert_eq!(
            paths(&[], &dir),
            ["", "a.so", "sub", "sub/a.so.1"].map(|name| lib.join(name))
        );
    }

    #[test]
    fn rejects_missing_and_oversized_files() {
        let home = tempfile::tempdir().unwrap();
        let files = [home.path().join("image")];
        let error = || ManifestBuilder::default().build(&[], &files).unwrap_err();
        assert!(error().contains("image: No such file"));
        fs::File::create(&files[0])
            .unwrap()
            .set_len(MAX_BYTES.0 + 1)
            .unwrap();
        assert!(error().contains("image is the largest, exceed the limit of 2GiB"));
    }
}
