use std::collections::BTreeSet;
use std::fs;

use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::{Pid, getsid};
use node::procfs::own_children;

use super::Processes;

/// Processes that lost their parent and became the agent's children.
///
/// They cannot be reaped with `waitpid(-1)`, which could also take a helper of a fault that another thread waits for. An
/// orphan is recognised by its session, which is that of a process started by the agent.
#[derive(Default)]
pub(in crate::agent) struct Orphans {
    /// The orphans that were zombies in the last round and have not been reaped.
    dead: BTreeSet<i32>,
}

impl Orphans {
    /// Reaps orphans that were already dead in the last round.
    pub(in crate::agent) fn reap(&mut self, processes: &Processes) {
        let dead: BTreeSet<i32> = own_children()
            .into_iter()
            .filter(|pid| is_orphan(*pid, processes))
            .collect();
        for pid in dead.intersection(&self.dead) {
            // Another thread may have reaped it meanwhile.
            let _taken = waitpid(Pid::from_raw(*pid), Some(WaitPidFlag::WNOHANG));
        }
        self.dead = dead;
    }
}

fn is_orphan(pid: i32, processes: &Processes) -> bool {
    !processes.knows(pid) && is_zombie(pid) && getsid(Some(Pid::from_raw(pid))) != getsid(None)
}

fn is_zombie(pid: i32) -> bool {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).unwrap_or_default();
    stat.rsplit_once(')')
        .is_some_and(|(_, rest)| rest.trim_start().starts_with('Z'))
}
