//! Decides which exits below a member's main process are worth reporting.
//!
//! Most are routine: a database ends a process with each session, often with an error code, and parents end their children
//! with signals. Three kinds are reported:
//!
//! - any process crashes, which means a signal such as SIGSEGV, or the OOM killer;
//! - the process that listens for clients ends in any way;
//! - another process with a listening socket, such as a sidecar or a worker, exits with an error code.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::time::Duration;

use nix::libc::SIGKILL;
use node::descendants::{Descendants, Termination};
use node::identity::ProcessId;
use node::procfs::{Listener, process_name};

use super::spawn::LogFiles;
use crate::agent::clock;
use crate::agent::wire::{ChildExit, ChildReport, ExitCause, LogLengths};

/// How often a member's processes are polled.
pub(in crate::agent) const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The number of polls before an exit whose log output is attributed to the exiting process. It is limited because all
/// processes of a member share its logs.
const LAST_WORDS_POLLS: usize = 50;

/// Limits the report of a member that restarts in a loop. Its first crash is reported even beyond that.
const MAX_EXITS: usize = 100;

/// The processes below the main process of one member.
pub(super) struct ChildWatch {
    logs: LogFiles,
    /// `None` while the main process is down, because its children then end as a consequence.
    active: Option<ActiveWatch>,
    exits: Vec<ChildExit>,
    has_blind_spot: bool,
}

struct ActiveWatch {
    main: i32,
    client_address: SocketAddr,
    descendants: Descendants,
    /// The process that listens for clients and its name, unless that is the main process.
    server: Option<(ProcessId, String)>,
    /// The processes with a listening socket, and one address of each.
    listening: BTreeMap<i32, SocketAddr>,
    log_lengths: VecDeque<LogLengths>,
    oom_kills: u64,
}

impl ChildWatch {
    pub(super) fn new(logs: LogFiles) -> ChildWatch {
        ChildWatch {
            logs,
            active: None,
            exits: Vec::new(),
            has_blind_spot: false,
        }
    }

    /// Starts to watch a member that is ready. `roots` are its main process and its daemons.
    pub(super) fn start(
        &mut self,
        main: i32,
        roots: &[i32],
        client_address: SocketAddr,
        dir: &Path,
        oom_kills: u64,
    ) {
        self.suspend();
        let mut descendants = Descendants::watch(dir);
        let _ended_before = descendants.poll(roots);
        let active = self.active.insert(ActiveWatch {
            main,
            client_address,
            descendants,
            server: None,
            listening: BTreeMap::new(),
            log_lengths: VecDeque::from([self.logs.lengths()]),
            oom_kills,
        });
        active.find_listeners(&Listener::all());
    }

    pub(super) fn suspend(&mut self) {
        self.active = None;
    }

    pub(super) fn is_active(&self) -> bool {
        self.active.is_some()
    }

    /// Records the exits since the last call. `is_killed` tells whether a fault is ending the member with this main process.
    pub(super) fn poll(
        &mut self,
        roots: &[i32],
        is_killed: &dyn Fn(i32) -> bool,
        oom_kills: &dyn Fn() -> u64,
    ) {
        let Some(active) = &mut self.active else {
            return;
        };
        let exits = active.poll(roots, &self.logs, oom_kills);
        self.has_blind_spot |=
            !active.descendants.sees_all() && active.descendants.pids().count() > 1;
        // This is checked after the poll, because a fault announces an exit before it causes it.
        if is_killed(active.main) {
            return self.suspend();
        }
        for exit in exits {
            self.record(exit);
        }
    }

    fn record(&mut self, exit: ChildExit) {
        let is_crash = |exit: &ChildExit| exit.cause.is_some_and(ExitCause::is_crash);
        // A process with several threads looks dead a moment before its status is known.
        let mut earlier = self.exits.iter_mut();
        if let Some(same) = earlier.find(|known| known.pid == exit.pid && known.cause.is_none()) {
            same.cause = exit.cause;
        } else if self.exits.len() < MAX_EXITS
            || (is_crash(&exit) && !self.exits.iter().any(is_crash))
        {
            self.exits.push(exit);
        }
    }

