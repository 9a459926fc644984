use std::io::{self, Write};
use std::rc::Rc;
use std::time::{Duration, SystemTime};

use vocab::time::{Monotonic, Wall};

use super::histograms::Histograms;
use super::interval_builder::IntervalBuilder;
use super::listener::StatusCollector;
use super::process::{LoadProcess, ProcessEvent, ProgramExit};
use super::spec::CommandLoad;
use crate::clock;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::load::Reporter;
use crate::report::{LoadNotice, LoadReport, LoadTotals, NoticeKind};

/// Lines that come more often than this fit into any phase of a few seconds, and their times vary too much to be predicted.
const LONG_PERIOD: Duration = Duration::from_secs(3);

/// Runs the load of `job` with an external program until the last phase is over. The program's output goes to standard error,
/// which is the worker's log.
///
/// The load's clock starts with the first line that reports operations.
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
    let mut histograms = Histograms::of(&std::env::current_dir()?, &command.run, SystemTime::now());
    let (mut program, first) = StatusCollector::start(command, deadline, &mut log)?;
    let mut interval_builder = IntervalBuilder::new(&job.segments, &first.parsed.statuses);
    check_coverage(&interval_builder, &program)?;
    reporter.send(LoadReport::Ready { connected: 0 });
    let since = clock::now().since(first.at).as_nanos() as i64;
    reporter.send(LoadReport::Started {
        at: first.at,
        wall: Wall::from_unix_nanos(Wall::now().unix_nanos() - since),
    });
    // Discard the histograms from before the start.
    histograms.next().map_err(LoadError::Program)?;
    let mut totals = LoadTotals::default();
    while !interval_builder.are_over() && !reporter.reader_left() {
        let batch = program.next()?;
        let at = batch.at.since(first.at);
        let objection = batch.parsed.objection.as_ref();
        if let Some(objection) = objection.filter(|_| !interval_builder.is_warmup(at)) {
            return Err(program.failed(objection));
        }
        let distributions = histograms.next().map_err(LoadError::Program)?;
        for path in histograms.take_unused() {
            reporter.send(LoadReport::Notice(LoadNotice {
                at: batch.at,
                kind: NoticeKind::UnusedFile,
                detail: format!(
                    "the latencies in {} are not used, because its name does not say which operations they belong to: call it \
                     `read.hdr`, `write.hdr` or `latency.hdr`",
                    path.display()
                ),
            }));
        }
        // Unreliable numbers are not reported, even during the warm-up.
        let intervals = interval_builder.take(at, &batch.parsed.statuses, distributions);
        for interval in intervals.into_iter().filter(|_| objection.is_none()) {
            totals.ok += interval.ok;
            for (kind, errors) in &interval.errors {
                *totals.errors.entry(*kind).or_default() += errors;
            }
            reporter.send(LoadReport::Interval(interval));
        }
        check_coverage(&interval_builder, &program)?;
    }
    program.stop()?;
    reporter.send(LoadReport::Done(totals));
    Ok(())
}

/// Fails as soon as it is clear that a phase will have no measurements.
fn check_coverage(
    interval_builder: &IntervalBuilder,
    program: &StatusCollector<'_>,
) -> Result<(), LoadError> {
    let period = program.period().filter(|period| *period >= LONG_PERIOD);
    let Some(phase) = interval_builder.uncovered_phase(period) else {
        return Ok(());
    };
    Err(program.failed_with_advice(&match period {
        Some(period) => format!(
            "prints a status line only every {:.0} s, so fewer than two of them fall in the {phase} phase",
            period.as_secs_f64()
        ),
        None => format!("printed fewer than two status lines in the {phase} phase"),
    }))
}

/// Runs the `prepare` command to completion.
fn prepare(
    command: &CommandLoad,
    deadline: Monotonic,
    log: &mut dyn Write,
) -> Result<(), LoadError> {
    let mut process = LoadProcess::start(&command.prepare, &command.env, log)?;
    let end = loop {
        match process.next(deadline)? {
            ProcessEvent::Line(_) => {}
            ProcessEvent::End(ProgramExit::Code(0)) => return Ok(()),
            ProcessEvent::End(end) => break end.to_string(),
            ProcessEvent::Nothing => break format!("not done within {}", command.start_within),
        }
    };
    let program = &command.prepare[0];
    Err(LoadError::Program(format!(
        "`{program}` could not prepare the load: {end}"
    )))
}
