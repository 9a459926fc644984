//! Builds the file system that a container sees.
//!
//! The sources of all mounts are opened first, and attached only once the machine's root is out of reach. A link in an image or a
//! volume therefore cannot direct a mount or a copy to the machine's files.

use std::fs::{self, File};
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use nix::NixPath;
use nix::errno::Errno;
use nix::libc;
use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::unistd::{chdir, fchdir, pivot_root};
use serde::{Deserialize, Serialize};

use super::{Container, ContainerDir, cannot, copy_owner, copy_tree};

const DEVICES: [&str; 6] = [
    "/dev/null",
    "/dev/zero",
    "/dev/full",
    "/dev/random",
    "/dev/urandom",
    "/dev/tty",
];

/// The parts of procfs through which root changes the machine even without capabilities.
const KERNEL_SWITCHES: [&str; 7] = ["sys", "sysrq-trigger", "irq", "bus", "fs", "acpi", "scsi"];

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Mount {
    pub(crate) target: PathBuf,
    pub(crate) source: Source,
    pub(crate) is_read_only: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Source {
    Memory,
    Path(PathBuf, Seed),
}

/// What an empty source is filled with before it is mounted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Seed {
    Nothing,
    /// What it is about to hide, as Docker does for a volume.
    Hidden,
    /// The same, and if it hides nothing, it belongs to whoever could have created it.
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

    fn of_machine(path: &str) -> Mount {
        Mount::new(path, Source::Path(path.into(), Seed::Nothing))
    }

    fn open(&self) -> io::Result<Option<(File, Seed)>> {
        match &self.source {
            Source::Memory => Ok(None),
            Source::Path(path, seed) => {
                if *seed != Seed::Nothing {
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
        let Some((tree, seed)) = opened else {
            return mount_new("tmpfs", &self.target);
        };
        if tree.metadata()?.is_dir() {
            fchdir(&tree)?;
            self.seed_current_dir(seed)?;
            fs::create_dir_all(&self.target)?;
        } else if !self.target.exists() {
            fs::create_dir_all(self.target.parent().unwrap_or(&self.target))?;
            File::create(&self.target)?;
        }
        move_mount(&tree.into(), &self.target.canonicalize()?)
    }

    fn seed_current_dir(&self, seed: Seed) -> io::Result<()> {
        let here = Path::new(".");
        if seed == Seed::Nothing || fs::read_dir(here)?.next().is_some() {
            return Ok(());
        }
        match self.target.ancestors().find(|path| path.exists()) {
            Some(hidden) if hidden == self.target => copy_tree(hidden, here),
            Some(parent) if seed == Seed::HiddenOrParent => copy_owner(&parent.metadata()?, here),
            _ => Ok(()),
        }
    }
}

/// Makes the container's file system the root of the caller, which must have new mount and PID namespaces.
pub(super) fn enter(container: &Container, dir: &ContainerDir) -> Result<(), String> {
    let none = None::<&str>;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)
        .map_err(cannot("make the mounts private"))?;
    let mut mounts = Vec::from(["/dev", "/dev/shm"].map(|path| Mount::new(path, Source::Memory)));
    mounts.extend(DEVICES.map(Mount::of_machine));
    // With the cgroups below it, a runtime finds the limits of its node.
    mounts.push(Mount {
        is_read_only: true,
        ..Mount::of_machine("/sys")
    });
    mounts.extend(container.mounts.iter().cloned());
    mounts.sort_by_key(|mount| mount.target.components().count());
    let failed = |mount: &Mount| cannot::<io::Error>(format!("mount {}", mount.target.display()));
    let opened = mounts
        .iter()
        .map(|mount| mount.open().map_err(failed(mount)));
    let opened = opened.collect::<Result<Vec<_>, _>>()?;
    pivot_to_overlay(&container.image, dir).map_err(|error| {
        format!("cannot mount an overlay in {}: {error}; set DEPBENCH_STATE_DIR to a directory on a file system such as ext4 or XFS", dir.0.display())
    })?;
    for (mount, opened) in mounts.iter().zip(opened) {
        mount.attach(opened).map_err(failed(mount))?;
    }
    fs::create_dir_all(&container.working_dir).map_err(cannot("create the working directory"))?;
    add_proc().map_err(cannot("mount /proc"))?;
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

fn add_proc() -> io::Result<()> {
    let proc = Path::new("/proc");
    mount_new("proc", proc)?;
    for path in KERNEL_SWITCHES
        .map(|name| proc.join(name))
        .iter()
        .filter(|path| path.exists())
    {
        move_mount(&open_tree(path)?, path)?;
        protect(path)?;
    }
    for (name, descriptor) in [
        ("fd", ""),
        ("stdin", "/0"),
        ("stdout", "/1"),
        ("stderr", "/2"),
    ] {
        symlink(format!("/proc/self/fd{descriptor}"), format!("/dev/{name}"))?;
    }
    Ok(())
}

fn mount_new(kind: &str, target: &Path) -> io::Result<()> {
    fs::create_dir_all(target)?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    Ok(mount(Some(kind), target, Some(kind), flags, None::<&str>)?)
}

/// Returns a detached copy of the mounts at and below a path.
fn open_tree(path: &Path) -> io::Result<OwnedFd> {
    let flags = libc::OPEN_TREE_CLONE | libc::OPEN_TREE_CLOEXEC | libc::AT_RECURSIVE as u32;
    // SAFETY: the path outlives the call, and the descriptor that it returns is new.
    unsafe {
        let tree = path.with_nix_path(|path| {
            libc::syscall(libc::SYS_open_tree, libc::AT_FDCWD, path.as_ptr(), flags)
        })?;
        Ok(OwnedFd::from_raw_fd(Errno::result(tree)? as i32))
    }
}

fn move_mount(tree: &OwnedFd, target: &Path) -> io::Result<()> {
    // SAFETY: both paths outlive the call.
    let moved = target.with_nix_path(|target| unsafe {
        libc::syscall(
            libc::SYS_move_mount,
            tree.as_raw_fd(),
            c"".as_ptr(),
            libc::AT_FDCWD,
            target.as_ptr(),
            libc::MOVE_MOUNT_F_EMPTY_PATH,
        )
    })?;
    Ok(Errno::result(moved).map(drop)?)
}

/// Makes a mount read-only. The mounts below it stay writable, unless they are the machine's.
fn protect(path: &Path) -> io::Result<()> {
    let flags = if path == Path::new("/sys") {
        libc::AT_RECURSIVE
    } else {
        0
    };
    let attributes = libc::mount_attr {
        attr_set: libc::MOUNT_ATTR_RDONLY,
        attr_clr: 0,
        propagation: 0,
        userns_fd: 0,
    };
    // SAFETY: the path and the attributes outlive the call.
    let set = path.with_nix_path(|path| unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            path.as_ptr(),
            flags,
            &raw const attributes,
            size_of_val(&attributes),
        )
    })?;
    match Errno::result(set) {
        Err(Errno::ENOSYS) => Err(io::Error::other("containers need Linux 5.12 or newer")),
        set => Ok(set.map(drop)?),
    }
}
