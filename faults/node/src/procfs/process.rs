use std::fs;
use std::io;
use std::time::Duration;

use nix::unistd::SysconfVar;

use super::{Stat, family, system};
use crate::identity::ProcessId;

/// The resource usage of one process since it started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ProcessSample {
    /// Includes the start time, so that a later process with the same ID is not mistaken for this one.
    pub process: ProcessId,
    /// CPU time of all its threads, those that ended included, in nanoseconds; in steps of a clock tick (10 ms).
    pub cpu_ns: u64,
    /// Memory held now (resident set), in bytes.
    pub memory_bytes: u64,
    /// Page faults that had to read from disk.
    pub major_faults: u64,
    /// Bytes it caused to be read from disks; `None` if the counter is not readable.
    pub disk_read_bytes: Option<u64>,
    /// Bytes it caused to be written to disks; `None` if the counter is not readable.
    pub disk_write_bytes: Option<u64>,
}

impl ProcessSample {
    /// Samples process `pid`, or returns `None` if it does not exist.
    pub fn of(pid: i32) -> io::Result<Option<ProcessSample>> {
        let Some(stat) = Stat::read(format!("/proc/{pid}"))? else {
            return Ok(None);
        };
        // The file is unreadable if the process belongs to another user or has just ended.
        let io = fs::read_to_string(format!("/proc/{pid}/io")).unwrap_or_default();
        Ok(Some(ProcessSample::new(&stat, &io)))
    }

    /// Builds a sample from the process's `stat` and `io` files.
    fn new(stat: &Stat, io: &str) -> ProcessSample {
        let bytes = |key: &str| {
            let line = io.lines().find_map(|line| line.strip_prefix(key))?;
            line.trim().parse().ok()
        };
        let tick_ns = 1_000_000_000 / system(SysconfVar::CLK_TCK, 100);
        let page = system(SysconfVar::PAGE_SIZE, 4096);
        ProcessSample {
            process: stat.process,
            cpu_ns: stat.cpu_ticks.saturating_mul(tick_ns),
            memory_bytes: stat.resident_pages.saturating_mul(page),
            major_faults: stat.major_faults,
            disk_read_bytes: bytes("read_bytes:"),
            disk_write_bytes: bytes("write_bytes:"),
        }
    }
}

/// The CPU time of the children of process `pid` that have ended and that it has waited for, in steps of a clock tick.
pub fn children_cpu_time(pid: i32) -> Option<Duration> {
    let ticks = Stat::read(format!("/proc/{pid}")).ok()??.children_cpu_ticks;
    Some(Duration::from_secs(ticks) / system(SysconfVar::CLK_TCK, 100) as u32)
}

/// A process and all that descend from it, at one moment.
#[derive(Debug, Clone, Default)]
pub struct ProcessTree {
    /// The processes, the root first.
    pub processes: Vec<ProcessSample>,
}

impl ProcessTree {
    /// The tree under process `root`; empty if there is none.
    pub fn under(root: i32) -> io::Result<ProcessTree> {
        let mut tree = ProcessTree::default();
        for stat in family::trees(&[root]) {
            tree.processes.extend(ProcessSample::of(stat.process.pid)?);
        }
        Ok(tree)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn arbitrary_text_does_not_panic(text in ".{0,200}", numbers in proptest::collection::vec(proptest::num::u64::ANY, 0..60)) {
            let numbers: Vec<_> = numbers.iter().map(ToString::to_string).collect();
            for text in [text.clone(), format!("1 ({text}) S {}", numbers.join(" "))] {
                if let Some(stat) = Stat::parse(&text) {
                    ProcessSample::new(&stat, &text);
                }
            }
        }
    }

    #[test]
    fn this_process_is_sampled() {
        let me = std::process::id() as i32;
        let sample = ProcessSample::of(me).unwrap().unwrap();
        assert_eq!(sample.process, ProcessId::current().unwrap());
        assert!(sample.memory_bytes > 0);
        assert!(sample.disk_read_bytes.is_some());
        assert_eq!(ProcessSample::of(i32::MAX).unwrap(), None);
    }

    #[test]
    fn a_tree_holds_the_grandchildren() {
        let mut child = std::process::Command::new("sh")
            .args(["-c", "sleep 60 & echo; wait"])
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        let mut line = [0];
        std::io::Read::read_exact(child.stdout.as_mut().unwrap(), &mut line).unwrap();
        let tree = ProcessTree::under(child.id() as i32).unwrap();
        assert_eq!(tree.processes.len(), 2);
        for sample in &tree.processes {
            sample
                .process
                .signal(nix::sys::signal::Signal::SIGKILL)
                .unwrap();
        }
        child.wait().unwrap();
    }
}
