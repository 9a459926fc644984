//! Identifiers for boots and processes that, unlike process IDs, are never reused.

use std::fmt;
use std::fs;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};

use nix::errno::Errno;
use nix::sys::signal::Signal;
use serde::{Deserialize, Serialize};

use crate::procfs::Stat;

/// One boot of one kernel; kernel state (cgroups, qdiscs, namespaces, processes) lives no longer than it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct BootId(String);

impl BootId {
    /// The boot this process runs in.
    pub fn current() -> io::Result<BootId> {
        let text = fs::read_to_string("/proc/sys/kernel/random/boot_id")?;
        Ok(BootId(text.trim().to_owned()))
    }
}

impl fmt::Display for BootId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// A process of this boot, numbered as in the PID namespace of the process that holds this value. The kernel reuses process
/// numbers, but never a number together with a start time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ProcessId {
    /// The process ID, which the kernel may reuse after the process ends.
    pub pid: i32,
    /// When it started, in clock ticks since boot.
    pub start_ticks: u64,
}

impl ProcessId {
    /// Returns the identity of the calling process.
    ///
    /// # Errors
    /// Fails if `/proc` is not mounted, or shows another PID namespace than this process's own.
    pub fn current() -> io::Result<ProcessId> {
        let found = Stat::read("/proc/self")?.map(|stat| stat.process);
        let own = found.filter(|process| process.pid == nix::unistd::getpid().as_raw());
        own.ok_or_else(|| {
            io::Error::other(
                "/proc is not mounted, or shows another PID namespace than this process's own",
            )
        })
    }

    /// The process that has this number now; `None` if there is none.
    pub fn of(pid: i32) -> io::Result<Option<ProcessId>> {
        Ok(Stat::read(format!("/proc/{pid}"))?.map(|stat| stat.process))
    }

    /// Whether this exact process still exists (a zombie does).
    pub fn is_alive(&self) -> bool {
        matches!(ProcessId::of(self.pid), Ok(Some(now)) if now == *self)
    }

    /// Whether this exact process is gone, or a zombie.
    pub fn has_ended(&self) -> bool {
        match Stat::read(format!("/proc/{}", self.pid)) {
            Ok(Some(stat)) => stat.process != *self || stat.has_ended(),
            Ok(None) => true,
            Err(_) => false,
        }
    }

    /// Whether all threads of this exact process have ended. A zombie may have threads that still wait for a disk, and it keeps its
    /// files and ports until they end.
    pub fn has_ended_wholly(&self) -> bool {
        let threads =
            || std::fs::read_dir(format!("/proc/{}/task", self.pid)).map_or(0, Iterator::count);
        self.has_ended() && (threads() <= 1 || !self.is_alive())
    }

    /// Sends `signal` to this exact process, and never to another that was given its number.
    ///
    /// Returns whether it was still there.
    pub fn signal(&self, signal: Signal) -> io::Result<Delivery> {
        self.send(signal as i32)
    }

    /// Whether this exact process is still there, and may be sent signals.
    ///
    /// # Errors
    /// Fails if the process may not be signalled.
    pub fn can_be_signalled(&self) -> io::Result<Delivery> {
        self.send(0)
    }

    fn send(&self, signal: i32) -> io::Result<Delivery> {
        let handle = match open_handle(self.pid) {
            Ok(handle) => handle,
            Err(Errno::ESRCH) => return Ok(Delivery::Gone),
            // pidfds are unavailable before Linux 5.3, and under a seccomp filter that does not know the call.
            Err(Errno::ENOSYS | Errno::EPERM) => return self.send_by_pid(signal),
            Err(error) => return Err(error.into()),
        };
        // The pidfd pins the process, so the signal goes to the process whose identity is checked here.
        self.send_by(|| {
            // SAFETY: a system call on a descriptor that is open for the whole call.
            unsafe {
                libc::syscall(
                    libc::SYS_pidfd_send_signal,
                    handle.as_raw_fd(),
                    signal,
                    std::ptr::null::<libc::siginfo_t>(),
                    0,
                )
            }
        })
    }

    /// The fallback without pidfds. It could signal the wrong process only if this one ended and its ID was reused
    /// between two system calls.
    fn send_by_pid(&self, signal: i32) -> io::Result<Delivery> {
        // SAFETY: a system call with plain numbers.
        self.send_by(|| unsafe { libc::kill(self.pid, signal) }.into())
    }

    fn send_by(&self, call: impl FnOnce() -> libc::c_long) -> io::Result<Delivery> {
        if !self.is_alive() {
            return Ok(Delivery::Gone);
        }
        match Errno::result(call()) {
            Ok(_) => Ok(Delivery::Sent),
            Err(Errno::ESRCH) => Ok(Delivery::Gone),
            Err(error) => Err(error.into()),
        }
    }
}

impl fmt::Display for ProcessId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "process {} (started at tick {})",
            self.pid, self.start_ticks
        )
    }
}

/// The result of sending a signal to a process that may have ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Delivery {
    /// The signal was sent.
    Sent,
    /// The process had already ended.
    Gone,
}

pub(crate) fn open_handle(pid: i32) -> Result<OwnedFd, Errno> {
    // SAFETY: a system call with plain numbers.
    let fd = Errno::result(unsafe { libc::syscall(libc::SYS_pidfd_open, pid, 0) })?;
    // SAFETY: the descriptor is new and owned by nobody else.
    Ok(unsafe { OwnedFd::from_raw_fd(fd as RawFd) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_processes_with_the_same_pid() {
        let me = ProcessId::current().unwrap();
        assert!(me.is_alive());
        assert_eq!(ProcessId::of(me.pid).unwrap(), Some(me));
        let other = ProcessId {
            start_ticks: me.start_ticks + 1,
            ..me
        };
        assert!(!other.is_alive());
        assert_eq!(other.signal(Signal::SIGKILL).unwrap(), Delivery::Gone);
    }

    #[test]
    fn a_signal_reaches_a_child_and_no_other_on_every_kernel() {
        type SendSignal = fn(&ProcessId, i32) -> io::Result<Delivery>;
        let ways: [SendSignal; 2] = [ProcessId::send, ProcessId::send_by_pid];
        for send in ways {
            let mut child = std::process::Command::new("sleep")
                .arg("60")
                .spawn()
                .unwrap();
            let id = ProcessId::of(child.id() as i32).unwrap().unwrap();
            let other = ProcessId {
                start_ticks: id.start_ticks + 1,
                ..id
            };
            assert_eq!(send(&other, libc::SIGKILL).unwrap(), Delivery::Gone);
            assert_eq!(child.try_wait().unwrap(), None);
            assert_eq!(send(&id, libc::SIGKILL).unwrap(), Delivery::Sent);
            child.wait().unwrap();
            assert_eq!(send(&id, libc::SIGKILL).unwrap(), Delivery::Gone);
        }
    }
}
