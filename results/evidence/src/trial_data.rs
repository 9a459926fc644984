//! Selects the records of a trial that count. This is a pure function of the trial's contents, so stored and simulated trials take
//! the same path.

mod latencies;
mod leaders;
mod seconds;
mod turns;

pub(crate) use latencies::PhaseLatencies;
pub use turns::Turn;

use std::collections::BTreeMap;

use records::{
    CanaryReading, IntervalRow, InvalidCause, Latency, MemberObservation, NodeSample, Ops,
    OwnMetric, PhaseSpan, ProbeReading, ResultsError, SparseLatency, TrialContents, TrialDir,
    TrialEvent, TrialRecord, TrialState, Validity, WaitGraph,
};
use vocab::ids::Phase;
use vocab::time::TrialTime;

use crate::fault_activity::{CountedIntervals, FaultActivity};
use crate::lost_time::LostTime;
use crate::rule::Rule;
use crate::timeline::{TimeSlot, Timeline};

/// All recorded data of a trial, and its timeline.
#[derive(Debug, Clone)]
pub struct TrialData {
    /// The content of `trial.json`, except that a trial without a usable baseline is invalid here even if it was stored as valid.
    pub record: TrialRecord,
    /// The intervals of load by kind of operation.
    pub intervals: Vec<IntervalRow>,
    /// What the clients saw, second by second.
    pub timeline: Timeline,
    /// The latencies of each interval that has a distribution, by its start and its kind of operation.
    pub latencies: BTreeMap<(TrialTime, Ops), SparseLatency>,
    /// The results of a fault that is applied to each follower in turn. The first is the worst, and only its intervals count.
    pub turns: Vec<Turn>,
    /// The events recorded during the trial.
    pub events: Vec<TrialEvent>,
    /// The samples of nodes and processes.
    pub samples: Vec<NodeSample>,
    /// The samples of the trial that ran at the same time on a twin cluster, if any.
    pub(crate) twin_samples: Vec<NodeSample>,
    /// The readings of probes.
    pub probes: Vec<ProbeReading>,
    /// The flush times and CPU waits of the servers.
    pub canary: Vec<CanaryReading>,
    /// The observed activity of the members.
    pub observations: Vec<MemberObservation>,
    /// The metrics that the members reported about themselves.
    pub own_metrics: Vec<OwnMetric>,
    /// Which members have waited for which, if the target reports that.
    pub waits: Option<WaitGraph>,
    pub(crate) counted: CountedIntervals,
}

impl TrialData {
    /// Reads the files of a trial.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn load(dir: &TrialDir) -> Result<TrialData, ResultsError> {
        Ok(TrialData::of(dir.contents()?))
    }

    /// Builds the timeline of a trial.
    pub fn of(mut trial: TrialContents) -> TrialData {
        let lost = LostTime::extract(&mut trial.intervals, &trial.events);
        let seconds = seconds::Seconds::of(&trial);
        let turns = Turn::all(&trial, &seconds.total);
        let activity = FaultActivity::of(&trial.events, turns.first().map(|turn| &turn.node));
        let counted = CountedIntervals::of(&trial.record, &seconds.total, &activity);
        let timeline = seconds.into_timeline(&trial, &counted, lost);
        TrialData {
            record: judged(trial.record, &timeline, &counted, &turns),
            turns,
            timeline,
            intervals: trial.intervals,
            latencies: trial.latencies,
            events: trial.events,
            samples: trial.samples,
            twin_samples: trial.twin_samples,
            probes: trial.probes,
            canary: trial.canary,
            observations: trial.observations,
            own_metrics: trial.own_metrics,
            waits: trial.waits,
            counted,
        }
    }

    /// Returns the start of a phase's first slot and the end of its last.
    pub(crate) fn span_of(&self, phase: Phase) -> Option<crate::counters::TimeRange> {
        let slots = || self.slots().iter().filter(|slot| slot.phase == phase);
        let start = slots().map(|slot| slot.start).min();
        start.zip(slots().map(TimeSlot::end).max())
    }

    /// The intervals of load, all kinds of operation together, in the order of time.
    pub fn slots(&self) -> &[TimeSlot] {
        &self.timeline.total.slots
    }

    /// Returns the planned time range of a phase. The intervals of a load program may begin later and end earlier.
    pub(crate) fn planned(&self, phase: Phase) -> Option<PhaseSpan> {
        let mut spans = self.record.setup.phases.iter().copied();
        spans.find(|span| span.phase == phase)
    }

    /// Whether the load went on at this time only because the system had not settled. That must not dilute the planned recovery.
    pub(crate) fn is_overtime(&self, phase: Phase, start: TrialTime) -> bool {
        let can_go_on = self
            .intervals
            .first()
            .is_some_and(|row| row.demand.is_some());
        can_go_on
            && phase == Phase::Recovery
            && self.planned(phase).is_some_and(|span| start >= span.end())
    }

    /// Whether most of a phase was lost. The rest would flatter a system whose stall caused the restarts.
    pub(crate) fn lacked_clients(&self, phase: Phase) -> bool {
        self.planned(phase).is_some_and(|span| {
            2 * self.timeline.lost.within(&(span.start..span.end())) > span.length.duration()
        })
    }

    /// The latencies that belong to [`crate::TrialAnalysis::compared`], for all kinds of operation together.
    pub fn compared_latency(&self, phase: Phase) -> Latency {
        PhaseLatencies::of(self, self.slots().iter().filter(|slot| slot.is_counted()))
            .merged(phase, Ops::All)
    }
}

fn judged(
    mut record: TrialRecord,
    timeline: &Timeline,
    counted: &CountedIntervals,
    turns: &[Turn],
) -> TrialRecord {
    if let TrialState::Complete { validity, .. } = &mut record.state
        && *validity == Validity::Valid
    {
        let is_reference = timeline
            .total
            .slots
            .iter()
            .any(|slot| slot.phase > Phase::Baseline);
        if let Some(reason) = timeline.total.unusable_baseline(is_reference)
            && Rule::WorkingBaseline.applies()
        {
            *validity = Validity::invalid(InvalidCause::Unhealthy, reason);
        } else if let Some(phase) = counted.missed_phase() {
            let reason =
                format!("the faults that were planned for the {phase} phase were not active in it");
            *validity = Validity::invalid(InvalidCause::FaultLate, reason);
        } else if record.takes_turns && turns.is_empty() {
            let reason = "the turn of a follower was too short to be measured".to_owned();
            *validity = Validity::invalid(InvalidCause::FaultLate, reason);
        }
    }
    record
}
