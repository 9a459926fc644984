use std::fs;

use serde::{Deserialize, Serialize};

use super::CgroupError;
use super::controller::CgroupController;
use super::files::{read, write};
use super::hierarchy::CgroupMode;
use super::limit::file;
use super::node::NodeCgroup;
use super::stat::Scope;
use crate::blockdev::{DeviceNumber, DeviceStat};
use crate::journal::{FileWrite, JournalEntry};

/// A limit on a group's use of a disk, for reads and for writes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DiskLimit {
    /// Bytes per second.
    Bytes(u64),
    /// Operations per second.
    Operations(u32),
}

impl DiskLimit {
    fn value(self) -> u64 {
        match self {
            DiskLimit::Bytes(bytes) => bytes,
            DiskLimit::Operations(operations) => u64::from(operations),
        }
    }

    /// The files of version 1.
    pub(super) fn files_v1(self) -> [&'static str; 2] {
        match self {
            DiskLimit::Bytes(_) => [
                "blkio.throttle.read_bps_device",
                "blkio.throttle.write_bps_device",
            ],
            DiskLimit::Operations(_) => [
                "blkio.throttle.read_iops_device",
                "blkio.throttle.write_iops_device",
            ],
        }
    }

    /// The keys of version 2.
    pub(super) fn keys_v2(self) -> [&'static str; 2] {
        match self {
            DiskLimit::Bytes(_) => ["rbps", "wbps"],
            DiskLimit::Operations(_) => ["riops", "wiops"],
        }
    }
}

impl NodeCgroup {
    /// Limits a group's use of a whole disk. The former limit is restored by undoing the entry.
    ///
    /// Version 1 limits the I/O that the group's own threads submit: direct and synced writes, and reads. It does not
    /// see plain buffered writes, which the kernel writes back later in its own name.
    ///
    /// # Errors
    /// Fails if there is no such disk, or no `blkio` (`io`) controller.
    pub fn limit_disk(
        &self,
        scope: Scope,
        disk: DeviceNumber,
        limit: DiskLimit,
    ) -> Result<JournalEntry, CgroupError> {
        let dir = self.dir(CgroupController::Io, scope)?;
        let (former, new): (Vec<FileWrite>, Vec<FileWrite>) = match self.mode() {
            CgroupMode::V1 => {
                let files = limit.files_v1().map(|name| {
                    let text = read(&dir.join(name))?;
                    let former = of_device(&text, disk).unwrap_or("0");
                    let line = |value: &str| file(&dir, name, &format!("{disk} {value}"));
                    Ok((line(former), line(&limit.value().to_string())))
                });
                files.into_iter().collect::<Result<_, CgroupError>>()?
            }
            CgroupMode::V2 | CgroupMode::None => {
                let lines = io_max(&read(&dir.join("io.max"))?, disk, limit);
                let [former, new] = lines.map(|line| vec![file(&dir, "io.max", &line)]);
                (former, new)
            }
        };
        self.change(former, &new)
    }

    /// Limits how often in a second a group reads from a disk on which it has no other limit, until the entry is undone.
    ///
    /// # Errors
    /// Fails if there is no such disk, or no `blkio` (`io`) controller.
    pub fn limit_reads(
        &self,
        scope: Scope,
        disk: DeviceNumber,
        reads: u32,
    ) -> Result<JournalEntry, CgroupError> {
        let dir = self.dir(CgroupController::Io, scope)?;
        let (name, key, unlimited) = match self.mode() {
            CgroupMode::V1 => (DiskLimit::Operations(reads).files_v1()[0], "", "0"),
            CgroupMode::V2 | CgroupMode::None => ("io.max", "riops=", "max"),
        };
        let line = |value: &str| file(&dir, name, &format!("{disk} {key}{value}"));
        self.change(vec![line(unlimited)], &[line(&reads.to_string())])
    }

    /// Makes the kernel count a group's use of a disk from now on. Version 1 starts to count when a limit is written, so we
    /// write "no limit", which changes nothing else.
    ///
    /// # Errors
    /// Fails if there is no such disk, or no `blkio` (`io`) controller.
    pub fn count_disk(&self, scope: Scope, disk: DeviceNumber) -> Result<(), CgroupError> {
        let dir = self.dir(CgroupController::Io, scope)?;
        if self.mode() == CgroupMode::V2 {
            return Ok(());
        }
        let path = dir.join(DiskLimit::Bytes(0).files_v1()[1]);
        match of_device(&read(&path)?, disk) {
            Some(_) => Ok(()),
            None => write(&path, &format!("{disk} 0")),
        }
    }

    /// A group's use of a disk so far, since [`NodeCgroup::count_disk`]; `None` where the kernel does not count it.
    pub fn disk_stat(&self, scope: Scope, disk: DeviceNumber) -> Option<DeviceStat> {
        let dir = self.dir(CgroupController::Io, scope).ok()?;
        let text = |name| fs::read_to_string(dir.join(name)).ok();
        Some(match self.mode() {
            CgroupMode::V1 => {
                let bytes = text("blkio.throttle.io_service_bytes_recursive")?;
                let operations = text("blkio.throttle.io_serviced_recursive")?;
                DeviceStat {
                    read_bytes: blkio(&bytes, disk, "Read"),
                    write_bytes: blkio(&bytes, disk, "Write"),
                    reads: blkio(&operations, disk, "Read"),
                    writes: blkio(&operations, disk, "Write"),
                }
            }
            CgroupMode::V2 | CgroupMode::None => {
                let text = text("io.stat")?;
                let line = of_device(&text, disk).unwrap_or_default();
                let number = |key| keyed(line, key)?.parse().ok();
                DeviceStat {
                    read_bytes: number("rbytes").unwrap_or_default(),
                    write_bytes: number("wbytes").unwrap_or_default(),
                    reads: number("rios").unwrap_or_default(),
                    writes: number("wios").unwrap_or_default(),
                }
            }
        })
    }
}

