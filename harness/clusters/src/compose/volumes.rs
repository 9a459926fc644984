//! Gives a copy its own volumes, and its own copies of the files that the project binds.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use super::data_folders::mount_points;
use super::images::Image;
use super::plan::Planner;
use super::service::{Condition, Service, Volume};
use crate::container::{Mount, Seed, Source, cannot, copy_owner, copy_tree, walk};

/// A bound folder is copied for every trial, so a larger one is refused.
const MAX_COPIED_BYTES: u64 = 1 << 30;
/// Every file counts as at least this size, which also limits their number.
const BLOCK_BYTES: u64 = 4096;
/// Fixed addresses are replaced in text files up to this size.
const MAX_CONFIGURATION_BYTES: u64 = 1 << 20;

fn bound(volume: &Volume) -> Option<&Path> {
    volume
        .source
        .as_deref()
        .filter(|_| volume.kind == "bind")
        .map(Path::new)
}

/// A bound path that is a way into the machine rather than a set of files.
pub(super) fn uncopyable(service: &Service) -> Option<String> {
    let is_live = |path: &&Path| {
        path.canonicalize().is_ok_and(|real| {
            real.parent().is_none()
                || !(real.is_dir() || real.is_file())
                || ["/proc", "/sys", "/dev"]
                    .iter()
                    .any(|kernel| real.starts_with(kernel))
        })
    };
    let path = service.volumes.iter().filter_map(bound).find(is_live)?;
    Some(format!("the machine's {}", path.display()))
}

/// The copies of bound paths, by their real paths. None lies within another, so services still share what they shared.
pub(super) struct Copies(BTreeMap<PathBuf, PathBuf>);

/// Resolves the links in the part of a path that exists. A link that stayed would lead from the copy back to the original.
fn real(path: &Path) -> PathBuf {
    match (path.canonicalize(), path.parent().zip(path.file_name())) {
        (Ok(real), _) => real,
        (Err(_), Some((parent, name))) => real(parent).join(name),
        (Err(_), None) => path.to_owned(),
    }
}

/// Creates a folder with the mode that the engine would give it, whatever the user's umask is.
fn create_folder(path: &Path) -> io::Result<()> {
    fs::create_dir_all(path)?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o755))
}

impl Copies {
    /// The copy of a bound path. One that does not exist becomes a directory, as in Docker.
    fn of(&self, source: &Path) -> io::Result<PathBuf> {
        let source = real(source);
        let mut roots = self.0.iter();
        let (mut copy, below) = roots
            .find_map(|(root, copy)| Some((copy.clone(), source.strip_prefix(root).ok()?)))
            .ok_or_else(|| io::Error::other("it has moved while it was copied"))?;
        for part in below {
            copy.push(part);
            if copy.is_symlink() || part == ".." {
                return Err(io::Error::other("it is a link that leads nowhere"));
            }
        }
        if !copy.exists() {
            create_folder(&copy)?;
        }
        Ok(copy)
    }
}

