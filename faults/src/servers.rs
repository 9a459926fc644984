//! Finds the server processes that a fault targets, and reads their state and resource usage.

use std::collections::BTreeMap;
use std::fs;
use std::time::{Duration, Instant};

use nix::unistd::Pid;
use node::cgroup::{Child, NodeCgroup, Scope};
use node::identity::ProcessId;
use node::procfs::{ProcessSample, ProcessTree};

use crate::context::FaultContext;
use crate::cpu_time::cpu_time;
use crate::error::FaultError;
use crate::probes::{SERVER_PROCESSES, STOPPED_PROCESSES};
use crate::reading::Reading;
use crate::restarter::Restarter;

/// The servers that were started on a node, and their descendants.
#[derive(Debug, Clone)]
pub(crate) struct Servers {
    known: Vec<ProcessId>,
    cgroup: Option<NodeCgroup>,
    restarter: Option<Restarter>,
}

/// How long a thread has run, and how long it has waited for a CPU.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ThreadTimes {
    pub(crate) ran: Duration,
    pub(crate) waited: Duration,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SchedulerState {
    Gone,
    Stopped,
    Alive,
}

impl Servers {
    pub(crate) fn of(context: &FaultContext) -> Servers {
        Servers {
            known: context.servers.clone(),
            cgroup: context.cgroup.clone(),
            restarter: context.restarter.clone(),
        }
    }

    /// Returns whether `context` has the same servers.
    pub(crate) fn are_of(&self, context: &FaultContext) -> bool {
        self.known == context.servers
    }

    /// Fails unless there is at least one known server and all of them are alive.
    pub(crate) fn check(&self, fault: &'static str) -> Result<(), FaultError> {
        let known = self.known();
        if known.is_empty() {
            return Err(FaultError::NoServer { fault });
        }
        match known.into_iter().find(ProcessId::has_ended) {
            Some(process) => Err(FaultError::ServerGone { fault, process }),
            None => Ok(()),
        }
    }

    /// Fails if the servers' cgroup has been removed, because neither their budget nor a fault's limits apply then.
    pub(crate) fn check_group(&self) -> Result<(), FaultError> {
        let checked = self.cgroup.as_ref().map(|group| group.check(Child::Server));
        Ok(checked.unwrap_or(Ok(()))?)
    }

    /// Returns the known servers, with each restarted server replaced by its current process.
    pub(crate) fn known(&self) -> Vec<ProcessId> {
        let next = |server: &ProcessId| self.restarter.as_ref()?.get().successor(*server);
        let latest = |server: &ProcessId| std::iter::successors(Some(*server), next).last();
        self.known.iter().filter_map(latest).collect()
    }

    /// Returns the members of the server's cgroup or, without one, the known servers with their daemons and
    /// descendants.
    pub(crate) fn all(&self) -> Vec<ProcessId> {
        let members = self
            .cgroup
            .as_ref()
            .map(|group| group.members(Child::Server));
        if let Some(Ok(members)) = members {
            let begun = members.into_iter().filter(|pid| !is_being_started(*pid));
            return begun.filter_map(|pid| ProcessId::of(pid).ok()?).collect();
        }
        let known = self.known().into_iter();
        known
            .chain(
                self.restarter
                    .iter()
                    .flat_map(|restarter| restarter.get().daemons()),
            )
            .filter(ProcessId::is_alive)
            .filter_map(|process| ProcessTree::under(process.pid).ok())
            .flat_map(|tree| tree.processes.into_iter().map(|sample| sample.process))
            .collect()
    }

    /// How many of the known servers live. Their children come and go, so the agent judges those by how they end.
    pub(crate) fn alive(&self) -> Reading {
        let known = self.known().into_iter();
        let alive = known.filter(|process| !process.has_ended());
        SERVER_PROCESSES.reading(alive.count() as f64)
    }

