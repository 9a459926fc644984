use std::io::{self, Write};
use std::rc::Rc;

use vocab::time::{Monotonic, Wall};

use super::histograms::Histograms;
use super::interval_builder::IntervalBuilder;
use super::listener::StatusCollector;
use super::process::{LoadProcess, ProcessEvent};
use super::spec::CommandLoad;
use crate::clock;
use crate::job::LoadJob;
use crate::load::Reporter;
use crate::report::{LoadReport, LoadTotals};
use crate::worker::LoadError;

/// Makes the load of `job` with a program, until the last phase is over. What it prints goes to standard error, which is the
/// log of a worker.
///
/// The load's time starts with the first line that tells of operations.
pub(crate) fn run(
    job: &LoadJob,
    command: &CommandLoad,
    reporter: &Rc<Reporter>,
) -> Result<(), LoadError> {
    let mut log = io::stderr();
    let deadline = clock::now() + command.start_within.duration();
    if !command.prepare.is_empty() {
        prepare(command, deadline, &mut log)?;
    }
    let (mut program, first) = StatusCollector::start(command, deadline, &mut log)?;
    reporter.send(LoadReport::Ready { connected: 0 });
    let since = clock::now().since(first.at).as_nanos() as i64;
    reporter.send(LoadReport::Started {
        at: first.at,
        wall: Wall::from_unix_nanos(Wall::now().unix_nanos() - since),
    });
    let mut histograms = Histograms::of(std::env::current_dir()?);
    // What they have so far is of the time before.
    histograms.next().map_err(LoadError::Program)?;
    let mut interval_builder = IntervalBuilder::new(&job.segments, &first.statuses);
    let mut totals = LoadTotals::default();
    while !interval_builder.are_over() && !reporter.reader_left() {
        let told = program.next()?;
        let distributions = histograms.next().map_err(LoadError::Program)?;
        let at = told.at.since(first.at);
        for interval in interval_builder.take(at, &told.statuses, distributions) {
            totals.ok += interval.ok;
            for (kind, errors) in &interval.errors {
                *totals.errors.entry(*kind).or_default() += errors;
            }
            reporter.send(LoadReport::Interval(interval));
        }
    }
    program.stop()?;
    match interval_builder.uncovered_phase() {
        Some(phase) => Err(LoadError::Program(format!(
            "no two status lines of `{}` lie in the {phase} phase: it must print one every second, and not keep them in a \
             buffer",
            command.program()
        ))),
        None => {
            reporter.send(LoadReport::Done(totals));
            Ok(())
        }
    }
}

/// Runs the program that comes before to its end.
fn prepare(
    command: &CommandLoad,
    deadline: Monotonic,
    log: &mut dyn Write,
) -> Result<(), LoadError> {
    let mut process = LoadProcess::start(&command.prepare, &command.env, log)?;
    let end = loop {
        match process.next(deadline)? {
            ProcessEvent::Line(_) => {}
            ProcessEvent::End(end) if end == "exit code 0" => return Ok(()),
            ProcessEvent::End(end) => break end,
            ProcessEvent::Nothing => break format!("not done within {}", command.start_within),
        }
    };
    let program = &command.prepare[0];
    Err(LoadError::Program(format!(
        "`{program}` could not prepare the load: {end}"
    )))
}
