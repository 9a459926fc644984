//! How the agent answers each request.

use std::time::Duration;

use futures_util::FutureExt;
use targets::StatusError;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{MissedTickBehavior, interval, timeout};

use super::clock;
use super::disk::OwnDisk;
use super::faults::on_a_thread;
use super::files;
use super::firewall;
use super::interfaces;
use super::logs::read_log;
use super::outbox::{ControllerLost, Outbox};
use super::process::{Account, SpawnedProcess};
use super::resources::{NodeResources, PendingResources};
use super::serve::Agent;
use super::shutdown::ShutdownReason;
use super::stdio::Channel;
use super::uploads::Uploads;
use super::wire::{AgentRequest, AgentResponse, LogPiece, MAX_PAYLOAD, ProcessNumber, RequestId};

/// More frequent samples would mostly measure the sampling itself.
const MIN_SAMPLE_INTERVAL: Duration = Duration::from_millis(10);

impl Agent {
    /// Carries out a request and answers it. Slow ones are answered later. An error ends the agent.
    pub(super) async fn answer(
        &mut self,
        id: RequestId,
        request: AgentRequest,
        payload: Vec<u8>,
    ) -> Result<(), ShutdownReason> {
        let answer = match request {
            AgentRequest::Goodbye => return Err(ShutdownReason::Goodbye(id)),
            AgentRequest::Spawn(spawn) => {
                let started = prepared(&self.resources).and_then(|resources| {
                    let context = &resources.spawn_context;
                    self.processes.start(spawn, payload, context)
                });
                match started {
                    Ok((process, spawned)) => {
                        // The response goes first: the controller assigns output by the process id in it.
                        let pid = spawned.pid;
                        let response = AgentResponse::Spawned { process, pid };
                        self.outbox.respond(id, Ok(response)).await?;
                        connect_stdio(process, spawned, &self.outbox);
                        None
                    }
                    Err(reason) => Some(Err(reason)),
                }
            }
            AgentRequest::GetFile { path, offset } => match files::get(&path, offset) {
                Ok(chunk) => {
                    let response = Ok(AgentResponse::Chunk);
                    self.outbox.respond_with(id, response, chunk).await?;
                    None
                }
                Err(reason) => Some(Err(reason)),
            },
            AgentRequest::GetLog { path, offset } => match read_log(&path, offset) {
                Ok(LogPiece { left_out, bytes }) => {
                    let response = Ok(AgentResponse::LogChunk { left_out });
                    self.outbox.respond_with(id, response, bytes).await?;
                    None
                }
                Err(error) => Some(Err(format!("cannot read {}: {error}", path.display()))),
            },
            request => self.carry_out(id, request, &payload).transpose(),
        };
        if let Some(answer) = answer {
            self.outbox.respond(id, answer).await?;
        }
        // A signal may have ended a process, or a new one may have exited. This reports it without waiting for SIGCHLD.
        self.report_exits().await
    }

