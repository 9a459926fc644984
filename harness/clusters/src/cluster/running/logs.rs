use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::time::Duration;

use node::journal::NodeRef;
use tokio::time::sleep;
use vocab::terminal::escape_control;

use super::{LiveNode, RunningError, RunningNode, names};
use crate::agent::read_log;
use crate::agent::wire::LogPiece;
use crate::cluster::process::Lines;
use crate::control::ControlError;
use crate::control::client::ControlClient;

/// Whether to keep printing new output.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Follow {
    /// Print only the output so far.
    No,
    /// Keep printing until the nodes shut down.
    Yes,
}

/// The interval at which logs are polled for new output.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Prints the logs of nodes, and prefixes each line with its node and log.
///
/// # Errors
/// Fails if a log cannot be read, or `out` cannot be written.
pub async fn show_logs(
    nodes: &[LiveNode],
    follow: Follow,
    out: &mut impl Write,
) -> Result<(), RunningError> {
    let mut sources = Vec::new();
    for node in nodes {
        let name = node.purpose().node.to_string();
        sources.push((name, LogSource::of(node)?, BTreeMap::<String, Tail>::new()));
    }
    loop {
        let mut alive = false;
        for (node, source, tails) in &mut sources {
            let logs = source.logs().await?;
            alive |= logs.is_some();
            for log in logs.into_iter().flatten() {
                tails.entry(log).or_default();
            }
            for (log, tail) in tails {
                while let Some(added) = source.read(log, tail.offset).await? {
                    tail.show(&format!("{node}/{log}"), &added, out)?;
                }
            }
        }
        out.flush().map_err(RunningError::Output)?;
        if follow == Follow::No || !alive {
            for (node, _, tails) in sources {
                for (log, mut tail) in tails {
                    if let Some(line) = tail.lines.finish() {
                        write_line(&format!("{node}/{log}"), &line, out)?;
                    }
                }
            }
            return out.flush().map_err(RunningError::Output);
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Where the logs of a node can be read.
enum LogSource {
    Local(RunningNode),
    Remote(NodeRef, Option<ControlClient>),
}

impl LogSource {
    fn of(node: &LiveNode) -> Result<LogSource, RunningError> {
        Ok(match node {
            LiveNode::Local(node) => LogSource::Local(node.clone()),
            LiveNode::Remote(purpose) => {
                LogSource::Remote(purpose.clone(), Some(ControlClient::of(&purpose.run)?))
            }
        })
    }

    /// The names of the logs; `None` once the node is down.
    async fn logs(&mut self) -> Result<Option<Vec<String>>, RunningError> {
        match self {
            LogSource::Local(node) => {
                let names = names(&node.logs())?;
                // A node that has shut down meanwhile produces no more output.
                Ok(names.filter(|_| node.agent.is_alive()))
            }
            LogSource::Remote(purpose, controller) => {
                let Some(asked) = controller else {
                    return Ok(None);
                };
                let logs = asked.logs(&purpose.node).await;
                unless_disconnected(logs, controller)
            }
        }
    }

    /// Reads the next piece of a log from `offset`, or returns `None` at its end.
    async fn read(&mut self, log: &str, offset: u64) -> Result<Option<LogPiece>, RunningError> {
        let piece = match self {
            LogSource::Local(node) => {
                let path = node.logs().join(log);
                piece(&path, offset).map_err(RunningError::reading(&path))?
            }
            LogSource::Remote(purpose, controller) => {
                let Some(asked) = controller else {
                    return Ok(None);
                };
                let piece = asked.read(&purpose.node, log, offset).await;
                unless_disconnected(piece, controller)?.unwrap_or_default()
            }
        };
        Ok(Some(piece).filter(|piece| !piece.bytes.is_empty()))
    }
}

/// Passes a controller's response on. If the controller has disconnected, it drops the client and returns `None`.
fn unless_disconnected<T>(
    answer: Result<T, ControlError>,
    controller: &mut Option<ControlClient>,
) -> Result<Option<T>, RunningError> {
    match answer {
        Err(error) if error.is_disconnect() => {
            *controller = None;
            Ok(None)
        }
        answer => Ok(Some(answer?)),
    }
}

fn piece(path: &Path, offset: u64) -> io::Result<LogPiece> {
    match read_log(path, offset) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(LogPiece::default()),
        piece => piece,
    }
}

/// The position up to which a log has been printed.
#[derive(Default)]
struct Tail {
    offset: u64,
    lines: Lines,
}

impl Tail {
    fn show(
        &mut self,
        name: &str,
        added: &LogPiece,
        out: &mut impl Write,
    ) -> Result<(), RunningError> {
        self.offset += added.extent();
        self.lines.push(&added.marked());
        while let Some(line) = self.lines.next() {
            write_line(name, &line, out)?;
        }
        Ok(())
    }
}

fn write_line(name: &str, line: &[u8], out: &mut impl Write) -> Result<(), RunningError> {
    let line = String::from_utf8_lossy(line.strip_suffix(b"\r").unwrap_or(line));
    writeln!(out, "{}", escape_control(&format!("{name}: {line}"))).map_err(RunningError::Output)
}
