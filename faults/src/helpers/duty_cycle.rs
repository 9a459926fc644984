//! `depbench duty-cycle`: slows processes down by stopping and resuming them, for machines on which the kernel's
//! throttling is unavailable.

use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use node::identity::{Delivery, ProcessId};
use serde::{Deserialize, Serialize};

use super::parent_link::{ParentLink, Wake, minimize_timer_slack};
use super::{HelperError, Priority};
use crate::cpu_time::cpu_time;

/// The configuration of a duty cycle.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DutyJob {
    /// The processes to slow, all together.
    pub processes: Vec<ProcessId>,
    /// How long one cycle takes.
    pub period: Duration,
    /// The rule that decides when the processes are stopped in each period.
    pub stop: StopRule,
}

/// The rule that decides when the processes are stopped in each period.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum StopRule {
    /// Stops them for this long at the start of each period.
    First(Duration),
    /// Stops them once they have used this much CPU time in the period, as the kernel's quota does.
    AfterUse(Duration),
}

/// A command for a running duty cycle. Any other input line requests its state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DutyOrder {
    /// Processes to slow from now on together with the others.
    pub add: Vec<ProcessId>,
}

/// The state that a duty cycle reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct DutyState {
    /// Periods begun so far.
    pub periods: u64,
    /// The number of periods in which the processes were stopped.
    pub stopped_periods: u64,
    /// The total time for which the processes were stopped.
    pub stopped: Duration,
}

/// The minimum interval between two checks of the CPU usage.
const MIN_CHECK_INTERVAL: Duration = Duration::from_micros(200);

/// The kernel rounds the user and the system time of ended children down to 10 ms each. A drop of the total by this much is made
/// up later, and must not be charged a second time then.
const CHILDREN_ROUNDING: Duration = Duration::from_millis(20);

/// Runs a duty cycle until stdin closes. The processes are always resumed at the end.
///
/// # Errors
/// Fails if no job arrives or the processes may not be signalled.
pub fn main() -> Result<(), HelperError> {
    let (parent_link, job) = ParentLink::job::<DutyJob>()?;
    minimize_timer_slack();
    Priority::raise_to_highest();
    let mut cycle = Cycle {
        parent_link,
        slowed: ThrottledProcesses {
            processes: job.processes,
            stopped_at: None,
            state: DutyState::default(),
        },
    };
    cycle.slowed.check()?;
    cycle.parent_link.answer(&cycle.slowed.state);
    match job.stop {
        StopRule::First(length) => cycle.pause(job.period, length)?,
        StopRule::AfterUse(budget) => cycle.meter(job.period, budget)?,
    }
    cycle.slowed.resume();
    cycle.parent_link.answer(&cycle.slowed.state);
    Ok(())
}

struct Cycle {
    parent_link: ParentLink,
    slowed: ThrottledProcesses,
}

/// Whether a cycle continues.
#[derive(PartialEq, Eq)]
enum Next {
    On,
    End,
}

impl Cycle {
    fn pause(&mut self, period: Duration, length: Duration) -> Result<(), HelperError> {
        let began = Instant::now();
        let mut start = began;
        loop {
            self.slowed.state.periods += 1;
            self.slowed.stop()?;
            // A busy machine ends every pause late, so the next one is shorter by as much. It keeps at least half of its length.
            let due = length.mul_f64((start - began).div_duration_f64(period));
            let excess = self.slowed.state.stopped.saturating_sub(due);
            // Count from now rather than from the scheduled time, so that a late stop is not shortened.
            if self.wait(Instant::now() + (length - excess.min(length / 2)))? == Next::End {
                return Ok(());
            }
            self.slowed.resume();
            start = (start + period).max(Instant::now());
            if self.wait(start)? == Next::End {
                return Ok(());
            }
        }
    }

