//! The logs of a trial's programs: copied to its results, and quoted when a program fails.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::path::PathBuf;

use clusters::agent::KEPT_BYTES_PER_LOG_END;
use clusters::agent::wire::LogLengths;
use clusters::secrets::mask_bytes;
use clusters::{Cluster, Node, NodeError};
use results::TrialWriter;
use results::record::LogLine;
use results::table::thousands;
use vocab::ids::NodeName;
use vocab::terminal::escape_control;
use vocab::time::TrialTime;

use crate::trial::last_words::refusal;

/// The maximum number of lines of a log that a message quotes.
const QUOTED_LINES: usize = 5;

/// How much of the end of a log is searched for lines to quote, in bytes.
const LOG_TAIL_BYTES: usize = 64 << 10;

/// The file extensions of the logs for standard output and standard error.
const STREAMS: [&str; 2] = ["out", "err"];

/// Parts of programs' messages, and the hint for each.
const HINTS: &[(&str, &str)] = &[
    (
        "no space left on device",
        "free some space in its data directory, or give the node a separate data disk",
    ),
    (
        // This is all that Redis prints about a full disk.
        "short write while writing to the aof file",
        "free some space in its data directory, or give the node a separate data disk",
    ),
    (
        "address already in use",
        "another program listens there: stop it, or have it use another port",
    ),
];

/// The length of each log when the trial began. Nodes outlive trials, so earlier lines belong to earlier trials.
pub(in crate::trial) struct LogOffsets(BTreeMap<(NodeName, String), u64>);

/// The tail of a program's output.
#[derive(Debug)]
pub(in crate::trial) struct LogExcerpt {
    program: String,
    node: NodeName,
    words: String,
    log: PathBuf,
}

impl LogOffsets {
    /// Notes the present lengths of all logs.
    pub(in crate::trial) async fn begin(cluster: &Cluster) -> Result<LogOffsets, NodeError> {
        let mut ends = BTreeMap::new();
        for node in cluster.nodes() {
            for (log, length) in lengths(node).await? {
                ends.insert((node.name().clone(), log), length);
            }
        }
        Ok(LogOffsets(ends))
    }

    /// Copies what a program printed in this trial to the results, as far as it can be read. Returns a warning for each log that
    /// was cut.
    /// `growth` has the lengths of the logs at known times, by which their lines are dated.
    pub(in crate::trial) async fn fetch(
        &self,
        node: &Node,
        program: &str,
        growth: &[(TrialTime, LogLengths)],
        files: &TrialWriter,
    ) -> Vec<String> {
        self.fetch_to(node, program, growth, |stream| {
            place(node, program, stream, files)
        })
        .await
    }

    /// Like [`LogOffsets::fetch`], to the file that `path` gives for each stream.
    pub(in crate::trial) async fn fetch_to(
        &self,
        node: &Node,
        program: &str,
        growth: &[(TrialTime, LogLengths)],
        path: impl Fn(&str) -> PathBuf,
    ) -> Vec<String> {
        let lengths = lengths(node).await.unwrap_or_default();
        let mut warnings = Vec::new();
        for (index, stream) in STREAMS.into_iter().enumerate() {
            let log = format!("{program}.{stream}");
            let end = lengths.get(&log).copied().unwrap_or_default();
            let (kept, left_out, line_starts) =
                both_ends(node, &log, self.begin_of(node, &log)..end).await;
            if !kept.is_empty() {
                // A full disk is reported for more important files.
                let _unwritten = std::fs::write(path(stream), kept);
                let counts = growth.iter().map(|(at, lengths)| {
                    (
                        *at,
                        line_starts.partition_point(|start| *start < lengths[index]),
                    )
                });
                let _unwritten = LogLine::write_times(&path(stream), counts);
            }
            if left_out > 0 {
                warnings.push(format!(
                    "{program} printed so much that {} bytes from the middle of its log are left out; printing may have \
                     slowed it down",
                    thousands(left_out as f64)
                ));
            }
        }
        warnings
    }

