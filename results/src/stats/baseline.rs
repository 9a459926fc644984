//! The baseline of a trial, which its other phases are compared with.

use std::time::Duration;

use vocab::ids::Phase;

use super::downtime::Downtime;
use super::trial_data::TimeSlot;

/// A pause this long that began in the baseline means that the service was down before the fault. A busy disk can stall a
/// sound system for a second, which must not make its trial invalid.
const MIN_OUTAGE: Duration = Duration::from_secs(2);

/// Normal throughput is at least this share of the baseline's mean, because the deviation of an uneven baseline may exceed
/// its mean.
const MIN_NORMAL_SHARE: f64 = 0.5;

/// Normal throughput is at most this share of the mean, because a load at a fixed rate has no deviation and never exceeds
/// its mean.
const MAX_NORMAL_SHARE: f64 = 0.98;

/// Returns the reason why a trial's baseline cannot serve as a reference, if any.
pub(super) fn unusable_reason(slots: &[TimeSlot]) -> Option<String> {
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
    (compared && !downtime.is_zero() && downtime + continued >= MIN_OUTAGE).then(|| {
        format!(
            "no client was served in the last {:.1} s of the baseline: the service was down before any fault",
            downtime.as_secs_f64()
        )
    })
}

/// Returns the throughput above which the service counts as back to normal. It is the mean of the baseline's intervals
/// less one standard deviation, between [`MIN_NORMAL_SHARE`] and [`MAX_NORMAL_SHARE`] of that mean.
///
/// Partial intervals at the end of a phase are too noisy to count if they are shorter than half of the longest.
pub(super) fn normal_throughput(slots: &[TimeSlot]) -> Option<f64> {
    let baseline = of(slots);
    let longest = baseline.iter().map(|slot| slot.length.duration()).max()?;
    let rates: Vec<f64> = baseline
        .iter()
        .filter(|slot| slot.length.duration() * 2 >= longest)
        .map(|slot| slot.rps())
        .collect();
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
