//! The slots of one kind of operation, or of all together, with their normal level and their outages.

use std::ops::Range;
use std::time::Duration;

use records::Ops;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::gaps::ServiceGap;
use super::{TimeSlot, length, seconds, served, typical};
use crate::metric::Metric;
use crate::scale::{MIN_DUE_REQUESTS, MIN_FAILED_REQUESTS, SLOW_LATENCY};

/// No request is overdue before this many milliseconds, because waking a process can take as long.
const MIN_OVERDUE_MS: f64 = 1.0;

/// The slots of some operations over a whole trial.
#[derive(Debug, Clone, PartialEq)]
pub struct Series {
    pub(crate) ops: Ops,
    /// The slots in the order of time.
    pub slots: Vec<TimeSlot>,
    pub(crate) normal: Normal,
    /// The share of the baseline's successes that these operations had.
    share: f64,
    /// The seconds at which health checks of this kind succeeded, in ascending order.
    pub(super) checks: Vec<f64>,
    /// The gaps in the service, in the order of time.
    pub(super) gaps: Vec<ServiceGap>,
}

/// The service in the median second of the baseline.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Normal {
    pub(crate) rps: f64,
    pub(crate) p50_ms: Option<f64>,
    pub(crate) p99_ms: Option<f64>,
    /// The latency beyond which a request is overdue.
    pub(crate) overdue_ms: Option<f64>,
}

impl Series {
    /// Creates the series of all operations together.
    pub fn of_total(slots: Vec<TimeSlot>) -> Series {
        Series::new(Ops::All, slots, None)
    }

    pub(super) fn of_kind(ops: Ops, mut slots: Vec<TimeSlot>, total: &Series) -> Series {
        for slot in &mut slots {
            let place = total.slots.partition_point(|all| all.start < slot.start);
            if let Some(all) = total.slots.get(place) {
                slot.others = all.ok.saturating_sub(slot.ok);
                slot.left_out = all.left_out;
            }
        }
        Series::new(ops, slots, Some(total))
    }

    fn new(ops: Ops, slots: Vec<TimeSlot>, total: Option<&Series>) -> Series {
        let mut series = Series {
            ops,
            slots,
            normal: Normal::default(),
            share: 1.0,
            checks: Vec::new(),
            gaps: Vec::new(),
        };
        let baseline = series.during(Phase::Baseline);
        let all = total.map(|total| served(&total.during(Phase::Baseline)));
        let share = all.map_or(1.0, |all| served(&baseline) / all);
        (series.normal, series.share) = (Normal::of(&baseline), share);

        let slots = Vec::from_iter(&series.slots);
        let stretches = slots.chunk_by(|slot, next| (slot.ok == 0) == (next.ok == 0));
        let are_down = Vec::from_iter(stretches.flat_map(|stretch| {
            let is_down = stretch[0].ok == 0 && series.was_exercised(stretch);
            std::iter::repeat_n(is_down, stretch.len())
        }));
        for (slot, is_down) in series.slots.iter_mut().zip(are_down) {
            slot.is_down = is_down;
        }
        series.gaps = series.estimate_gaps();
        series
    }

    pub(super) fn is_overdue(&self, ms: f64) -> bool {
        self.normal.overdue_ms.is_none_or(|limit| ms > limit)
    }

    /// Returns the slots that count for a phase, without a partial one at its end, which is too noisy.
    pub(crate) fn during(&self, phase: Phase) -> Vec<&TimeSlot> {
        let slots = self.slots.iter();
        whole(slots.filter(|slot| slot.phase == phase && slot.is_counted()))
    }