    /// How many server processes are stopped.
    pub(crate) fn stopped(&self) -> Reading {
        let all = self.all();
        let stopped = all
            .iter()
            .filter(|process| state(process) == SchedulerState::Stopped);
        STOPPED_PROCESSES.reading(stopped.count() as f64)
    }

    /// CPU time the servers have used so far.
    pub(crate) fn cpu_time(&self) -> Duration {
        let counted = self.cgroup.as_ref().and_then(|group| {
            let server = group.stat(Scope::Child(Child::Server));
            server.cpu_ns.map(Duration::from_nanos)
        });
        counted.unwrap_or_else(|| cpu_time(&self.all()))
    }

    /// Returns the scheduler's totals for each existing thread, by its ID.
    pub(crate) fn thread_times(&self) -> BTreeMap<u32, ThreadTimes> {
        self.all().iter().flat_map(thread_times).collect()
    }

    /// Returns the bytes that the running servers have written to files, whether synced or not.
    pub(crate) fn dirtied_bytes(&self) -> u64 {
        self.total(|sample| sample.disk_write_bytes)
    }

    /// Returns the bytes that the running servers have read from a disk, including swap space.
    pub(crate) fn fetched_bytes(&self) -> u64 {
        self.total(|sample| sample.disk_read_bytes)
    }

    fn total(&self, counter: fn(ProcessSample) -> Option<u64>) -> u64 {
        let read = |process: &ProcessId| counter(ProcessSample::of(process.pid).ok().flatten()?);
        self.all().iter().filter_map(read).sum()
    }

    /// The bytes of memory that the servers use besides the page cache, swapped out or not; `None` if that is unknown.
    pub(crate) fn own_memory(&self) -> Option<u64> {
        let of_process = |process: &ProcessId| {
            own_memory(&fs::read_to_string(format!("/proc/{}/smaps_rollup", process.pid)).ok()?)
        };
        self.all()
            .iter()
            .filter_map(of_process)
            .reduce(u64::saturating_add)
    }

    /// The bytes of the servers' memory that are swapped out. Unlike `smaps_rollup`, `status` never waits for a server that
    /// waits for a page.
    pub(crate) fn swapped_memory(&self) -> Option<u64> {
        let of_process = |process: &ProcessId| {
            let status = fs::read_to_string(format!("/proc/{}/status", process.pid)).ok()?;
            bytes_of(&status, "VmSwap:")
        };
        self.all()
            .iter()
            .filter_map(of_process)
            .reduce(u64::saturating_add)
    }

    /// The CPUs that the servers may run on; empty if that is unknown.
    pub(crate) fn cpus(&self) -> Vec<usize> {
        let affinity =
            |process: &ProcessId| nix::sched::sched_getaffinity(Pid::from_raw(process.pid)).ok();
        let sets: Vec<_> = self.all().iter().filter_map(affinity).collect();
        let allowed = |cpu: &usize| sets.iter().any(|set| set.is_set(*cpu).unwrap_or(false));
        (0..nix::sched::CpuSet::count()).filter(allowed).collect()
    }
}

/// Bounds the time for which a thread that waits for a disk can hold up an injection.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// Waits until a stop signal has taken hold: a thread that runs on another CPU, or waits for a disk, stops a little
/// later. It gives up after [`STOP_TIMEOUT`], and leaves the verdict to the probe.
pub(crate) fn wait_until_stopped(processes: &[ProcessId]) {
    let deadline = Instant::now() + STOP_TIMEOUT;
    let running = |process: &ProcessId| state(process) == SchedulerState::Alive;
    while processes.iter().any(running) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_micros(200));
    }
}

/// Reads `smaps_rollup`, whose proportional sizes count a page once however many processes share it.
fn own_memory(rollup: &str) -> Option<u64> {
    ["Pss_Anon:", "Pss_Shmem:", "SwapPss:"]
        .into_iter()
        .map(|key| bytes_of(rollup, key))
        .sum()
}

