//! The guardian: a small single-threaded process that outlives its agent and undoes the changes that the agent left behind.
//!
//! [`start`] is called in `main` before any thread exists. It forks: the **guardian** stays in the namespaces it was
//! started in, in a session of its own, ignores the signals a terminal or a hang-up sends, and waits; the **agent**
//! (the only one in which `start` returns) enters the namespaces asked for and goes on. Both hold the owner's lock.
//!
//! However the agent ends, the guardian kills its descendants, undoes the entries of the journal, and looks for what still carries
//! their mark. It writes a [`Receipt`], and exits with the agent's status. The guardian is a subreaper, so orphaned processes do not
//! escape. If the guardian is killed, the agent notices it
//! ([`GuardianHandle::is_alive`]). If both are killed, the next [`crate::journal::heal`] restores the machine.
//!
//! Neither is ever inside a limited cgroup of ours: only processes that are admitted to one are.

mod plan;
mod receipt;
mod watch;

use std::fs;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::PathBuf;

use nix::fcntl::OFlag;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::unistd::{
    ForkResult, Pid, fork, getpgid, getpid, getppid, getsid, pipe2, setpgid, setsid,
};

pub use plan::NamespacePlan;
pub use receipt::Receipt;
use vocab::io::uninterrupted;

use crate::cgroup::VacatedGroup;
use crate::error::{SystemError, cannot};
use crate::journal::{Journal, JournalError, NodeRef};
use watch::GuardianWatch;

/// How an agent and its guardian are started.
#[derive(Debug, Clone)]
pub struct GuardianOptions {
    /// The journal's directory; see [`crate::journal::default_dir`].
    pub journal: PathBuf,
    /// The run and the node on whose behalf changes are made.
    pub purpose: NodeRef,
    /// The namespaces to create for the agent.
    pub namespaces: NamespacePlan,
}

/// The agent's connection to its guardian.
#[derive(Debug)]
pub struct GuardianHandle {
    /// The undo journal that the agent shares with its guardian.
    pub journal: Journal,
    line: OwnedFd,
    /// The lock on the vacated cgroup, which is shared with the guardian.
    _vacated: Option<VacatedGroup>,
}

impl GuardianHandle {
    /// Ends the agent's part, after it has undone what it did. If the guardian is dead, the agent takes the last look at the machine
    /// and writes the receipt itself.
    pub fn goodbye(self) {
        if !self.is_alive() {
            // The agent remembers its changes of the network. From its own PID namespace it could not tell whose the others are.
            let mut report = self.journal.heal_own();
            if let Ok(report) = &mut report {
                self.journal.sweep_own(report);
            }
            Receipt::issue(&self.journal, report);
        }
    }

    /// Whether the guardian still watches. Without it the agent should undo its faults and end: if it were killed now,
    /// only a later heal would restore the machine.
    pub fn is_alive(&self) -> bool {
        has_reader(self.line.as_fd())
    }
}

fn has_reader(pipe: BorrowedFd<'_>) -> bool {
    let mut watched = [PollFd::new(pipe, PollFlags::empty())];
    // A signal interrupts even a poll that does not wait.
    uninterrupted(|| Ok(poll(&mut watched, PollTimeout::ZERO)?)).is_ok_and(|ready| ready == 0)
}

/// Splits this process into guardian and agent; returns in the agent only. The guardian never returns: it exits with the
/// agent's status (128 + signal if it was killed).
///
/// The caller must be single-threaded. If it leads a process group, it leaves it for a session of its own, so that
/// Ctrl-C in a terminal reaches neither.
///
/// # Errors
/// Fails before anything is changed if the caller has several threads, the journal cannot be opened, or a namespace is
/// refused. The error may occur in either process, and an error in the agent ends the guardian too.
pub fn start(options: &GuardianOptions) -> Result<GuardianHandle, GuardianError> {
    let threads = fs::read_dir("/proc/self/task").map_err(cannot("count threads"))?;
    match threads.count() {
        1 => {}
        more => return Err(GuardianError::Threads(more)),
    }
    lead_a_session().map_err(cannot("start a session"))?;
    let journal = Journal::open(&options.journal, &options.purpose)?;
    // If this fails, making the cgroups fails later, with its own message.
    let vacated = VacatedGroup::make().ok().flatten();
    let (listening, line) = pipe2(OFlag::O_CLOEXEC).map_err(cannot("make a pipe"))?;
    nix::sys::prctl::set_child_subreaper(true).map_err(cannot("become the reaper of orphans"))?;
    let outside = options.namespaces.unshare_for_child()?;
    // SAFETY: this process has one thread, so the child finds no lock held by another.
    match unsafe { fork() }.map_err(cannot("fork"))? {
        ForkResult::Parent { child } => {
            drop(line);
            outside.rejoin();
            GuardianWatch {
                agent: child,
                _listening: listening,
                sweeps_network: options.namespaces.may_change_network(),
                journal,
                vacated,
            }
            .run()
        }
        ForkResult::Child => {
            drop(listening);
            drop(outside);
            options.namespaces.enter()?;
            Ok(GuardianHandle {
                journal,
                line,
                _vacated: vacated,
            })
        }
    }
}

/// Makes this process the leader of a session, away from any terminal.
fn lead_a_session() -> nix::Result<()> {
    if getsid(None)? == getpid() || setsid().is_ok() {
        return Ok(());
    }
    // A shell made it the leader of a process group, which may not start a session: join the parent's group first.
    setpgid(Pid::from_raw(0), getpgid(Some(getppid()))?)?;
    setsid().map(drop)
}

/// Guardian and agent could not be set up.
#[derive(Debug, thiserror::Error)]
pub enum GuardianError {
    /// There is more than one thread.
    #[error("the guardian must be started while the process has a single thread, but it has {0}")]
    Threads(usize),
    /// A system call failed.
    #[error(transparent)]
    System(#[from] SystemError),
    /// An operation on the undo journal failed.
    #[error(transparent)]
    Journal(#[from] JournalError),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_signal_is_not_taken_for_the_guardians_end() {
        let (_reader, writer) = std::io::pipe().unwrap();
        extern "C" fn ignore(_: libc::c_int) {}
        // SAFETY: the handler does nothing, and nothing else uses this signal.
        let waiter = unsafe {
            libc::signal(libc::SIGURG, ignore as *const () as libc::sighandler_t);
            libc::pthread_self()
        };
        let signals = std::thread::spawn(move || {
            for _ in 0..100_000 {
                // SAFETY: that thread waits for this one.
                unsafe { libc::pthread_kill(waiter, libc::SIGURG) };
            }
        });
        let mut is_alive = true;
        while !signals.is_finished() {
            is_alive &= has_reader(writer.as_fd());
        }
        assert!(is_alive);
    }
}
