//! The logs of a trial's programs. A log is kept as it was printed, and a file beside it says when it had how many lines.

use std::fs;
use std::path::{Path, PathBuf};

use sheet::Sheet;
use vocab::time::TrialTime;

use super::atomic_file::replace_file;
use super::row_file::read_rows;
use super::text_file::Ending;
use super::trial_dir::TrialDir;
use crate::error::ResultsError;

/// A line that a program has printed, or an event that depbench has recorded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogLine {
    /// When the line was first seen. Lines are dated only while the load of a trial with faults runs.
    pub at: Option<TrialTime>,
    /// The node and the program, such as `s1-etcd`, or [`LogLine::EVENTS`].
    pub source: String,
    /// The line itself. It may contain control characters.
    pub text: String,
}

fn times_of(log: &Path) -> PathBuf {
    log.with_extension("times.csv")
}

impl LogLine {
    /// The source of depbench's own events.
    pub const EVENTS: &str = "depbench";

    /// Records how many lines a log had at each time, in the order of time.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write_times(
        log: &Path,
        counts: impl Iterator<Item = (TrialTime, usize)>,
    ) -> Result<(), ResultsError> {
        let mut sheet = Sheet::new(["time_ms", "lines"]);
        for (at, lines) in counts {
            sheet.push([(at.nanos() / 1_000_000).to_string(), lines.to_string()]);
        }
        sheet.rows.dedup_by(|next, row| next[1] == row[1]);
        if sheet.rows.is_empty() {
            return Ok(());
        }
        replace_file(&times_of(log), &sheet.csv())
    }
}

impl TrialDir {
    /// Reads the events and the lines of all logs in the order of time. Lines without a time come last.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn log_lines(&self) -> Result<Vec<LogLine>, ResultsError> {
        let mut lines = Vec::from_iter(self.events()?.into_iter().map(|event| {
            let node = event
                .node
                .map(|node| format!(" {node}"))
                .unwrap_or_default();
            let colon = if event.detail.is_empty() { "" } else { ": " };
            LogLine {
                at: Some(event.at),
                source: LogLine::EVENTS.to_owned(),
                text: format!("{}{node}{colon}{}", event.kind, event.detail),
            }
        }));
        let files = fs::read_dir(self.path().join("logs"))
            .into_iter()
            .flatten()
            .flatten();
        let mut logs = Vec::from_iter(
            files
                .filter(|file| file.file_type().is_ok_and(|kind| kind.is_file()))
                .map(|file| file.path())
                .filter(|path| path.extension().is_some_and(|end| end == "log")),
        );
        logs.sort();
        for log in logs {
            let times: Vec<(i32, usize)> =
                read_rows(&times_of(&log), Ending::MayBeTorn, |fields| {
                    Ok((fields.value("time_ms")?, fields.value("lines")?))
                })?;
            let name = log.file_stem().unwrap_or_default().to_string_lossy();
            let source = name
                .rsplit_once('-')
                .map_or(&*name, |(source, _stream)| source);
            let text = fs::read(&log).map_err(ResultsError::read(&log))?;
            lines.extend(
                String::from_utf8_lossy(&text)
                    .lines()
                    .enumerate()
                    .filter(|(_, text)| !text.trim().is_empty())
                    .map(|(index, text)| LogLine {
                        at: times
                            .get(times.partition_point(|(_, lines)| *lines <= index))
                            .map(|(ms, _)| TrialTime::from_nanos(i64::from(*ms) * 1_000_000)),
                        source: source.to_owned(),
                        text: text.to_owned(),
                    }),
            );
        }
        lines.sort_by_key(|line| (line.at.is_none(), line.at));
        Ok(lines)
    }
}
