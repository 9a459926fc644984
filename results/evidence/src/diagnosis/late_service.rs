//! Compares the service under a fault with the service when the same member is dead.
//!
//! A quorum system promises to survive a dead member, so this comparison needs no bound from the user.

use std::collections::BTreeMap;

use records::Ops;
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::Sighting;
use super::period::{Period, length};
use super::scene::Scene;
use super::symptoms::{GRACE, end_of, is_long_enough, undecided};
use super::words::percent;
use crate::scale::MIN_DUE_REQUESTS;
use crate::timeline::TimeSlot;
use crate::timeline::{Series, seconds, served};

/// A fault is worse than a dead member if it leaves less than this share of the service that the dead member leaves. The
/// two come from different trials, and a shared machine can halve its speed.
const WORSE_THAN_DEAD_RATIO: f64 = 0.5;

/// A system has survived a fault if it keeps this share of its normal throughput. A higher share would exclude systems that
/// lose capacity with a member, and a lower one would compare two outages.
const MIN_SURVIVING_THROUGHPUT: f64 = 0.2;

/// The end of a fault is this share of its intervals, but at least [`MIN_FINAL_INTERVALS`].
const FINAL_SHARE: f64 = 0.1;

/// A busy disk can spoil a single second.
const MIN_FINAL_INTERVALS: usize = 2;

/// With fewer requests due at the end of a fault, chance alone would often look like a decline.
const MIN_FINAL_REQUESTS: f64 = 50.0;

/// The service declines if it ends below this share of its average under the fault, and of the normal one.
const DECLINE: f64 = 0.75;

/// The service that the clients got in the last part of a fault, after the system had time to react.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct LateService {
    /// The throughput of each kind of operation, as a share of the baseline's.
    pub shares: BTreeMap<Ops, f64>,
    /// The share of the normal throughput at the very end of the fault, if some kind of operation was declining then.
    pub declined_to: Option<f64>,
    /// The number of writes that succeeded during the fault.
    pub writes: u64,
    /// The length of the fault in seconds.
    pub fault_seconds: f64,
    /// The seconds from the start of the fault until the end of its first outage, or zero without one.
    pub outage_seconds: f64,
    /// Whether other work on the machine may account for a loss.
    pub is_disturbed: bool,
}

/// The kind of operation that suffers most compared with a dead member, and both its shares of the normal throughput.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct DeadComparison {
    /// The kind of operation.
    pub ops: Ops,
    /// The share of the normal throughput that is left under the fault.
    pub kept: f64,
    /// The share of the normal throughput that is left with the member killed, capped at 1.
    pub dead: f64,
}

impl LateService {
    /// `None` if the fault was too short, or if a kind of operation had too few requests.
    pub(super) fn of(scene: &Scene<'_>) -> Option<LateService> {
        let (whole, end) = (
            Period::within(scene.trial, scene.episode.clone()),
            end_of(scene, &scene.episode),
        );
        let mut service = LateService {
            fault_seconds: length(&scene.episode),
            writes: (whole.writes() * whole.seconds()) as u64,
            is_disturbed: scene.is_disturbed(Phase::Fault, &end),
            ..LateService::default()
        };
        for series in scene.operations {
            let rows = end.rows(series);
            let due =
                Some(series.normal.rps * seconds(&rows)).filter(|due| *due >= MIN_DUE_REQUESTS)?;
            service.shares.insert(series.ops, served(&rows) / due);
            let declines = decline(series, &whole.rows(series)).into_iter();
            service.declined_to = declines.chain(service.declined_to).reduce(f64::min);
            if let Some([.., last]) = Series::outages(&whole.rows(series)).next() {
                let until = last.start.plus(last.length).seconds() - scene.episode.start;
                service.outage_seconds = service.outage_seconds.max(until);
            }
        }
        (is_long_enough(&scene.episode) && !service.shares.is_empty()).then_some(service)
    }

    /// The share of the kind of operation that suffered most.
    pub fn worst_share(&self) -> f64 {
        self.shares.values().copied().fold(f64::INFINITY, f64::min)
    }

    /// Whether every kind of operation was still served at a useful rate.
    pub fn survives(&self) -> bool {
        self.worst_share() >= MIN_SURVIVING_THROUGHPUT
    }

    /// Whether so much was lost that the verdict depends on the dead member.
    pub fn needs_reference(&self) -> bool {
        self.worst_share() < WORSE_THAN_DEAD_RATIO
    }

