use std::fs;
use std::path::Path;

use serde::{Deserialize, Serialize};

use super::disk;
use super::node::Child;
use crate::blockdev::DeviceNumber;
use crate::procfs::waited_us;

/// Selects the group whose resource usage is read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Scope {
    /// The whole node with all its children, which the budget throttles.
    Node,
    /// One child, which its own quota throttles.
    Child(Child),
}

/// The resource usage of a cgroup since its creation. Counters that the kernel lacks are `None`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct CgroupStat {
    /// CPU time, in nanoseconds.
    pub cpu_ns: Option<u64>,
    /// The number of quota periods in which a task was runnable.
    pub periods: Option<u64>,
    /// Periods in which the quota was used up.
    pub throttled_periods: Option<u64>,
    /// The time for which runnable tasks were throttled, summed over the CPUs, in nanoseconds.
    pub throttled_ns: Option<u64>,
    /// Memory held now, page cache included, in bytes.
    pub memory_bytes: Option<u64>,
    /// The bytes of the page cache that are on their way to a disk. Only cgroup v1 is asked for them.
    pub writeback_bytes: Option<u64>,
    /// Page faults that had to read from disk.
    pub major_faults: Option<u64>,
    /// The number of processes that the OOM killer ended.
    pub oom_kills: Option<u64>,
    /// The number of times that the cgroup reached its memory limit.
    pub memory_limit_hits: Option<u64>,
    /// The bytes read from hardware disks, directly or through stacked devices. It is `None` in cgroup v1, where many
    /// kernels count only the disks for which [`NodeCgroup::count_disk`](super::NodeCgroup::count_disk) was called.
    pub disk_read_bytes: Option<u64>,
    /// The bytes written to hardware disks, counted in the same way.
    pub disk_write_bytes: Option<u64>,
    /// Time in which some process waited for a CPU, in microseconds.
    pub pressure_cpu_us: Option<u64>,
    /// Time in which some process waited for a disk, in microseconds.
    pub pressure_io_us: Option<u64>,
    /// Time in which some process waited for memory, in microseconds.
    pub pressure_memory_us: Option<u64>,
}

impl CgroupStat {
    /// Reads the counters of the v1 cgroup at `dir`. A missing file leaves its counters unchanged.
    pub(super) fn read_v1(&mut self, dir: &Path) {
        if let Some(text) = read(dir, "cpuacct.usage") {
            self.cpu_ns = text.trim().parse().ok();
        }
        if let Some(text) = read(dir, "cpu.stat") {
            self.periods = keyed(&text, "nr_periods");
            self.throttled_periods = keyed(&text, "nr_throttled");
            self.throttled_ns = keyed(&text, "throttled_time");
        }
        if let Some(text) = read(dir, "memory.usage_in_bytes") {
            self.memory_bytes = text.trim().parse().ok();
        }
        if let Some(text) = read(dir, "memory.stat") {
            self.major_faults = keyed(&text, "total_pgmajfault");
            self.writeback_bytes = keyed(&text, "total_writeback");
        }
        if let Some(text) = read(dir, "memory.oom_control") {
            self.oom_kills = keyed(&text, "oom_kill");
        }
        if let Some(text) = read(dir, "memory.failcnt") {
            self.memory_limit_hits = text.trim().parse().ok();
        }
    }

    /// Reads the counters of the v2 cgroup at `dir`.
    pub(super) fn read_v2(&mut self, dir: &Path) {
        if let Some(text) = read(dir, "cpu.stat") {
            self.cpu_ns = keyed(&text, "usage_usec").map(|us| us.saturating_mul(1000));
            self.periods = keyed(&text, "nr_periods");
            self.throttled_periods = keyed(&text, "nr_throttled");
            self.throttled_ns = keyed(&text, "throttled_usec").map(|us| us.saturating_mul(1000));
        }
        if let Some(text) = read(dir, "memory.current") {
            self.memory_bytes = text.trim().parse().ok();
        }
        if let Some(text) = read(dir, "memory.stat") {
            self.major_faults = keyed(&text, "pgmajfault");
        }
        if let Some(text) = read(dir, "memory.events") {
            self.oom_kills = keyed(&text, "oom_kill");
            let (throttled, refused) = (keyed(&text, "high"), keyed(&text, "max"));
            self.memory_limit_hits = throttled.zip(refused).map(|(high, max)| high + max);
        }
        if let Some(text) = read(dir, "io.stat") {
            let bytes = |key| Some(io_stat(&text, key, DeviceNumber::is_hardware));
            self.disk_read_bytes = bytes("rbytes");
            self.disk_write_bytes = bytes("wbytes");
        }
    }

    /// Reads the pressure stall counters of the v2 cgroup at `dir`.
    pub(super) fn read_pressure(&mut self, dir: &Path) {
        let waited = |file| waited_us(&read(dir, file)?);
        self.pressure_cpu_us = waited("cpu.pressure");
        self.pressure_io_us = waited("io.pressure");
        self.pressure_memory_us = waited("memory.pressure");
    }
}

fn read(dir: &Path, file: &str) -> Option<String> {
    fs::read_to_string(dir.join(file)).ok()
}