/// Reads a line such as `VmSwap: 12 kB`.
fn bytes_of(text: &str, key: &str) -> Option<u64> {
    let rest = text.lines().find_map(|line| line.strip_prefix(key))?;
    Some(rest.split_whitespace().next()?.parse::<u64>().ok()? * 1024)
}

/// Reads the first two fields of each thread's `schedstat`.
fn thread_times(process: &ProcessId) -> impl Iterator<Item = (u32, ThreadTimes)> + use<> {
    let tasks = fs::read_dir(format!("/proc/{}/task", process.pid));
    tasks.into_iter().flatten().flatten().filter_map(|task| {
        let text = fs::read_to_string(task.path().join("schedstat")).ok()?;
        let mut fields = text.split_whitespace();
        let mut next = || fields.next()?.parse().ok().map(Duration::from_nanos);
        let times = ThreadTimes {
            ran: next()?,
            waited: next()?,
        };
        Some((task.file_name().to_str()?.parse().ok()?, times))
    })
}

fn state(process: &ProcessId) -> SchedulerState {
    if !process.is_alive() {
        return SchedulerState::Gone;
    }
    match stat(process.pid).first().map(String::as_str) {
        Some("T" | "t") => SchedulerState::Stopped,
        None | Some("Z" | "X") => SchedulerState::Gone,
        Some(_) => SchedulerState::Alive,
    }
}

/// Returns whether `pid` is a child of this process between fork and exec. Stopping it would block the thread that is
/// spawning it.
fn is_being_started(pid: i32) -> bool {
    /// `PF_FORKNOEXEC` of the kernel.
    const FORKED_WITHOUT_EXEC: u64 = 0x40;
    let stat = stat(pid);
    let field = |number: usize| stat.get(number - 3)?.parse::<u64>().ok();
    let flags = field(9).unwrap_or_default();
    field(4) == Some(u64::from(std::process::id())) && flags & FORKED_WITHOUT_EXEC != 0
}

/// The fields of `/proc/PID/stat` from the third on; the name in field 2 may hold blanks and parentheses.
fn stat(pid: i32) -> Vec<String> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    let rest = stat.rsplit_once(") ").map_or("", |(_, rest)| rest);
    rest.split_whitespace().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    use super::*;

    #[test]
    fn own_memory_includes_what_is_swapped_out_but_no_files() {
        let rollup = "Pss: 903 kB\nPss_Anon:  1 kB\nPss_File: 900 kB\nPss_Shmem: 2 kB\nSwap: 8 kB\nSwapPss: 4 kB\n";
        assert_eq!(own_memory(rollup), Some(7 * 1024));
        assert_eq!(own_memory(""), None);
    }

    #[test]
    fn detects_a_child_between_fork_and_exec() {
        let mut command = Command::new("sleep");
        // The child reports its ID through a pipe and then waits before exec, where it must not allocate.
        let (mut told, teller) = std::io::pipe().unwrap();
        let (go, mut gone) = std::io::pipe().unwrap();
        // SAFETY: between fork and exec only system calls are made.
        unsafe {
            command.arg("60").pre_exec(move || {
                let pid = std::process::id().to_ne_bytes();
                std::io::Write::write_all(&mut &teller, &pid)?;
                std::io::Read::read_exact(&mut &go, &mut [0])
            });
        }
        let started = std::thread::spawn(move || command.spawn().unwrap());
        let mut pid = [0; 4];
        std::io::Read::read_exact(&mut told, &mut pid).unwrap();
        let pid = i32::from_ne_bytes(pid);
        assert!(is_being_started(pid));
        std::io::Write::write_all(&mut gone, b".").unwrap();
        let mut child = started.join().unwrap();
        assert!(!is_being_started(pid));
        child.kill().unwrap();
        child.wait().unwrap();
        assert!(!is_being_started(1));
    }
}
