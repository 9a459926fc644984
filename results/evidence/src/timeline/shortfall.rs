//! The ways in which a second can be worse than the baseline. Each gives the share of the service that was missing.

use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::{Series, TimeSlot, Timeline};
use crate::scale::{MIN_FAILING_SHARE, NOTICEABLE_SPEED, SLOW_THROUGHPUT};

/// By how much the share of overdue requests may exceed the baseline's for a pass, and must exceed it for a failure. One slow
/// member among five lies beyond both.
const TOLERATED_OVERDUE: [f64; 2] = [0.1, 0.15];

/// Whether a shortfall is to rule out a pass, or to be held against the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standard {
    Strict,
    Lenient,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Shortfall {
    /// The share of the requests that failed.
    Failed,
    /// The share of the requests that were due, and not served in time.
    Overdue,
    /// The share of the clients' time that overdue requests took. A client that waits sends nothing, so their number is too low.
    OverdueTime,
    /// The share of the normal throughput that a closed loop has lost, because all of its requests take longer.
    Pace,
}

/// The shortfall of one second.
#[derive(Debug, Clone, Copy)]
pub(super) struct Missing {
    /// The share beyond that of the baseline.
    pub(super) share: f64,
    /// The number of requests that the second stands for.
    pub(super) requests: f64,
}

impl Timeline {
    /// Returns what is to be examined in which series.
    pub(super) fn shortfalls(&self) -> impl Iterator<Item = (&Series, Shortfall)> {
        let kinds = self.kinds.iter();
        let each = kinds.flat_map(|kind| [(kind, Shortfall::Failed), (kind, Shortfall::Overdue)]);
        let total = [Shortfall::OverdueTime, Shortfall::Pace];
        each.chain(total.map(|shortfall| (&self.total, shortfall)))
    }
}

impl Shortfall {
    /// A saturated system can lose a quarter of its speed just because its data grows. At a fixed rate it has no such excuse.
    pub(super) fn tolerated(self, standard: Standard, timeline: &Timeline) -> f64 {
        match (self, standard) {
            (Shortfall::Failed, _) => MIN_FAILING_SHARE,
            (Shortfall::Pace, Standard::Lenient) if !timeline.fixed_rate => 1.0 - SLOW_THROUGHPUT,
            (Shortfall::Pace, _) => 1.0 - NOTICEABLE_SPEED,
            _ => TOLERATED_OVERDUE[standard as usize],
        }
    }

    /// Measures some slots of a series.
    pub(super) fn in_slots(
        self,
        timeline: &Timeline,
        series: &Series,
        slots: &[&TimeSlot],
    ) -> Vec<Missing> {
        let baseline = series.during(Phase::Baseline);
        let normal = Normal::of(series, &baseline);
        let measure = |slot: &&TimeSlot| self.of(timeline, normal, slot);
        let shares = baseline.iter().map(measure);
        let usual = MedianRange::of(shares.map(|missing| missing.share.max(0.0)))
            .filter(|_| self != Shortfall::Pace)
            .map_or(0.0, |all| all.median);
        Vec::from_iter(slots.iter().map(measure).map(|missing| Missing {
            share: missing.share - usual,
            ..missing
        }))
    }

    fn of(self, timeline: &Timeline, normal: Normal, slot: &TimeSlot) -> Missing {
        let (ok, failed) = (slot.ok as f64, slot.failed() as f64);
        let due = slot.due.map_or(ok + failed, |due| due as f64);
        let usual = normal.rps * slot.length.as_secs_f64();
        let among = |count: f64, requests: f64| Missing {
            share: (count / requests.max(1.0)).clamp(-1.0, 1.0),
            requests,
        };
        let clients = timeline.clients.filter(|_| !timeline.fixed_rate);
        let of_time = |ms: f64| {
            let time = clients.map(|count| f64::from(count) * 1e3 * slot.length.as_secs_f64());
            among(time.map_or(0.0, |time| usual * ms / time), usual)
        };
        match (self, slot.waited_ms) {
            // A timeout ends long after its request was due.
            (Shortfall::Failed, _) => among(failed.min((due - ok).max(0.0)), due),
            (Shortfall::Overdue, _) => among(due - slot.on_time as f64, due),
            (Shortfall::OverdueTime, Some(waited)) => of_time(waited - slot.on_time_ms),
            (Shortfall::OverdueTime, None) => of_time(slot.overdue_ms),
            (Shortfall::Pace, Some(waited)) => of_time(waited - ok * normal.mean_ms),
            (Shortfall::Pace, None) => among(usual - ok - normal.chance, usual),
        }
    }
}

/// What the pace of a second is compared with.
#[derive(Debug, Clone, Copy)]
struct Normal {
    rps: f64,
    mean_ms: f64,
    /// By how many successes a second may fall short, because they come at random.
    chance: f64,
}

impl Normal {
    fn of(series: &Series, baseline: &[&TimeSlot]) -> Normal {
        let served = baseline.iter().filter(|slot| slot.ok > 0);
        let means = served.map(|slot| (slot.on_time_ms + slot.overdue_ms) / slot.ok as f64);
        let counts = MedianRange::of(baseline.iter().map(|slot| slot.ok as f64));
        let spread = counts.map_or(0.0, |all| all.max - all.min);
        Normal {
            rps: series.normal.rps,
            mean_ms: MedianRange::of(means).map_or(0.0, |all| all.median),
            chance: spread.min(2.0 * series.normal.rps.sqrt()),
        }
    }
}
