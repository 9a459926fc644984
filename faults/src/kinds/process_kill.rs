use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::thread::{self, JoinHandle};
use std::time::Instant;

use nix::sys::signal::Signal;
use node::identity::ProcessId;
use vocab::units::Span;

use super::prelude::*;
use crate::restarter::Restarter;
use crate::servers::Servers;

/// Parameters of `process.kill`; all may be left out.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProcessKill {
    /// The signal that terminates the server.
    #[serde(default)]
    pub signal: KillSignal,
    /// The time until the server is restarted with its existing data. By default it is restarted when the fault is cleared.
    #[serde(default)]
    pub restart: Option<Span>,
}

/// The signal that terminates the server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum KillSignal {
    /// `SIGKILL`: the server dies at once, but everything that it has written is kept.
    #[default]
    Kill,
    /// `SIGTERM`: the server may shut down cleanly.
    Term,
    /// `SIGABRT`: the server crashes.
    Abort,
}

impl KillSignal {
    fn signal(self) -> Signal {
        match self {
            KillSignal::Kill => Signal::SIGKILL,
            KillSignal::Term => Signal::SIGTERM,
            KillSignal::Abort => Signal::SIGABRT,
        }
    }
}

/// The number of servers that the fault killed, whether or not they have been restarted.
const KILLED_SERVERS: Probe = Probe::new("killed_servers", "");

impl FaultKind for ProcessKill {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "kills the server, and later restarts it with its existing data",
            examples: &["process.kill"],
            backends: &[Backend::SIGNALS],
            // Killing a server has no severity.
            tolerance: None,
            cases: &[],
            presets: "",
        }
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if self.restart == Some(Span::ZERO) {
            problems.add_with_help(
                at.key("restart"),
                "the restart needs a delay, expected above 0s",
                "leave it out to start the server again when the fault is cleared",
            );
        }
    }

    fn injector(&self, _: Backend, context: &FaultContext) -> InjectorResult {
        Ok(Box::new(Kill::new(self, context)?))
    }

    fn ends_servers(&self) -> bool {
        true
    }

    fn in_words(&self, place: &Place) -> String {
        let ended = match self.signal {
            KillSignal::Kill => "killed",
            KillSignal::Term => "shut down",
            KillSignal::Abort => "crashed",
        };
        match self.restart {
            Some(after) => format!("{place} {ended} and restarted after {}", spaced(after)),
            None => format!("{place} {ended}"),
        }
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        match readings.now(KILLED_SERVERS) {
            Some(0.0) => Effect::none("no server was killed"),
            _ => readings.confirmed_by(&[KILLED_SERVERS]),
        }
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        let alive = readings.now(SERVER_PROCESSES)?;
        let were = readings.before(SERVER_PROCESSES)?;
        (alive < were).then(|| format!("{alive} of {were} servers are running again"))
    }
}

impl fmt::Display for ProcessKill {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.signal.signal())?;
        let mut restart = self.restart.iter();
        restart.try_for_each(|after| write!(f, ", restart after {after}"))
    }
}

/// How long a server may take to exit after the signal.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);

/// After this time, SIGKILL counts as in effect. A process that still waits for a disk will run none of its code again.
const SIGKILL_TIMEOUT: Duration = Duration::from_millis(300);

/// Kills the servers, and has the program that started them restart them.
struct Kill {
    spec: ProcessKill,
    servers: Servers,
    restarter: Restarter,
    killed: Vec<ProcessId>,
    /// The killed servers and their descendants.
    signalled: Vec<ProcessId>,
    restarts: Option<ScheduledRestarts>,
    count: usize,
}

fn failed(reason: impl Into<String>) -> FaultError {
    FaultError::unavailable(ProcessKill::NAME, reason)
}

/// Pending restarts, which happen after a delay, or immediately when the fault is cleared.
struct ScheduledRestarts {
    now: Sender<()>,
    thread: JoinHandle<Result<(), String>>,
}

