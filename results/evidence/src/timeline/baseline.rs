//! Whether a baseline shows a working system. The running trial and the report both ask here.

use std::time::Duration;

use vocab::ids::Phase;

use super::{Series, length};

/// This much time without service makes a baseline unusable. A busy disk can stall a sound system for a second, which must not
/// make its trial invalid.
const MIN_OUTAGE: Duration = Duration::from_secs(2);

/// A baseline that is this many times as long as its outages is still usable, if they were over before the fault.
const MIN_LENGTH_PER_OUTAGE: u32 = 5;

impl Series {
    /// Returns the reason why the baseline is unusable, if it is. Unless it `is_reference` for later phases, its outages are
    /// results, and only a service that ended in its first half makes it unusable.
    pub fn unusable_baseline(&self, is_reference: bool) -> Option<String> {
        let slots = || self.slots.iter();
        let baseline = Vec::from_iter(slots().filter(|slot| slot.phase == Phase::Baseline));
        let later = Vec::from_iter(slots().filter(|slot| slot.phase > Phase::Baseline));
        if !baseline.is_empty() && baseline.iter().all(|slot| slot.ok == 0) {
            return Some("no client was served in the baseline".into());
        }
        let (whole, at_end) = (length(&baseline), Series::final_outage(&baseline));
        let continued = length(&later[..later.iter().take_while(|slot| slot.is_down).count()]);
        let has_ended = if is_reference {
            !at_end.is_zero() && at_end + continued >= MIN_OUTAGE
        } else {
            at_end > MIN_OUTAGE.max(whole / 2)
        };
        if has_ended {
            return Some(format!(
                "no client was served in the last {:.1} s of the baseline: the service was down before any fault",
                at_end.as_secs_f64()
            ));
        }
        let down: Duration = Series::outages(&baseline).map(length).sum();
        (is_reference && down >= MIN_OUTAGE.max(whole / MIN_LENGTH_PER_OUTAGE)).then(|| {
            format!(
                "no client was served for {:.1} of the {:.1} s of the baseline, so it does not show the healthy system; if the \
                 system starts slowly, lengthen `phases.warmup`",
                down.as_secs_f64(),
                whole.as_secs_f64()
            )
        })
    }
}