    /// Whether so many requests failed or were due in these slots that a lack of successes is no accident.
    pub(crate) fn was_exercised(&self, slots: &[&TimeSlot]) -> bool {
        let failed = slots.iter().map(|slot| slot.failed());
        // A closed loop that has slowed down makes fewer requests of every kind.
        let due = match slots.iter().map(|slot| slot.others).sum::<u64>() {
            0 => self.normal.rps * seconds(slots),
            others => (others as f64 + served(slots)) * self.share,
        };
        failed.fold(0, u64::saturating_add) >= MIN_FAILED_REQUESTS
            || due >= MIN_DUE_REQUESTS
            || self.normal.rps == 0.0
    }

    /// Whether the system served the load or a health check in a slot.
    pub(crate) fn was_available(&self, slot: &TimeSlot) -> bool {
        let stretch = slot.start.seconds()..slot.end().seconds();
        slot.ok > 0 || !within(&self.checks, &stretch).is_empty()
    }

    /// Splits consecutive slots into their outages.
    pub(crate) fn outages<'s, 'a>(
        slots: &'s [&'a TimeSlot],
    ) -> impl Iterator<Item = &'s [&'a TimeSlot]> {
        let stretches = slots.chunk_by(|slot, next| slot.is_down == next.is_down);
        stretches.filter(|stretch| stretch[0].is_down)
    }

    /// Returns the length of the outage with which consecutive slots end.
    pub fn final_outage(slots: &[&TimeSlot]) -> Duration {
        let last_up = slots.iter().rposition(|slot| !slot.is_down);
        length(&slots[last_up.map_or(0, |last| last + 1)..])
    }

    pub(super) fn down_after_warmup(&self) -> impl Iterator<Item = &TimeSlot> {
        let slots = self.slots.iter();
        slots.filter(|slot| slot.is_down && slot.phase != Phase::Warmup)
    }

    /// `write request`, or `request` if the load has no other kind.
    pub(crate) fn noun(&self) -> String {
        match self.ops {
            Ops::Only(kind) if self.share < 1.0 => format!("{kind} request"),
            _ => "request".to_owned(),
        }
    }
}

impl Normal {
    fn of(baseline: &[&TimeSlot]) -> Normal {
        // The median of a few requests a second says little about their rate.
        let median = typical(baseline, &Metric::Throughput).filter(|rps| *rps >= MIN_DUE_REQUESTS);
        // A load program may report only a median or a mean.
        let slow = baseline
            .iter()
            .filter_map(|slot| slot.p90_ms.or(slot.value(&Metric::P50)));
        Normal {
            overdue_ms: MedianRange::of(slow)
                .map(|all| (SLOW_LATENCY * all.median).max(MIN_OVERDUE_MS)),
            rps: median.unwrap_or_else(|| served(baseline) / seconds(baseline).max(1e-9)),
            p50_ms: typical(baseline, &Metric::P50),
            p99_ms: typical(baseline, &Metric::P99),
        }
    }
}

/// Returns those of some ascending `times` that lie within a stretch.
pub(super) fn within<'t>(times: &'t [f64], stretch: &Range<f64>) -> &'t [f64] {
    let later = &times[times.partition_point(|at| *at < stretch.start)..];
    &later[..later.partition_point(|at| *at < stretch.end)]
}

/// Leaves out the slots that are less than half as long as the longest.
pub(super) fn whole<'a>(slots: impl Iterator<Item = &'a TimeSlot>) -> Vec<&'a TimeSlot> {
    let mut slots = Vec::from_iter(slots);
    let longest = slots.iter().map(|slot| slot.length.duration()).max();
    slots.retain(|slot| Some(slot.length.duration() * 2) >= longest);
    slots
}

/// Estimates how many requests a final `silence` left unanswered, after `ok` were served in the time `up`. Few requests fail
/// during an outage in a closed loop, because every client waits for its answer.
pub(crate) fn unanswered(ok: u64, up: Duration, silence: Duration) -> u64 {
    let due = ok as f64 / up.as_secs_f64().max(1e-9) * silence.as_secs_f64();
    if due >= MIN_DUE_REQUESTS {
        due as u64
    } else {
        0
    }
}
