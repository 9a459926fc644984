//! The processes that an agent started.

mod account;
mod children;
mod member;
mod orphan;
mod spawn;

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill, killpg};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

pub(super) use account::Account;
pub(super) use children::POLL_INTERVAL;
pub(super) use orphan::Orphans;
pub(super) use spawn::{SpawnContext, SpawnedProcess};

use self::children::ChildWatch;
use self::spawn::LogFiles;
use super::clock;
use super::logs::LogTrimmer;
use super::wire::{ExitCause, ProcessExit, ProcessGroup, ProcessNumber, Spawn, StdoutTarget};

/// How long killed processes may take to exit. A process that waits for a disk exits only afterwards.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// The processes of a node, running and ended.
#[derive(Default)]
pub(super) struct Processes {
    running: BTreeMap<ProcessNumber, RunningProcess>,
    started: u32,
    logs: LogTrimmer,
    /// Whether a server was ever started here. Only then are orphans treated as its daemons.
    hosts_member: bool,
    /// The children of the latest member. It outlives the member, so that the controller can still ask for their exits.
    watch: Option<(ProcessNumber, ChildWatch)>,
}

/// A process that has not been reaped.
struct RunningProcess {
    pid: Pid,
    /// The original command, which is needed if a fault kills and restarts the server.
    spawn: Spawn,
    state: ProcessState,
    logs: LogFiles,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum ProcessState {
    Runs,
    /// A fault has killed the process and will restart it.
    Down,
}

/// A process that has exited.
pub(super) struct Ended {
    pub(super) process: ProcessNumber,
    pub(super) group: ProcessGroup,
    pub(super) exit: ProcessExit,
}

impl Processes {
    /// Starts a process.
    pub(super) fn start(
        &mut self,
        spawn: Spawn,
        input: Vec<u8>,
        spawn_context: &SpawnContext,
    ) -> Result<(ProcessNumber, SpawnedProcess), String> {
        let logs = LogFiles::of(&spawn_context.logs, &spawn.name)?;
        if spawn.group == ProcessGroup::Server {
            // Without a PID namespace, the server's daemons would otherwise become children of the guardian.
            nix::sys::prctl::set_child_subreaper(true)
                .map_err(|error| format!("cannot become the reaper of orphans: {error}"))?;
            self.hosts_member = true;
        }
        if spawn.output != StdoutTarget::WholeLog {
            for log in logs.0.clone() {
                let watched = self.logs.watch(log);
                watched.map_err(|error| {
                    format!("cannot limit the log of `{}`: {error}", spawn.name)
                })?;
            }
        }
        let spawned = spawn::start(&spawn, input, spawn_context)?;
        self.started += 1;
        let id = ProcessNumber(self.started);
        let running = RunningProcess {
            pid: Pid::from_raw(spawned.pid),
            spawn,
            state: ProcessState::Runs,
            logs,
        };
        self.running.insert(id, running);
        Ok((id, spawned))
    }

    /// Restarts a server that is down, under the id that its controller knows. Returns its new PID.
    pub(super) fn restart_server(
        &mut self,
        pid: i32,
        spawn_context: &SpawnContext,
    ) -> Result<i32, String> {
        let mut all = self.running.values_mut();
        let running = all
            .find(|running| running.pid.as_raw() == pid)
            .ok_or_else(|| format!("process {pid} was not started here"))?;
        // The fault has seen the server's exit, perhaps before the agent has.
        if running.state == ProcessState::Runs && reap_one(running.pid).is_none() {
            return Ok(pid);
        }
        running.state = ProcessState::Down;
        if running.spawn.group != ProcessGroup::Server {
            return Err(format!("`{}` is not a server", running.spawn.name));
        }
        let spawned = spawn::start(&running.spawn, Vec::new(), spawn_context)?;
        running.pid = Pid::from_raw(spawned.pid);
        running.state = ProcessState::Runs;
        self.suspend_watch();
        Ok(spawned.pid)
    }

