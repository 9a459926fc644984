//! The guardian's main loop, which waits for the agent to end and then cleans up.

use std::fs::File;
use std::os::fd::OwnedFd;
use std::time::{Duration, Instant};

use nix::sys::signal::{SigHandler, Signal, signal};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Pid, dup2_stdin, dup2_stdout};

use super::Receipt;
use crate::cgroup::VacatedGroup;
use crate::identity::ProcessId;
use crate::journal::{HealReport, Journal};
use crate::procfs::ProcessTree;

/// How long to wait for killed descendants of the agent to end, before and again after the journal is healed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct GuardianWatch {
    pub(super) agent: Pid,
    /// The end of the pipe by which the agent sees that this process lives.
    pub(super) _listening: OwnedFd,
    pub(super) sweeps_network: bool,
    pub(super) journal: Journal,
    pub(super) vacated: Option<VacatedGroup>,
}

impl GuardianWatch {
    /// Waits for the agent to end, cleans up after it, and exits with its status, or with a failure if something is left.
    pub(super) fn run(self) -> ! {
        detach();
        let status = self.wait_for_agent();
        kill_descendants(&self.journal.placeholders());
        let mut report = self.journal.heal_own();
        // Frozen and stopped processes can only exit now.
        kill_descendants(&self.journal.placeholders());
        let mut unread = HealReport::default();
        let found = report.as_mut().unwrap_or(&mut unread);
        self.journal.sweep_own(found);
        if self.sweeps_network {
            Journal::sweep_network(found);
        }
        if let Some(Err(error)) = self.vacated.map(VacatedGroup::leave) {
            found.left.push(format!(
                "cannot move processes back to the cgroup that was vacated for the run: {error}"
            ));
        }
        std::process::exit(match Receipt::issue(&self.journal, report) {
            Receipt::Undone => status,
            Receipt::Incomplete => status.max(1),
        })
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
