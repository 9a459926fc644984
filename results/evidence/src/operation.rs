//! One kind of operation over a trial. Each kind is judged by itself, because in a sum the reads hide an outage of the writes.

use std::collections::BTreeMap;

use records::{IntervalRow, Ops};
use vocab::ids::Phase;

use crate::scale::MIN_DUE_REQUESTS;
use crate::trial_data::TrialData;

/// One or two requests can fail with a single broken connection. This many, without a success between them, are an outage.
const MIN_FAILED_REQUESTS: u64 = 3;

/// The intervals of a kind of operation that worked in the baseline.
pub(crate) struct OperationSeries<'a> {
    trial: &'a TrialData,
    pub(crate) ops: Ops,
    /// The intervals in chronological order.
    pub(crate) rows: Vec<&'a IntervalRow>,
    pub(crate) baseline_rps: f64,
    /// This kind's share of the baseline's requests.
    baseline_share: f64,
}

impl<'a> OperationSeries<'a> {
    pub(crate) fn all(trial: &'a TrialData) -> Vec<OperationSeries<'a>> {
        let in_baseline = |row: &&IntervalRow| row.phase == Phase::Baseline;
        let total = served(&Vec::from_iter(trial.intervals.iter().filter(in_baseline)));
        let mut kinds: BTreeMap<Ops, Vec<&IntervalRow>> = BTreeMap::new();
        for row in &trial.intervals {
            kinds.entry(row.op).or_default().push(row);
        }
        let series = kinds.into_iter().filter_map(|(ops, mut rows)| {
            rows.sort_by_key(|row| row.start);
            let baseline = Vec::from_iter(rows.iter().copied().filter(in_baseline));
            let count = served(&baseline);
            (count > 0.0).then(|| OperationSeries {
                trial,
                ops,
                rows,
                baseline_rps: count / seconds(&baseline),
                baseline_share: count / total,
            })
        });
        series.collect()
    }

    /// Whether enough requests were made or due in these intervals that a lack of successes is no accident.
    pub(crate) fn was_exercised(&self, rows: &[&IntervalRow]) -> bool {
        let failed: u64 = rows.iter().map(|row| row.error_count() + row.dropped).sum();
        let slots = &self.trial.slots;
        let places = rows.iter().filter_map(|row| {
            slots
                .binary_search_by_key(&row.start, |slot| slot.start)
                .ok()
        });
        // A closed loop that has slowed down makes fewer requests of every kind.
        let due = match places.map(|place| slots[place].ok).sum::<u64>() {
            all if all as f64 > served(rows) => all as f64 * self.baseline_share,
            _ => self.baseline_rps * seconds(rows),
        };
        failed >= MIN_FAILED_REQUESTS || due >= MIN_DUE_REQUESTS
    }

    /// Returns the runs of consecutive `rows` in which the operation was exercised and never succeeded.
    pub(crate) fn outages<'r>(
        &self,
        rows: &'r [&'a IntervalRow],
    ) -> impl Iterator<Item = &'r [&'a IntervalRow]> {
        let runs = rows.chunk_by(|previous, next| (previous.ok == 0) == (next.ok == 0));
        runs.filter(|run| run[0].ok == 0 && self.was_exercised(run))
    }

    /// `write request`, or `request` if the load has no other kind.
    pub(crate) fn noun(&self) -> String {
        match self.ops {
            Ops::Only(kind) if self.baseline_share < 1.0 => format!("{kind} request"),
            _ => "request".to_owned(),
        }
    }
}

pub(crate) fn served(rows: &[&IntervalRow]) -> f64 {
    rows.iter().map(|row| row.ok).sum::<u64>() as f64
}

pub(crate) fn seconds(rows: &[&IntervalRow]) -> f64 {
    rows.iter().map(|row| row.length.as_secs_f64()).sum()
}