    /// Returns `None` if the request is answered later.
    fn carry_out(
        &mut self,
        id: RequestId,
        request: AgentRequest,
        payload: &[u8],
    ) -> Result<Option<AgentResponse>, String> {
        let done = |()| Some(AgentResponse::Done);
        Ok(match request {
            AgentRequest::Facts => Some(AgentResponse::Facts(Box::new(self.facts()?.clone()))),
            AgentRequest::Clock => Some(AgentResponse::Clock(clock::now())),
            AgentRequest::ListDir { path } => Some(AgentResponse::Entries(files::list(&path)?)),
            AgentRequest::PutFile { path, offset, mode } => {
                files::put(&path, offset, mode, payload).map(done)?
            }
            AgentRequest::Install { path, entry } => {
                let uploads = Uploads {
                    node_dir: self.setup.options.dir.clone(),
                };
                let install = move || uploads.install(&path, entry).map(AgentResponse::Installed);
                self.respond_later(id, on_a_thread(install));
                None
            }
            AgentRequest::Signal { process, signal } => {
                self.processes.signal(process, signal).map(done)?
            }
            AgentRequest::Wipe => {
                let context = &prepared(&self.resources)?.spawn_context;
                files::wipe(&context.tmp)?;
                files::wipe(&context.data).map(done)?
            }
            AgentRequest::HandOver { user } => {
                let context = &prepared(&self.resources)?.spawn_context;
                let account = Account::named(&user)?;
                account.take_over(&context.tmp)?;
                account.take_over(&context.data).map(done)?
            }
            AgentRequest::Sample {
                every,
                canary,
                observe,
            } => {
                if let Some(resources) = &mut self.resources {
                    resources.run_canary(canary)?;
                    resources.observe(
                        observe,
                        self.processes.roots(super::wire::ProcessGroup::Server),
                    )?;
                }
                let mut sampling = interval(every.duration().max(MIN_SAMPLE_INTERVAL));
                sampling.set_missed_tick_behavior(MissedTickBehavior::Skip);
                self.sampling = Some(sampling);
                Some(AgentResponse::Done)
            }
            AgentRequest::Prepare(_) | AgentRequest::Adopt { .. }
                if self.resources.is_some() || self.pending.is_some() =>
            {
                return Err("this node is prepared already".to_owned());
            }
            AgentRequest::Prepare(prepare) => {
                interfaces::check(&self.setup.options.isolation)?;
                self.pending = Some(PendingResources::begin(id, prepare, &self.setup)?);
                None
            }
            AgentRequest::Adopt { pid } => {
                self.pending = Some(PendingResources::adopt(id, pid, &self.setup)?);
                None
            }
            AgentRequest::Poll {
                target,
                member,
                within,
            } => {
                let within = within.duration();
                self.respond_later(id, async move {
                    let status = timeout(within, target.target().status(member)).await;
                    let status = status.unwrap_or(Err(StatusError::TimedOut(within)));
                    Ok(AgentResponse::Polled(status))
                });
                None
            }
            AgentRequest::Membership {
                driver,
                member,
                within,
            } => {
                self.respond_later(id, async move {
                    let told =
                        timeout(within.duration(), targets::membership(driver, member)).await;
                    Ok(AgentResponse::Membership(
                        told.ok().and_then(Result::ok).flatten(),
                    ))
                });
                None
            }
            AgentRequest::Listeners { process } => {
                Some(AgentResponse::Listeners(self.processes.listeners(process)))
            }
            AgentRequest::PublicListeners { process } => Some(AgentResponse::Listeners(
                self.processes.public_listeners(process),
            )),
            AgentRequest::Sources { destinations } => {
                Some(AgentResponse::Sources(firewall::sources(&destinations)))
            }
            AgentRequest::AdmitOnly { nodes } => self.admit_only(id, nodes).map(|()| None)?,
            AgentRequest::WatchChildren { process, address } => {
                let resources = prepared(&self.resources)?;
                let (dir, oom_kills) = (&resources.spawn_context.logs, resources.oom_kills());
                self.processes
                    .watch_children(process, address, dir, oom_kills);
                self.poll_children();
                Some(AgentResponse::Done)
            }
            AgentRequest::CheckChildren { process } => {
                self.poll_children();
                Some(AgentResponse::Children(
                    self.processes.child_report(process),
                ))
            }
            AgentRequest::SignalLeftovers { signal } => Some(AgentResponse::Leftovers(
                self.processes.signal_leftovers(signal)?,
            )),
            AgentRequest::GetPage { page, within } => {
                let within = within.duration();
                self.respond_later(id, async move {
                    let page = timeout(within, page.get()).await;
                    let page = page.unwrap_or(Err(StatusError::TimedOut(within)));
                    Ok(AgentResponse::Page(page))
                });
                None
            }
            AgentRequest::Waits { address, within } => {
                let within = within.duration();
                self.respond_later(id, async move {
                    let waits = timeout(within, targets::waits(address)).await;
                    let waits = waits.unwrap_or(Err(StatusError::TimedOut(within)));
                    Ok(AgentResponse::Waits(waits))
                });
                None
            }
            AgentRequest::Connect { address } => {
                self.respond_later(id, interfaces::connect(address));
                None
            }
            AgentRequest::PrepareFault { order } => self.prepare_fault(id, order).map(|()| None)?,
            AgentRequest::Inject { order, lease } => {
                self.inject(id, order, lease)?;
                None
            }
            AgentRequest::Probe { order, moment } => {
                self.probe(id, order, moment)?;
                None
            }
            AgentRequest::ProbePassively { order } => {
                self.probe_passively(id, &order);
                None
            }
            AgentRequest::Clear { order } => {
                self.clear(id, &order);
                None
            }
            // Handled by the caller.
            AgentRequest::GetFile { .. }
            | AgentRequest::GetLog { .. }
            | AgentRequest::Spawn(_)
            | AgentRequest::Goodbye => None,
        })
    }

    /// Answers a request when `work` is done. The agent goes on meanwhile.
    pub(super) fn respond_later(
        &self,
        id: RequestId,
        work: impl Future<Output = Result<AgentResponse, String>> + 'static,
    ) {
        let outbox = self.outbox.clone();
        let task = async move {
            let answer = work.await;
            // The controller may be gone.
            let _gone = outbox.respond(id, answer).await;
        };
        // Boxed, so that the runtime's code for a task is compiled once.
        tokio::task::spawn_local(task.boxed_local());
    }

    /// Answers [`AgentRequest::Prepare`] once the disk is ready.
    pub(super) async fn finish_preparing(
        &mut self,
        disk: Option<OwnDisk>,
    ) -> Result<(), ShutdownReason> {
        let Some(pending) = self.pending.take() else {
            return Ok(());
        };
        let id = pending.request;
        let done = pending.done(disk, &self.setup);
        let answer = done.map(|(resources, prepared)| {
            self.resources = Some(resources);
            // The cgroups of the node are among the facts.
            self.facts = None;
            AgentResponse::Prepared(prepared)
        });
        Ok(self.outbox.respond(id, answer).await?)
    }
}

/// The node's resources, once they are prepared.
fn prepared(resources: &Option<NodeResources>) -> Result<&NodeResources, String> {
    let resources = resources.as_ref();
    resources.ok_or_else(|| "this node is not prepared yet".to_owned())
}

/// Writes a process's input and forwards its output, each in its own task.
fn connect_stdio(process: ProcessNumber, spawned: SpawnedProcess, outbox: &Outbox) {
    if let Some((stdin, input)) = spawned.stdin
        && let Ok(mut stdin) = Channel::new(stdin)
    {
        tokio::task::spawn_local(async move {
            // A process may exit without reading all of its input.
            let _unread = stdin.write_all(&input).await;
        });
    }
    let Some(stdout) = spawned.stdout.and_then(|stdout| Channel::new(stdout).ok()) else {
        return;
    };
    let outbox = outbox.clone();
    tokio::task::spawn_local(async move {
        let mut stdout = stdout;
        let mut piece = vec![0; MAX_PAYLOAD];
        loop {
            // A read error also ends the output.
            let length = stdout.read(&mut piece).await.unwrap_or(0);
            let told = outbox.output(process, piece[..length].to_vec()).await;
            if length == 0 || told == Err(ControllerLost) {
                return;
            }
        }
    });
}
