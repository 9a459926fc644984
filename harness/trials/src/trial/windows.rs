//! A paired fault phase: switches the faults on and off, window by window, until enough is measured.
//!
//! [`results::windows`] chooses the windows and measures them. `rows` joins the short intervals that the load reports for the
//! files and the terminal.

mod rows;

use std::cell::RefCell;
use std::time::Duration;

use experiment::{Cell, Paired};
use futures_util::future::try_join_all;
pub(super) use results::windows::WindowMeter;
use results::windows::{PlannedWindow, Schedule, Step};
use results::{Metric, Ops, WindowSeries};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};
use vocab::ids::Phase;
use workloads::TICK;

use super::error::TrialError;
use super::fault::{PROBE_AFTER, SwitchedFault};
use crate::plan::ShuffleRng;
pub(super) use rows::RowJoiner;

/// A phase with no more than this left runs to its planned end, because the load could hardly end it sooner.
const MIN_TIME_SAVED: Duration = Duration::from_secs(2);

const SECOND: Duration = Duration::from_secs(1);

/// The latest point within a second at which workers are told to end the phase. They end it with the current second, so
/// a later signal could make them disagree.
const LATEST_IN_SECOND: Duration = Duration::from_millis(600);

/// The meter for a trial of this cell.
pub(super) fn meter(cell: &Cell) -> WindowMeter {
    let patience = cell
        .phases
        .paired
        .as_ref()
        .map(|paired| workloads::patience(paired.shortest()));
    let timeout = cell
        .workload
        .timeout
        .duration()
        .min(patience.unwrap_or(Duration::MAX));
    WindowMeter::new(cell.measure.is_some(), cell.workload.is_open(), timeout)
}

/// A message from the [`Conductor`] to the trial's main loop.
pub(super) enum Cue {
    /// A window begins; this is the detail of its event.
    Window(String),
    /// What the windows do next, and why.
    Step(String),
    /// The result so far.
    Estimate(String),
    /// The load should leave the fault phase.
    EndPhase,
}

/// Runs the windows of one trial. Its times count from the start of the load.
pub(super) struct Conductor<'a> {
    pub(super) cell: &'a Cell,
    pub(super) paired: &'a Paired,
    pub(super) zero: Instant,
    pub(super) seed: u64,
    pub(super) faults: Vec<SwitchedFault<'a>>,
    pub(super) meter: &'a RefCell<WindowMeter>,
    pub(super) cues: mpsc::UnboundedSender<Cue>,
}

