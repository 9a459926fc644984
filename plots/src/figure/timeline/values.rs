//! Adds the values of each second of a trial to a figure's data and tooltips.

use results::Metric;
use results::sheet::Sheet;
use results::stats::{MedianRange, TimeSlot};

use crate::figure::field;
use crate::scale::Scale;
use crate::scene::{Point, Scene};

/// With more tooltips, each would be too narrow to hover over.
const MAX_HINTS: usize = 60;

pub(super) fn add(scene: &mut Scene, (top, bottom): (f64, f64), time: &Scale, slots: &[TimeSlot]) {
    scene.data = Sheet::new(["phase", "start_s", "rps", "p50_ms", "p99_ms", "mean_ms"]);
    for slot in slots {
        scene.data.push([
            slot.phase.to_string(),
            field(slot.start.seconds()),
            field(slot.rps()),
            field(slot.p50_ms),
            field(slot.p99_ms),
            field(slot.mean_ms),
        ]);
    }
    for slots in slots.chunks(slots.len().div_ceil(MAX_HINTS).max(1)) {
        let show = |metric: Metric, pick: fn(&TimeSlot) -> Option<f64>| match MedianRange::of(
            slots.iter().filter_map(pick),
        ) {
            None => "unknown".to_owned(),
            Some(single) if single.count == 1 => metric.show(single.median),
            Some(range) => format!("{} to {}", metric.show(range.min), metric.show(range.max)),
        };
        let (from, to) = (
            slots[0].start.seconds(),
            slots[slots.len() - 1].end().seconds(),
        );
        let mean = if slots.iter().any(|slot| slot.mean_ms.is_some()) {
            format!(", mean {}", show(Metric::Mean, |slot| slot.mean_ms))
        } else {
            String::new()
        };
        let hint = format!(
            "{from:.0} to {to:.0} s: {}{mean}, p50 {}, p99 {}",
            show(Metric::Throughput, |slot| Some(slot.rps())),
            show(Metric::P50, |slot| slot.p50_ms),
            show(Metric::P99, |slot| slot.p99_ms)
        );
        scene.hint(Point(time.at(from), top), Point(time.at(to), bottom), &hint);
    }
}
