use std::io::Write;
use std::time::Duration;

use vocab::time::Monotonic;

use super::cadence::Cadence;
use super::formats::{self, StatusFormat};
use super::process::{LoadProcess, ProcessEvent};
use super::spec::{CommandLoad, StatusLines};
use super::status::{Amount, ParsedLines, lines_by_name};
use crate::clock;
use crate::error::LoadError;

/// Lines that arrive within this time form one batch, for example with one line for each kind of operation.
const BATCH_WINDOW: Duration = Duration::from_millis(50);

/// After this long without a status line, the clients' results are unknown.
const STATUS_TIMEOUT: Duration = Duration::from_secs(15);

/// The grace period for a program that seems to have its status lines disabled.
const SILENT_START_GRACE: Duration = Duration::from_secs(5);

/// Lines are truncated to this length in messages.
const MAX_QUOTE_LENGTH: usize = 200;

/// Collects and parses the status lines of the running program.
pub(super) struct StatusCollector<'a> {
    command: &'a CommandLoad,
    process: LoadProcess<'a>,
    format: Box<dyn StatusFormat>,
    cadence: Cadence,
    /// The arrival time of the last status, once operations have started.
    last: Option<Monotonic>,
    /// The first line of the latest batch of unrecognised lines. It is the most likely to have been meant as a status line.
    passed_over: Option<String>,
}

/// Status lines that came together.
#[derive(Debug)]
pub(super) struct StatusBatch {
    /// The arrival time of the first line.
    pub(super) at: Monotonic,
    pub(super) parsed: ParsedLines,
}

impl<'a> StatusCollector<'a> {
    /// Starts the program, and waits until it reports successful operations.
    ///
    /// # Errors
    /// Fails if it reports none before `deadline`.
    pub(super) fn start(
        command: &'a CommandLoad,
        deadline: Monotonic,
        log: &'a mut dyn Write,
    ) -> Result<(StatusCollector<'a>, StatusBatch), LoadError> {
        let mut listener = StatusCollector {
            command,
            format: formats::of(command).map_err(|wrong| LoadError::Program(wrong.message))?,
            process: LoadProcess::start(&command.run, &command.env, log)?,
            cadence: Cadence::default(),
            last: None,
            passed_over: None,
        };
        let mut last = None;
        while let Some(batch) = listener.until(deadline)? {
            if batch
                .parsed
                .statuses
                .iter()
                .any(|status| status.ok.is_some())
            {
                listener.last = Some(batch.at);
                listener.passed_over = None;
                return Ok((listener, batch));
            }
            last = Some(batch.parsed);
        }
        Err(listener.not_started(last))
    }

    /// Returns the error for a program that reported no operations. `last` holds its latest statuses, if it printed any.
    fn not_started(&self, last: Option<ParsedLines>) -> LoadError {
        let within = self.command.start_within;
        let Some(last) = last else {
            return match self.passed_over.as_deref().and_then(formats::recognise) {
                _ if self.format.runs_silently() => self.failed_with_advice("runs without status lines"),
                Some(other) => self.failed(&format!(
                    "printed no status line of the expected form within {within}, but some that `prints: {other}` reads"
                )),
                None => self.failed_with_advice(&format!("printed no status line within {within}")),
            };
        };
        let mut errors = last.statuses.iter().filter_map(|status| status.errors);
        self.failed(&match last.objection {
            Some(objection) => objection,
            None if errors.any(Amount::is_some) => {
                format!("reported only failed operations within {within}")
            }
            None => format!("reported no operation within {within}"),
        })
    }

    /// Waits for the next batch of status lines.
    ///
    /// # Errors
    /// Fails if the program exits or is silent for too long.
    pub(super) fn next(&mut self) -> Result<StatusBatch, LoadError> {
        let Some(mut batch) = self.until(clock::now() + STATUS_TIMEOUT)? else {
            let silence = STATUS_TIMEOUT.as_secs();
            return Err(self.failed_with_advice(&format!("printed no status line for {silence} s")));
        };
        let elapsed = batch
            .at
            .since(self.last.replace(batch.at).unwrap_or(batch.at));
        let lines = lines_by_name(&batch.parsed.statuses).into_values().max();
        let usual = self.cadence.take(elapsed, lines.unwrap_or(1));
        let passed_over = self.passed_over.take();
        // Only patterns can leave gaps. A built-in format parses every line, and each covers the whole time since the previous
        // one.
        if let (Some(usual), StatusLines::Pattern(_)) = (usual, &self.command.prints)
            && batch.parsed.objection.is_none()
        {
            batch.parsed.objection =
                gap_objection(&batch.parsed, elapsed, usual, passed_over.as_deref());
        }
        Ok(batch)
    }

    /// Returns the period of the status lines. It is available only at the points early in the load when it is estimated.
    pub(super) fn period(&self) -> Option<Duration> {
        self.cadence.first_period(self.format.period())
    }

    /// Stops the program.
    pub(super) fn stop(self) -> Result<(), LoadError> {
        Ok(self.process.stop()?)
    }

