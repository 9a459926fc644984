//! Samples the states of a program's threads and the resource usage of its processes. The files stay open to make sampling
//! cheap.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use nix::time::{clock_getcpuclockid, clock_gettime};
use nix::unistd::Pid;

use super::family;
use crate::namespace::numbered;

/// Each watched thread takes a descriptor. Beyond this limit only the oldest are watched, because replication threads
/// start before client threads.
const MAX_THREADS: usize = 400;

/// Finding the pages that a child shares with its parent takes a walk of its page tables. That is done only if both have this
/// much memory, which spares the hundreds of small processes of a server with one for each session.
const MIN_SHARED_BYTES: u64 = 8 << 20;

/// The current activity of a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ThreadState {
    /// The thread is running or waiting for a CPU.
    Running,
    /// The thread is waiting for buffer space in the socket with this inode number.
    Sending(u64),
    /// The thread is waiting for a read of a file.
    ReadingFile,
    /// The thread is waiting for a write to a file, or for a flush.
    WritingFile,
    /// The thread is waiting for an event, a message, a lock or a timer, as idle threads do too.
    Other,
}

/// The cumulative resource usage and the current memory of a process.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ProcessUsage {
    /// The CPU time used so far, in nanoseconds.
    pub cpu_ns: u64,
    /// Memory that no file backs, resident or swapped out. Pages that a fork still shares count only for the parent.
    pub anonymous_bytes: u64,
    /// Bytes from `read` and its relatives, whether of files, pipes or sockets. Those from `recv` are not among them.
    pub read_bytes: u64,
    /// Bytes that disks have read for it.
    pub disk_read_bytes: u64,
}

/// Samples the threads of a set of processes and their descendants.
#[derive(Debug, Default)]
pub struct Threads {
    /// Each process, and its parent.
    processes: Vec<(i32, i32)>,
    /// The directory of each thread, and its file `syscall`.
    threads: BTreeMap<PathBuf, File>,
}

impl Threads {
    /// Finds the processes and threads that are below `roots` now.
    pub fn find(&mut self, roots: &[i32]) {
        let mut known = std::mem::take(self).threads;
        for stat in family::trees(roots) {
            let pid = stat.process.pid;
            self.processes.push((pid, stat.parent));
            let tasks = format!("/proc/{pid}/task");
            for thread in numbered(Path::new(&tasks)).take(MAX_THREADS - self.threads.len()) {
                if let Some(file) = known
                    .remove(&thread)
                    .or_else(|| File::open(thread.join("syscall")).ok())
                {
                    self.threads.insert(thread, file);
                }
            }
        }
    }

    /// The state of each thread that this process may look at. No thread is stopped for it.
    pub fn states(&self) -> Vec<ThreadState> {
        let state = |(dir, file): (&PathBuf, &File)| {
            let mut text = [0; 64];
            let length = file.read_at(&mut text, 0).ok()?;
            let target = |fd| fs::read_link(dir.join(format!("fd/{fd}"))).ok();
            Some(
                state_of(str::from_utf8(&text[..length]).ok()?, target)
                    .unwrap_or(ThreadState::Other),
            )
        };
        self.threads.iter().filter_map(state).collect()
    }

    /// The usage of each process that still runs.
    pub fn usage(&self) -> BTreeMap<i32, ProcessUsage> {
        let (mut all, mut large) = (BTreeMap::new(), Vec::new());
        for (pid, parent) in &self.processes {
            let Some(mut usage) = usage_of(*pid) else {
                continue;
            };
            if usage.anonymous_bytes >= MIN_SHARED_BYTES {
                large.push(pid);
                if large.contains(&parent)
                    && let Some(private) = private_bytes(*pid)
                {
                    usage.anonymous_bytes = usage.anonymous_bytes.min(private);
                }
            }
            all.insert(*pid, usage);
        }
        all
    }
}

/// The memory that a process has written and shares with no other, and its share of what is swapped out.
fn private_bytes(pid: i32) -> Option<u64> {
    let rollup = fs::read_to_string(format!("/proc/{pid}/smaps_rollup")).ok()?;
    Some(1024 * (number(&rollup, "Private_Dirty:")? + number(&rollup, "SwapPss:")?))
}

fn number(text: &str, key: &str) -> Option<u64> {
    let line = text.lines().find_map(|line| line.strip_prefix(key))?;
    line.split_whitespace().next()?.parse().ok()
}

