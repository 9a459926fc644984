//! Finds the block device that holds a directory.

mod btrfs;
mod file_system;

use std::fmt;
use std::fs;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use nix::sys::stat::{major, minor};
use serde::{Deserialize, Serialize};

use crate::error::{SystemError, cannot};
pub use file_system::FileSystem;

/// The major and minor number of a block device, by which cgroup I/O limits identify it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeviceNumber {
    /// The major number, which identifies the driver.
    pub major: u64,
    /// The minor number, which identifies the device within its driver.
    pub minor: u64,
}

impl DeviceNumber {
    /// Parses the form `major:minor`, such as `7:0`.
    pub fn parse(text: &str) -> Option<DeviceNumber> {
        let (major, minor) = text.trim().split_once(':')?;
        Some(DeviceNumber {
            major: major.parse().ok()?,
            minor: minor.parse().ok()?,
        })
    }

    /// Whether it is a physical (or virtual) disk. Loop and device-mapper devices are stored on such disks, so their traffic
    /// appears there again; partitions are parts of them.
    pub fn is_hardware(self) -> bool {
        fs::exists(format!("/sys/dev/block/{self}/device")).unwrap_or(false)
    }

    pub(crate) fn of(device: u64) -> DeviceNumber {
        DeviceNumber {
            major: major(device),
            minor: minor(device),
        }
    }
}

impl fmt::Display for DeviceNumber {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.major, self.minor)
    }
}

/// The I/O counters of a disk, either in total since it was attached, or for one cgroup since that was created.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct DeviceStat {
    /// The number of reads, with merged reads counted individually.
    pub reads: u64,
    /// The cumulative number of bytes read from the device.
    pub read_bytes: u64,
    /// The number of writes and flushes, with merged writes counted individually.
    pub writes: u64,
    /// The cumulative number of bytes written to the device.
    pub write_bytes: u64,
}

impl DeviceStat {
    /// Reads the counters of a disk, or returns `None` if the kernel has none for it.
    pub fn of(device: DeviceNumber) -> Option<DeviceStat> {
        DeviceStat::parse(&fs::read_to_string(format!("/sys/dev/block/{device}/stat")).ok()?)
    }

    fn parse(text: &str) -> Option<DeviceStat> {
        const SECTOR: u64 = 512;
        let numbers: Vec<u64> = text
            .split_whitespace()
            .map_while(|word| word.parse().ok())
            .collect();
        let number = |at: usize| numbers.get(at).copied();
        // Kernels before 5.5 do not count flushes.
        let flushes = number(15).unwrap_or_default();
        Some(DeviceStat {
            reads: number(0)?.saturating_add(number(1)?),
            read_bytes: number(2)?.saturating_mul(SECTOR),
            writes: number(4)?
                .saturating_add(number(5)?)
                .saturating_add(flushes),
            write_bytes: number(6)?.saturating_mul(SECTOR),
        })
    }
}

/// A whole disk. The kernel cannot throttle individual partitions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WholeDisk {
    /// The kernel's name, such as `loop0` or `sda`.
    pub name: String,
    /// The device number by which cgroup I/O limits name the disk.
    pub number: DeviceNumber,
}

impl WholeDisk {
    /// Finds the disk that holds the file system of `dir`.
    ///
    /// # Errors
    /// Fails if `dir` does not exist, or its file system is in memory, on several disks or on a network.
    pub fn under(dir: &Path) -> Result<WholeDisk, DiskNotFound> {
        let found = fs::metadata(dir).map_err(cannot(format!("look at {}", dir.display())))?;
        let number = btrfs::single_device(dir).unwrap_or(DeviceNumber::of(found.dev()));
        WholeDisk::with(number).ok_or_else(|| DiskNotFound::NotOnOne {
            dir: dir.to_owned(),
        })
    }