    /// The last lines of a program in this trial, if there are any, with the place where the results keep its log.
    pub(in crate::trial) async fn excerpt(
        &self,
        node: &Node,
        program: &str,
        files: &TrialWriter,
    ) -> Option<LogExcerpt> {
        let (stream, words) = self.last_output(node, program).await?;
        Some(LogExcerpt {
            program: program.to_owned(),
            node: node.name().clone(),
            words,
            log: place(node, program, stream, files),
        })
    }

    /// The last lines of a program, if there are any, and where it printed them: to standard error, else to standard output.
    pub(in crate::trial) async fn last_output(
        &self,
        node: &Node,
        program: &str,
    ) -> Option<(&'static str, String)> {
        self.last_outputs(node, program).await.into_iter().next()
    }

    /// The last lines of each stream that has any. Some servers log to standard error, but print why they gave up to the other.
    pub(in crate::trial) async fn last_outputs(
        &self,
        node: &Node,
        program: &str,
    ) -> Vec<(&'static str, String)> {
        let mut outputs = Vec::new();
        let lengths = lengths(node).await.unwrap_or_default();
        for stream in STREAMS.into_iter().rev() {
            let log = format!("{program}.{stream}");
            let end = lengths.get(&log).copied().unwrap_or_default();
            let from = end.saturating_sub(LOG_TAIL_BYTES as u64);
            let from = from.max(self.begin_of(node, &log));
            let path = node.logs().join(&log);
            let log = node.fetch_from(&path, from, LOG_TAIL_BYTES).await;
            let words = last_lines(&String::from_utf8_lossy(&mask_bytes(
                &log.unwrap_or_default(),
            )));
            if !words.is_empty() {
                outputs.push((stream, escape_control(&words)));
            }
        }
        outputs
    }

    /// Returns a program's standard output and standard error in this trial, between the offsets `start` and `end`.
    pub(in crate::trial) async fn between(
        &self,
        node: &Node,
        program: &str,
        start: LogLengths,
        end: LogLengths,
    ) -> [String; 2] {
        let mut texts = <[String; 2]>::default();
        for (index, stream) in STREAMS.into_iter().enumerate() {
            let log = format!("{program}.{stream}");
            let part = start[index].max(self.begin_of(node, &log))..end[index];
            let (kept, ..) = both_ends(node, &log, part).await;
            texts[index] = String::from_utf8_lossy(&kept).into_owned();
        }
        texts
    }

    fn begin_of(&self, node: &Node, log: &str) -> u64 {
        let log = (node.name().clone(), log.to_owned());
        self.0.get(&log).copied().unwrap_or_default()
    }
}

/// Reads the head and the tail of a range of a log, with a marker at any gap. It also returns the number of omitted bytes,
/// and the offset in the log at which each line begins.
async fn both_ends(node: &Node, log: &str, part: Range<u64>) -> (Vec<u8>, u64, Vec<u64>) {
    let mut line_starts = vec![part.start];
    let middle =
        part.start + KEPT_BYTES_PER_LOG_END..part.end.saturating_sub(KEPT_BYTES_PER_LOG_END);
    let (mut kept, mut left_out, mut offset) = (Vec::new(), 0, part.start);
    while offset < part.end {
        let from = if middle.contains(&offset) {
            middle.end
        } else {
            offset
        };
        let piece = node.log_piece(log, from).await.ok();
        let Some(mut piece) = piece.filter(|piece| !piece.bytes.is_empty()) else {
            break;
        };
        piece.left_out += from - offset;
        let wanted = part.end.saturating_sub(offset + piece.left_out);
        piece.bytes.truncate(wanted as usize);
        offset += piece.extent();
        left_out += piece.left_out;
        let marked = piece.marked();
        let breaks = marked
            .iter()
            .enumerate()
            .filter(|(_, byte)| **byte == b'\n');
        line_starts.extend(breaks.map(|(position, _)| {
            offset - (marked.len() - position - 1).min(piece.bytes.len()) as u64
        }));
        kept.extend(marked);
    }
    (mask_bytes(&kept), left_out, line_starts)
}