    /// Signals a process and its group.
    pub(super) fn signal(&self, process: ProcessNumber, signal: i32) -> Result<(), String> {
        let running = self
            .running
            .get(&process)
            .ok_or_else(|| format!("{process} has ended"))?;
        if running.state == ProcessState::Down {
            return Err(format!("{process} was ended by a fault"));
        }
        let signal =
            Signal::try_from(signal).map_err(|_| format!("there is no signal {signal}"))?;
        let name = &running.spawn.name;
        killpg(running.pid, signal)
            .map_err(|error| format!("cannot send {signal} to `{name}`: {error}"))
    }

    /// Returns the PIDs of the running processes of a group.
    pub(super) fn pids(&self, group: ProcessGroup) -> Vec<i32> {
        let runs = |running: &&RunningProcess| running.state == ProcessState::Runs;
        let of_group = self.running.values().filter(runs);
        let of_group = of_group.filter(|running| running.spawn.group == group);
        of_group.map(|running| running.pid.as_raw()).collect()
    }

    /// Returns whether a running process with this PID was started here.
    pub(super) fn knows(&self, pid: i32) -> bool {
        let mut running = self.running.values();
        running.any(|running| running.pid.as_raw() == pid)
    }

    /// Reaps all processes that have exited. Those whose exit was expected stay listed, to be restarted.
    pub(super) fn reap(&mut self, expected: impl Fn(i32) -> bool) -> Vec<Ended> {
        let mut ended = Vec::new();
        self.running.retain(|id, running| {
            if running.state == ProcessState::Down {
                return true;
            }
            let Some(cause) = reap_one(running.pid) else {
                return true;
            };
            if expected(running.pid.as_raw()) {
                running.state = ProcessState::Down;
                return true;
            }
            let at = clock::now();
            ended.push(Ended {
                process: *id,
                group: running.spawn.group,
                exit: ProcessExit {
                    at,
                    cause,
                    log_end: running.logs.lengths(),
                },
            });
            false
        });
        ended
    }

    /// Kills every process with its process group and waits until they have exited. Returns those that have not.
    ///
    /// Blocks the thread; it is called when the agent has nothing else to do.
    pub(super) fn stop_all(&mut self) -> Vec<String> {
        self.suspend_watch();
        self.running
            .retain(|_, running| running.state == ProcessState::Runs);
        for running in self.running.values() {
            // The process may just have exited. Its group can outlive it.
            let _gone = killpg(running.pid, Signal::SIGKILL);
        }
        let deadline = Instant::now() + KILL_TIMEOUT;
        while !self.running.is_empty() && Instant::now() < deadline {
            self.reap(|_| false);
            std::thread::sleep(Duration::from_millis(1));
        }
        let stuck = |running: &RunningProcess| {
            let (name, pid) = (&running.spawn.name, running.pid);
            format!("process `{name}` ({pid}) could not be killed")
        };
        self.running.values().map(stuck).collect()
    }
}

/// Reaps a child and returns its exit cause, or `None` if it is still running.
fn reap_one(pid: Pid) -> Option<ExitCause> {
    match waitpid(pid, Some(WaitPidFlag::WNOHANG)) {
        Ok(WaitStatus::Exited(_, code)) => Some(ExitCause::Code(code)),
        Ok(WaitStatus::Signaled(_, signal, _)) => Some(ExitCause::Signal(signal as i32)),
        // Another thread reaped it, so its status is lost.
        Err(Errno::ECHILD) => Some(ExitCause::Signal(Signal::SIGKILL as i32)),
        _ => None,
    }
}

/// Called by process 1 of a PID namespace: kills every process in it and waits until they have exited.
pub(super) fn kill_namespace() -> Result<(), String> {
    let deadline = Instant::now() + KILL_TIMEOUT;
    loop {
        match kill(Pid::from_raw(-1), Signal::SIGKILL) {
            Ok(()) | Err(Errno::ESRCH) => {}
            Err(error) => return Err(format!("cannot kill what is left on the node: {error}")),
        }
        loop {
            match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
                Ok(WaitStatus::StillAlive) => break,
                Err(Errno::ECHILD) => return Ok(()),
                Ok(_) => {}
                Err(error) => {
                    return Err(format!(
                        "cannot wait for what is left on the node: {}",
                        io::Error::from(error)
                    ));
                }
            }
        }
        if Instant::now() > deadline {
            return Err("some processes of the node could not be killed".to_owned());
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}
