//! Finds the folders that a running service writes to. A disk fault would miss a folder that is not found.

use std::collections::BTreeSet;
use std::fs::{self, DirEntry};
use std::path::{Path, PathBuf};

use super::ContainerView;
use super::plan::Planned;
use crate::Node;
use crate::container::{Mount, Source, walk};

/// Directories whose files belong to the operating system.
const SYSTEM_FOLDERS: [&str; 7] = [
    "/dev",
    "/etc",
    "/proc",
    "/run",
    "/sys",
    "/var/run",
    "/var/cache",
];

pub(super) fn add(node: &Node, service: &Planned, found: &mut BTreeSet<PathBuf>) {
    add_filled(service, Path::new(""), found);
    let root = ContainerView::of(node, service).root();
    for file in root.iter().flat_map(|root| files_being_written(root)) {
        let around = service
            .mounts
            .iter()
            .filter(|mount| file.starts_with(&mount.target));
        let folder = match around.max_by_key(|mount| &mount.target) {
            Some(mount) if mount.target == file || matches!(mount.source, Source::Memory(_)) => {
                None
            }
            Some(mount) => Some(mount.target.as_path()),
            None if found.iter().any(|folder| file.starts_with(folder)) => None,
            None => file
                .parent()
                .filter(|folder| folder.parent().is_some() && !is_of_system(folder)),
        };
        found.extend(folder.map(Path::to_owned));
    }
}

/// Where to mount the node's disk so that it holds these folders. An entry point may have to create its folder itself, or rename
/// it, so the disk goes to the nearest folder that Docker would show it too.
pub(super) fn mount_points<'a>(
    folders: &BTreeSet<&'a Path>,
    mounts: &[Mount],
    image: &Path,
) -> BTreeSet<&'a Path> {
    let in_image = |path: &Path| image.join(path.strip_prefix("/").unwrap_or(path));
    let place = |&folder: &&'a Path| {
        let is_mounted = |path: &&Path| mounts.iter().any(|mount| mount.target == *path);
        let parent = match folder.ancestors().find(is_mounted) {
            Some(volume) => Some(volume).filter(|volume| folders.contains(volume)),
            None => folder
                .ancestors()
                .find(|path| in_image(path).symlink_metadata().is_ok())
                .filter(|path| path.parent().is_some() && is_small_folder(&in_image(path))),
        };
        parent.unwrap_or(folder)
    };
    folders.iter().map(place).collect()
}

/// Whether a folder of an image can be copied to a node's disk for every trial.
fn is_small_folder(path: &Path) -> bool {
    const MAX_BYTES: u64 = 64 << 20;
    let mut left = MAX_BYTES;
    let count = |_: &Path, found: &fs::Metadata| {
        left = left
            .checked_sub(found.len().max(4096))
            .ok_or(std::io::ErrorKind::FileTooLarge)?;
        Ok(())
    };
    !path.is_symlink() && walk(path, count).is_ok()
}

fn entries(dir: PathBuf) -> impl Iterator<Item = DirEntry> {
    fs::read_dir(dir).into_iter().flatten().flatten()
}

fn is_of_system(folder: &Path) -> bool {
    // A JVM maps its counters from there, and would stop whenever the disk does.
    folder.to_string_lossy().starts_with("/tmp/hsperfdata_")
        || SYSTEM_FOLDERS
            .iter()
            .any(|system| folder.starts_with(system))
}

/// The files that any process of the container with this root has open for writing, by their paths inside it.
fn files_being_written(root: &Path) -> impl Iterator<Item = PathBuf> {
    let descriptors =
        entries(root.join("proc")).flat_map(|process| entries(process.path().join("fd")));
    // The link of a descriptor has the permissions with which it was opened.
    descriptors
        .filter(|link| {
            link.metadata()
                .is_ok_and(|link| !link.permissions().readonly())
        })
        .filter_map(|link| fs::read_link(link.path()).ok())
        .filter(|file| {
            file.strip_prefix("/")
                .is_ok_and(|inside| root.join(inside).is_file())
        })
}

/// Adds the topmost folders below `parent` that are absent or empty in the image, and in which the service has created something.
fn add_filled(service: &Planned, parent: &Path, found: &mut BTreeSet<PathBuf>) {
    for entry in entries(service.dir.changes().join(parent)) {
        let folder = parent.join(entry.file_name());
        let inside = Path::new("/").join(&folder);
        if is_of_system(&inside) || !entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            continue;
        }
        let is_general = inside == Path::new("/tmp")
            || service
                .mounts
                .iter()
                .any(|mount| mount.target.starts_with(&inside));
        if is_general || entries(service.image.files.join(&folder)).next().is_some() {
            add_filled(service, &folder, found);
        } else if entries(entry.path()).next().is_some() {
            found.insert(inside);
        }
    }
}