/// The logs of a node, and how long each is.
async fn lengths(node: &Node) -> Result<BTreeMap<String, u64>, NodeError> {
    let logs = node.list_dir(&node.logs()).await?.into_iter();
    let lengths = logs.filter_map(|log| Some((log.name, log.bytes?)));
    Ok(lengths.collect())
}

/// Returns the path of a log in the results.
fn place(node: &Node, program: &str, stream: &str, files: &TrialWriter) -> PathBuf {
    files.log_path(node.name(), &format!("{program}-{stream}"))
}

/// The end of a log; if the program panicked or refused an option, its message instead of the stack trace or the usage text below.
fn last_lines(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    let panicked = lines
        .iter()
        .position(|line| line.starts_with("panic: ") || line.contains("panicked at "));
    let from = panicked
        .or_else(|| refusal(log))
        .unwrap_or(lines.len().saturating_sub(QUOTED_LINES));
    let to = lines.len().min(from + QUOTED_LINES);
    lines[from..to].join("\n").trim().to_owned()
}

impl LogExcerpt {
    /// The last lines of what [`LogOffsets::between`] has returned.
    pub(in crate::trial) fn of(
        output: &[String; 2],
        node: &Node,
        program: &str,
        files: &TrialWriter,
    ) -> Option<LogExcerpt> {
        let mut streams = STREAMS.into_iter().zip(output);
        let (stream, text) = streams.rfind(|(_, text)| !text.trim().is_empty())?;
        Some(LogExcerpt {
            program: program.to_owned(),
            node: node.name().clone(),
            words: escape_control(&last_lines(
                &text[text.floor_char_boundary(text.len().saturating_sub(LOG_TAIL_BYTES))..],
            )),
            log: place(node, program, stream, files),
        })
    }
}

impl fmt::Display for LogExcerpt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LogExcerpt {
            program,
            node,
            words,
            log,
        } = self;
        let log = log.display();
        write!(
            f,
            "the last output of {program} on {node} is in {log}:\n{words}"
        )?;
        let lower = words.to_lowercase();
        match HINTS.iter().find(|(said, _)| lower.contains(said)) {
            Some((_, hint)) => write!(f, "\n{hint}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excerpt_includes_log_path_and_hint() {
        let said = |words: &str| {
            let last = LogExcerpt {
                program: "etcd".to_owned(),
                node: "s1".parse().expect("a name"),
                words: words.to_owned(),
                log: "out/logs/s1-etcd-err.log".into(),
            };
            last.to_string()
        };
        let full = said("write: No space left on device");
        assert!(
            full.starts_with(
                "the last output of etcd on s1 is in out/logs/s1-etcd-err.log:\nwrite: "
            ),
            "{full}"
        );
        assert!(
            full.contains("free some space in its data directory"),
            "{full}"
        );
        assert!(said("bind: address already in use").contains("another program listens there"));
        assert!(said("panic").ends_with("\npanic"));
    }

    #[test]
    fn quotes_the_log_tail_or_the_panic() {
        let lines = |count: u32| (1..=count).map(|n| format!("{n}\n")).collect::<String>();
        assert_eq!(last_lines(&lines(7)), "3\n4\n5\n6\n7");
        assert_eq!(last_lines("one\n\n"), "one");
        assert_eq!(last_lines(""), "");
        let panicked = format!("before\npanic: no disk\n{}", lines(9));
        assert_eq!(last_lines(&panicked), "panic: no disk\n1\n2\n3\n4");
        let refused = format!("unknown flag: --x\nUsage:\n{}", lines(9));
        assert_eq!(last_lines(&refused), "unknown flag: --x\nUsage:\n1\n2\n3");
    }
}
