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
use crate::secrets::mask;
use crate::secrets::sharing::learn_from;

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

/// Prints the logs of nodes with their secrets masked, and prefixes each line with its node and log.
///
/// # Errors
/// Fails if a log cannot be read, if a controller does not say what to mask, or if `out` cannot be written.
pub async fn show_logs(
    nodes: &[LiveNode],
    follow: Follow,
    out: &mut impl Write,
) -> Result<(), RunningError> {
    let mut sources = Vec::new();
    for node in nodes {
        let run = node.purpose().run.clone();
        learn_from(&run).map_err(|source| ControlError { run, source })?;
        let tails = BTreeMap::<String, Tail>::new();
        sources.push((node.purpose(), LogSource::of(node)?, tails));
    }
    loop {
        let mut alive = false;
        for (NodeRef { run, node }, source, tails) in &mut sources {
            let logs = source.logs().await?;
            alive |= logs.is_some();
            for log in logs.into_iter().flatten() {
                tails.entry(log).or_default();
            }
            for (log, tail) in tails {
                while let Some(added) = source.read(log, tail.offset).await? {
                    // Each trial's `form` adds secrets. A controller that has ended adds none.
                    let _ended = learn_from(run);
                    tail.offset += added.extent();
                    tail.lines.push(&added.marked());
                    let lines = std::iter::from_fn(|| tail.lines.next());
                    write_lines(&format!("{node}/{log}"), lines, out)?;
                }
            }
        }
        out.flush().map_err(RunningError::Output)?;
        if follow == Follow::No || !alive {
            for (NodeRef { node, .. }, _, tails) in sources {
                for (log, mut tail) in tails {
                    write_lines(&format!("{node}/{log}"), tail.lines.finish(), out)?;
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

/// Masks the lines together, because a private key has several.
fn write_lines(
    name: &str,
    lines: impl IntoIterator<Item = Vec<u8>>,
    out: &mut impl Write,
) -> Result<(), RunningError> {
    let mut text = String::new();
    for line in lines {
        text.extend([&String::from_utf8_lossy(&line), "\n"]);
    }
    for line in mask(&text).lines() {
        writeln!(out, "{}", escape_control(&format!("{name}: {line}")))
            .map_err(RunningError::Output)?;
    }
    Ok(())
}
