//! The time that the service takes to be normal again once the faults are over.

use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::series::whole;
use super::{Series, TimeSlot, Timeline, between};
use crate::metric::Metric;
use crate::scale::{
    MIN_DUE_REQUESTS, MIN_FAILED_REQUESTS, MIN_FAILING_SHARE, NOTICEABLE_SPEED, SLOW_LATENCY,
    SLOW_THROUGHPUT,
};

/// This many poor seconds in a row undo a recovery. A shared machine causes shorter dips by itself.
const RELAPSE_SECONDS: usize = 3;

/// How long the service took to be normal again after the last fault was cleared.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Recovery {
    /// The first normal second ended after this time.
    After(Span),
    /// The service was not normal again within the observed time.
    NotWithin(Span),
    /// There is no baseline, or the load did not go on after the faults.
    Unknown,
}

impl Recovery {
    /// The time in milliseconds, which is infinite if the service did not recover.
    pub(crate) fn milliseconds(self) -> Option<f64> {
        match self {
            Recovery::After(span) => Some(1e3 * span.as_secs_f64()),
            Recovery::NotWithin(_) => Some(f64::INFINITY),
            Recovery::Unknown => None,
        }
    }
}

impl Timeline {
    /// Returns when the service was normal again.
    pub fn recovery(&self) -> Recovery {
        self.back_at(NOTICEABLE_SPEED)
    }

    /// Returns when the service was no longer clearly slow. Only that is held against a system, because at full load it can lose a
    /// quarter of its speed just because its data grows. At a fixed rate it has no such excuse.
    pub(crate) fn rough_recovery(&self) -> Recovery {
        self.back_at(if self.fixed_rate {
            NOTICEABLE_SPEED
        } else {
            SLOW_THROUGHPUT
        })
    }

    /// Returns when the service had this `share` of its normal throughput for good.
    fn back_at(&self, share: f64) -> Recovery {
        let (start, after) = self.after_faults();
        let Some(last) = after.last().filter(|_| self.total.normal.rps > 0.0) else {
            return Recovery::Unknown;
        };
        let is_normal = |slot: &TimeSlot| {
            slot.rps() >= share * self.total.normal.rps
                && self.kinds.iter().all(|kind| !kind.is_late(slot.start))
        };
        // A sparse load has seconds without any request, which say nothing.
        let judged = after.iter().filter(|slot| slot.ok > 0 || slot.is_down);
        let judged = Vec::from_iter(judged.map(|slot| (*slot, is_normal(slot))));
        let relapse = judged
            .windows(RELAPSE_SECONDS)
            .rposition(|slots| slots.iter().all(|(_, is_normal)| !is_normal));
        let mut kinds = Vec::from_iter(self.kinds.iter().map(Remainder::of));
        // The number of normal seconds from here on, less that of the others.
        let (mut lead, mut back) = (0, None);
        for &(slot, is_normal) in judged[relapse.unwrap_or(0)..].iter().rev() {
            lead += if is_normal { 1 } else { -1 };
            kinds.iter_mut().for_each(|kind| kind.extend_to(slot.start));
            if lead > 0 && is_normal && kinds.iter().all(Remainder::works) {
                back = Some(slot);
            }
        }
        // A service that comes and goes may just happen to be normal in the last second.
        let was_normal = judged.iter().filter(|(_, is_normal)| *is_normal).count() > 1;
        match back.filter(|slot| !was_normal || slot.start < last.start) {
            Some(slot) => Recovery::After(between(start, slot.end())),
            None => Recovery::NotWithin(between(start, last.end())),
        }
    }

    /// Returns the end of the faults, and the slots after it. If a later fault lasts to the end, those of the recovery phase count.
    pub(crate) fn after_faults(&self) -> (TrialTime, Vec<&TimeSlot>) {
        let slots = || self.total.slots.iter();
        let is_later = |slot: &&TimeSlot| {
            let middle = slot.start.plus((slot.length.duration() / 2).into());
            self.cleared.is_some_and(|cleared| middle >= cleared)
        };
        let mut after = whole(slots().filter(is_later));
        if after.is_empty() {
            after = whole(slots().filter(|slot| slot.phase == Phase::Recovery));
        }
        let starts = after.first().map(|slot| slot.start).into_iter();
        (starts.chain(self.cleared).min().unwrap_or_default(), after)
    }
}

impl Series {
    /// Returns the share of the requests that failed in some slots, if too many did in every one of them.
    pub(crate) fn steady_failures(&self, slots: &[&TimeSlot]) -> Option<f64> {
        let (tolerated, share) = (self.tolerated_failures(), failed_share(slots));
        let has_enough =
            slots.iter().map(|slot| slot.failed() as f64).sum::<f64>() >= MIN_DUE_REQUESTS;
        let is_steady = slots.chunks(1).all(|slot| failed_share(slot) > tolerated);
        (has_enough && is_steady).then_some(share)
    }

    /// The share of the requests that may fail in a system that has recovered.
    fn tolerated_failures(&self) -> f64 {
        failed_share(&self.during(Phase::Baseline)) + MIN_FAILING_SHARE
    }

    fn is_late(&self, start: TrialTime) -> bool {
        let place = self.slots.binary_search_by_key(&start, |slot| slot.start);
        let latency = place.ok().and_then(|at| self.slots[at].value(&Metric::P50));
        let both = latency.zip(self.normal.p50_ms);
        both.is_some_and(|(own, normal)| own > SLOW_LATENCY * normal)
    }
}

fn failed_share(slots: &[&TimeSlot]) -> f64 {
    let failed: f64 = slots.iter().map(|slot| slot.failed() as f64).sum();
    failed / (failed + super::served(slots))
}

/// The requests of one kind from some moment to the end of the trial. A single second may have too few to judge a rare kind.
struct Remainder<'a> {
    earlier: &'a [TimeSlot],
    normal_rps: f64,
    /// The share of the requests that may fail.
    tolerated: f64,
    due: f64,
    ok: u64,
    failed: u64,
    has_outage: bool,
}

impl<'a> Remainder<'a> {
    fn of(series: &'a Series) -> Remainder<'a> {
        Remainder {
            earlier: &series.slots,
            normal_rps: series.normal.rps,
            tolerated: series.tolerated_failures(),
            due: 0.0,
            ok: 0,
            failed: 0,
            has_outage: false,
        }
    }

    fn extend_to(&mut self, start: TrialTime) {
        while let Some((slot, earlier)) = self.earlier.split_last()
            && slot.start >= start
        {
            self.earlier = earlier;
            self.due += self.normal_rps * slot.length.as_secs_f64();
            self.ok += slot.ok;
            self.failed = self.failed.saturating_add(slot.failed());
            self.has_outage |= slot.is_down;
        }
    }

    fn works(&self) -> bool {
        let [ok, failed] = [self.ok, self.failed].map(|count| count as f64);
        let is_failing =
            self.failed >= MIN_FAILED_REQUESTS && failed > self.tolerated * (ok + failed);
        let is_slow = self.due - ok >= MIN_DUE_REQUESTS && ok < SLOW_THROUGHPUT * self.due;
        !(self.has_outage || is_failing || is_slow)
    }
}
