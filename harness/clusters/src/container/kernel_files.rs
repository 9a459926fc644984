//! Gives a container the `/dev`, `/proc` and `/sys` that Docker would.

use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use nix::sys::stat::{Mode, SFlag, makedev, mknod};

use super::cannot;
use super::mount_calls::{mount_new, move_mount, open_tree, protect};

/// Each device with its numbers. The files are new, because a container could change the modes of the machine's.
const DEVICES: [(&str, u64, u64); 6] = [
    ("null", 1, 3),
    ("zero", 1, 5),
    ("full", 1, 7),
    ("random", 1, 8),
    ("urandom", 1, 9),
    ("tty", 5, 0),
];

const DEVICE_LINKS: [(&str, &str); 6] = [
    ("fd", "/proc/self/fd"),
    ("stdin", "/proc/self/fd/0"),
    ("stdout", "/proc/self/fd/1"),
    ("stderr", "/proc/self/fd/2"),
    ("core", "/proc/kcore"),
    ("ptmx", "/dev/pts/ptmx"),
];

/// Through these, root changes the machine even without capabilities.
const READ_ONLY: [&str; 5] = [
    "/proc/bus",
    "/proc/fs",
    "/proc/irq",
    "/proc/sys",
    "/proc/sysrq-trigger",
];

/// These reveal what the rest of the machine does, so they appear empty.
const MASKED: [&str; 12] = [
    "/proc/acpi",
    "/proc/asound",
    "/proc/interrupts",
    "/proc/kcore",
    "/proc/keys",
    "/proc/latency_stats",
    "/proc/sched_debug",
    "/proc/scsi",
    "/proc/timer_list",
    "/proc/timer_stats",
    "/sys/devices/virtual/powercap",
    "/sys/firmware",
];

/// The caller must have the container's root and namespaces.
pub(super) fn mount_all(shm_bytes: u64) -> Result<(), String> {
    mount_new("proc", "/proc", "").map_err(cannot("mount /proc"))?;
    mount_new("sysfs", "/sys", "")
        .and_then(|()| protect("/sys".as_ref()))
        .map_err(cannot("mount /sys"))?;
    mount_dev(shm_bytes).map_err(cannot("mount /dev"))?;
    mount_cgroups().map_err(cannot("mount /sys/fs/cgroup"))?;
    restrict().map_err(cannot("hide the machine's parts of /proc and /sys"))
}

fn mount_dev(shm_bytes: u64) -> io::Result<()> {
    let dev = Path::new("/dev");
    mount_new("tmpfs", dev, "dev,exec,mode=755,size=64m")?;
    for (name, major, minor) in DEVICES {
        mknod(
            &dev.join(name),
            SFlag::S_IFCHR,
            Mode::empty(),
            makedev(major, minor),
        )?;
        fs::set_permissions(dev.join(name), Permissions::from_mode(0o666))?;
    }
    mount_new(
        "devpts",
        "/dev/pts",
        "dev,newinstance,ptmxmode=0666,mode=0620,gid=5",
    )?;
    mount_new("mqueue", "/dev/mqueue", "")?;
    mount_new("tmpfs", "/dev/shm", &format!("size={shm_bytes}"))?;
    let mut links = DEVICE_LINKS
        .into_iter()
        .filter(|(_, to)| Path::new(to).symlink_metadata().is_ok());
    links.try_for_each(|(name, to)| symlink(to, dev.join(name)))
}

/// In a cgroup namespace, the root of each hierarchy is the container's own group. That is where servers look for their limits.
fn mount_cgroups() -> io::Result<()> {
    let root = Path::new("/sys/fs/cgroup");
    let own = fs::read_to_string("/proc/self/cgroup")?;
    let hierarchies = Vec::from_iter(own.lines().filter_map(|line| line.split(':').nth(1)));
    if hierarchies == [""] {
        return mount_new("cgroup2", root, "").and_then(|()| protect(root));
    }
    mount_new("tmpfs", root, "mode=755")?;
    for controllers in hierarchies.into_iter().filter(|names| !names.is_empty()) {
        let name = controllers.trim_start_matches("name=");
        mount_new("cgroup", root.join(name), controllers)?;
        protect(&root.join(name))?;
        for controller in name.split(',').filter(|controller| *controller != name) {
            symlink(name, root.join(controller))?;
        }
    }
    protect(root)
}

fn restrict() -> io::Result<()> {
    for path in READ_ONLY
        .map(Path::new)
        .into_iter()
        .filter(|path| path.exists())
    {
        move_mount(&open_tree(path)?, path)?;
        protect(path)?;
    }
    let cpus = fs::read_dir("/sys/devices/system/cpu")?.flatten();
    let throttles = cpus.map(|cpu| cpu.path().join("thermal_throttle"));
    for path in MASKED.map(PathBuf::from).into_iter().chain(throttles) {
        if path.is_dir() {
            mount_new("tmpfs", path, "ro")?;
        } else if path.exists() {
            move_mount(&open_tree("/dev/null".as_ref())?, &path)?;
        }
    }
    Ok(())
}