    /// Compares with the median of the `dead` trials. Kinds of operation that do not survive those are left out.
    pub fn compare(&self, dead: &[&LateService]) -> Option<DeadComparison> {
        let comparisons = self.shares.iter().filter_map(|(&ops, &kept)| {
            let shares = dead
                .iter()
                .filter_map(|trial| trial.shares.get(&ops).copied());
            let dead = MedianRange::of(shares)?.median.min(1.0);
            (dead >= MIN_SURVIVING_THROUGHPUT).then_some(DeadComparison { ops, kept, dead })
        });
        comparisons.min_by(|a, b| a.ratio().total_cmp(&b.ratio()))
    }

    /// Judges whether a trial is worse than the `dead` ones.
    pub fn judge(service: Option<&LateService>, dead: &[&LateService]) -> Sighting {
        let Some(service) = service else {
            return undecided(
                "the fault lasted for less than 5 s, or the load had too few requests of some kind at its end",
            );
        };
        let survivors = dead.iter().filter(|trial| trial.survives()).count();
        match service
            .compare(dead)
            .filter(|found| found.ratio() < WORSE_THAN_DEAD_RATIO)
        {
            Some(_) if service.is_disturbed => {
                undecided("other work on the machine may account for the loss")
            }
            Some(found) => Sighting::Seen(found.sentence(service.fault_seconds)),
            None if !service.needs_reference() => match service.declined_to {
                Some(share) if share < WORSE_THAN_DEAD_RATIO => undecided(&format!(
                    "the service fell to {} of normal at the very end, and only a longer fault can show whether that lasts",
                    percent(share)
                )),
                _ => Sighting::Absent,
            },
            None if dead.is_empty() => undecided("no trial with the member killed is valid"),
            None if 2 * survivors <= dead.len() => undecided(
                "the service suffered, but it does not survive the death of that member either",
            ),
            None if dead.iter().all(|trial| trial.is_disturbed) => {
                undecided("other work on the machine disturbed the trials with the member killed")
            }
            None => Sighting::Absent,
        }
    }
}

/// The share of the normal throughput in the last of these intervals, if it is clearly below that of all of them.
fn decline(series: &Series, rows: &[&TimeSlot]) -> Option<f64> {
    let count = ((FINAL_SHARE * rows.len() as f64) as usize).max(MIN_FINAL_INTERVALS);
    let due = |rows: &[&TimeSlot]| series.normal.rps * seconds(rows);
    let mut ends = (count..rows.len()).map(|count| &rows[rows.len() - count..]);
    let last = ends.find(|last| due(last) >= MIN_FINAL_REQUESTS)?;
    let [at_end, overall] = [last, rows].map(|rows| served(rows) / due(rows));
    (at_end < DECLINE * overall.min(1.0)).then_some(at_end)
}

impl DeadComparison {
    /// The service under the fault divided by that with the dead member.
    pub fn ratio(self) -> f64 {
        self.kept / self.dead
    }

    fn sentence(self, fault_seconds: f64) -> String {
        let requests = match self.ops {
            Ops::All => "requests".to_owned(),
            kind => format!("{kind} requests"),
        };
        format!(
            "From {:.0} to {fault_seconds:.0} s into the fault, {requests} succeeded at {} of their normal rate, against {} with that member killed.",
            GRACE * fault_seconds,
            percent(self.kept),
            percent(self.dead)
        )
    }
}

#[cfg(test)]
mod tests {
    use records::OpKind;

    use super::*;

    #[test]
    fn compares_only_operations_that_survive_a_dead_member() {
        let service = |[writes, reads]: [f64; 2]| LateService {
            shares: [(OpKind::Write.into(), writes), (OpKind::Read.into(), reads)].into(),
            ..LateService::default()
        };
        for (slow, dead, expected) in [
            ([0.0, 1.0], [1.0, 1.0], "Seen"),
            ([0.4, 0.4], [0.6, 0.6], "Absent"),
            // A dead member that frees the machine does not raise the bar.
            ([0.6, 0.6], [2.0, 2.0], "Absent"),
            ([0.9, 0.9], [0.0, 0.0], "Absent"),
            ([0.0, 1.0], [0.0, 1.0], "Undecided"),
            ([0.0, 0.0], [0.0, 1.0], "Seen"),
        ] {
            let found = LateService::judge(Some(&service(slow)), &[&service(dead)]);
            assert!(
                format!("{found:?}").starts_with(expected),
                "{slow:?} {dead:?}: {found:?}"
            );
        }
    }
}