/// Returns two lines for `io.max` (cgroup v2): one that restores the current setting, and one that sets `limit`.
fn io_max(text: &str, disk: DeviceNumber, limit: DiskLimit) -> [String; 2] {
    let now = of_device(text, disk).unwrap_or_default();
    let former = |key| keyed(now, key).unwrap_or("max");
    let ([read, write], value) = (limit.keys_v2(), limit.value());
    [
        format!("{disk} {read}={} {write}={}", former(read), former(write)),
        format!("{disk} {read}={value} {write}={value}"),
    ]
}

/// Returns the rest of the line that belongs to `disk`.
fn of_device(text: &str, disk: DeviceNumber) -> Option<&str> {
    let mut lines = text.lines().filter_map(after_device);
    lines
        .find(|(device, _)| *device == disk)
        .map(|(_, rest)| rest)
}

/// Splits a line into its device and the rest. Linux 5.15 to 5.18 prefix the line with idle devices, as in
/// `7:7 7:4 rbytes=…`, so the last device counts.
pub(super) fn after_device(line: &str) -> Option<(DeviceNumber, &str)> {
    let (mut device, mut rest) = (None, line.trim());
    loop {
        let (word, behind) = rest.split_once(' ').unwrap_or((rest, ""));
        match DeviceNumber::parse(word) {
            Some(number) => (device, rest) = (Some(number), behind.trim_start()),
            None => return Some((device?, rest)),
        }
    }
}

/// The value of `key` in `key=value` words.
pub(super) fn keyed<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    line.split_whitespace()
        .filter_map(|word| word.split_once('='))
        .find(|(name, _)| *name == key)
        .map(|(_, value)| value)
}

/// The number in the line `major:minor operation number`.
fn blkio(text: &str, disk: DeviceNumber, operation: &str) -> u64 {
    let number = |line: &str| {
        let mut words = line.split_whitespace();
        let ours = DeviceNumber::parse(words.next()?) == Some(disk);
        (ours && words.next()? == operation).then(|| words.next()?.parse().ok())?
    };
    text.lines().find_map(number).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    const DISK: DeviceNumber = DeviceNumber { major: 7, minor: 1 };

    #[test]
    fn lines_of_a_disk_are_found() {
        let text = "7:0 rbps=max wbps=1 riops=max wiops=max\n7:1 rbps=max wbps=131072 riops=max wiops=max\n";
        let line = of_device(text, DISK).unwrap();
        assert_eq!(keyed(line, "wbps"), Some("131072"));
        assert_eq!(keyed(line, "none"), None);
        let text = "7:10 Write 9\n7:1 Read 3\n7:1 Write 5\nTotal 8\n";
        assert_eq!(blkio(text, DISK, "Write"), 5);
        assert_eq!(blkio("", DISK, "Write"), 0);
    }

    #[test]
    fn skips_idle_devices_at_the_start_of_a_line() {
        // Linux 5.15, on a machine with idle loop devices.
        let text = "7:7 7:6 7:4 rbytes=4096 wbytes=0 rios=1 wios=0 dbytes=0 dios=0\n\
                    7:0 7:1 rbytes=8192 wbytes=512 rios=2 wios=1 dbytes=0 dios=0\n8:0 \n";
        let rbytes = |minor| keyed(of_device(text, DeviceNumber { major: 7, minor })?, "rbytes");
        assert_eq!(rbytes(1), Some("8192"));
        assert_eq!(rbytes(4), Some("4096"));
        for idle in [0, 6, 7] {
            assert_eq!(rbytes(idle), None, "7:{idle} has done nothing");
        }
        assert_eq!(
            of_device(text, DeviceNumber { major: 8, minor: 0 }),
            Some("")
        );
        // Version 1 has one number after the device.
        assert_eq!(of_device("7:0 5000\n7:1 131072\n", DISK), Some("131072"));
    }

    #[test]
    fn in_version_2_one_line_limits_and_another_restores() {
        let unlimited = ["7:1 rbps=max wbps=max", "7:1 rbps=131072 wbps=131072"];
        let bytes = DiskLimit::Bytes(131_072);
        // A disk without a limit has no line.
        assert_eq!(io_max("", DISK, bytes), unlimited);
        let others = "7:10 rbps=1 wbps=1 riops=max wiops=max\n";
        assert_eq!(io_max(others, DISK, bytes), unlimited);
        // A limit that existed before is restored; limits of the other kind are not touched.
        let limited = "7:1 rbps=max wbps=5000 riops=9 wiops=max\n";
        assert_eq!(
            io_max(limited, DISK, bytes),
            ["7:1 rbps=max wbps=5000", "7:1 rbps=131072 wbps=131072"]
        );
        assert_eq!(
            io_max(limited, DISK, DiskLimit::Operations(50)),
            ["7:1 riops=9 wiops=max", "7:1 riops=50 wiops=50"]
        );
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_text_does_not_panic(text in "[0-9 =:\\na-zR]{0,200}") {
            of_device(&text, DISK);
            keyed(&text, "rbps");
            blkio(&text, DISK, "Read");
        }
    }
}
