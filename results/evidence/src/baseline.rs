//! The baseline of a trial, which its other phases are compared with.

use std::time::Duration;

use vocab::ids::Phase;

use crate::downtime::Downtime;
use crate::slot::{TimeSlot, whole_slots};

/// This much time without service makes a baseline unusable. A busy disk can stall a sound system for a second, which must not
/// make its trial invalid.
const MIN_OUTAGE: Duration = Duration::from_secs(2);

/// A baseline that is this many times as long as its outages is still usable, if they were over before the fault.
const MIN_LENGTH_PER_OUTAGE: u32 = 5;

/// Normal throughput is at least this share of the baseline's mean, because the deviation of an uneven baseline may exceed
/// its mean.
const MIN_NORMAL_SHARE: f64 = 0.5;

/// Normal throughput is at most this share of the mean, because a load at a fixed rate has no deviation and never exceeds
/// its mean.
const MAX_NORMAL_SHARE: f64 = 0.98;

/// Returns the reason why a trial's baseline cannot serve as a reference, if any.
pub(crate) fn unusable_reason(slots: &[TimeSlot]) -> Option<String> {
    let baseline = of(slots);
    let downtime = Downtime::of(&baseline).at_end;
    if baseline.is_empty() {
        return None;
    }
    if baseline.iter().all(|slot| slot.ok == 0) {
        return Some(
            "no client was served in the baseline: there is nothing to compare with".into(),
        );
    }
    let compared = slots.iter().any(|slot| slot.phase > Phase::Baseline);
    let later = slots.iter().filter(|slot| slot.phase > Phase::Baseline);
    let continued = later.take_while(|slot| slot.ok == 0);
    let continued: Duration = continued.map(|slot| slot.length.duration()).sum();
    let reaches_fault = (!downtime.is_zero() && downtime + continued >= MIN_OUTAGE).then(|| {
        format!(
            "no client was served in the last {:.1} s of the baseline: the service was down before any fault",
            downtime.as_secs_f64())});
    let counts = Vec::from_iter(
        baseline
            .iter()
            .map(|slot| (slot.length.duration(), slot.ok)),
    );
    reaches_fault
        .or(baseline_outage(&counts))
        .filter(|_| compared)
}

/// Returns the throughput above which the service counts as back to normal. It is the mean of the baseline's intervals
/// less one standard deviation, between [`MIN_NORMAL_SHARE`] and [`MAX_NORMAL_SHARE`] of that mean.
pub(crate) fn normal_throughput(slots: &[TimeSlot]) -> Option<f64> {
    let rates = Vec::from_iter(
        whole_slots(slots, Phase::Baseline)
            .iter()
            .map(|slot| slot.rps()),
    );
    let count = rates.len() as f64;
    let mean = rates.iter().sum::<f64>() / count;
    let squares: f64 = rates.iter().map(|rate| (rate - mean).powi(2)).sum();
    let deviation = (squares / (count - 1.0).max(1.0)).sqrt();
    (mean > 0.0).then(|| (mean - deviation).clamp(MIN_NORMAL_SHARE * mean, MAX_NORMAL_SHARE * mean))
}

fn of(slots: &[TimeSlot]) -> Vec<&TimeSlot> {
    let baseline = slots.iter().filter(|slot| slot.phase == Phase::Baseline);
    baseline.collect()
}

/// Describes the time without service in a baseline, if that is too long for a reference. Each interval is given as its length
/// and the number of its successful requests.
fn baseline_outage(intervals: &[(Duration, u64)]) -> Option<String> {
    let length: Duration = intervals.iter().map(|(length, _)| length).sum();
    let outage = Downtime::of_counts(intervals).total;
    (outage >= MIN_OUTAGE.max(length / MIN_LENGTH_PER_OUTAGE)).then(|| format!(
        "no client was served for {:.1} of the {:.1} s of the baseline, so it does not show the healthy system; if the \
         system starts slowly, lengthen `phases.warmup`",
        outage.as_secs_f64(), length.as_secs_f64()))
}
