//! Decides when the results of a trial end. That is when the system has settled, and never before its phases are over.

use std::collections::BTreeMap;
use std::time::Duration;

use experiment::Cell;
use results::record::{Gap, TrialContents};
use results::stats::TrialData;
use results::{EventKind, Interval, Ops, TrialRecord};
use vocab::ids::{NodeName, Phase};
use vocab::time::TrialTime;
use vocab::units::Span;

use crate::trial::recorder::event;

/// The recovery may last twice as long as planned, or this much longer if that is more.
const MIN_OVERTIME: Span = Span::seconds(10);

/// The load goes on for at most this long after its results have ended, while the ledger is read.
const READ_BACK_TIME: Duration = Duration::from_secs(60);

/// A member counts as back this much sooner than was noticed. Clearing a fault and asking for the status take up to a second each.
const NOTICE_DELAY: Duration = Duration::from_secs(2);

/// Returns by how much the recovery may be extended. It cannot be if it has faults of its own, or the load has a fixed length.
fn max_extension(cell: &Cell) -> Option<Span> {
    let target = cell.target.target();
    let is_possible = cell.workload.command.is_none()
        && target.driver().capabilities().paces_requests
        && target.longest_load().is_none()
        && !cell.faults.is_empty()
        && cell.faults.iter().all(|fault| fault.during == Phase::Fault);
    let planned = cell
        .phases
        .length(Phase::Recovery)
        .filter(|_| is_possible)?;
    Some(planned.max(MIN_OVERTIME))
}

/// Returns for how long the workers must be prepared to go on after the phases.
pub(in crate::trial) fn overtime(cell: &Cell) -> Option<Span> {
    Some((max_extension(cell)?.duration() + READ_BACK_TIME).into())
}

/// What is known of a trial whose recovery may be extended.
pub(super) struct Settling {
    /// The baseline and the recovery so far.
    contents: TrialContents,
    last_kind: Ops,
    recovery: Duration,
    planned_end: TrialTime,
    latest_end: TrialTime,
    /// The members that have not answered since their fault, each with whether that has been cleared.
    away: BTreeMap<NodeName, bool>,
    /// When the last of the others was back.
    back: TrialTime,
}

impl Settling {
    pub(super) fn of(cell: &Cell, record: &TrialRecord) -> Option<Settling> {
        let planned_end = TrialTime::default().plus(cell.phases.total());
        Some(Settling {
            latest_end: planned_end.plus(max_extension(cell)?),
            recovery: cell.phases.length(Phase::Recovery)?.duration(),
            last_kind: cell.workload.kinds().pop()?.into(),
            contents: TrialContents::new(record.clone()),
            planned_end,
            away: BTreeMap::new(),
            back: TrialTime::default(),
        })
    }

    /// Notes that a fault of a member has begun or ended.
    pub(super) fn fault(&mut self, kind: EventKind, node: &NodeName, at: TrialTime) {
        match kind {
            EventKind::FaultCommanded => drop(self.away.insert(node.clone(), false)),
            EventKind::FaultCleared => {
                self.away.insert(node.clone(), true);
                self.contents
                    .events
                    .push(results::TrialEvent { at, ..event(kind) });
            }
            _ => {}
        }
    }

    /// Notes that a member is ready, or has left for good.
    pub(super) fn member_is_back(&mut self, node: &NodeName, at: TrialTime) {
        if self.away.get(node) == Some(&true) {
            self.away.remove(node);
            self.back = at;
        }
    }

    /// Adds an interval, and returns whether the results could end with it.
    pub(super) fn add(&mut self, interval: &Interval) -> bool {
        if matches!(interval.phase, Phase::Baseline | Phase::Recovery) {
            self.contents.add(interval);
        }
        interval.op == self.last_kind && interval.start.plus(interval.length) >= self.planned_end
    }

    /// Whether the results end with the last interval.
    pub(super) fn is_over(&self, gaps: Option<Vec<Gap>>, are_roles_clear: bool) -> bool {
        let last = self.contents.intervals.last();
        let now = last.map_or(self.planned_end, |last| last.start.plus(last.length));
        let watched_until = self
            .back
            .plus(self.recovery.saturating_sub(NOTICE_DELAY).into());
        let has_settled = || {
            let contents = TrialContents {
                gaps,
                ..self.contents.clone()
            };
            TrialData::of(contents).timeline.has_settled()
        };
        now >= self.latest_end
            || (self.away.is_empty() && now >= watched_until && are_roles_clear && has_settled())
    }
}
