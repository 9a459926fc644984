use std::io::Write;
use std::time::Duration;

use vocab::time::Monotonic;

use super::process::{LoadProcess, ProcessEvent};
use super::spec::{CommandLoad, StatusParser};
use super::status::OperationStatus;
use crate::clock;
use crate::worker::LoadError;

/// Lines that come so soon after each other tell of the same time, such as one for each kind of operation.
const TOGETHER: Duration = Duration::from_millis(50);

/// Without a status line for so long, nobody knows what the clients saw.
const LONGEST_SILENCE: Duration = Duration::from_secs(15);

/// Understands the status lines of the running program.
pub(super) struct StatusCollector<'a> {
    command: &'a CommandLoad,
    process: LoadProcess<'a>,
    reader: StatusParser,
}

/// What status lines tell that came together.
#[derive(Debug)]
pub(super) struct StatusBatch {
    /// When the first of them came.
    pub(super) at: Monotonic,
    pub(super) statuses: Vec<OperationStatus>,
}

impl<'a> StatusCollector<'a> {
    /// Starts the program, and waits until it tells of operations.
    ///
    /// # Errors
    /// When it does not before `deadline`.
    pub(super) fn start(
        command: &'a CommandLoad,
        deadline: Monotonic,
        log: &'a mut dyn Write,
    ) -> Result<(StatusCollector<'a>, StatusBatch), LoadError> {
        let reader = command.prints.reader();
        let mut listener = StatusCollector {
            command,
            reader: reader.map_err(|wrong| LoadError::Program(wrong.message))?,
            process: LoadProcess::start(&command.run, &command.env, log)?,
        };
        let has_begun = |told: &StatusBatch| told.statuses.iter().any(|status| status.ok.is_some());
        while let Some(told) = listener.until(deadline)? {
            if has_begun(&told) {
                return Ok((listener, told));
            }
        }
        let within = command.start_within;
        Err(listener.failed(&format!("told of no operation within {within}")))
    }

    /// What it tells next.
    ///
    /// # Errors
    /// When it ends, or says nothing for too long.
    pub(super) fn next(&mut self) -> Result<StatusBatch, LoadError> {
        let told = self.until(clock::now() + LONGEST_SILENCE)?;
        told.ok_or_else(|| {
            let silence = LONGEST_SILENCE.as_secs();
            self.failed(&format!("printed no status line for {silence} s"))
        })
    }

    /// Stops the program.
    pub(super) fn stop(self) -> Result<(), LoadError> {
        Ok(self.process.stop()?)
    }

    fn until(&mut self, deadline: Monotonic) -> Result<Option<StatusBatch>, LoadError> {
        let mut told: Option<StatusBatch> = None;
        loop {
            let until = told.as_ref().map_or(deadline, |told| told.at + TOGETHER);
            match self.process.next(until)? {
                ProcessEvent::Line(line) => {
                    if let Some(statuses) = self.reader.read(&line.text) {
                        let told = told.get_or_insert_with(|| StatusBatch {
                            at: line.at,
                            statuses: Vec::new(),
                        });
                        told.statuses.extend(statuses);
                    }
                }
                ProcessEvent::End(end) if told.is_none() => {
                    return Err(self.failed(&format!("ended before the load was over ({end})")));
                }
                ProcessEvent::Nothing | ProcessEvent::End(_) => return Ok(told),
            }
        }
    }

    fn failed(&self, what: &str) -> LoadError {
        LoadError::Program(format!("`{}` {what}", self.command.program()))
    }
}
