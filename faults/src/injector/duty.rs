use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use node::identity::ProcessId;
use node::journal::Undo;

use super::cpu_window::percent;
use super::new_processes::NewProcesses;
use crate::applied::AppliedChanges;
use crate::context::FaultContext;
use crate::error::FaultError;
use crate::helpers::duty_cycle::{DutyJob, DutyOrder, DutyState, StopRule};
use crate::probes::{DUE_STOP, STOPPED_TIME, THROTTLED_PERIODS};
use crate::process::{HelperProcess, HelperProgram};
use crate::reading::{Reading, seconds_since};
use crate::servers::Servers;

const VERB: &str = "duty-cycle";

/// Runs a duty cycle on the server processes, including those that start while it is active.
pub(crate) struct Duty {
    servers: Servers,
    program: HelperProgram,
    running: Option<RunningCycle>,
    applied: AppliedChanges,
    new_processes: NewProcesses,
}

struct RunningCycle {
    helper: Arc<Mutex<HelperProcess>>,
    since: Instant,
    period: Duration,
    stop: StopRule,
}

/// Returns the total pause time within `elapsed`, if each `period` starts with a pause of `length`.
fn pauses(length: Duration, period: Duration, elapsed: Duration) -> Duration {
    let whole = (elapsed.as_nanos() / period.as_nanos().max(1)) as u32;
    length * whole + length.min(elapsed.saturating_sub(period * whole))
}

impl Duty {
    pub(crate) fn new(context: &FaultContext) -> Duty {
        Duty {
            servers: Servers::of(context),
            program: context.helper.clone(),
            running: None,
            applied: AppliedChanges::new(&context.journal),
            new_processes: NewProcesses::default(),
        }
    }

    /// Starts the duty cycle, and returns the number of server processes.
    pub(crate) fn start(&mut self, period: Duration, stop: StopRule) -> Result<usize, FaultError> {
        let processes = self.servers.all();
        for process in &processes {
            // Check all processes first, so that a refusal leaves them all unchanged.
            process
                .can_be_signalled()
                .map_err(FaultError::system(format!("stop {process}")))?;
        }
        note(&processes, &mut self.applied)?;
        // The helper is journaled last and so killed first. Otherwise it would stop the resumed processes again.
        let command = self.program.command(VERB);
        let mut helper = HelperProcess::start_journaled(VERB, command, &mut self.applied)?;
        let process = helper.id()?;
        let job = DutyJob {
            processes: processes.clone(),
            period,
            stop,
        };
        let _: DutyState = helper.send_order(&job)?;
        let helper = Arc::new(Mutex::new(helper));
        let (count, cycle) = (processes.len(), Arc::clone(&helper));
        let hold = move |new: &[ProcessId], applied: &mut AppliedChanges| {
            note(new, applied)?;
            applied.note(Undo::Kill { process })?;
            let order = DutyOrder { add: new.to_vec() };
            let _: DutyState = lock(&cycle).send_order(&order)?;
            Ok(())
        };
        let others = self.applied.others();
        self.new_processes
            .watch(&self.servers, others, processes, hold);
        self.running = Some(RunningCycle {
            helper,
            since: Instant::now(),
            period,
            stop,
        });
        Ok(count)
    }

    /// Returns the share of periods and of time in which the processes were stopped, or no readings if no cycle is
    /// active.
    pub(crate) fn measure(&mut self) -> Result<Vec<Reading>, FaultError> {
        let Some(cycle) = &self.running else {
            return Ok(Vec::new());
        };
        self.new_processes.check()?;
        let state: DutyState = lock(&cycle.helper).state()?;
        let (elapsed, seconds) = (cycle.since.elapsed(), seconds_since(cycle.since));
        let share = |time: Duration| 100.0 * time.as_secs_f64() / seconds;
        let periods = percent(state.stopped_periods, state.periods);
        let mut readings = vec![
            THROTTLED_PERIODS.reading(periods),
            STOPPED_TIME.reading(share(state.stopped)),
        ];
        // Under a quota, the stopped time depends on the processes' usage, so it has no expected value.
        if let StopRule::First(length) = cycle.stop {
            let due = pauses(length, cycle.period, elapsed);
            readings.push(DUE_STOP.reading(share(due)));
        }
        Ok(readings)
    }

    /// Ends the cycle and resumes the processes.
    pub(crate) fn end(&mut self) -> Result<(), FaultError> {
        let running = self.running.take();
        // End the helper first, or it would stop the resumed processes again.
        let released = self.new_processes.release(|| drop(running));
        self.applied.undo().and(released)
    }
}

fn lock(helper: &Mutex<HelperProcess>) -> MutexGuard<'_, HelperProcess> {
    helper.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Journals the undos that resume the processes, before the cycle stops them.
fn note(processes: &[ProcessId], applied: &mut AppliedChanges) -> Result<(), FaultError> {
    for process in processes {
        applied.note(Undo::Resume { process: *process })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_the_elapsed_part_of_the_current_pause() {
        let ms = Duration::from_millis;
        for (elapsed, expected) in [(10, 10), (30, 30), (99, 30), (110, 40), (250, 90)] {
            let paused = pauses(ms(30), ms(100), ms(elapsed));
            assert_eq!(paused, ms(expected), "after {elapsed} ms");
        }
    }
}
