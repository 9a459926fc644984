//! The time that the service takes to be normal again once the faults are over.

use vocab::ids::Phase;

use crate::metric::Metric;
use crate::operation::OperationSeries;
use crate::scale::SLOW_LATENCY;
use crate::slot::{TimeSlot, whole_slots};
use crate::steadiness::Steadiness;
use crate::trial_data::TrialData;

/// This many poor seconds in a row undo a recovery. A shared machine causes shorter dips by itself.
const RELAPSE_SECONDS: usize = 3;

/// Returns the milliseconds from the start of the recovery phase to the end of the first normal second that no outage or relapse
/// follows, and from which on most seconds are normal.
/// A normal second has this `share` of the usual throughput. The time is infinite if there is no such second.
pub(crate) fn of(trial: &TrialData, steadiness: &Steadiness, share: f64) -> Option<f64> {
    let after = whole_slots(&trial.slots, Phase::Recovery);
    let latency = |slot: &TimeSlot| slot.p50_ms.or(slot.mean_ms);
    let usual = steadiness.usual(&Metric::Throughput)?;
    let slowest = steadiness.usual(&Metric::P50).map(|ms| SLOW_LATENCY * ms);
    let ends = OperationSeries::all(trial)
        .into_iter()
        .filter_map(|series| Some(series.outages(&series.rows).last()?.last()?.start));
    let (last_outage, start) = (ends.max(), after.first()?.start);

    let is_normal = |slot: &TimeSlot| {
        slot.rps() >= share * usual
            && latency(slot)
                .zip(slowest)
                .is_none_or(|(own, slowest)| own <= slowest)
    };
    let relapse = after
        .windows(RELAPSE_SECONDS)
        .rposition(|slots| !slots.iter().copied().any(is_normal));
    // The number of normal seconds from here on, less that of the others.
    let (mut lead, mut back) = (0, None);
    for slot in after[relapse.unwrap_or(0)..].iter().rev() {
        lead += if is_normal(slot) { 1 } else { -1 };
        if lead > 0 && Some(slot.start) > last_outage && is_normal(slot) {
            back = Some(slot);
        }
    }
    Some(back.map_or(f64::INFINITY, |slot| {
        1e3 * (slot.end().seconds() - start.seconds())
    }))
}
