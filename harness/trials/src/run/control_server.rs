//! Serves other processes of this machine: carries out their requests on the nodes, as long as they stay connected.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::net::UnixListener as StdListener;

use clusters::agent::wire::{ProcessGroup, Spawn, StdoutTarget};
use clusters::control::{ControlRequest, ControlResponse, FaultRequest, address};
use clusters::inject::run_fault;
use clusters::{InjectionSites, Node, NodeError};
use nix::sys::signal::Signal;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::mpsc::{self, UnboundedSender};
use tokio::task::JoinHandle;
use vocab::ids::{FaultName, NodeName, RunName};
use vocab::time::Wall;

/// Serves requests until it is dropped.
pub(super) struct ControlServer(JoinHandle<()>);

impl ControlServer {
    /// Listens on behalf of a run. Must be called within a `LocalSet`.
    ///
    /// # Errors
    /// Fails if another process listens for a run of this name.
    pub(super) fn listen(run: &RunName, sites: InjectionSites) -> io::Result<ControlServer> {
        let listener = StdListener::bind_addr(&address(run)?)?;
        listener.set_nonblocking(true)?;
        let listener = UnixListener::from_std(listener)?;
        let mut served = 0_u64;
        Ok(ControlServer(tokio::task::spawn_local(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let own = nix::unistd::geteuid().as_raw();
                let peer = stream.peer_cred().map(|peer| peer.uid());
                // The socket has no permissions of its own.
                if !peer.is_ok_and(|peer| peer == own || peer == 0) {
                    continue;
                }
                served += 1;
                let session = ClientSession::with(stream, sites.clone(), served);
                tokio::task::spawn_local(session.hold());
            }
        })))
    }

    /// Stops listening and releases the socket's name.
    pub(super) async fn end(mut self) {
        self.0.abort();
        let _aborted = (&mut self.0).await;
    }
}

impl Drop for ControlServer {
    fn drop(&mut self) {
        self.0.abort();
    }
}

/// A response, or the response that reports a failure.
type ControlResult = Result<ControlResponse, ControlResponse>;

/// The connection to one client.
struct ClientSession {
    sites: InjectionSites,
    number: u64,
    asks: Lines<BufReader<OwnedReadHalf>>,
    answers: OwnedWriteHalf,
}

impl ClientSession {
    fn with(stream: UnixStream, sites: InjectionSites, number: u64) -> ClientSession {
        let (asks, answers) = stream.into_split();
        ClientSession {
            sites,
            number,
            asks: BufReader::new(asks).lines(),
            answers,
        }
    }

    /// Answers requests until the client disconnects, which also ends what it has requested.
    async fn hold(mut self) {
        while let Ok(Some(line)) = self.asks.next_line().await {
            let answer = match serde_json::from_slice(line.as_bytes()) {
                Ok(ControlRequest::Fault(request)) => return self.fault(request).await,
                Ok(ControlRequest::Exec { node, argv }) => self.exec(&node, argv).await,
                Ok(ControlRequest::Nodes) => {
                    let up = self.sites.nodes().filter(|node| node.lost().is_none());
                    Ok(ControlResponse::Nodes(
                        up.map(|node| node.name().clone()).collect(),
                    ))
                }
                Ok(ControlRequest::Logs { node }) => self.logs(&node).await,
                Ok(ControlRequest::Read { node, log, offset }) => {
                    self.read(&node, &log, offset).await
                }
                Err(error) => Err(ControlResponse::Failed(error.to_string())),
            };
            let answer = answer.unwrap_or_else(|failure| failure);
            if self.say(&answer).await.is_err() {
                return;
            }
        }
    }

    async fn say(&mut self, answer: &ControlResponse) -> io::Result<()> {
        self.answers.write_all(answer.line().as_bytes()).await
    }

    fn node(&self, name: &NodeName) -> Result<&Node, ControlResponse> {
        self.sites.node(name).map_err(ControlResponse::Failed)
    }

