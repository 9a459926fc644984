use std::collections::VecDeque;

use nix::sys::signal::Signal;
use tokio::sync::{mpsc, watch};

use super::error::NodeError;
use super::node::Node;
use crate::agent::wire::{ProcessExit, ProcessNumber};

/// The longest line that a job may print, in bytes.
const MAX_LINE_BYTES: usize = 16 << 20;

/// A process on a node. Dropping the handle leaves it running until the agent ends.
#[derive(Clone)]
pub struct Process {
    pub(super) id: ProcessNumber,
    pub(super) pid: i32,
    pub(super) name: String,
    pub(super) exit: watch::Receiver<Option<ProcessExit>>,
    pub(super) node: Node,
}

impl Process {
    /// Returns the number that the agent assigned to the process.
    pub fn id(&self) -> ProcessNumber {
        self.id
    }

    /// Returns the process ID in the node's PID namespace.
    pub fn pid(&self) -> i32 {
        self.pid
    }

    /// The name under which the process was started, which also names its logs.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The node it runs on.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// Returns the exit of the process, or `None` while it runs.
    pub fn exit(&self) -> Option<ProcessExit> {
        *self.exit.borrow()
    }

    /// Waits for the process to exit.
    ///
    /// # Errors
    /// Fails if the agent is lost, and the process with it.
    pub async fn wait(&self) -> Result<ProcessExit, NodeError> {
        let mut exit = self.exit.clone();
        let ended = exit
            .wait_for(Option::is_some)
            .await
            .ok()
            .and_then(|exit| *exit);
        ended.ok_or_else(|| self.node.lost_error())
    }

    /// Signals the process and its process group.
    ///
    /// # Errors
    /// Fails if the process has exited.
    pub async fn signal(&self, signal: Signal) -> Result<(), NodeError> {
        self.node.signal(self.id, signal).await
    }
}

/// A process whose standard output comes back line by line.
pub struct Job {
    process: Process,
    output: mpsc::Receiver<Vec<u8>>,
    lines: Lines,
}

impl Job {
    pub(super) fn new(process: Process, output: mpsc::Receiver<Vec<u8>>) -> Job {
        Job {
            process,
            output,
            lines: Lines::default(),
        }
    }

    /// The process that runs this job.
    pub fn process(&self) -> &Process {
        &self.process
    }

    /// Returns the next line without its terminator, or `None` once the process has closed its output or the agent is
    /// lost ([`Process::wait`] tells which). Cancel-safe.
    ///
    /// A line above 16 MiB is cut into several. Invalid UTF-8 is replaced.
    pub async fn next_line(&mut self) -> Option<String> {
        let text = |line: Vec<u8>| String::from_utf8_lossy(&line).into_owned();
        loop {
            if let Some(line) = self.lines.next() {
                return Some(text(line));
            }
            match self.output.recv().await {
                Some(piece) if !piece.is_empty() => self.lines.push(&piece),
                Some(_) | None => {
                    self.output.close();
                    return self.lines.finish().map(text);
                }
            }
        }
    }
}

/// Splits chunks of text into lines, without their terminators.
#[derive(Default)]
pub(super) struct Lines {
    whole: VecDeque<Vec<u8>>,
    partial: Vec<u8>,
}

impl Lines {
    pub(super) fn push(&mut self, piece: &[u8]) {
        for part in piece.split_inclusive(|byte| *byte == b'\n') {
            let line = part.strip_suffix(b"\n");
            self.partial.extend_from_slice(line.unwrap_or(part));
            if line.is_some() || self.partial.len() > MAX_LINE_BYTES {
                self.cut();
            }
        }
    }

    fn cut(&mut self) {
        self.whole.push_back(std::mem::take(&mut self.partial));
    }

    pub(super) fn next(&mut self) -> Option<Vec<u8>> {
        self.whole.pop_front()
    }

    /// Returns the last line, if the stream ended without a newline.
    pub(super) fn finish(&mut self) -> Option<Vec<u8>> {
        if !self.partial.is_empty() {
            self.cut();
        }
        self.next()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn splits_chunks_into_lines() {
        let mut lines = Lines::default();
        let mut got = Vec::new();
        for piece in ["a", "b\nc\n\nd", "", "e\n", "rest"] {
            lines.push(piece.as_bytes());
            got.extend(std::iter::from_fn(|| lines.next()));
        }
        got.extend(lines.finish());
        assert_eq!(got, ["ab", "c", "", "de", "rest"].map(str::as_bytes));
        assert_eq!(lines.finish(), None);
    }

    #[test]
    fn splits_overlong_lines() {
        let mut lines = Lines::default();
        lines.push(&vec![b'x'; MAX_LINE_BYTES + 1]);
        assert_eq!(
            lines.next().map(|line| line.len()),
            Some(MAX_LINE_BYTES + 1)
        );
    }
}