    fn until(&mut self, mut deadline: Monotonic) -> Result<Option<StatusBatch>, LoadError> {
        let (mut first, mut parsed) = (None, ParsedLines::default());
        let mut last_other = None;
        loop {
            match self
                .process
                .next(first.map_or(deadline, |first| first + BATCH_WINDOW))?
            {
                ProcessEvent::Line(line) => {
                    if self.format.read(&line.text, &mut parsed) {
                        first.get_or_insert(line.at);
                    } else if first.is_none() {
                        let before = last_other.replace(line.at);
                        if before.is_none_or(|before| line.at.since(before) > BATCH_WINDOW) {
                            self.passed_over = Some(line.text);
                        }
                        if self.format.runs_silently() {
                            deadline = deadline.min(line.at + SILENT_START_GRACE);
                        }
                    }
                }
                ProcessEvent::End(end) if first.is_none() => {
                    return Err(self.failed(&format!("ended before the load was over ({end})")));
                }
                ProcessEvent::Nothing | ProcessEvent::End(_) => {
                    self.format.finish(&mut parsed);
                    return Ok(first.map(|at| StatusBatch { at, parsed }));
                }
            }
        }
    }

    /// Returns an error that consists of the program's name followed by `what`.
    pub(super) fn failed(&self, what: &str) -> LoadError {
        LoadError::Program(format!("`{}` {what}", self.command.program()))
    }

    /// Returns the error of `failed`, with advice on how to get a status line every second.
    pub(super) fn failed_with_advice(&self, what: &str) -> LoadError {
        self.failed(&format!("{what}: {}", self.format.advice()))
    }
}

/// Returns an objection if the numbers after a gap of `elapsed` may not cover the whole gap. A total always covers it. A count
/// does unless the program printed other lines meanwhile, which may have reset it. A rate may apply to any part of the gap.
fn gap_objection(
    parsed: &ParsedLines,
    elapsed: Duration,
    usual: Duration,
    passed_over: Option<&str>,
) -> Option<String> {
    let is_doubtful = |amount: Amount| match amount {
        Amount::Total(_) => false,
        Amount::New(count) => count > 0.0 && passed_over.is_some(),
        Amount::Rate(_) => true,
    };
    if !parsed.statuses.iter().any(|status| is_doubtful(status.ok)) {
        return None;
    }
    let remedy = match passed_over {
        Some(line) => {
            let line: String = line.chars().take(MAX_QUOTE_LENGTH).collect();
            format!("let the pattern also match lines such as `{line}`")
        }
        None => "have it print a line also when nothing is answered".to_owned(),
    };
    Some(format!(
        "printed no line that matches the pattern for {:.1} s, instead of one every {:.1} s, so it is unknown what its clients \
         saw in that time: {remedy}, or read its operations since the start with the group `total`",
        elapsed.as_secs_f64(),
        usual.as_secs_f64()
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::status::OperationStatus;

    #[test]
    fn a_rate_is_not_stretched_over_a_gap() {
        let objection = |amount, passed_over| {
            let parsed = ParsedLines {
                statuses: vec![OperationStatus::new("", amount, None)],
                objection: None,
            };
            gap_objection(
                &parsed,
                Duration::from_secs(5),
                Duration::from_secs(1),
                passed_over,
            )
        };
        let found = objection(Amount::Rate(165.0), Some("stalled")).unwrap();
        assert!(
            found.contains("for 5.0 s") && found.contains("such as `stalled`"),
            "{found}"
        );
        assert!(objection(Amount::Rate(165.0), None).is_some());
        assert!(objection(Amount::New(165.0), Some("stalled")).is_some());
        assert_eq!(objection(Amount::New(165.0), None), None);
        assert_eq!(objection(Amount::Total(165.0), Some("stalled")), None);
    }

    #[test]
    fn explains_why_a_program_did_not_start() {
        for (line, expected) in [
            (
                "hello",
                "YCSB prints a status line every second with `-s -p status.interval=1`",
            ),
            (
                "READ   - Takes(s): 1.0, Count: 94, OPS: 94.0",
                "some that `prints: go-ycsb` reads",
            ),
            (
                "1 sec: 9 operations; [READ-FAILED: Count=9, Max=9]",
                "reported only failed operations within 1m",
            ),
        ] {
            let command = serde_json::json!({"run": ["sh", "-c", "echo \"$0\"; sleep 60", line], "prints": "ycsb"});
            let command: CommandLoad = serde_json::from_value(command).unwrap();
            // A busy machine may not have started the program when the time is up, which the log shows.
            let error = (1..).find_map(|attempt| {
                let mut log = Vec::new();
                let deadline = clock::now() + Duration::from_millis(300 * attempt);
                let error = StatusCollector::start(&command, deadline, &mut log)
                    .map(drop)
                    .unwrap_err();
                (!log.is_empty()).then(|| error.to_string())
            });
            assert!(error.as_ref().unwrap().ends_with(expected), "{error:?}");
        }
    }
}
