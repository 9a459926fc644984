//! How long a system takes to reach its usual throughput.

use vocab::ids::Phase;
use vocab::numbers::MedianRange;
use vocab::units::Span;

use crate::timeline::TimeSlot;

/// A system is warm once it serves this share of its final throughput.
const WARM_THROUGHPUT: f64 = 0.8;

/// The time until two intervals in a row are nearly as fast as the last third of the baseline.
pub(crate) fn length(slots: &[TimeSlot]) -> Option<Span> {
    let healthy = &slots[..slots.partition_point(|slot| slot.phase <= Phase::Baseline)];
    let usual = MedianRange::of(healthy[healthy.len() * 2 / 3..].iter().map(TimeSlot::rps))?.median;
    let warm = healthy
        .windows(2)
        .find(|pair| pair.iter().all(|slot| slot.rps() > WARM_THROUGHPUT * usual))?;
    Some(Span::seconds(warm[0].start.seconds().round() as u64))
}
