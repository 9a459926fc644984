//! Detects problems that the throughput and latency during a fault do not show.

use std::collections::BTreeMap;
use std::time::Duration;

use vocab::ids::Phase;
use vocab::units::Span;

use super::catch_up::stays_behind;
use super::memory::memory_growth;
use super::period::{Period, Stretch, length, part};
use super::scene::Scene;
use super::stays_slow::stays_slow;
use super::{Sighting, Symptom, availability};

/// A system gets this share of a phase to react, and is judged by the rest. A smaller share would report a failover or a
/// catch-up that is still in progress, and a larger one would leave too few seconds to judge.
pub(super) const GRACE: f64 = 0.55;

impl Symptom {
    /// The minimum length of the phase in which a symptom is checked. Injecting and clearing may take up to a second of it.
    pub const MIN_PHASE_LENGTH: Duration = Duration::from_secs(5);

    /// A member is behind if it lacks a write that is older than this. The test of the majorities allows as much.
    pub const MAX_LAG: Span = Span::seconds(1);

    /// Returns the phase in which the symptom appears.
    pub fn phase(self) -> Phase {
        match self {
            Symptom::MemoryGrowth
            | Symptom::StaysDown
            | Symptom::NeedlessElection
            | Symptom::WorseThanDead => Phase::Fault,
            Symptom::StaysBehind | Symptom::StaysSlow => Phase::Recovery,
        }
    }
}

pub(super) fn is_long_enough(stretch: &Stretch) -> bool {
    length(stretch) >= Symptom::MIN_PHASE_LENGTH.as_secs_f64() - 1.0
}

pub(super) fn undecided(reason: &str) -> Sighting {
    Sighting::Undecided(reason.to_owned())
}

/// Returns the part of a phase that follows the grace period.
pub(super) fn end_of<'a>(scene: &Scene<'a>, phase: &Stretch) -> Period<'a> {
    Period::within(scene.trial, part(phase, GRACE, 1.0))
}

/// The first of the worst sightings among the kinds of operation.
pub(super) fn worst(all: impl IntoIterator<Item = Sighting>) -> Sighting {
    let worst = all.into_iter().min_by_key(|sighting| match sighting {
        Sighting::Seen(_) => 0,
        Sighting::Undecided(_) => 1,
        Sighting::Absent => 2,
    });
    worst.unwrap_or_else(|| undecided("no request succeeded in the baseline"))
}

pub(super) fn of(scene: &Scene<'_>) -> BTreeMap<Symptom, Sighting> {
    BTreeMap::from([
        (Symptom::MemoryGrowth, memory_growth(scene)),
        (Symptom::StaysBehind, stays_behind(scene)),
        (Symptom::StaysSlow, afterwards(scene, stays_slow)),
        (Symptom::StaysDown, availability::stays_down(scene)),
        (
            Symptom::NeedlessElection,
            availability::needless_election(scene),
        ),
    ])
}

/// Judges the time after the last fault.
pub(super) fn afterwards(
    scene: &Scene<'_>,
    judge: fn(&Scene<'_>, &Stretch) -> Sighting,
) -> Sighting {
    match recovery(scene) {
        Some(after) => judge(scene, &after),
        None => undecided("the load went on for less than 5 s after the last fault"),
    }
}

/// Returns the time from the end of the last fault to the end of the load, if it is long enough.
pub(super) fn recovery(scene: &Scene<'_>) -> Option<Stretch> {
    let cleared = scene.trial.timeline.cleared?.seconds();
    let after = cleared..scene.trial.slots().last()?.end().seconds();
    Some(after).filter(is_long_enough)
}
