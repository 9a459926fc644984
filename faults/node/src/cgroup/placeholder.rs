//! A placeholder process in the original cgroup of an adopted process.
//!
//! systemd stops a scope, for example that of a container, when its cgroup is empty, and removes the cgroup with all its
//! limits. A waiting process prevents that. It also prevents that controllers are enabled for children of the cgroup, which
//! could not take the adopted process back then.

use std::ffi::{CStr, CString};
use std::fs;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

use nix::fcntl::OFlag;
use nix::sys::signal::Signal;
use nix::sys::wait::waitpid;
use nix::unistd::{ForkResult, Pid, fork, pipe2, write};

use crate::identity::ProcessId;

/// A placeholder process. Until it is in its cgroup, it ends when this value is dropped or this process exits.
pub(super) struct KeepAliveProcess {
    process: ProcessId,
    line: OwnedFd,
    stays: bool,
}

impl KeepAliveProcess {
    /// Starts a placeholder. It will exit when the last process has left the cgroup `ours`, which need not exist yet.
    pub(super) fn start(ours: &Path) -> io::Result<KeepAliveProcess> {
        let events = CString::new(ours.join("cgroup.events").as_os_str().as_bytes())?;
        let (listening, line) = pipe2(OFlag::O_CLOEXEC)?;
        // SAFETY: the child makes system calls only and leaves by `_exit`, so a lock that another thread held is never needed.
        match unsafe { fork() }? {
            ForkResult::Child => keep(listening.as_raw_fd(), &events),
            ForkResult::Parent { child } => Ok(KeepAliveProcess {
                process: ProcessId::of(child.as_raw())?
                    .ok_or_else(|| io::Error::other("it ended at once"))?,
                line,
                stays: false,
            }),
        }
    }

    pub(super) fn process(&self) -> ProcessId {
        self.process
    }

    /// Moves the placeholder into its cgroup. From then on it outlives this process, and [`end`] ends it. Drop this
    /// value when the adopted process is in `ours`: then the placeholder starts to watch that cgroup.
    pub(super) fn stay_in(&mut self, group: &Path) -> io::Result<()> {
        let pid = self.process.pid.to_string();
        fs::write(group.join("cgroup.procs"), pid)?;
        write(&self.line, b".")?;
        self.stays = true;
        Ok(())
    }
}

impl Drop for KeepAliveProcess {
    fn drop(&mut self) {
        if !self.stays {
            // If it cannot be killed, it ends when the pipe closes.
            let _ends = end(self.process);
        }
    }
}

/// Ends a placeholder; succeeds if it has ended already.
pub(super) fn end(placeholder: ProcessId) -> io::Result<()> {
    placeholder.signal(Signal::SIGKILL)?;
    // Only its parent can reap it: the process that started it, or the guardian that inherited it.
    let _of_another = waitpid(Pid::from_raw(placeholder.pid), None);
    Ok(())
}

/// The code of a placeholder, which makes system calls only.
fn keep(listening: RawFd, events: &CStr) -> ! {
    // SAFETY: plain system calls on this process's own descriptors, signals and buffers, which outlive the calls.
    unsafe {
        libc::setsid();
        libc::prctl(libc::PR_SET_NAME, c"depbench-keeper".as_ptr());
        // A signal to all processes of the cgroup must end this one, too.
        for signal in 1..=libc::SIGRTMAX() {
            libc::signal(signal, libc::SIG_DFL);
        }
        let none: libc::sigset_t = std::mem::zeroed();
        libc::sigprocmask(libc::SIG_SETMASK, &raw const none, std::ptr::null_mut());
        // No descriptor of the agent may stay open here, above all not the lock that marks it as alive.
        libc::dup2(listening, 0);
        close_from(1);
        let mut said = 0_u8;
        if libc::read(0, (&raw mut said).cast(), 1) == 1 {
            // Block until the other end is closed.
            while libc::read(0, (&raw mut said).cast(), 1) > 0 {}
            wait_until_empty(libc::open(events.as_ptr(), libc::O_RDONLY));
        }
        libc::_exit(0)
    }
}

/// Waits until a group has no processes, or is removed.
///
/// # Safety
/// `events` must be a descriptor of a `cgroup.events` file, or invalid. The function makes only system calls.
unsafe fn wait_until_empty(events: RawFd) {
    let mut watched = libc::pollfd {
        fd: events,
        events: libc::POLLPRI,
        revents: 0,
    };
    let mut text = [0_u8; 128];
    loop {
        // SAFETY: the buffer is as long as the given length, and outlives the call.
        let length = unsafe { libc::pread(events, text.as_mut_ptr().cast(), text.len(), 0) };
        let Ok(length) = usize::try_from(length) else {
            return;
        };
        if text[..length].starts_with(b"populated 0") {
            return;
        }
        // SAFETY: one descriptor to watch, which outlives the call.
        unsafe { libc::poll(&raw mut watched, 1, -1) };
    }
}

/// # Safety
/// Nothing of this process may use these descriptors afterwards.
unsafe fn close_from(first: RawFd) {
    // SAFETY: plain system calls; the caller needs none of the descriptors.
    unsafe {
        if libc::syscall(libc::SYS_close_range, first, libc::c_uint::MAX, 0) == 0 {
            return;
        }
        // Linux before 5.9 has no `close_range`.
        let most = libc::sysconf(libc::_SC_OPEN_MAX).clamp(1024, 1 << 20);
        for fd in first..most as RawFd {
            libc::close(fd);
        }
    }
}