/// The number after `key` in lines of `key number`.
fn keyed(text: &str, key: &str) -> Option<u64> {
    text.lines()
        .filter_map(|line| line.split_once(' '))
        .find(|(name, _)| *name == key)
        .and_then(|(_, number)| number.trim().parse().ok())
}

/// Sums `key` over the hardware disks, whose counters already include the I/O of loop devices and logical volumes.
fn io_stat(text: &str, key: &str, is_hardware: impl Fn(DeviceNumber) -> bool) -> u64 {
    text.lines()
        .filter_map(disk::after_device)
        .filter(|(device, _)| is_hardware(*device))
        .filter_map(|(_, rest)| disk::keyed(rest, key)?.parse::<u64>().ok())
        .fold(0, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_of_version_2_are_read() {
        let dir = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
        file(
            "cpu.stat",
            "usage_usec 1500\nuser_usec 1\nnr_periods 10\nnr_throttled 4\nthrottled_usec 7\n",
        );
        file("memory.current", "4096\n");
        file("memory.events", "low 0\nhigh 4\nmax 1\noom 3\noom_kill 2\n");
        file("memory.stat", "anon 1\npgmajfault 9\n");
        file("io.stat", "7:0 rbytes=10 wbytes=20 rios=1\n");
        file(
            "cpu.pressure",
            "some avg10=0.00 avg60=0.00 avg300=0.00 total=77\nfull avg10=0.00 avg60=0.00 avg300=0.00 total=5\n",
        );
        let mut stat = CgroupStat::default();
        stat.read_v2(dir.path());
        stat.read_pressure(dir.path());
        let expected = CgroupStat {
            cpu_ns: Some(1_500_000),
            periods: Some(10),
            throttled_periods: Some(4),
            throttled_ns: Some(7000),
            memory_bytes: Some(4096),
            major_faults: Some(9),
            oom_kills: Some(2),
            memory_limit_hits: Some(5),
            disk_read_bytes: Some(0),
            disk_write_bytes: Some(0),
            pressure_cpu_us: Some(77),
            ..CgroupStat::default()
        };
        assert_eq!(stat, expected);
    }

    #[test]
    fn missing_counters_stay_unknown() {
        let dir = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
        // A group without the cpu and io controllers, Linux 5.4 without PSI.
        file("cpu.stat", "usage_usec 7\nuser_usec 4\nsystem_usec 3\n");
        file("memory.events", "low 0\nhigh 0\nmax 0\noom 0\noom_kill 0\n");
        let mut stat = CgroupStat::default();
        stat.read_v2(dir.path());
        stat.read_pressure(dir.path());
        let expected = CgroupStat {
            cpu_ns: Some(7000),
            oom_kills: Some(0),
            memory_limit_hits: Some(0),
            ..CgroupStat::default()
        };
        assert_eq!(stat, expected);
    }

    #[test]
    fn counters_of_version_1_are_read() {
        let dir = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
        file("cpuacct.usage", "1500\n");
        // 5.15 and later have two more lines.
        let throttled =
            "nr_periods 10\nnr_throttled 4\nthrottled_time 7\nnr_bursts 0\nburst_time 0\n";
        file("cpu.stat", throttled);
        file("memory.usage_in_bytes", "4096\n");
        file("memory.stat", "pgmajfault 1\ntotal_pgmajfault 9\n");
        file(
            "memory.oom_control",
            "oom_kill_disable 0\nunder_oom 0\noom_kill 2\n",
        );
        file("memory.failcnt", "5\n");
        // Linux 6.10 and later, for a group whose disk counts nothing yet.
        file("blkio.throttle.io_service_bytes_recursive", "Total 0\n");
        let mut stat = CgroupStat::default();
        stat.read_v1(dir.path());
        let expected = CgroupStat {
            cpu_ns: Some(1500),
            periods: Some(10),
            throttled_periods: Some(4),
            throttled_ns: Some(7),
            memory_bytes: Some(4096),
            major_faults: Some(9),
            oom_kills: Some(2),
            memory_limit_hits: Some(5),
            ..CgroupStat::default()
        };
        assert_eq!(stat, expected);
    }

    proptest::proptest! {
        #[test]
        fn arbitrary_text_does_not_panic(text in "[0-9 =:\\na-zR]{0,200}") {
            keyed(&text, "usage_usec");
            io_stat(&text, "rbytes", |_| true);
            let most = u64::MAX;
            io_stat(&format!("7:0 rbytes={most}\n7:1 rbytes={most}\n"), "rbytes", |_| true);
        }
    }

    #[test]
    fn counts_bytes_once_on_stacked_devices() {
        // A loop device on a logical volume on two disks; Linux 5.15 puts idle devices before one that has done something.
        let text = "7:0 rbytes=6 wbytes=60 rios=1\n253:0 rbytes=6 wbytes=60 rios=1\n\
                    7:7 8:0 rbytes=5 wbytes=50 rios=1\n8:16 rbytes=1 wbytes=10 rios=1\n8:32 \n";
        let hardware = |disk: DeviceNumber| disk.major == 8;
        assert_eq!(io_stat(text, "rbytes", hardware), 6);
        assert_eq!(io_stat(text, "wbytes", hardware), 60);
    }
}
