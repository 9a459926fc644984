//! The guardian's main loop, which waits for the agent to end and then cleans up.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::time::{Duration, Instant};

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{SigHandler, Signal, signal};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Pid, dup2_stdin, dup2_stdout};

use super::GOODBYE;
use crate::cgroup::VacatedGroup;
use crate::identity::ProcessId;
use crate::journal::Journal;
use crate::procfs::ProcessTree;

/// How long to wait for killed descendants of the agent to end, before and again after the journal is healed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct GuardianWatch {
    pub(super) agent: Pid,
    /// The end of the pipe on which the agent says goodbye.
    pub(super) listening: OwnedFd,
    pub(super) journal: Journal,
    pub(super) vacated: Option<VacatedGroup>,
}

impl GuardianWatch {
    /// Waits for the agent to end, cleans up after it, and exits with its status.
    pub(super) fn run(self) -> ! {
        detach();
        let status = self.wait_for_agent();
        let ended_cleanly = self.received_goodbye();
        kill_descendants(&self.journal.placeholders());
        let report = self.journal.heal_own();
        // Frozen and stopped processes can only exit now.
        kill_descendants(&self.journal.placeholders());
        if let Some(Err(error)) = self.vacated.map(VacatedGroup::leave) {
            log(&format!(
                "cannot move processes back to the cgroup that was vacated for the run: {error}"
            ));
        }
        match report {
            // The controller quotes standard error as the reason why the agent ended, so only failures belong there.
            Ok(report) if report.is_complete() => {}
            Ok(report) => log(&format!(
                "agent of {} ended{}; {report}",
                self.journal.owner(),
                if ended_cleanly {
                    ""
                } else {
                    " without a goodbye"
                },
            )),
            Err(error) => log(&error.to_string()),
        }
        if let Err(error) = self.journal.close() {
            log(&error.to_string());
        }
        std::process::exit(status)
    }

    fn wait_for_agent(&self) -> i32 {
        loop {
            // Orphans that this process adopted are reaped on the way.
            match waitpid(None, None) {
                Ok(WaitStatus::Exited(pid, code)) if pid == self.agent => return code,
                Ok(WaitStatus::Signaled(pid, signal, _)) if pid == self.agent => {
                    return 128 + signal as i32;
                }
                Ok(_) | Err(nix::Error::EINTR) => {}
                Err(_) => return 1,
            }
        }
    }

    fn received_goodbye(&self) -> bool {
        // A fork of the agent may still hold the other end; it must not keep the guardian from healing.
        let mut watched = [PollFd::new(self.listening.as_fd(), PollFlags::POLLIN)];
        let has_ended_or_spoken =
            poll(&mut watched, PollTimeout::ZERO).is_ok_and(|ready| ready > 0);
        let mut byte = [0];
        has_ended_or_spoken
            && nix::unistd::read(&self.listening, &mut byte) == Ok(1)
            && byte[0] == GOODBYE
    }
}

/// Writes a line to standard error. Unlike `eprintln!` it does not panic when standard error is a closed pipe.
fn log(text: &str) {
    let _failed = writeln!(io::stderr(), "depbench guardian: {text}");
}

/// Detaches from the agent's standard input and output, from signals of its terminal, and from its working directory.
fn detach() {
    let _ = std::env::set_current_dir("/");
    // If the machine runs out of memory, the guardian must be killed last. Only root may set this.
    let _ = std::fs::write("/proc/self/oom_score_adj", "-1000");
    if let Ok(null) = File::options().read(true).write(true).open("/dev/null") {
        let _ = dup2_stdin(&null);
        let _ = dup2_stdout(&null);
    }
    for ignored in [
        Signal::SIGINT,
        Signal::SIGTERM,
        Signal::SIGHUP,
        Signal::SIGQUIT,
        Signal::SIGPIPE,
    ] {
        // SAFETY: ignoring a signal runs no handler.
        let _ = unsafe { signal(ignored, SigHandler::SigIgn) };
    }
}

/// Kills the descendants of the agent. As orphans they became children of this process, which has no others. The `spared`
/// placeholders end when the adoption is undone.
fn kill_descendants(spared: &[ProcessId]) {
    let Ok(me) = ProcessId::current() else {
        return;
    };
    let deadline = Instant::now() + EXIT_TIMEOUT;
    loop {
        let tree = ProcessTree::under(me.pid).unwrap_or_default();
        let processes = tree.processes.iter().map(|sample| sample.process);
        let left: Vec<ProcessId> = processes
            .filter(|process| *process != me && !spared.contains(process))
            .collect();
        for process in &left {
            let _ = process.signal(Signal::SIGKILL);
        }
        if !has_running_children() || left.is_empty() || Instant::now() > deadline {
            return;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
}

/// Reaps the children that have ended. Returns whether others still run.
fn has_running_children() -> bool {
    loop {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::StillAlive) | Err(nix::Error::EINTR) => return true,
            Ok(_) => {}
            Err(_) => return false,
        }
    }
}