impl Planner<'_> {
    fn starts_empty(&self, volume: &Volume) -> bool {
        self.spec
            .empty
            .iter()
            .any(|path| volume.target == Path::new(path))
    }

    fn volumes(&self) -> impl Iterator<Item = &Volume> {
        self.names
            .iter()
            .flat_map(|name| &self.project.services[*name].volumes)
    }

    /// Copies everything that is bound, even read-only, because another service or the user's own copy may change it.
    pub(super) fn copy_bound(&self) -> Result<Copies, String> {
        let sources = BTreeSet::from_iter(self.volumes().filter_map(|volume| {
            Some((
                real(bound(volume)?),
                !self.starts_empty(volume),
                &volume.target,
            ))
        }));
        let mut copies = Copies(BTreeMap::new());
        for (source, has_content, target) in sources {
            let mut copy_one = || {
                if !copies.0.keys().any(|root| source.starts_with(root)) {
                    let copy = self.dir.join(format!("bound-{}", copies.0.len()));
                    if has_content && source.exists() {
                        self.copy(&source, &copy, target)?;
                    }
                    copies.0.insert(source.clone(), copy);
                }
                let copy = copies.of(&source)?;
                if !has_content && source.is_dir() {
                    fs::remove_dir_all(&copy)?;
                    fs::create_dir(&copy)?;
                    copy_owner(&source.metadata()?, &copy)?;
                }
                io::Result::Ok(())
            };
            copy_one().map_err(cannot(format!("copy {}", source.display())))?;
        }
        Ok(copies)
    }

    pub(super) fn copy(&self, source: &Path, copy: &Path, target: &Path) -> io::Result<()> {
        if real(self.dir).starts_with(source) {
            return Err(io::Error::other(
                "it contains depbench's state directory; name another one in DEPBENCH_STATE_DIR",
            ));
        }
        let mut bytes = 0;
        walk(source, |_, found| {
            bytes += found.len().max(BLOCK_BYTES);
            if bytes > MAX_COPIED_BYTES {
                let target = target.display();
                return Err(io::Error::other(format!(
                    "it is larger than 1 GiB; if it can begin empty, add `empty: [{target}]`"
                )));
            }
            Ok(())
        })?;
        copy_tree(source, copy)?;
        walk(copy, |path, found| {
            let may_have_addresses = self.addresses.has_fixed()
                && found.is_file()
                && found.len() <= MAX_CONFIGURATION_BYTES;
            match may_have_addresses.then(|| fs::read_to_string(path)) {
                Some(Ok(text)) if !text.contains('\0') => {
                    fs::write(path, self.addresses.translate(&text))
                }
                _ => Ok(()),
            }
        })
    }

    /// The mounts of a service, whose own files go to `own`. A member's data goes to its `disk`.
    pub(super) fn mounts(
        &self,
        name: &str,
        image: &Image,
        copies: &Copies,
        own: &Path,
        disk: Option<&Path>,
    ) -> io::Result<Vec<Mount>> {
        let service = &self.project.services[name];
        let mut mounts = Vec::from_iter(service.tmpfs.iter().map(|entry| {
            let (path, options) = entry.split_once(':').unwrap_or((entry, ""));
            Mount::new(path, Source::Memory(options.to_owned()))
        }));
        let is_covered = |path: &PathBuf| {
            service.volumes.iter().any(|volume| volume.target == *path)
                || mounts.iter().any(|mount| mount.target == *path)
        };
        let of_image = image.volumes.iter().flat_map(BTreeMap::keys);
        let implied = Vec::from_iter(
            of_image
                .filter(|path| !is_covered(path))
                .cloned()
                .map(Volume::at),
        );
        let mut data = BTreeSet::from_iter(self.spec.data.iter().map(Path::new));
        for (index, volume) in service.volumes.iter().chain(&implied).enumerate() {
            let is_filled =
                (volume.kind != "bind" || volume.is_backed) && volume.volume["nocopy"] != true;
            let seed = if is_filled {
                Seed::Hidden
            } else {
                Seed::Nothing
            };
            let source = match (volume.kind.as_str(), &volume.source) {
                ("tmpfs", _) => Source::Memory(volume.tmpfs_options()),
                ("bind", Some(path)) => Source::Path(copies.of(Path::new(path))?, seed),
                (_, shared) => {
                    let path = shared
                        .as_ref()
                        .map_or(own.join(format!("volume-{index}")), |name| {
                            self.dir.join(format!("volume-{name}"))
                        });
                    create_folder(&path)?;
                    Source::Path(path, seed)
                }
            };
            if matches!(&source, Source::Path(path, _) if path.is_dir())
                && !volume.read_only
                && !self.is_shared(name, volume)
            {
                data.insert(&volume.target);
            }
            mounts.push(Mount {
                is_read_only: volume.read_only,
                ..Mount::new(&volume.target, source)
            });
        }
        if let Some(disk) = disk {
            let data = mount_points(&data, &mounts, &image.files);
            let on_disk =
                |number: usize| Source::Path(disk.join(number.to_string()), Seed::HiddenOrParent);
            mounts.extend(
                (1..)
                    .zip(data)
                    .map(|(number, path)| Mount::new(path, on_disk(number))),
            );
        }
        Ok([self.files(name, own)?, mounts].concat())
    }

    /// Whether another service needs to see what this one writes to a volume, which then cannot move to one node's disk.
    fn is_shared(&self, name: &str, volume: &Volume) -> bool {
        let Some(source) = volume.source.as_deref().map(Path::new) else {
            return false;
        };
        let awaited = &self.project.services[name].depends_on;
        let has_ended = |other: &str| {
            awaited
                .get(other)
                .is_some_and(|needed| needed.condition == Condition::Completed)
        };
        let others = self
            .names
            .iter()
            .filter(|other| **other != name && !has_ended(other));
        let mut theirs = others
            .flat_map(|other| &self.project.services[*other].volumes)
            .filter_map(|volume| volume.source.as_deref());
        theirs.any(|theirs| source.starts_with(theirs) || Path::new(theirs).starts_with(source))
    }
}
