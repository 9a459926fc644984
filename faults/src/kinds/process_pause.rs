use nix::sys::signal::Signal;
use node::identity::ProcessId;
use node::journal::Undo;
use vocab::units::Span;

use super::prelude::*;
use crate::applied::AppliedChanges;
use crate::helpers::duty_cycle::StopRule;
use crate::injector::duty::Duty;
use crate::injector::new_processes::NewProcesses;
use crate::servers::{Servers, wait_until_stopped};

/// Parameters of `process.pause`. Without parameters, the server is paused for the whole fault.
#[derive(Debug, Clone, PartialEq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ProcessPause {
    /// How long each pause lasts, when pauses repeat. The minimum is 1ms.
    #[serde(default, rename = "for")]
    pub length: Option<Span>,
    /// The time from the start of one pause to the start of the next. It must be at least 1ms longer than `for`.
    #[serde(default)]
    pub period: Option<Span>,
}

const CASES: &[FidelityCase] = &[
    case("process.pause=for=30ms,period=100ms", 30.0),
    case("process.pause=for=95ms,period=100ms", 95.0),
    case("process.pause=for=10ms,period=20ms", 50.0),
];

const fn case(fault: &'static str, asked: f64) -> FidelityCase {
    FidelityCase::new(fault, Work::Compute, Measure::During(STOPPED_TIME), asked)
}

/// The shortest pause and the shortest run between two pauses.
const MIN_INTERVAL: Span = Span::millis(1);

impl FaultKind for ProcessPause {
    fn about() -> FaultInfo {
        FaultInfo {
            summary: "pauses the server, either for the whole fault or periodically",
            examples: &[
                "process.pause",
                "process.pause=for=1ms,period=1s",
                "process.pause=for=300ms,period=1s",
            ],
            backends: &[Backend::SIGNALS],
            tolerance: Some(Tolerance::Points(1.0)),
            cases: CASES,
            presets: "",
        }
    }

    fn parameter_for(_: &str) -> Option<&'static str> {
        Some("for")
    }

    fn mechanism(&self) -> Mechanism {
        Mechanism::Own
    }

    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        let (length, period) = match (self.length, self.period) {
            (None, None) => return,
            (Some(length), Some(period)) => (length, period),
            _ => {
                return problems.add_with_help(
                    at.clone(),
                    "expected both `for` and `period`, or neither",
                    "`{for: 100ms, period: 1s}` stops the server for the first 100 ms of every second, and `{}` for the whole fault, \
                     whose length you set with `--for` or `phases.fault`",
                );
            }
        };
        if length < MIN_INTERVAL {
            problems.add(
                at.key("for"),
                format!(
                    "{length} is too short to time with signals, expected at least {MIN_INTERVAL}"
                ),
            );
        }
        if length.duration() + MIN_INTERVAL.duration() > period.duration() {
            problems.add(
                at.key("for"),
                format!("expected at least {MIN_INTERVAL} shorter than the period, {period}"),
            );
        }
    }

    fn injector(&self, _: Backend, context: &FaultContext) -> InjectorResult {
        Ok(match (self.length, self.period) {
            (Some(length), Some(period)) => Box::new(RepeatedPause {
                servers: Servers::of(context),
                length,
                period,
                duty: Duty::new(context),
            }),
            _ => Box::new(Pause {
                servers: Servers::of(context),
                applied: AppliedChanges::new(&context.journal),
                new_processes: NewProcesses::default(),
            }),
        })
    }

    fn in_words(&self, place: &Place) -> String {
        match self.length.zip(self.period) {
            Some((length, period)) => format!(
                "{place} paused for {} every {}",
                spaced(length),
                spaced(period)
            ),
            None => format!("{place} paused"),
        }
    }

    fn effect(&self, readings: &BeforeAndAfter<'_>) -> Effect {
        let periods = readings.now(THROTTLED_PERIODS);
        if periods.is_some_and(|periods| periods > 0.0) {
            return repeated_effect(readings);
        }
        let stopped = readings.now(STOPPED_PROCESSES);
        match (stopped, periods, readings.now(SERVER_PROCESSES)) {
            (Some(0.0), _, _) => Effect::none("no server process was stopped"),
            (Some(stopped), None, Some(alive)) if stopped < alive => Effect::outside(format!(
                "{stopped} of {alive} server processes were stopped"
            )),
            _ => readings.confirmed_by(&[STOPPED_PROCESSES]),
        }
    }

    fn residue(&self, readings: &BeforeAndAfter<'_>) -> Option<String> {
        readings.left(STOPPED_PROCESSES, |stopped| {
            format!("{stopped} server processes are still stopped")
        })
    }
}

