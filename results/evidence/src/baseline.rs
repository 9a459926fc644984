//! Whether the baseline of a trial can serve as the reference for its other phases.

use std::time::Duration;

use vocab::ids::Phase;

use crate::timeline::{Series, length};

/// This much time without service makes a baseline unusable. A busy disk can stall a sound system for a second, which must not
/// make its trial invalid.
const MIN_OUTAGE: Duration = Duration::from_secs(2);

/// A baseline that is this many times as long as its outages is still usable, if they were over before the fault.
const MIN_LENGTH_PER_OUTAGE: u32 = 5;

/// Returns the reason why a trial's baseline cannot serve as a reference, if any.
pub(crate) fn unusable_reason(total: &Series) -> Option<String> {
    let slots = || total.slots.iter();
    let baseline = Vec::from_iter(slots().filter(|slot| slot.phase == Phase::Baseline));
    let later = Vec::from_iter(slots().filter(|slot| slot.phase > Phase::Baseline));
    if !baseline.is_empty() && baseline.iter().all(|slot| slot.ok == 0) {
        return Some(
            "no client was served in the baseline: there is nothing to compare with".into(),
        );
    }
    later.first()?;
    let at_end = Series::final_outage(&baseline);
    let continued = length(&later[..later.iter().take_while(|slot| slot.is_down).count()]);
    if !at_end.is_zero() && at_end + continued >= MIN_OUTAGE {
        return Some(format!(
            "no client was served in the last {:.1} s of the baseline: the service was down before any fault",
            at_end.as_secs_f64()
        ));
    }
    let (whole, down) = (length(&baseline), Series::outages(&baseline).map(length));
    let down: Duration = down.sum();
    (down >= MIN_OUTAGE.max(whole / MIN_LENGTH_PER_OUTAGE)).then(|| {
        format!(
            "no client was served for {:.1} of the {:.1} s of the baseline, so it does not show the healthy system; if the \
             system starts slowly, lengthen `phases.warmup`",
            down.as_secs_f64(),
            whole.as_secs_f64()
        )
    })
}
