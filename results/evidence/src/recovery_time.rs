//! The time that the service takes to be normal again once the faults are over.

use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use crate::operation::OperationSeries;
use crate::scale::SLOW_LATENCY;
use crate::slot::{TimeSlot, whole_slots};
use crate::steadiness::are_healthy;
use crate::trial_data::TrialData;

/// This many poor seconds in a row undo a recovery. A shared machine causes shorter dips by itself.
const RELAPSE_SECONDS: usize = 3;

/// Returns the milliseconds from the start of the recovery phase to the end of the first normal second that no outage or relapse
/// follows. A normal second has this `share` of the usual throughput. The time is infinite if there is no such second.
pub(crate) fn of(trial: &TrialData, share: f64) -> Option<f64> {
    let [baseline, after] =
        [Phase::Baseline, Phase::Recovery].map(|phase| whole_slots(&trial.slots, phase));
    let counts = Vec::from_iter(
        baseline
            .iter()
            .map(|slot| (slot.length.as_secs_f64(), slot.ok)),
    );
    let healthy = || {
        baseline
            .iter()
            .zip(are_healthy(&counts))
            .filter_map(|(slot, is_healthy)| is_healthy.then_some(*slot))
    };
    let latency = |slot: &TimeSlot| slot.p50_ms.or(slot.mean_ms);
    let usual = MedianRange::of(healthy().map(TimeSlot::rps))?.median;
    let slowest =
        MedianRange::of(healthy().filter_map(latency)).map(|all| SLOW_LATENCY * all.median);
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
    let back = after[relapse.unwrap_or(0)..]
        .iter()
        .find(|slot| Some(slot.start) > last_outage && is_normal(slot));
    Some(back.map_or(f64::INFINITY, |slot| {
        1e3 * (slot.end().seconds() - start.seconds())
    }))
}
