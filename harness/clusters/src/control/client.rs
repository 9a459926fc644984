//! The client of a run's controller, for nodes, logs and programs.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Write};
use std::os::unix::net::UnixStream as StdStream;
use std::time::Duration;

use nix::unistd::geteuid;
use node::journal::NodeRef;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::UnixStream;
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::time::{sleep, timeout};
use vocab::ids::{NodeName, RunName};

use super::{ControlError, ControlRequest, ControlResponse, PREFIX, address};
use crate::agent::wire::LogPiece;

/// How long a controller may take to list its nodes.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);

/// How often the output of a program is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// A connection to the controller of a run.
pub struct ControlClient {
    run: RunName,
    answers: Lines<BufReader<OwnedReadHalf>>,
    asks: OwnedWriteHalf,
}

impl ControlClient {
    /// Connects to the controller of a run.
    ///
    /// # Errors
    /// Fails if no process listens for this run, or if the listener belongs to an untrusted account.
    pub fn of(run: &RunName) -> Result<ControlClient, ControlError> {
        let connect = || -> io::Result<UnixStream> {
            let stream = StdStream::connect_addr(&address(run)?)?;
            stream.set_nonblocking(true)?;
            let stream = UnixStream::from_std(stream)?;
            // Any account may listen at any name.
            let (own, listener) = (geteuid().as_raw(), stream.peer_cred()?.uid());
            if own != 0 && listener != own && listener != 0 {
                return Err(io::Error::other("its socket belongs to another account"));
            }
            Ok(stream)
        };
        let stream = connect().map_err(|source| ControlError {
            run: run.clone(),
            source,
        })?;
        let (answers, asks) = stream.into_split();
        Ok(ControlClient {
            run: run.clone(),
            answers: BufReader::new(answers).lines(),
            asks,
        })
    }

    /// Lists the nodes of the run's cluster.
    ///
    /// # Errors
    /// Fails if the controller is gone, like every other request.
    pub async fn nodes(&mut self) -> Result<Vec<NodeName>, ControlError> {
        match self.ask(&ControlRequest::Nodes).await? {
            ControlResponse::Nodes(nodes) => Ok(nodes),
            other => Err(self.unexpected(&other)),
        }
    }

    /// Lists the logs of a node.
    ///
    /// # Errors
    /// The node is lost.
    pub async fn logs(&mut self, node: &NodeName) -> Result<Vec<String>, ControlError> {
        let node = node.clone();
        match self.ask(&ControlRequest::Logs { node }).await? {
            ControlResponse::Logs(logs) => Ok(logs),
            other => Err(self.unexpected(&other)),
        }
    }

    /// Reads a piece of a log, which is empty at the end.
    ///
    /// # Errors
    /// The node is lost, or has no such log.
    pub async fn read(
        &mut self,
        node: &NodeName,
        log: &str,
        offset: u64,
    ) -> Result<LogPiece, ControlError> {
        let ask = ControlRequest::Read {
            node: node.clone(),
            log: log.to_owned(),
            offset,
        };
        match self.ask(&ask).await? {
            ControlResponse::Piece(piece) => Ok(piece),
            other => Err(self.unexpected(&other)),
        }
    }

    /// Sends a request and waits for the first response.
    async fn ask(&mut self, ask: &ControlRequest) -> Result<ControlResponse, ControlError> {
        self.send(ask).await?;
        self.receive().await
    }

    pub(crate) async fn send(&mut self, ask: &ControlRequest) -> Result<(), ControlError> {
        let line = serde_json::to_string(ask).expect("an ask can be written") + "\n";
        let sent = self.asks.write_all(line.as_bytes()).await;
        sent.map_err(|source| self.failed(source))
    }

    /// Receives the next response. Cancel-safe.
    pub(crate) async fn receive(&mut self) -> Result<ControlResponse, ControlError> {
        let line = self.answers.next_line().await;
        let line = line.map_err(|source| self.failed(source))?;
        let line = line.ok_or_else(|| self.failed(io::ErrorKind::UnexpectedEof.into()))?;
        serde_json::from_slice(line.as_bytes()).map_err(|error| self.failed(error.into()))
    }

    /// Closes the sending half, which tells the controller to end the request.
    pub(crate) async fn finish(&mut self) -> Result<(), ControlError> {
        let finished = self.asks.shutdown().await;
        finished.map_err(|source| self.failed(source))
    }

