//! The agent's main loop.

use nix::libc;
use std::process::ExitCode;
use std::time::Duration;

use node::facts::Facts;
use tokio::runtime::Builder;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::mpsc;
use tokio::task::LocalSet;
use tokio::time::{Interval, MissedTickBehavior, interval};

use super::disk::OwnDisk;
use super::faults::Faults;
use super::lease::Lease;
use super::log;
use super::outbox::Outbox;
use super::process::{Ended, Orphans, POLL_INTERVAL, Processes};
use super::resources::{NodeResources, PendingResources};
use super::restart::Restarts;
use super::setup::AgentSetup;
use super::shutdown::{self, ShutdownReason};
use super::stdio::{Channel, ControllerPipes};
use super::usage;
use super::wire::{
    ExitCause, FromAgent, Greeting, Hello, NodeEvent, ProcessGroup, ToAgent, WireError, read_frame,
};
use crate::runtime::StopSignals;

/// The number of requests that are buffered while one is handled. Beyond that the pipe fills up and the controller
/// waits.
const MAX_QUEUED_FRAMES: usize = 32;

/// How often the agent checks its guardian and reaps orphans.
const HOUSEKEEPING_INTERVAL: Duration = Duration::from_secs(1);

/// How long the last frames may take to be written.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);

/// An agent that serves its controller.
pub(super) struct Agent {
    pub(super) setup: AgentSetup,
    pub(super) outbox: Outbox,
    pub(super) lease: Lease,
    pub(super) pending: Option<PendingResources>,
    pub(super) resources: Option<NodeResources>,
    pub(super) processes: Processes,
    pub(super) faults: Faults,
    pub(super) restarts: Restarts,
    pub(super) firewall: Option<faults::Firewall>,
    /// The facts about the node, once gathered.
    pub(super) facts: Option<Facts>,
    /// The timer for usage samples.
    pub(super) sampling: Option<Interval>,
}

/// A frame from the controller, the end of the stream, or a read error.
type IncomingFrame = Result<Option<(ToAgent, Vec<u8>)>, WireError>;