    /// The disk with this device file, or the one that it is a partition of.
    ///
    /// # Errors
    /// Fails if there is no such block device. The error lists the existing ones.
    pub fn named(device: &Path) -> Result<WholeDisk, DiskNotFound> {
        let found = fs::metadata(device).ok();
        let found = found.filter(|found| found.file_type().is_block_device());
        let number = found.map(|found| DeviceNumber::of(found.rdev()));
        number
            .and_then(WholeDisk::with)
            .ok_or_else(|| DiskNotFound::Unknown {
                device: device.to_owned(),
                known: all(),
            })
    }

    fn with(number: DeviceNumber) -> Option<WholeDisk> {
        // Major 0 is given to file systems without a device.
        if number.major == 0 {
            return None;
        }
        let device = fs::canonicalize(format!("/sys/dev/block/{number}")).ok()?;
        let whole = if device.join("partition").exists() {
            device.parent()?.to_owned()
        } else {
            device
        };
        let text = fs::read_to_string(whole.join("dev")).ok()?;
        Some(WholeDisk {
            name: whole.file_name()?.to_string_lossy().into_owned(),
            number: DeviceNumber::parse(&text)?,
        })
    }
}

/// The names of all block devices that have a size.
fn all() -> Vec<String> {
    let entries = fs::read_dir("/sys/class/block").into_iter().flatten();
    let has_size = |name: &String| {
        let size = fs::read_to_string(format!("/sys/class/block/{name}/size"));
        size.is_ok_and(|size| size.trim() != "0")
    };
    let names = entries.flatten().map(|entry| entry.file_name());
    let mut names: Vec<String> = names
        .map(|name| name.to_string_lossy().into_owned())
        .filter(has_size)
        .collect();
    names.sort();
    names
}

impl fmt::Display for WholeDisk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.name, self.number)
    }
}

/// The disk of a directory, or a device, cannot be found.
#[derive(Debug, thiserror::Error)]
pub enum DiskNotFound {
    /// The directory's file system has no block device, or several.
    #[error(
        "{} is not on a single disk (its file system is in memory, on several disks, or on a network): put the state directory on a disk, or name the `device` of a machine", dir.display()
    )]
    NotOnOne {
        /// The directory whose disk was looked up.
        dir: PathBuf,
    },
    /// There is no such block device.
    #[error("{} is not a block device; the block devices are: {}", device.display(), known.join(", "))]
    Unknown {
        /// The device path that the user specified.
        device: PathBuf,
        /// The block devices that exist on this machine.
        known: Vec<String>,
    },
    /// The directory's metadata cannot be read.
    #[error(transparent)]
    System(#[from] SystemError),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_a_directory_without_a_disk() {
        let error = WholeDisk::under(Path::new("/proc")).unwrap_err();
        assert!(
            error.to_string().contains("not on a single disk"),
            "{error}"
        );
        let error = WholeDisk::under(Path::new("/nowhere/at/all")).unwrap_err();
        assert!(error.to_string().contains("/nowhere/at/all"), "{error}");
    }

    #[test]
    fn reports_a_missing_device() {
        let error = WholeDisk::named(Path::new("/dev/null")).unwrap_err();
        assert!(
            error
                .to_string()
                .contains("/dev/null is not a block device; the block devices are: "),
            "{error}"
        );
    }

    #[test]
    fn parses_disk_counters() {
        let text = "  9 1 16 5 20 3 64 7 0 8 12 0 0 0 0 2 1\n";
        let expected = DeviceStat {
            reads: 10,
            read_bytes: 8192,
            writes: 25,
            write_bytes: 32_768,
        };
        assert_eq!(DeviceStat::parse(text), Some(expected));
        assert_eq!(DeviceStat::parse("9 1 16 5"), None);
    }

    #[test]
    fn parses_device_numbers() {
        let number = DeviceNumber::parse("7:12\n").unwrap();
        assert_eq!(number.to_string(), "7:12");
        assert_eq!(DeviceNumber::parse("7"), None);
    }
}