/// Judges a repeated pause. Signals arrive late on a busy machine, which changes the stopped share of the time but
/// still slows the server, so a deviation does not invalidate the trial.
fn repeated_effect(readings: &BeforeAndAfter<'_>) -> Effect {
    let due = readings.now(DUE_STOP);
    match due.zip(readings.now(STOPPED_TIME)) {
        Some((due, stopped)) if !readings.tolerance.holds(due, stopped, 1.0) => {
            Effect::unproven(format!(
                "the server was stopped for {stopped:.1}% of the time, and should have been for {due:.1}%"
            ))
        }
        _ => Effect::Confirmed,
    }
}

impl fmt::Display for ProcessPause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.length, self.period) {
            (Some(length), Some(period)) => write!(f, "{length} every {period}"),
            _ => Ok(()),
        }
    }
}

/// Keeps the server processes stopped, including those that start during the fault.
struct Pause {
    servers: Servers,
    applied: AppliedChanges,
    new_processes: NewProcesses,
}

impl Injector for Pause {
    fn inject(&mut self) -> Result<String, FaultError> {
        let mut stopped: Vec<ProcessId> = Vec::new();
        // A stopped process cannot fork, so this loop ends once all are stopped.
        loop {
            let mut all = self.servers.all();
            all.retain(|process| !stopped.contains(process));
            if all.is_empty() {
                break;
            }
            for process in &all {
                stop(process, &mut self.applied)?;
            }
            wait_until_stopped(&all);
            stopped.extend(all);
        }
        let detail = format!("{} server processes stopped", stopped.len());
        let hold = |new: &[ProcessId], applied: &mut AppliedChanges| {
            new.iter().try_for_each(|process| stop(process, applied))
        };
        let others = self.applied.others();
        self.new_processes
            .watch(&self.servers, others, stopped, hold);
        Ok(detail)
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        self.new_processes.check()?;
        Ok(vec![self.servers.stopped()])
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        let released = self.new_processes.release(|| {});
        self.applied.undo().and(released)
    }
}

/// Stops a process until the change is undone.
fn stop(process: &ProcessId, applied: &mut AppliedChanges) -> Result<(), FaultError> {
    applied.make(Undo::Resume { process: *process }, || {
        let sent = process.signal(Signal::SIGSTOP).map(drop);
        sent.map_err(FaultError::system(format!("stop {process}")))
    })
}

/// Stops and resumes the server processes periodically.
struct RepeatedPause {
    servers: Servers,
    length: Span,
    period: Span,
    duty: Duty,
}

impl Injector for RepeatedPause {
    fn inject(&mut self) -> Result<String, FaultError> {
        let stop = StopRule::First(self.length.duration());
        let count = self.duty.start(self.period.duration(), stop)?;
        Ok(format!(
            "{count} server processes stopped for {} every {}",
            self.length, self.period
        ))
    }

    fn probe(&mut self, _patience: Duration) -> Result<Vec<Reading>, FaultError> {
        let mut readings = vec![self.servers.stopped()];
        readings.extend(self.duty.measure()?);
        Ok(readings)
    }

    fn clear(&mut self) -> Result<(), FaultError> {
        self.duty.end()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::assert_effects;

    #[test]
    fn a_pause_is_confirmed_when_processes_are_stopped() {
        let probes = [STOPPED_PROCESSES, SERVER_PROCESSES];
        let table = "
            0 2 | 2   | the fault took effect
            0 2 | 0   | no effect: no server process was stopped
            0 2 | 1 2 | not have the requested severity: 1 of 2 server processes were stopped
            0 2 | 1 1 | the fault stopped the server
        ";
        assert_effects("process.pause", probes, table);
        let probes = [STOPPED_PROCESSES, THROTTLED_PERIODS, DUE_STOP, STOPPED_TIME];
        let table = "
            0 | 0 100 11 11.9 | the fault took effect
            0 | 0 100 11 12.1 | not be fully verified: the server was stopped for 12.1% of the time
        ";
        assert_effects("process.pause=for=1ms,period=9ms", probes, table);
    }
}