    /// Returns all exits so far. Processes that have replaced others are watched from now on.
    pub(super) fn report(&mut self) -> ChildReport {
        if let Some(active) = &mut self.active
            && self.exits.iter().any(|exit| !exit.is_replaced)
        {
            let listeners = Listener::all();
            let is_served = |address| listeners.iter().any(|listener| listener.serves(address));
            let mut has_changed = false;
            for exit in self.exits.iter_mut().filter(|exit| !exit.is_replaced) {
                exit.is_replaced = exit.address.is_some_and(is_served);
                has_changed |= exit.is_replaced;
            }
            if has_changed {
                active.find_listeners(&listeners);
            }
        }
        ChildReport {
            is_watching: self.is_active(),
            has_blind_spot: self.has_blind_spot,
            exits: self.exits.clone(),
        }
    }
}

impl ActiveWatch {
    fn find_listeners(&mut self, listeners: &[Listener]) {
        for pid in self.descendants.pids().filter(|pid| *pid != self.main) {
            let held = Listener::held_by(listeners, pid).next();
            self.listening
                .extend(held.map(|listener| (pid, listener.address)));
        }
        let serving = listeners
            .iter()
            .filter(|listener| listener.serves(self.client_address));
        // The kernel prefers a socket that is bound to this very address.
        let listener = serving.min_by_key(|listener| listener.address.ip().is_unspecified());
        let owner = listener
            .filter(|listener| !listener.is_held_by(self.main))
            .and_then(Listener::owner);
        if let Some(owner) = owner.filter(|_| self.server.is_none()) {
            self.server = Some((owner, process_name(owner.pid).unwrap_or_default()));
        }
    }

    fn poll(
        &mut self,
        roots: &[i32],
        logs: &LogFiles,
        oom_kills: &dyn Fn() -> u64,
    ) -> Vec<ChildExit> {
        let mut ended_server = self.server.take_if(|(process, _)| process.has_ended());
        let ended = self.descendants.poll(roots);
        let (log_start, log_end) = (self.log_lengths[0], logs.lengths());
        self.log_lengths.push_back(log_end);
        if self.log_lengths.len() > LAST_WORDS_POLLS {
            self.log_lengths.pop_front();
        }
        let exit = |pid, name: String, cause, address| ChildExit {
            pid,
            name: name.escape_debug().to_string(),
            at: clock::now(),
            cause,
            address,
            is_replaced: false,
            log_start,
            log_end,
        };
        let mut exits = Vec::new();
        for Termination { pid, name, status } in ended {
            let cause = match status.signal() {
                _ if pid == self.main => continue,
                Some(SIGKILL) if oom_kills() > self.oom_kills => {
                    self.oom_kills += 1;
                    ExitCause::OutOfMemory
                }
                Some(signal) => ExitCause::Signal(signal),
                None => ExitCause::Code(status.code().unwrap_or_default()),
            };
            let address = self.listening.remove(&pid);
            let is_it = |(server, _): &mut (ProcessId, String)| server.pid == pid;
            if ended_server
                .take_if(is_it)
                .or(self.server.take_if(is_it))
                .is_some()
            {
                exits.push(exit(pid, name, Some(cause), Some(self.client_address)));
            } else if cause.is_crash() || (address.is_some() && is_failure(cause)) {
                exits.push(exit(pid, name, Some(cause), address));
            }
        }
        exits.extend(
            ended_server
                .map(|(server, name)| exit(server.pid, name, None, Some(self.client_address))),
        );
        exits
    }
}

/// Returns whether the process exited with an error code. 130 and 143 do not count, because Java and shells use them
/// after SIGINT and SIGTERM.
fn is_failure(cause: ExitCause) -> bool {
    matches!(cause, ExitCause::Code(code) if ![0, 130, 143].contains(&code))
}
