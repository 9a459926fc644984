//! A file system that a test can bring to a standstill.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use nix::mount::{MntFlags, MsFlags, mount, umount2};
use vocab::time::Wall;

use super::kept::keep_if_failing;

/// An ext4 file system that is unmounted on drop. It is visible only to the mounting thread and its children, and needs root.
pub struct FreezableDisk(PathBuf);

impl FreezableDisk {
    /// Mounts a new file system over an existing directory.
    pub fn mount(path: &Path) -> FreezableDisk {
        super::enter_private_mount_namespace();
        let disk = FreezableDisk(path.to_owned());
        disk.shell(
            r#"truncate -s 2G "$0/image" && mkfs.ext4 -q -E nodiscard,lazy_journal_init "$0/image" &&
            mount -o loop,noinit_itable "$0/image" "$0""#,
        );
        disk
    }

    /// Like [`FreezableDisk::mount`], but no stall of the machine's own disk reaches it. It cannot hold swap space.
    pub fn mount_in_memory(path: &Path) -> FreezableDisk {
        super::enter_private_mount_namespace();
        let none = None::<&str>;
        mount(none, path, Some("tmpfs"), MsFlags::empty(), none).unwrap();
        FreezableDisk::mount(path)
    }

    /// Blocks all writes for this many seconds. Returns afterwards, with the last moment at which they were still blocked.
    pub fn freeze(&self, seconds: f64) -> Wall {
        let script =
            format!(r#"fsfreeze -f "$0" && sleep {seconds} && date +%s%N; fsfreeze -u "$0""#);
        Wall::from_unix_nanos(self.shell(&script).trim().parse().unwrap())
    }

    /// The script has its own process group, so that an interrupted test does not leave the file system frozen.
    fn shell(&self, script: &str) -> String {
        let script = format!("PATH=$PATH:/usr/sbin:/sbin; {script}");
        let mut shell = Command::new("sh");
        shell.args(["-c", &script]).arg(&self.0).process_group(0);
        let output = shell.output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }
}

impl Drop for FreezableDisk {
    fn drop(&mut self) {
        // The files are gone before their lab could keep them.
        keep_if_failing(&self.0);
        while umount2(&self.0, MntFlags::MNT_DETACH).is_ok() {}
    }
}
