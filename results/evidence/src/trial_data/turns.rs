//! The results of a fault that is applied to each follower in turn.
//!
//! An average over all turns would hide the one follower that matters, so the worst turn stands for the fault phase.

use records::{EventKind, TrialContents};
use vocab::ids::NodeName;

use crate::fault_activity::{CountedIntervals, FaultActivity};
use crate::scale::NEGLIGIBLE_FACTOR;
use crate::timeline::TimeSlot;

/// The service while one follower had the fault.
#[derive(Debug, Clone, PartialEq)]
pub struct Turn {
    /// The follower.
    pub node: NodeName,
    /// Successful operations per second.
    pub rps: f64,
    /// The mean of each second's p99 in milliseconds, if any second has one.
    pub p99_ms: Option<f64>,
}

impl Turn {
    /// The turns of a trial, the worst first. There are none unless each has a measured interval.
    pub(super) fn all(trial: &TrialContents, slots: &[TimeSlot]) -> Vec<Turn> {
        let injections = trial
            .events
            .iter()
            .filter(|event| trial.record.takes_turns && event.kind == EventKind::FaultEffective);
        let turns = injections.map(|event| Turn::of(trial, slots, event.node.as_ref()?));
        worst_first(turns.collect::<Option<_>>().unwrap_or_default())
    }

    fn of(trial: &TrialContents, slots: &[TimeSlot], node: &NodeName) -> Option<Turn> {
        let activity = FaultActivity::of(&trial.events, Some(node));
        let counted = CountedIntervals::of(&trial.record, slots, &activity);
        let slots = slots
            .iter()
            .filter(|slot| activity.shows(slot.start, slot.length, true))
            .filter(|slot| !counted.left_out.contains_key(&slot.start));
        Some(Turn {
            node: node.clone(),
            rps: mean(slots.clone().map(TimeSlot::rps))?,
            p99_ms: mean(slots.filter_map(|slot| slot.p99_ms)),
        })
    }
}

fn mean(values: impl Iterator<Item = f64>) -> Option<f64> {
    let (sum, count) = values.fold((0.0, 0.0), |(sum, count), value| (sum + value, count + 1.0));
    (count > 0.0).then(|| sum / count)
}

/// The latency decides among similar throughputs, such as those of a load with a fixed rate.
fn worst_first(mut turns: Vec<Turn>) -> Vec<Turn> {
    turns.sort_by(|a, b| a.rps.total_cmp(&b.rps));
    let similar = turns.partition_point(|turn| turn.rps <= NEGLIGIBLE_FACTOR * turns[0].rps);
    let p99 = |turn: &Turn| turn.p99_ms.unwrap_or(f64::INFINITY);
    turns[..similar].sort_by(|a, b| p99(b).total_cmp(&p99(a)));
    turns
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latency_decides_only_between_similar_throughputs() {
        let turns = [("s2", 900.0, 80.0), ("s3", 500.0, 2.0), ("s4", 510.0, 40.0)];
        let turns = turns.map(|(node, rps, p99)| Turn {
            node: node.parse().unwrap(),
            rps,
            p99_ms: Some(p99),
        });
        assert_eq!(worst_first(turns.into())[0].node.as_str(), "s4");
    }
}
