//! A disk that a test can fill.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use nix::sched::{CloneFlags, unshare};
use tempfile::TempDir;

/// A file system on a small disk. Only this thread and its child processes see it, and both the disk and the file
/// system disappear with them.
pub struct SmallDisk {
    /// Where it is mounted.
    pub place: PathBuf,
    _outside: TempDir,
}

impl SmallDisk {
    /// Mounts a disk of this size. Returns `None`, with the reason printed, if this machine cannot do that.
    pub fn mount(bytes: u64) -> Option<Self> {
        let outside = tempfile::tempdir().unwrap();
        let place = mount_small(outside.path(), bytes).inspect_err(|why| {
            println!("skipped: mounting a small file system needs root and mkfs.ext4 ({why})");
        });
        Some(Self {
            place: place.ok()?,
            _outside: outside,
        })
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // The directory cannot be removed while it is mounted.
        let _gone = umount2(&self.place, MntFlags::MNT_DETACH);
    }
}

/// Makes the disk in `directory`, and returns where it is mounted.
fn mount_small(directory: &Path, bytes: u64) -> Result<PathBuf, String> {
    let (image, place) = (directory.join("disk"), directory.join("mounted"));
    fs::create_dir(&place).unwrap();
    let done = |output: std::io::Result<Output>| match output {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
        Err(error) => Err(error.to_string()),
    };
    let private = || {
        unshare(CloneFlags::CLONE_NEWNS)?;
        let none = None::<&str>;
        mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)
    };
    private().map_err(|error| error.to_string())?;
    File::create(&image)
        .and_then(|file| file.set_len(bytes))
        .unwrap();
    done(
        Command::new("mkfs.ext4")
            .args(["-q", "-m", "0"])
            .arg(&image)
            .output(),
    )?;
    done(
        Command::new("mount")
            .args(["-o", "loop"])
            .args([&image, &place])
            .output(),
    )?;
    Ok(place)
}
