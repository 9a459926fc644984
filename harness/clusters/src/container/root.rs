//! Builds the file system that a container sees.
//!
//! The sources of all mounts are opened first, and attached only once the machine's root is out of reach. A link in an image or a
//! volume therefore cannot direct a mount or a copy to the machine's files.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use nix::unistd::{chdir, fchdir, pivot_root};
use serde::{Deserialize, Serialize};

use super::mount_calls::{mount_new, move_mount, open_tree, protect};
use super::{Container, ContainerDir, cannot, copy_owner, copy_tree, kernel_files};

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Mount {
    pub(crate) target: PathBuf,
    pub(crate) source: Source,
    pub(crate) is_read_only: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Source {
    /// A tmpfs with these options.
    Memory(String),
    Path(PathBuf, Seed),
}

/// What an empty source is filled with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Seed {
    Nothing,
    /// What the image has in its place. As in Docker, this happens before any service starts.
    Hidden,
    /// What it hides when it is mounted. If that is nothing, it belongs to whoever could have created it.
    HiddenOrParent,
}

impl Mount {
    pub(crate) fn new(target: impl Into<PathBuf>, source: Source) -> Mount {
        Mount {
            target: target.into(),
            source,
            is_read_only: false,
        }
    }

    pub(crate) fn is_filled_from_image(&self) -> bool {
        matches!(&self.source, Source::Path(path, Seed::Hidden) if path.is_dir())
    }

    fn failed(&self) -> impl FnOnce(io::Error) -> String {
        cannot(format!("mount {}", self.target.display()))
    }

    fn open(&self) -> io::Result<Option<(File, Seed)>> {
        match &self.source {
            Source::Memory(_) => Ok(None),
            Source::Path(path, seed) => {
                if *seed == Seed::HiddenOrParent {
                    fs::create_dir_all(path)?;
                } else if path.canonicalize()? != *path {
                    return Err(io::Error::other(
                        "another service has replaced its source by a link, which could lead out of the copy",
                    ));
                }
                Ok(Some((open_tree(path)?.into(), *seed)))
            }
        }
    }

    fn attach(&self, opened: Option<(File, Seed)>) -> io::Result<()> {
        if let Source::Memory(options) = &self.source {
            // A folder of the image keeps its mode, unless an option sets another.
            let hidden = self
                .target
                .metadata()
                .ok()
                .filter(|_| !options.contains("mode="));
            mount_new("tmpfs", &self.target, options)?;
            return hidden.map_or(Ok(()), |hidden| {
                fs::set_permissions(&self.target, hidden.permissions())
            });
        }
        let (tree, seed) = opened.expect("every other source was opened");
        if tree.metadata()?.is_dir() {
            if seed == Seed::HiddenOrParent {
                self.fill(&tree, seed)?;
            }
            fs::create_dir_all(&self.target)?;
        } else if !self.target.exists() {
            fs::create_dir_all(self.target.parent().unwrap_or(&self.target))?;
            File::create(&self.target)?;
        }
        move_mount(&tree.into(), &self.target.canonicalize()?)
    }

    fn fill(&self, tree: &File, seed: Seed) -> io::Result<()> {
        fchdir(tree)?;
        let here = Path::new(".");
        if fs::read_dir(here)?.next().is_some() {
            return Ok(());
        }
        match self.target.ancestors().find(|path| path.exists()) {
            Some(hidden) if hidden == self.target => copy_tree(hidden, here),
            Some(parent) if seed == Seed::HiddenOrParent => copy_owner(&parent.metadata()?, here),
            _ => Ok(()),
        }
    }
}

/// Opens the sources of these mounts, and then leaves the machine's root for that of the image.
fn open_and_pivot(
    mounts: &[Mount],
    image: &Path,
    dir: &ContainerDir,
) -> Result<Vec<Option<(File, Seed)>>, String> {
    let none = None::<&str>;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)
        .map_err(cannot("make the mounts private"))?;
    let opened = mounts
        .iter()
        .map(|mount| mount.open().map_err(mount.failed()));
    let opened = opened.collect::<Result<Vec<_>, _>>()?;
    pivot_to_overlay(image, dir).map_err(|error| {
        format!("cannot mount an overlay in {}: {error}; set DEPBENCH_STATE_DIR to a directory on a file system such as ext4 or XFS", dir.0.display())
    })?;
    Ok(opened)
}

/// Fills the container's empty volumes from its image. The caller cannot reach the machine's files afterwards.
pub(super) fn fill_volumes(container: &Container, dir: &ContainerDir) -> Result<(), String> {
    unshare(CloneFlags::CLONE_NEWNS).map_err(cannot("create a mount namespace"))?;
    let mut volumes = container.mounts.clone();
    volumes.retain(Mount::is_filled_from_image);
    let opened = open_and_pivot(&volumes, &container.image, dir)?;
    volumes
        .iter()
        .zip(opened.into_iter().flatten())
        .try_for_each(|(volume, (tree, seed))| volume.fill(&tree, seed).map_err(volume.failed()))
}

/// Makes the container's file system the root of the caller, which must have new mount, PID and cgroup namespaces.
pub(super) fn enter(container: &Container, dir: &ContainerDir) -> Result<(), String> {
    let mut mounts = container.mounts.clone();
    mounts.sort_by_key(|mount| mount.target.components().count());
    let opened = open_and_pivot(&mounts, &container.image, dir)?;
    kernel_files::mount_all(container.shm_bytes)?;
    for (mount, opened) in mounts.iter().zip(opened) {
        mount.attach(opened).map_err(mount.failed())?;
    }
    fs::create_dir_all(&container.working_dir).map_err(cannot("create the working directory"))?;
    let protected = mounts
        .iter()
        .filter(|mount| mount.is_read_only)
        .map(|mount| mount.target.as_path());
    protected
        .chain(container.is_read_only.then_some(Path::new("/")))
        .try_for_each(|path| {
            protect(path).map_err(cannot(format!("make {} read-only", path.display())))
        })
}

fn pivot_to_overlay(image: &Path, dir: &ContainerDir) -> io::Result<()> {
    // Relative names keep commas and colons in the state directory's path out of the options.
    chdir(&dir.0)?;
    for name in ["lower", "upper", "work", "root"] {
        fs::create_dir_all(name)?;
    }
    move_mount(&open_tree(image)?, Path::new("lower"))?;
    let layers = "lowerdir=lower,upperdir=upper,workdir=work,index=off";
    mount(
        Some("overlay"),
        "root",
        Some("overlay"),
        MsFlags::MS_NODEV,
        Some(layers),
    )?;
    chdir("root")?;
    pivot_root(".", ".")?;
    umount2(".", MntFlags::MNT_DETACH)?;
    Ok(chdir("/")?)
}
