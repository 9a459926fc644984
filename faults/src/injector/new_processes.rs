use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use nix::time::{ClockId, clock_gettime};
use node::identity::ProcessId;

use crate::applied::AppliedChanges;
use crate::error::FaultError;
use crate::servers::Servers;

/// Extends a signal-based fault to server processes that are forked or restarted while it is active.
#[derive(Default)]
pub(crate) struct NewProcesses {
    watch: Option<ProcessWatch>,
}

struct ProcessWatch {
    /// Dropping this sender stops the thread.
    end: Sender<()>,
    thread: JoinHandle<(AppliedChanges, Result<(), FaultError>)>,
}

/// The minimum interval between two scans.
const MIN_SCAN_INTERVAL: Duration = Duration::from_millis(10);

/// The interval between two scans, as a multiple of the CPU time that a scan takes.
const SCAN_INTERVAL_FACTOR: u32 = 50;

impl NewProcesses {
    /// Calls `hold` for new processes that are not in `held`, as they appear. The changes that it adds to `applied` are
    /// undone by [`NewProcesses::release`].
    pub(crate) fn watch(
        &mut self,
        servers: &Servers,
        mut applied: AppliedChanges,
        mut held: Vec<ProcessId>,
        mut hold: impl FnMut(&[ProcessId], &mut AppliedChanges) -> Result<(), FaultError>
        + Send
        + 'static,
    ) {
        let servers = servers.clone();
        let (end, ended) = mpsc::channel::<()>();
        let thread = thread::spawn(move || {
            let mut seen = Vec::new();
            let mut pause = MIN_SCAN_INTERVAL;
            while ended.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
                let before = used();
                let all = servers.all();
                // Wait for a second scan, so that short-lived processes need no journal entry.
                let is_new =
                    |process: &&ProcessId| seen.contains(*process) && !held.contains(*process);
                let new: Vec<ProcessId> = all.iter().filter(is_new).copied().collect();
                if !new.is_empty()
                    && let Err(error) = hold(&new, &mut applied)
                {
                    return (applied, Err(error));
                }
                held.retain(|process| all.contains(process));
                held.extend(new);
                seen = all;
                pause = MIN_SCAN_INTERVAL.max(used().saturating_sub(before) * SCAN_INTERVAL_FACTOR);
            }
            (applied, Ok(()))
        });
        self.watch = Some(ProcessWatch { end, thread });
    }

    /// Fails if the fault could not be applied to a new process.
    pub(crate) fn check(&mut self) -> Result<(), FaultError> {
        let ended = |watch: &mut ProcessWatch| watch.thread.is_finished();
        match self.watch.take_if(ended) {
            Some(watch) => watch.end(|| {}),
            None => Ok(()),
        }
    }

    /// Stops watching, calls `end_hold`, and then resumes the new processes.
    pub(crate) fn release(&mut self, end_hold: impl FnOnce()) -> Result<(), FaultError> {
        match self.watch.take() {
            Some(watch) => watch.end(end_hold),
            None => {
                end_hold();
                Ok(())
            }
        }
    }
}

impl ProcessWatch {
    fn end(self, end_hold: impl FnOnce()) -> Result<(), FaultError> {
        drop(self.end);
        let ended = self.thread.join();
        end_hold();
        match ended {
            Ok((mut applied, held)) => applied.undo().and(held),
            // The undos are still on disk.
            Err(panic) => std::panic::resume_unwind(panic),
        }
    }
}

/// Returns this thread's CPU time, which measures the cost of a scan without the time spent waiting for a CPU.
fn used() -> Duration {
    clock_gettime(ClockId::CLOCK_THREAD_CPUTIME_ID).map_or(Duration::ZERO, Duration::from)
}