    async fn logs(&self, node: &NodeName) -> ControlResult {
        let node = self.node(node)?;
        let entries = node.list_dir(&node.logs()).await.map_err(failure)?;
        let names = entries.into_iter().map(|entry| entry.name);
        Ok(ControlResponse::Logs(names.collect()))
    }

    async fn read(&self, node: &NodeName, log: &str, offset: u64) -> ControlResult {
        if log.contains('/') || log.starts_with('.') {
            let reason = format!("`{}` is not a log", log.escape_debug());
            return Err(ControlResponse::Failed(reason));
        }
        let node = self.node(node)?;
        let piece = node.log_piece(log, offset).await;
        piece.map(ControlResponse::Piece).map_err(failure)
    }

    /// Runs a program until it ends or the client disconnects.
    async fn exec(&mut self, node: &NodeName, argv: Vec<String>) -> ControlResult {
        let node = self.node(node)?;
        let address = node.address().to_string();
        // The name stays unique even after a node is recreated.
        let name = format!("exec-{}-{}", Wall::now().label(), self.number);
        let spawn = Spawn {
            env: BTreeMap::from([("DEPBENCH_ADDRESS".to_owned(), address)]),
            output: StdoutTarget::WholeLog,
            ..Spawn::new(name, argv, ProcessGroup::Outside)
        };
        let process = match node.spawn(spawn).await {
            Err(error @ NodeError::Refused { .. }) => {
                return Ok(ControlResponse::NotStarted(error.to_string()));
            }
            process => process.map_err(failure)?,
        };
        let started = ControlResponse::Started(process.name().to_owned());
        if self.say(&started).await.is_ok() {
            tokio::select! {
                exit = process.wait() => {
                    let cause = exit.map_err(failure)?.cause;
                    return Ok(ControlResponse::Ended(cause.shell_code()));
                }
                _ended = self.asks.next_line() => {}
            }
        }
        // The client is gone. The program may just have ended by itself.
        let _ended_before = process.signal(Signal::SIGKILL).await;
        Err(ControlResponse::Failed(
            "the requesting command is no longer waiting".to_owned(),
        ))
    }

    async fn fault(mut self, order: FaultRequest) {
        let (tell, mut told) = mpsc::unbounded_channel::<ControlResponse>();
        let writer = tokio::task::spawn_local(async move {
            while let Some(answer) = told.recv().await {
                if self
                    .answers
                    .write_all(answer.line().as_bytes())
                    .await
                    .is_err()
                {
                    return;
                }
            }
        });
        let gone = async {
            // The end of the connection ends the fault.
            let _end = self.asks.next_line().await;
        };
        let done = carry_out(&self.sites, self.number, order, gone, tell.clone()).await;
        if let Err(reason) = done {
            let _gone = tell.send(ControlResponse::Failed(reason));
        }
        drop(tell);
        let _written = writer.await;
    }
}

/// The response when a node could not carry out a request.
fn failure(error: NodeError) -> ControlResponse {
    match error {
        NodeError::Lost { .. } => ControlResponse::Down(error.to_string()),
        error => ControlResponse::Failed(error.to_string()),
    }
}

async fn carry_out(
    sites: &InjectionSites,
    number: u64,
    order: FaultRequest,
    gone: impl Future<Output = ()>,
    tell: UnboundedSender<ControlResponse>,
) -> Result<(), String> {
    let servers: Vec<_> = sites
        .servers()
        .map(|node| (node.name().clone(), None))
        .collect();
    let victim = order
        .place
        .pick(&servers)
        .map_err(|error| error.to_string())?;
    let victim = victim.first().ok_or("there is no such node")?;
    // The name differs from the names of the experiment's faults and of other requests.
    let fault: FaultName = format!("inject-{number}").parse().expect("a name");
    let (site, at_site) = sites
        .order(&fault, &order.kind, &order.place, victim)
        .await?;
    let heard = |told| {
        // The client may be gone.
        let _gone = tell.send(ControlResponse::Fault(told));
    };
    run_fault(&site, at_site, order.length, gone, heard)
        .await
        .map_err(|error| error.to_string())
}