/// Serves requests until the agent shuts down; returns the exit code.
pub(super) fn run(setup: AgentSetup, pipes: ControllerPipes) -> ExitCode {
    let runtime = match Builder::new_current_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            log(&format!("cannot start: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let code = LocalSet::new()
        .block_on(&runtime, start(setup, pipes))
        .unwrap_or_else(|error| {
            log(&format!("cannot start: {error}"));
            ExitCode::FAILURE
        });
    // A disk that is still being written must not keep the agent from ending.
    runtime.shutdown_background();
    code
}

async fn start(setup: AgentSetup, pipes: ControllerPipes) -> std::io::Result<ExitCode> {
    // From here on these signals no longer kill the agent: it first undoes its changes.
    let children = signal(SignalKind::child())?;
    let stop = StopSignals::catch()?;
    let mut output = Channel::new(pipes.output)?;
    let hello = Hello::new(super::own_program_hash(), Greeting::Ready);
    // If the controller is gone, the input is closed as well and the loop ends at once.
    let _unheard = tokio::io::AsyncWriteExt::write_all(&mut output, &hello.line()).await;
    let (frames, incoming) = mpsc::channel(MAX_QUEUED_FRAMES);
    tokio::task::spawn_local(read(Channel::new(pipes.input)?, frames));
    let length = setup.options.lease.duration();
    let mut agent = Agent {
        setup,
        outbox: Outbox::new(output, length),
        lease: Lease::new(length),
        pending: None,
        resources: None,
        processes: Processes::default(),
        faults: Faults::default(),
        restarts: Restarts::default(),
        firewall: None,
        facts: None,
        sampling: None,
    };
    let reason = agent.serve(incoming, children, stop).await;
    Ok(agent.leave(reason).await)
}

async fn read(mut input: Channel, frames: mpsc::Sender<IncomingFrame>) {
    loop {
        let frame = read_frame(&mut input).await;
        let last = !matches!(frame, Ok(Some(_)));
        if frames.send(frame).await.is_err() || last {
            return;
        }
    }
}

impl Agent {
    async fn serve(
        &mut self,
        mut incoming: mpsc::Receiver<IncomingFrame>,
        mut children: Signal,
        mut stop: StopSignals,
    ) -> ShutdownReason {
        let mut round = interval(HOUSEKEEPING_INTERVAL);
        round.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut child_poll = interval(POLL_INTERVAL);
        child_poll.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let mut orphans = Orphans::default();
        loop {
            let step = tokio::select! {
                // Frames come first: an unread one also renews the lease.
                biased;
                frame = incoming.recv() => {
                    let handled = self.handle(frame).await;
                    self.lease.renew();
                    handled
                }
                disk = built(&mut self.pending) => self.finish_preparing(disk).await,
                _ = children.recv() => self.report_exits().await,
                request = self.restarts.next() => { self.restart_server(&request); Ok(()) }
                () = self.faults.next_expiry() => { self.clear_expired(); Ok(()) }
                _ = round.tick() => {
                    orphans.reap(&self.processes);
                    if !self.setup.guardian.is_alive() {
                        return ShutdownReason::GuardianDead;
                    }
                    Ok(())
                }
                () = tick(&mut self.sampling) => { self.sample(); Ok(()) }
                () = self.lease.over() => return ShutdownReason::LeaseOver(self.lease.length()),
                name = stop.signal() => return ShutdownReason::Signal(name),
                _ = child_poll.tick(), if self.processes.is_watching() => { self.poll_children(); Ok(()) }
            };
            if let Err(reason) = step {
                return reason;
            }
        }
    }

    async fn handle(&mut self, frame: Option<IncomingFrame>) -> Result<(), ShutdownReason> {
        match frame {
            Some(Ok(Some((ToAgent::Heartbeat, _)))) => {
                self.outbox.offer(FromAgent::Heartbeat);
                Ok(())
            }
            Some(Ok(Some((ToAgent::Request { id, request }, payload)))) => {
                self.answer(id, *request, payload).await
            }
            Some(Ok(None)) | None => Err(ShutdownReason::ControllerGone),
            Some(Err(error)) => Err(ShutdownReason::Garbled(error.to_string())),
        }
    }

    /// Reports the processes that have exited.
    pub(super) async fn report_exits(&mut self) -> Result<(), ShutdownReason> {
        let ended = self.processes.reap(|pid| self.restarts.expects_exit(pid));
        for Ended {
            process,
            group,
            mut exit,
        } in ended
        {
            if group == ProcessGroup::Server {
                self.poll_children();
                self.faults.release();
            }
            let starved = group == ProcessGroup::Server
                && self
                    .resources
                    .as_mut()
                    .is_some_and(NodeResources::server_was_oom_killed);
            if starved && exit.cause == ExitCause::Signal(libc::SIGKILL) {
                exit.cause = ExitCause::OutOfMemory;
            }
            self.outbox
                .send_event(NodeEvent::Exited { process, exit })
                .await?;
        }
        Ok(())
    }

    /// Notes which of the member's processes have started and ended.
    pub(super) fn poll_children(&mut self) {
        self.restarts.set_daemons(&self.processes.daemons());
        let oom_kills = || self.resources.as_ref().map_or(0, NodeResources::oom_kills);
        self.processes
            .poll_children(&|pid| self.restarts.expects_exit(pid), &oom_kills);
    }

    fn sample(&self) {
        let (node, resources) = (&self.setup.options.purpose.node, self.resources.as_ref());
        for sample in usage::sample(node, resources, &self.processes) {
            self.outbox
                .offer(FromAgent::Event(NodeEvent::Sample(sample.into())));
        }
    }

    async fn leave(mut self, reason: ShutdownReason) -> ExitCode {
        // It must add no rule while the journal is being undone.
        self.firewall = None;
        if let Some(told) = reason.message() {
            self.outbox
                .offer(FromAgent::Event(NodeEvent::AgentLost { reason: told }));
        }
        let outbox = self.outbox.clone();
        let goodbye = match reason {
            ShutdownReason::Goodbye(id) => Some(id),
            _ => None,
        };
        let (problems, guardian) = shutdown::undo(self);
        for problem in &problems {
            log(problem);
        }
        if let Some(id) = goodbye {
            let response = super::wire::AgentResponse::Goodbye(problems.clone());
            let _gone = outbox.respond(id, Ok(response)).await;
        }
        outbox.drain(DRAIN_TIMEOUT).await;
        guardian.goodbye();
        if problems.is_empty() {
            ExitCode::SUCCESS
        } else {
            ExitCode::FAILURE
        }
    }
}

/// Resolves when the node's disk is ready or could not be made; never if none is being made.
async fn built(pending: &mut Option<PendingResources>) -> Option<OwnDisk> {
    match pending {
        Some(pending) => pending.finish().await,
        None => std::future::pending().await,
    }
}

/// Resolves at the next tick, or never if sampling is off.
async fn tick(sampling: &mut Option<Interval>) {
    match sampling {
        Some(interval) => drop(interval.tick().await),
        None => std::future::pending().await,
    }
}
