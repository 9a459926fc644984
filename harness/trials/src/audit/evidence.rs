//! The part of the trials' results by which an audit decides.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use experiment::Cell;
use results::stats::{Cause, Diagnosis, Footprint, LateService, MedianRange, TrialAnalysis, Turn};
use results::{Analysis, Crash, HistoryVerdict, InvalidCause, Ops};
use vocab::ids::{CellId, Phase};
use vocab::units::Span;

/// An invalid trial is repeated once, because a busy machine spoils one now and then.
pub(super) const MAX_ATTEMPTS: usize = 2;

/// The complete trials of each cell, in their order.
#[derive(Debug, Default)]
pub(super) struct Evidence(pub(super) BTreeMap<CellId, Vec<Observation>>);

/// One complete trial.
#[derive(Debug, Default)]
pub(super) struct Observation {
    pub(super) number: u32,
    /// When it ran, by the wall clock.
    pub(super) time: Range<Duration>,
    /// The planned length of its fault phase.
    pub(super) fault: Duration,
    pub(super) footprint: Option<Footprint>,
    /// The time outside its phases, which is mostly spent starting the servers.
    pub(super) overhead: Duration,
    pub(super) invalid: Option<(InvalidCause, String)>,
    pub(super) crash: Option<Crash>,
    pub(super) has_allowed_exit: bool,
    /// How many members led when the load began.
    pub(super) leaders: usize,
    pub(super) history: Option<HistoryVerdict>,
    pub(super) diagnosis: Diagnosis,
    /// The likely cause, based on all trials of the cell.
    pub(super) cause: Option<Cause>,
    pub(super) baseline_rps: f64,
    pub(super) warmed_up_after: Option<Span>,
    pub(super) leader_changed_after: Option<Span>,
    pub(super) synced_files: Vec<String>,
    pub(super) turns: Vec<Turn>,
}

/// Either a result, or the cell of which a trial must run first.
pub(super) type Measured<T> = Result<T, Box<Cell>>;

impl Evidence {
    pub(super) fn of(analysis: &Analysis) -> Evidence {
        Evidence(BTreeMap::from_iter(analysis.cells.iter().map(|cell| {
            let cause = cell
                .diagnosis()
                .and_then(|found| Some(found.causes.first()?.name));
            let complete = cell
                .trials
                .iter()
                .filter(|trial| trial.record.is_complete());
            (
                cell.id.clone(),
                complete
                    .map(|trial| Observation::of(trial, cause))
                    .collect(),
            )
        })))
    }

    pub(super) fn trials(&self, cell: &CellId) -> &[Observation] {
        self.0.get(cell).map_or(&[], Vec::as_slice)
    }

    /// The trials that started servers.
    pub(super) fn executed(&self) -> impl Iterator<Item = &Observation> {
        self.0
            .values()
            .flatten()
            .filter(|trial| !matches!(trial.invalid, Some((InvalidCause::Impossible, _))))
    }

    /// Returns whether the system holds elections without any fault, as many do on an overloaded machine.
    pub(super) fn has_unstable_leader(&self) -> bool {
        self.executed()
            .any(|trial| trial.diagnosis.has_early_election)
    }

    /// The time in which at least one trial ran.
    pub(super) fn time_spent(&self) -> Duration {
        let mut times = Vec::from_iter(self.executed().map(|trial| &trial.time));
        times.sort_by_key(|time| time.start);
        let (mut spent, mut until) = (Duration::ZERO, Duration::ZERO);
        for time in times {
            spent += time.end.saturating_sub(time.start.max(until));
            until = until.max(time.end);
        }
        spent
    }

    /// The number of trials that ran at the same time as this one, itself included.
    pub(super) fn concurrency(&self, trial: &Observation) -> usize {
        let overlaps = |other: &&Observation| {
            other.time.start < trial.time.end && trial.time.start < other.time.end
        };
        self.executed().filter(overlaps).count().max(1)
    }

    /// The median overhead of the trials so far.
    pub(super) fn overhead(&self) -> Option<Duration> {
        let seconds = self.executed().map(|trial| trial.overhead.as_secs_f64());
        MedianRange::of(seconds).map(|all| Duration::from_secs_f64(all.median))
    }

    /// The first valid trial of a cell, or its last one if another attempt would not help.
    pub(super) fn require(&self, cell: &Cell) -> Measured<&Observation> {
        let trials = self.trials(&cell.id);
        let last = trials
            .last()
            .filter(|trial| trials.len() >= MAX_ATTEMPTS || trial.is_futile());
        trials
            .iter()
            .find(|trial| trial.invalid.is_none())
            .or(last)
            .ok_or_else(|| Box::new(cell.clone()))
    }
}

impl Observation {
    fn of(trial: &TrialAnalysis, cause: Option<Cause>) -> Observation {
        let (record, validity) = (&trial.record, trial.record.validity());
        let phases = record
            .setup
            .phases
            .iter()
            .map(|phase| phase.length.duration());
        let [began, ended] =
            <[i64; 2]>::from(record.span()).map(|nanos| Duration::from_nanos(nanos.max(0) as u64));
        let fault = record
            .setup
            .phases
            .iter()
            .find(|span| span.phase == Phase::Fault);
        Observation {
            number: record.setup.id.number,
            time: began..ended,
            fault: fault.map_or(Duration::ZERO, |span| span.length.duration()),
            footprint: trial.footprint,
            overhead: record.time_spent().saturating_sub(phases.sum()),
            invalid: validity.cause().zip(validity.reason().map(str::to_owned)),
            crash: record.crash.clone(),
            has_allowed_exit: !record.allowed_exits.is_empty(),
            leaders: record.roles.values().filter(|role| role.leads()).count(),
            history: record.history.clone(),
            diagnosis: trial.diagnosis.clone(),
            cause,
            baseline_rps: trial
                .phase(Phase::Baseline, Ops::All)
                .map_or(0.0, |phase| phase.rps),
            warmed_up_after: trial.warmed_up_after,
            leader_changed_after: trial.effects.time_to_leader_change,
            synced_files: trial.synced_files.clone(),
            turns: trial.turns.clone(),
        }
    }

    /// Returns whether the trial's fault cannot be injected, or finds nothing to slow down.
    pub(super) fn is_futile(&self) -> bool {
        matches!(
            self.invalid,
            Some((InvalidCause::Impossible | InvalidCause::NoEffect, _))
        )
    }

    /// Returns whether the only member with a fault was the leader when the fault began.
    pub(super) fn hit_leader(&self) -> bool {
        matches!(self.diagnosis.slow[..], [(_, true)])
    }

    /// Returns whether the slow member remained the leader for most of the fault.
    pub(super) fn keeps_slow_leader(&self) -> bool {
        let length = self
            .service()
            .map_or(f64::INFINITY, |service| service.fault_seconds);
        self.hit_leader()
            && self
                .leader_changed_after
                .is_none_or(|after| after.as_secs_f64() > length / 2.0)
    }

    pub(super) fn service(&self) -> Option<&LateService> {
        self.diagnosis
            .late_service
            .as_ref()
            .filter(|_| self.invalid.is_none())
    }
}