    fn meter(&mut self, period: Duration, budget: Duration) -> Result<(), HelperError> {
        let cpus = std::thread::available_parallelism().map_or(1, |n| n.get() as u32);
        let mut used = cpu_time(&self.slowed.processes);
        // The unused budget in nanoseconds. It is negative after a late check, and the next periods make up for that.
        let mut left = 0_i128;
        let mut start = Instant::now();
        loop {
            let end = start + period;
            self.slowed.state.periods += 1;
            left = (left + budget.as_nanos() as i128).min(budget.as_nanos() as i128);
            while Instant::now() < end {
                let until = match u64::try_from(left) {
                    Ok(nanos) if nanos > 0 => {
                        self.slowed.resume();
                        // The budget cannot run out sooner, even if the processes use all CPUs.
                        let soonest = Duration::from_nanos(nanos) / cpus;
                        (Instant::now() + soonest.max(MIN_CHECK_INTERVAL)).min(end)
                    }
                    _ => {
                        self.slowed.stop()?;
                        end
                    }
                };
                if self.wait(until)? == Next::End {
                    return Ok(());
                }
                let now_used = cpu_time(&self.slowed.processes);
                left -= now_used.saturating_sub(used).as_nanos() as i128;
                used = used.clamp(now_used, now_used + CHILDREN_ROUNDING);
            }
            start = end.max(Instant::now() - period);
        }
    }

    fn wait(&mut self, until: Instant) -> Result<Next, HelperError> {
        loop {
            match self.parent_link.wait(Some(until), None)? {
                Wake::Asked(line) => {
                    if let Ok(DutyOrder { add }) = serde_json::from_str(&line) {
                        self.slowed.add(add)?;
                    }
                    self.parent_link.answer(&self.slowed.state());
                }
                Wake::End => return Ok(Next::End),
                Wake::Deadline | Wake::Readable => return Ok(Next::On),
            }
        }
    }
}

/// The throttled processes and their state. Dropping this value resumes them.
struct ThrottledProcesses {
    processes: Vec<ProcessId>,
    stopped_at: Option<Instant>,
    state: DutyState,
}

impl ThrottledProcesses {
    /// Checks that the processes may be signalled.
    fn check(&self) -> Result<(), HelperError> {
        let mut tried = self.processes.iter().map(ProcessId::can_be_signalled);
        tried.try_for_each(|result| {
            result
                .map(drop)
                .map_err(HelperError::system("stop a process"))
        })
    }

    /// Adds processes, and stops them if the others are currently stopped.
    fn add(&mut self, processes: Vec<ProcessId>) -> Result<(), HelperError> {
        if self.stopped_at.is_some() {
            stop(&processes)?;
        }
        self.processes.extend(processes);
        Ok(())
    }

    fn stop(&mut self) -> Result<(), HelperError> {
        if self.stopped_at.is_some() {
            return Ok(());
        }
        self.stopped_at = Some(Instant::now());
        self.state.stopped_periods += 1;
        stop(&self.processes)
    }

    fn resume(&mut self) {
        let Some(since) = self.stopped_at.take() else {
            return;
        };
        self.state.stopped += since.elapsed();
        self.processes.retain(|process| {
            // Errors are ignored, because a process that cannot be signalled was never stopped.
            !matches!(process.signal(Signal::SIGCONT), Ok(Delivery::Gone))
        });
    }

    /// Returns the current counters, including a stop that is still in progress.
    fn state(&self) -> DutyState {
        DutyState {
            stopped: self.state.stopped + self.stopped_at.map_or(Duration::ZERO, |at| at.elapsed()),
            ..self.state
        }
    }
}

impl Drop for ThrottledProcesses {
    fn drop(&mut self) {
        self.resume();
    }
}

fn stop(processes: &[ProcessId]) -> Result<(), HelperError> {
    for process in processes {
        process
            .signal(Signal::SIGSTOP)
            .map_err(HelperError::system("stop a process"))?;
    }
    Ok(())
}
