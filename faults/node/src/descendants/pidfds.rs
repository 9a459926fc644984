//! Exit statuses from pidfds. Since Linux 6.15, a pidfd keeps the status of a process that its parent has reaped.

use std::fs;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};

use crate::identity::open_handle;
use crate::procfs::Stat;

/// Leaves room for the agent's other descriptors under the usual limit of 1024.
const MAX_PIDFDS: usize = 300;

const MIN_KERNEL: [u32; 2] = [6, 15];

pub(super) struct Pidfds {
    open: Vec<(i32, OwnedFd)>,
    sees_all: bool,
}

impl Pidfds {
    pub(super) fn new() -> Pidfds {
        let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        let numbers = release
            .split(['.', '-'])
            .map_while(|part| part.parse::<u32>().ok());
        Pidfds {
            open: Vec::new(),
            sees_all: numbers.ge(MIN_KERNEL),
        }
    }

    pub(super) fn sees_all(&self) -> bool {
        self.sees_all
    }

    pub(super) fn add(&mut self, pid: i32) {
        match open_handle(pid) {
            Ok(pidfd) if self.open.len() < MAX_PIDFDS => self.open.push((pid, pidfd)),
            // It has just ended.
            Err(Errno::ESRCH | Errno::EINVAL) => {}
            Ok(_) | Err(_) => self.sees_all = false,
        }
    }

    /// Forgets the processes that have ended, and returns those whose status is known.
    pub(super) fn take_ended(&mut self) -> Vec<(i32, ExitStatus)> {
        let pidfds = self.open.iter().map(|(_, pidfd)| pidfd.as_fd());
        let mut polled = Vec::from_iter(pidfds.map(|pidfd| PollFd::new(pidfd, PollFlags::POLLIN)));
        if poll(&mut polled, PollTimeout::ZERO).is_err() {
            return Vec::new();
        }
        let mut has_ended = Vec::from_iter(polled.iter().map(PollFd::any)).into_iter();
        let ended = self
            .open
            .extract_if(.., |_| has_ended.next() == Some(Some(true)));
        let with_status = ended.filter_map(|(pid, pidfd)| {
            // Check for a zombie first, because the process may be reaped between the two checks.
            let status = zombie_status(pid).or_else(|| reaped_status(&pidfd))?;
            Some((pid, ExitStatus::from_raw(status)))
        });
        with_status.collect()
    }
}

fn zombie_status(pid: i32) -> Option<i32> {
    let stat = Stat::read(format!("/proc/{pid}")).ok()?;
    stat.filter(Stat::has_ended)?.exit_status
}

fn reaped_status(pidfd: &OwnedFd) -> Option<i32> {
    let wanted = u64::from(libc::PIDFD_INFO_EXIT);
    // SAFETY: the structure consists of integers.
    let mut info: libc::pidfd_info = unsafe { std::mem::zeroed() };
    info.mask = wanted;
    // SAFETY: the request encodes the size of this structure, which outlives the call.
    let result = unsafe { libc::ioctl(pidfd.as_raw_fd(), libc::PIDFD_GET_INFO, &raw mut info) };
    (result == 0 && info.mask & wanted != 0).then_some(info.exit_code)
}