impl Conductor<'_> {
    pub(super) async fn run(mut self) -> Result<(), TrialError> {
        // Orders must arrive at the edge of a window, so the conductor's clock runs ahead by the time that they travel.
        self.zero -= self.transit_time();
        let begin = self.cell.phases.start(Phase::Fault).unwrap_or_default();
        let phases = self.cell.longest_phases().into_iter();
        let end: Duration = phases
            .filter(|(phase, _)| *phase <= Phase::Fault)
            .map(|(_, length)| length.duration())
            .sum();
        try_join_all(
            self.faults
                .iter_mut()
                .map(|fault| fault.probe_before(self.zero + begin)),
        )
        .await?;

        let schedule = Schedule {
            plan: self.paired.plan(),
            rule: self.cell.measure,
            expected: &self.cell.expect,
        };
        let mut coin = ShuffleRng::new(self.seed);
        let (mut at, mut pairs) = (begin, 0);
        loop {
            let step = schedule.next(self.meter.borrow().log(), end.saturating_sub(at));
            let Some(step) = step else { break };
            if matches!(step, Step::Hold(_)) {
                let note = "holding the faults, to see whether they hurt more when they last";
                self.cue(Cue::Step(note.to_owned()));
            }
            // Judging a long trial takes time, so the start is chosen afterwards.
            if at > begin {
                at = self.next_start(begin);
            }
            let windows = step.windows(at, &mut pairs, || coin.below(2) == 1);
            self.conduct(&windows).await?;
            self.wait_for_numbers().await;
            if matches!(step, Step::Pairs(..)) {
                self.tell_progress();
            }
            at = self.next_start(begin);
        }
        self.faults.iter().for_each(SwitchedFault::demand_proof);
        self.end_phase(begin, end).await;
        // If no phase follows, the load ends with the faults and there is nothing to probe.
        if self
            .cell
            .phases
            .recovery
            .is_some_and(|recovery| recovery.duration() > PROBE_AFTER)
        {
            try_join_all(self.faults.iter().map(SwitchedFault::probe_after)).await?;
        }
        Ok(())
    }

    /// The next moment at which an interval of the load begins, in the phase that starts at `begin`.
    fn next_start(&self, begin: Duration) -> Duration {
        let grain = self
            .cell
            .workload
            .command
            .as_ref()
            .map_or(TICK.duration(), |_| SECOND);
        begin
            + grain
                * self
                    .now()
                    .saturating_sub(begin)
                    .as_nanos()
                    .div_ceil(grain.as_nanos()) as u32
    }

    /// Runs windows that follow each other, and leaves the faults cleared.
    async fn conduct(&mut self, windows: &[PlannedWindow]) -> Result<(), TrialError> {
        self.meter.borrow_mut().plan(windows);
        for (index, window) in windows.iter().enumerate() {
            sleep_until(self.zero + window.start).await;
            // Faults that are slow to switch must not push all later windows behind their time.
            if self.now() >= window.end() {
                continue;
            }
            self.cue(Cue::Window(window.to_string()));
            let alike = windows[index..]
                .iter()
                .take_while(|later| later.faulty == window.faulty);
            let until = self.zero + alike.last().unwrap_or(window).end();
            self.switch(window.faulty.then_some(until)).await?;
            // Short windows leave no room for a probe, so they have a hold.
            let proves = window.series == WindowSeries::Held || self.paired.held().is_none();
            let (start, end) = (self.zero + window.start, self.zero + window.end());
            if window.faulty {
                try_join_all(
                    self.faults
                        .iter_mut()
                        .map(|fault| fault.hold(start..end, until, proves)),
                )
                .await?;
            }
            sleep_until(end).await;
        }
        self.switch(None).await
    }

    /// Injects the faults until `until`, or clears them if that is `None`. It does nothing if they are already in that
    /// state.
    async fn switch(&mut self, until: Option<Instant>) -> Result<(), TrialError> {
        if self
            .meter
            .borrow_mut()
            .switching(until.is_some(), self.now())
        {
            try_join_all(self.faults.iter_mut().map(|fault| fault.switch(until))).await?;
            // This clock is ahead by one transit time, and the answer has taken another.
            let done = self.now().saturating_sub(2 * self.transit_time());
            self.meter.borrow_mut().switched(until.is_some(), done);
        }
        Ok(())
    }

    /// Waits until the load has reported all windows so far. If it never does, the deadline of the trial ends this.
    async fn wait_for_numbers(&self) {
        while self.meter.borrow().is_waiting() {
            sleep(TICK.duration() / 5).await;
        }
    }

    /// Ends the phase early, unless it is about to end anyway.
    async fn end_phase(&self, begin: Duration, end: Duration) {
        let into_second =
            Duration::from_nanos(self.now().saturating_sub(begin).subsec_nanos().into());
        if into_second > LATEST_IN_SECOND {
            sleep(SECOND.saturating_sub(into_second)).await;
        }
        // A fault in the recovery phase needs that phase to start at a fixed time.
        let may_vary = self
            .cell
            .faults
            .iter()
            .all(|fault| fault.during == Phase::Fault);
        if may_vary && self.now() + MIN_TIME_SAVED < end {
            self.cue(Cue::EndPhase);
        }
    }

    fn tell_progress(&self) {
        let meter = self.meter.borrow();
        let (log, expected) = (meter.log(), self.cell.expect.first());
        let usual = if log.fixed_rate {
            &Metric::P50
        } else {
            &Metric::Throughput
        };
        let metric = expected.map_or(usual, |expected| &expected.of);
        let is_absolute = expected.is_some_and(results::Expectation::is_absolute);
        let found = if is_absolute {
            log.absolute_reading(metric, Ops::All)
                .and_then(|reading| reading.ratio)
        } else {
            log.paired_ratio(metric, Ops::All)
        };
        if let Some(found) = found {
            let found = if is_absolute {
                found.show_as(metric)
            } else {
                found.show(2)
            };
            self.cue(Cue::Estimate(format!(
                "after {} pairs of windows: {metric} {found}",
                log.pairs().len()
            )));
        }
    }

    fn cue(&self, cue: Cue) {
        // The receiver lives as long as the conductor.
        let _heard = self.cues.send(cue);
    }

    fn transit_time(&self) -> Duration {
        self.faults
            .first()
            .map_or(Duration::ZERO, SwitchedFault::transit_time)
    }

    fn now(&self) -> Duration {
        self.zero.elapsed()
    }
}
