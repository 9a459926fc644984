//! Decides whether a member has caught up after its fault.
//!
//! Its traffic can show that it has not, but plausible traffic proves little: a member that gets nine tenths of the writes falls
//! ever further behind. Only a [`QuorumTest`] or the member's own position clears it. The traffic still counts against
//! it, because a copy of the data that keeps failing under the load may succeed as soon as the load ends.

use records::{EventKind, QuorumTest};
use vocab::ids::{NodeName, Phase, Role};

use super::period::{MemberPeriod, Period, Stretch, length};
use super::scene::Scene;
use super::symptoms::{afterwards, end_of, is_long_enough, recovery, undecided, worst};
use super::words::{bytes, percent};
use super::{Sighting, Symptom};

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

pub(super) fn stays_behind(scene: &Scene<'_>) -> Sighting {
    behind_under_later_fault(scene).unwrap_or_else(|| afterwards(scene, is_behind))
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
    Some(match is_behind(scene, &after) {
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

fn is_behind(scene: &Scene<'_>, after: &Stretch) -> Sighting {
    let leader = scene.trial.leader_at(f64::INFINITY).or(scene.leader);
    if scene.members().count() == 1 || scene.slow.iter().all(|slow| Some(*slow) == leader) {
        return undecided(
            "no member that had the fault was a follower at the end, so none could be behind",
        );
    }
    let by_position = by_position(scene, leader, after);
    let is_unread = scene
        .trial
        .record
        .read_back
        .is_some_and(|writes| writes.unread > 0);
    match (
        by_traffic(scene, leader, after),
        &scene.trial.record.quorum_test,
    ) {
        _ if matches!(by_position, Sighting::Seen(_)) => by_position,
        (sighting @ Sighting::Seen(_), _) => sighting,
        (_, None | Some(QuorumTest::Served)) if is_unread => {
            undecided("some acknowledged writes could not be read back")
        }
        (_, None) => by_position,
        (_, Some(QuorumTest::Served)) => Sighting::Absent,
        (_, Some(QuorumTest::Unknown { reason })) => undecided(reason),
        (_, Some(QuorumTest::Stalled { paused, waited })) => {
            let needed = scene
                .slow
                .iter()
                .filter(|slow| Some(**slow) != leader && !paused.contains(slow));
            let needed = Vec::from_iter(needed.map(|slow| slow.as_str())).join(" or ");
            let stall = format!(
                "with {} paused, writes did not regain their usual speed within {:.0} s",
                Vec::from_iter(paused.iter().map(NodeName::as_str)).join(" and "),
                waited.as_secs_f64()
            );
            if needed.is_empty() {
                undecided(&format!(
                    "{stall}, although only healthy members were needed"
                ))
            } else {
                Sighting::Seen(format!(
                    "{needed} had not caught up {:.0} s after the fault: {stall}.",
                    length(after)
                ))
            }
        }
    }
}

fn by_position(scene: &Scene<'_>, leader: Option<&NodeName>, after: &Stretch) -> Sighting {
    let lags = &scene.trial.record.lags;
    let is_follower = |node: &&&NodeName| Some(**node) != leader;
    let healthy = scene
        .healthy
        .iter()
        .filter(is_follower)
        .filter_map(|node| lags.get(*node));
    let all_lag = healthy.min().is_some_and(|lag| *lag > Symptom::MAX_LAG);
    worst(scene.slow.iter().filter(is_follower).map(|slow| match lags.get(*slow) {
        None => undecided(Sighting::NO_POSITION),
        Some(lag) if *lag <= Symptom::MAX_LAG => Sighting::Absent,
        Some(_) if all_lag => undecided("the followers without a fault lagged too"),
        Some(lag) => Sighting::Seen(format!(
            "{slow} had not caught up {:.0} s after the fault: it still lacked a write that was {:.1} s old.",
            length(after),
            lag.as_secs_f64()
        )),
    }))
}

fn by_traffic(scene: &Scene<'_>, leader: Option<&NodeName>, after: &Stretch) -> Sighting {
    let (end, seconds) = (&end_of(scene, after), length(after));
    if !scene.has_traffic() || scene.members().any(|node| end.member(node).0.is_empty()) {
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