impl Kill {
    fn new(spec: &ProcessKill, context: &FaultContext) -> Result<Self, FaultError> {
        let restarter = context
            .restarter
            .clone()
            .ok_or_else(|| failed("depbench did not start this server, so it cannot restart it"))?;
        Ok(Kill {
            spec: spec.clone(),
            servers: Servers::of(context),
            restarter,
            killed: Vec::new(),
            signalled: Vec::new(),
            restarts: None,
            count: 0,
        })
    }

    fn end(&mut self, servers: &[ProcessId]) -> Result<(), FaultError> {
        for server in servers {
            self.restarter.get().expect_end(*server).map_err(failed)?;
            self.killed.push(*server);
        }
        let signal = self.spec.signal.signal();
        let (asked, began) = (&mut self.signalled, Instant::now());
        loop {
            // Check for survivors before listing the processes. If there are none, nothing can fork, so the list is
            // complete.
            let left = asked.iter().find(|process| !process.has_ended()).copied();
            let mut all = [servers, &self.servers.all()].concat();
            all.retain(|process| !asked.contains(process));
            let is_doomed = signal == Signal::SIGKILL && began.elapsed() > SIGKILL_TIMEOUT;
            if (left.is_none() || is_doomed) && all.is_empty() {
                return Ok(());
            }
            // Signal the descendants too, including any that were forked since the last pass.
            for process in all {
                process
                    .signal(signal)
                    .map_err(FaultError::system(format!("end {process}")))?;
                asked.push(process);
            }
            if let Some(left) = left
                && began.elapsed() > EXIT_TIMEOUT
            {
                let seconds = EXIT_TIMEOUT.as_secs();
                return Err(failed(format!(
                    "{left} did not exit within {seconds} s of {signal}"
                )));
            }
            thread::sleep(Duration::from_millis(1));
        }
    }

    fn restart_later(&mut self) {
        let (now, asked) = mpsc::channel();
        let (restarter, killed) = (self.restarter.clone(), std::mem::take(&mut self.killed));
        let (after, signalled) = (self.spec.restart, std::mem::take(&mut self.signalled));
        let thread = thread::spawn(move || {
            let _due_or_asked = match after {
                Some(after) => asked.recv_timeout(after.duration()),
                None => asked.recv().map_err(|_| RecvTimeoutError::Disconnected),
            };
            await_exits(&signalled)?;
            let mut killed = killed.into_iter();
            killed.try_for_each(|server| restarter.get().restart(server).map(drop))
        });
        self.restarts = Some(ScheduledRestarts { now, thread });
    }
}

/// A server cannot be restarted while its old processes hold its files and ports.
fn await_exits(processes: &[ProcessId]) -> Result<(), String> {
    let began = Instant::now();
    while let Some(left) = processes.iter().find(|process| !process.has_ended_wholly()) {
        if began.elapsed() > EXIT_TIMEOUT {
            return Err(format!(
                "{left} has still not exited; it may be waiting for a disk"
            ));
        }
        thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

impl Injector for Kill {
    fn inject(&mut self) -> Result<String, FaultError> {
        let servers = self.servers.known();
        self.end(&servers)?;
        self.count = servers.len();
        self.restart_later();
        let ended = format!(
            "{} servers ended by {}",
            servers.len(),
            self.spec.signal.signal()
        );
        Ok(match self.spec.restart {
            Some(after) => format!("{ended}, started again after {after}"),
            None => ended,
        })
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        Ok(vec![KILLED_SERVERS.reading(self.count as f64)])
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        // These servers are left over from an injection that failed halfway.
        if !self.killed.is_empty() {
            self.restart_later();
        }
        let Some(ScheduledRestarts { now, thread }) = self.restarts.take() else {
            return Ok(());
        };
        // The thread may have finished already.
        let _done = now.send(());
        let restarted = thread
            .join()
            .map_err(|_| failed("the thread that restarts the server failed"))?;
        restarted
            .map_err(|reason| failed(format!("the server could not be restarted: {reason}")))?;
        self.count = 0;
        Ok(())
    }
}
