//! Keeps cgroup v1 from killing a group that could swap.
//!
//! When a process touches its pages faster than they age, the kernel finds none to swap out and kills it, however much swap
//! space is free. With the OOM killer switched off the process waits instead, but nothing wakes it until its limit is raised.
//! So a thread raises the limit of a waiting group a little and lowers it again. That is close to `memory.high` of version 2.

use std::path::Path;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use vocab::units::Bytes;

use super::CgroupError;
use super::controller::CgroupController;
use super::files::{read, write_all};
use super::limit::file;
use super::node::NodeCgroup;
use super::stat::Scope;
use crate::journal::JournalEntry;

const CONTROL: &str = "memory.oom_control";
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The amount by which the limit is raised, which is the largest page size.
const NUDGE: u64 = 64 << 10;

/// Wakes a group that waits at its limit. Drop it before the limit is changed or lifted, because it writes that limit.
#[derive(Debug)]
pub struct OomWaker(Option<(mpsc::Sender<()>, JoinHandle<()>)>);

impl NodeCgroup {
    /// Lets a group of version 1 wait for memory instead of being killed, until the entry is undone.
    ///
    /// # Errors
    /// Fails if the kernel refuses.
    pub fn disable_oom_killer(&self, scope: Scope) -> Result<JournalEntry, CgroupError> {
        let dir = self.dir(CgroupController::Memory, scope)?;
        let former = u8::from(read(&dir.join(CONTROL))?.contains("oom_kill_disable 1"));
        self.change(
            vec![file(&dir, CONTROL, &former.to_string())],
            &[file(&dir, CONTROL, "1")],
        )
    }

    /// Starts to wake a group whose OOM killer is disabled, and which has this limit.
    ///
    /// # Errors
    /// Fails if there is no memory controller.
    pub fn oom_waker(&self, scope: Scope, limit: Bytes) -> Result<OomWaker, CgroupError> {
        let dir = self.dir(CgroupController::Memory, scope)?;
        let (stop, stopped) = mpsc::channel();
        let thread = thread::spawn(move || {
            let mut is_raised = false;
            while stopped.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                if read(&dir.join(CONTROL)).is_ok_and(|state| state.contains("under_oom 1")) {
                    is_raised |= set_limit(&dir, limit.0 + NUDGE);
                }
                // The kernel refuses while it cannot reclaim the difference.
                is_raised = is_raised && !set_limit(&dir, limit.0);
            }
        });
        Ok(OomWaker(Some((stop, thread))))
    }
}

fn set_limit(dir: &Path, bytes: u64) -> bool {
    write_all(&[file(dir, "memory.limit_in_bytes", &bytes.to_string())]).is_ok()
}

impl Drop for OomWaker {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.0.take() {
            drop(stop);
            // A thread that has panicked writes nothing more either.
            let _ended = thread.join();
        }
    }
}
