//! Detects problems that the throughput and latency during a fault do not show.

use std::collections::BTreeMap;
use std::time::Duration;

use records::EventKind;
use vocab::ids::{NodeName, Phase, Role};

use super::harm::{Harm, Speeds};
use super::memory::memory_growth;
use super::period::{MemberPeriod, Period, Stretch, length, part};
use super::scene::Scene;
use super::words::{bytes, percent};
use super::{Sighting, Symptom, availability};
use crate::scale::{SLOW_LATENCY, SLOW_THROUGHPUT};
use crate::timeline::{Recovery, Series, seconds, served};

/// A system gets this share of a phase to react, and is judged by the rest. A smaller share would report a failover or a
/// catch-up that is still in progress, and a larger one would leave too few seconds to judge.
pub(super) const GRACE: f64 = 0.55;

/// A lower write rate cannot show whether a member keeps up.
const MIN_WRITES_PER_SECOND: f64 = 10.0;

/// A member is behind if it receives less than this share of the data that the new writes need. The margin allows for
/// larger batches, which need fewer bytes.
const MIN_CAUGHT_UP_PACE: f64 = 0.5;

/// A member is still catching up if it receives more than this multiple of the data that the new writes need. Most of its
/// traffic is then something other than new writes.
const MAX_CAUGHT_UP_PACE: f64 = 2.0;

/// A catch-up has paused if the member receives less than this share of the data that the new writes need. It is above zero
/// because heartbeats may still arrive.
const PAUSED_PACE: f64 = 0.1;

/// A member is behind if more than this many seconds' worth of writes lie unread in its sockets. A lower value would count
/// a batch that has only just arrived.
const MAX_UNREAD_SECONDS: f64 = 0.5;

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
    let afterwards = |judge: fn(&Scene<'_>, &Stretch) -> Sighting| match recovery(scene) {
        Some(after) => judge(scene, &after),
        None => undecided("the load went on for less than 5 s after the last fault"),
    };
    BTreeMap::from([
        (Symptom::MemoryGrowth, memory_growth(scene)),
        (
            Symptom::StaysBehind,
            behind_under_later_fault(scene).unwrap_or_else(|| afterwards(stays_behind)),
        ),
        (Symptom::StaysSlow, afterwards(stays_slow)),
        (Symptom::StaysDown, availability::stays_down(scene)),
        (
            Symptom::NeedlessElection,
            availability::needless_election(scene),
        ),
    ])
}

/// Returns the time from the end of the last fault to the end of the load, if it is long enough.
fn recovery(scene: &Scene<'_>) -> Option<Stretch> {
    let cleared = scene.trial.timeline.cleared?.seconds();
    let after = cleared..scene.trial.slots().last()?.end().seconds();
    Some(after).filter(is_long_enough)
}

/// If another fault lasts to the end of the recovery phase, the question is whether the member catches up in spite of it.
fn behind_under_later_fault(scene: &Scene<'_>) -> Option<Sighting> {
    let phase = scene
        .trial
        .planned(Phase::Recovery)
        .filter(|_| recovery(scene).is_none())?;
    let after = Some(phase.start.seconds()..phase.end().seconds()).filter(is_long_enough)?;
    scene
        .trial
        .events
        .iter()
        .find(|event| event.kind == EventKind::FaultEffective && event.at >= phase.start)?;
    Some(match stays_behind(scene, &after) {
        Sighting::Seen(evidence) => {
            Sighting::Seen(format!("{evidence} Another fault was active in that time."))
        }
        other => other,
    })
}

/// The bytes per second that a member needs to keep up, which depend on the role that it has by then.
fn due_at_end(
    scene: &Scene<'_>,
    slow: &NodeName,
    leader: Option<&NodeName>,
    end: &Period<'_>,
) -> Option<f64> {
    let record = &scene.trial.record;
    if leader == scene.leader && record.last_roles.is_empty() {
        return Some(scene.due(slow, end));
    }
    let role = |node: &NodeName| record.last_roles.get(node).unwrap_or(&Role::Follower);
    let mut others = scene.healthy.iter().filter(|node| Some(**node) != leader);
    if let Some(alike) = others.rfind(|node| role(node) == role(slow)) {
        return Some(end.member(alike).received());
    }
    let (predecessor, _) = record
        .roles
        .iter()
        .find(|(_, first)| *first == role(slow))?;
    Some(scene.normal.member(predecessor).received() * end.writes() / scene.normal.writes())
}

fn stays_behind(scene: &Scene<'_>, after: &Stretch) -> Sighting {
    let (end, seconds) = (&end_of(scene, after), length(after));
    let leader = scene.trial.leader_at(f64::INFINITY).or(scene.leader);
    if scene.members().count() == 1 || scene.slow.iter().all(|slow| Some(*slow) == leader) {
        return undecided(
            "no member that had the fault was a follower at the end, so none could be behind",
        );
    } else if !scene.has_traffic() || scene.members().any(|node| end.member(node).0.is_empty()) {
        return undecided("the traffic between the members was not observed");
    } else if end.writes() < MIN_WRITES_PER_SECOND {
        return undecided("there were too few writes at the end to show whether a member keeps up");
    }
    for slow in scene.slow.iter().filter(|slow| Some(**slow) != leader) {
        let Some(due) = due_at_end(scene, slow, leader, end).filter(|due| due.is_normal()) else {
            return undecided(
                "no member with its last role received anything with which the slow member could be compared",
            );
        };
        let (pace, unread) = (end.member(slow).received() / due, end.member(slow).unread());
        let last = end.member(slow).0.rchunks(2).next().map(MemberPeriod);
        let (last_pace, last_unread) = last.map_or((pace, unread), |last| {
            (last.received() / due, last.unread())
        });
        // A copy of the data that fails and starts again has pauses, in which not even the new writes arrive.
        let has_pause = last.is_some_and(|last| {
            last.0
                .chunks(1)
                .any(|activity| MemberPeriod(activity).received() < PAUSED_PACE * due)
        });
        let evidence = if pace.max(last_pace) < MIN_CAUGHT_UP_PACE {
            format!(
                "it received only {} of what the new writes need",
                percent(pace)
            )
        } else if pace > MAX_CAUGHT_UP_PACE && (last_pace > MAX_CAUGHT_UP_PACE || has_pause) {
            format!("it still received {pace:.1} times what the new writes need")
        } else if unread.min(last_unread) > MAX_UNREAD_SECONDS * due {
            format!(
                "it had not yet read {} that had arrived",
                bytes(last_unread)
            )
        } else {
            continue;
        };
        return Sighting::Seen(format!(
            "{slow} had not caught up {seconds:.0} s after the fault: {evidence}."
        ));
    }
    Sighting::Absent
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
