//! Turns the intervals of a trial into its timeline.

use std::collections::BTreeMap;

use records::{EventKind, Ops, SparseLatency, TrialContents};
use vocab::time::TrialTime;

use crate::fault_activity::CountedIntervals;
use crate::lost_time::LostTime;
use crate::timeline::{TimeSlot, Timeline};

/// The slots of a trial in the order of time, before it is known which of them count.
pub(super) struct Seconds {
    pub(super) total: Vec<TimeSlot>,
    kinds: BTreeMap<Ops, Vec<TimeSlot>>,
}

impl Seconds {
    pub(super) fn of(trial: &TrialContents) -> Seconds {
        let mut rows = Vec::from_iter(&trial.intervals);
        rows.sort_by_key(|row| row.start);
        let (mut total, mut kinds) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for rows in rows.chunk_by(|row, next| row.start == next.start) {
            let mut all = TimeSlot::of(rows[0]);
            rows[1..].iter().for_each(|row| all.add(row));
            total.push(with_percentiles(
                all,
                &of_all_kinds(&trial.latencies, rows[0].start),
            ));
            for row in rows {
                let mut slot = TimeSlot::of(row);
                if let Some(latency) = trial.latencies.get(&(row.start, row.op)) {
                    slot = with_percentiles(slot, latency);
                }
                kinds.entry(row.op).or_default().push(slot);
            }
        }
        Seconds { total, kinds }
    }

    /// Gives each slot the rule that leaves it out, if any does.
    pub(super) fn into_timeline(
        mut self,
        trial: &TrialContents,
        counted: &CountedIntervals,
        lost: LostTime,
    ) -> Timeline {
        for slot in &mut self.total {
            slot.left_out = counted.left_out.get(&slot.start).copied();
        }
        let events = trial.events.iter();
        let cleared = events.filter(|event| event.kind == EventKind::FaultCleared);
        let timeline = Timeline {
            lost,
            fixed_rate: trial.record.fixed_rate,
            clients: trial.record.clients,
            timeout: trial.record.timeout,
            cleared: cleared.map(|event| event.at).max(),
            ..Timeline::new(self.total, self.kinds)
                .with_health_checks(&trial.health_checks)
                .with_latencies(&trial.latencies)
        };
        match &trial.gaps {
            Some(gaps) => timeline.with_gaps(gaps),
            None => timeline,
        }
    }
}

/// Without a distribution, the slot keeps the percentiles that the load program reported.
fn with_percentiles(mut slot: TimeSlot, latency: &SparseLatency) -> TimeSlot {
    slot.p50_ms = latency.quantile_ms(0.50, 0).or(slot.p50_ms);
    slot.p90_ms = latency.quantile_ms(0.90, 0);
    slot.p99_ms = latency.quantile_ms(0.99, 0).or(slot.p99_ms);
    slot
}

/// Merges the latencies of the intervals that begin at `start`.
pub(super) fn of_all_kinds(
    latencies: &BTreeMap<(TrialTime, Ops), SparseLatency>,
    start: TrialTime,
) -> SparseLatency {
    let later = latencies.range((start, Ops::All)..);
    let mut all = SparseLatency::default();
    for (_, latency) in later.take_while(|((at, _), _)| *at == start) {
        all.merge(latency);
    }
    all
}