    fn failed(&self, source: io::Error) -> ControlError {
        ControlError {
            run: self.run.clone(),
            source,
        }
    }

    /// The error for a response that reports a failure or does not fit the request.
    pub(crate) fn unexpected(&self, answer: &ControlResponse) -> ControlError {
        self.failed(match answer {
            ControlResponse::Failed(reason) => io::Error::other(reason.clone()),
            ControlResponse::Down(reason) => {
                io::Error::new(io::ErrorKind::NotConnected, reason.clone())
            }
            other => io::Error::other(format!("it sent an unexpected reply: {other:?}")),
        })
    }
}

/// All nodes of runs whose controller is on this machine and accepts requests of this account.
///
/// # Errors
/// Fails if `/proc` cannot be read.
pub async fn nodes() -> io::Result<Vec<NodeRef>> {
    let mut nodes = Vec::new();
    for run in runs(&fs::read_to_string("/proc/net/unix")?) {
        // The controller may have just exited, or belong to another account.
        let Ok(mut controller) = ControlClient::of(&run) else {
            continue;
        };
        if let Ok(Ok(named)) = timeout(LIST_TIMEOUT, controller.nodes()).await {
            nodes.extend(named.into_iter().map(|node| NodeRef {
                run: run.clone(),
                node,
            }));
        }
    }
    Ok(nodes)
}

/// The runs whose controllers listen, by the kernel's list of sockets.
fn runs(sockets: &str) -> BTreeSet<RunName> {
    let names = sockets
        .lines()
        .filter_map(|line| line.split_whitespace().last()?.strip_prefix('@'));
    let runs = names.filter_map(|name| name.strip_prefix(PREFIX)?.parse().ok());
    runs.collect()
}

/// Runs a program on a node of a run and forwards its output. Returns its exit code as a shell does: 127 if it cannot be
/// started.
///
/// # Errors
/// The node is lost, or the output cannot be written.
pub async fn exec<'a>(
    node: &NodeRef,
    argv: &[String],
    out: &'a mut dyn Write,
    err: &'a mut dyn Write,
) -> Result<u8, ControlError> {
    let mut program = ControlClient::of(&node.run)?;
    let asked = ControlRequest::Exec {
        node: node.node.clone(),
        argv: argv.to_vec(),
    };
    let name = match program.ask(&asked).await? {
        ControlResponse::Started(name) => name,
        ControlResponse::NotStarted(reason) => {
            let _unread = writeln!(err, "error: {reason}");
            return Ok(127);
        }
        other => return Err(program.unexpected(&other)),
    };
    let mut reader = ControlClient::of(&node.run)?;
    let mut streams = [
        (format!("{name}.out"), 0, out),
        (format!("{name}.err"), 0, err),
    ];
    let mut ended = None;
    loop {
        let mut printed = false;
        for (log, offset, to) in &mut streams {
            let piece = reader.read(&node.node, log, *offset).await?;
            *offset += piece.extent();
            let written = to.write_all(&piece.bytes).and_then(|()| to.flush());
            written.map_err(|source| reader.failed(source))?;
            printed |= !piece.bytes.is_empty();
        }
        if printed {
            continue;
        }
        // All output is in the logs before the exit is reported.
        if let Some(code) = ended {
            return Ok(code);
        }
        tokio::select! {
            answer = program.receive() => match answer? {
                ControlResponse::Ended(code) => ended = Some(code),
                other => return Err(program.unexpected(&other)),
            },
            () = sleep(POLL_INTERVAL) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_found_among_all_sockets() {
        let sockets = "Num       RefCount Protocol Flags    Type St Inode Path\n\
            0000000000000000: 00000002 00000000 00010000 0001 01 123 @depbench/six-20260101T120000Z\n\
            0000000000000000: 00000003 00000000 00000000 0001 03 124 @depbench/six-20260101T120000Z\n\
            0000000000000000: 00000002 00000000 00010000 0001 01 125 /run/depbench/no\n\
            0000000000000000: 00000002 00000000 00010000 0001 01 126 @depbench/No Name\n\
            0000000000000000: 00000002 00000000 00010000 0001 01 127\n";
        let found: Vec<String> = runs(sockets).iter().map(ToString::to_string).collect();
        assert_eq!(found, ["six-20260101T120000Z"]);
    }
}