/// Reads the file `syscall`: `running`, or the number of a call and its arguments.
fn state_of(text: &str, target: impl Fn(u32) -> Option<PathBuf>) -> Option<ThreadState> {
    use libc::{
        SYS_fdatasync, SYS_fsync, SYS_msync, SYS_pread64, SYS_preadv, SYS_pwrite64, SYS_pwritev,
        SYS_read, SYS_readv, SYS_sendfile, SYS_sendmsg, SYS_sendto, SYS_write, SYS_writev,
    };
    if text.starts_with("running") {
        return Some(ThreadState::Running);
    }
    let mut fields = text.split(' ');
    let call = fields.next()?.parse().ok()?;
    if [
        SYS_fsync,
        SYS_fdatasync,
        SYS_msync,
        SYS_pwrite64,
        SYS_pwritev,
    ]
    .contains(&call)
    {
        return Some(ThreadState::WritingFile);
    }
    let writes = [SYS_write, SYS_writev, SYS_sendto, SYS_sendmsg, SYS_sendfile].contains(&call);
    if !writes && ![SYS_read, SYS_readv, SYS_pread64, SYS_preadv].contains(&call) {
        return None;
    }
    let target = target(u32::from_str_radix(fields.next()?.strip_prefix("0x")?, 16).ok()?)?;
    match (writes, target.is_absolute() && !target.starts_with("/dev")) {
        (false, true) => Some(ThreadState::ReadingFile),
        (true, true) => Some(ThreadState::WritingFile),
        (false, false) => None,
        (true, false) => {
            let inode = target
                .to_str()?
                .strip_prefix("socket:[")?
                .strip_suffix(']')?;
            inode.parse().ok().map(ThreadState::Sending)
        }
    }
}

fn usage_of(pid: i32) -> Option<ProcessUsage> {
    let [status, io] = ["status", "io"].map(|file| {
        String::from_utf8_lossy(&fs::read(format!("/proc/{pid}/{file}")).unwrap_or_default())
            .into_owned()
    });
    let cpu = clock_getcpuclockid(Pid::from_raw(pid))
        .and_then(clock_gettime)
        .ok()?;
    Some(ProcessUsage {
        cpu_ns: std::time::Duration::from(cpu).as_nanos() as u64,
        anonymous_bytes: 1024
            * (number(&status, "RssAnon:")? + number(&status, "VmSwap:").unwrap_or(0)),
        read_bytes: number(&io, "rchar:").unwrap_or(0),
        disk_read_bytes: number(&io, "read_bytes:").unwrap_or(0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_a_system_call_by_its_descriptor() {
        for (call, target, state) in [
            (
                libc::SYS_write,
                "socket:[77]",
                Some(ThreadState::Sending(77)),
            ),
            (libc::SYS_write, "/data/log", Some(ThreadState::WritingFile)),
            (libc::SYS_write, "pipe:[5]", None),
            (libc::SYS_read, "socket:[77]", None),
            (libc::SYS_read, "/dev/fuse", None),
            (
                libc::SYS_pread64,
                "/data/log",
                Some(ThreadState::ReadingFile),
            ),
            (libc::SYS_futex, "/data/log", None),
        ] {
            let found = state_of(&format!("{call} 0x1a 0x0"), |fd| {
                (fd == 26).then(|| target.into())
            });
            assert_eq!(found, state, "{call} on {target}");
        }
    }

    #[test]
    fn counts_memory_once_after_a_fork() {
        use std::process::{Command, Stdio};
        let mut shell = Command::new("sh")
            .args(["-c", "big=$(seq 2000000); (echo; read line); true"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        std::io::Read::read_exact(shell.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        let (mut threads, parent) = (Threads::default(), shell.id().cast_signed());
        threads.find(&[parent]);
        let mut usage = threads.usage();
        shell.wait().unwrap();
        assert!(usage.remove(&parent).unwrap().anonymous_bytes > MIN_SHARED_BYTES);
        let (_, child) = usage.pop_first().unwrap();
        assert!(child.anonymous_bytes < 1 << 20, "{child:?}");
    }

    #[test]
    fn this_process_is_found() {
        let (mut threads, me) = (Threads::default(), std::process::id().cast_signed());
        threads.find(&[me]);
        assert!(!threads.states().is_empty());
        let usage = threads.usage()[&me];
        assert!(usage.cpu_ns > 0 && usage.anonymous_bytes > 0, "{usage:?}");
    }
}
