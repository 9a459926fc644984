//! Detects problems that the throughput and latency during a fault do not show.

use std::collections::BTreeMap;
use std::time::Duration;

use records::EventKind;
use vocab::ids::Phase;

use super::catch_up::stays_behind;
use super::harm::{Harm, Speeds};
use super::memory::memory_growth;
use super::period::{Period, Stretch, length, part};
use super::scene::Scene;
use super::{Sighting, Symptom, availability};
use crate::scale::{SLOW_LATENCY, SLOW_THROUGHPUT};
use crate::timeline::{Recovery, Series, seconds, served};

/// A system gets this share of a phase to react, and is judged by the rest. A smaller share would report a failover or a
/// catch-up that is still in progress, and a larger one would leave too few seconds to judge.
pub(super) const GRACE: f64 = 0.55;

impl Symptom {
    /// The minimum length of the phase in which a symptom is checked. Injecting and clearing may take up to a second of it.
    pub const MIN_PHASE_LENGTH: Duration = Duration::from_secs(5);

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

fn stays_slow(scene: &Scene<'_>, after: &Stretch) -> Sighting {
    let (whole, end) = (
        Period::within(scene.trial, after.clone()),
        end_of(scene, after),
    );
    let judge = |series: &Series| {
        let noun = series.noun();
        let Some(throughput) =
            Speeds::throughput(scene, series, &end).map(|speeds| speeds.sustained())
        else {
            return undecided(&format!(
                "the load had too few {noun}s to measure their speed at the end"
            ));
        };
        let latency = Speeds::latency(scene, series, &end).map(|speeds| speeds.sustained().recip());
        // The few seconds at the end may fall into a stall of the machine, so the whole phase has to bear them out.
        let (evidence, throughout) = match latency {
            _ if throughput < SLOW_THROUGHPUT => (
                format!("the throughput of {noun}s was {throughput:.2} times normal"),
                Speeds::throughput(scene, series, &whole),
            ),
            Some(latency) if latency > SLOW_LATENCY => (
                format!("the latency of {noun}s was {latency:.1} times normal"),
                Speeds::latency(scene, series, &whole),
            ),
            _ => return keeps_stalling(series, &whole, &end),
        };
        if let seen @ Sighting::Seen(_) = keeps_stalling(series, &whole, &end) {
            return seen;
        }
        let throughout = throughout.filter(|speeds| !speeds.reaches_baseline());
        match throughout.map_or(Harm::WithinNoise, |speeds| speeds.harm()) {
            Harm::WithinNoise => undecided(&format!(
                "{evidence} at the end, but that was too brief or too uneven to tell from noise; lengthen the recovery phase"
            )),
            Harm::Clear if scene.is_disturbed(Phase::Recovery, &end) => undecided(&format!(
                "{evidence} at the end, but other work on the machine may account for that"
            )),
            Harm::Clear | Harm::Severe => Sighting::Seen(format!(
                "The system was still slow {:.0} s after the fault: {evidence}.",
                length(after)
            )),
        }
    };
    // Starting clients takes the CPU time that the others need to answer in time, so restarts can sustain themselves.
    let is_restarting = scene.trial.events.iter().any(|event| {
        event.kind == EventKind::ClientsBack && event.at.seconds() >= part(after, GRACE, 1.0).start
    });
    match worst(scene.operations.iter().map(judge)) {
        Sighting::Seen(_) if is_restarting => undecided(
            "the service was slow at the end, but depbench was still restarting many clients, which may be the reason; use fewer \
             clients or a longer timeout",
        ),
        Sighting::Seen(_) if matches!(scene.trial.timeline.recovery(), Recovery::After(_)) => {
            undecided(
                "the service was normal again only at the very end; lengthen the recovery phase",
            )
        }
        sighting => sighting,
    }
}

/// A system that stalls again and again has good seconds in between, so only its total shows that it is slow.
fn keeps_stalling(series: &Series, whole: &Period<'_>, end: &Period<'_>) -> Sighting {
    /// A busy machine freezes now and then, but hardly so often in one phase.
    const MIN_STALLS: usize = 3;
    let [whole, end] = [whole, end].map(|period| period.rows(series));
    let [overall, at_end] =
        [&whole, &end].map(|rows| served(rows) / seconds(rows) / series.normal.rps);
    let (stalls, noun) = (Series::outages(&whole).count(), series.noun());
    if at_end >= SLOW_THROUGHPUT || Series::outages(&end).next().is_none() {
        Sighting::Absent
    } else if stalls >= MIN_STALLS && overall < SLOW_THROUGHPUT {
        Sighting::Seen(format!(
            "The system stalled {stalls} times after the fault, and the throughput of {noun}s was still {at_end:.2} times normal at the end."
        ))
    } else {
        undecided(&format!(
            "{noun}s stalled at the end, but too rarely to tell from noise; lengthen the recovery phase"
        ))
    }
}
