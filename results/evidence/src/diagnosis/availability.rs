//! The two ways in which a failure detector can be wrong: it misses a member that is stuck, or it deposes a leader that is well.

use records::EventKind;
use vocab::ids::NodeName;

use super::Sighting;
use super::partial_outage::partial_outage;
use super::period::{Stretch, length};
use super::scene::Scene;
use super::symptoms::{end_of, is_long_enough, undecided, worst};
use crate::timeline::TimeSlot;
use crate::timeline::{Series, seconds, served};

/// A kind of operation that has less than this share of its normal throughput is down. It is above zero so that a few stray
/// successes cannot hide an outage.
const DOWN_THROUGHPUT: f64 = 0.01;

/// A busy disk can stall a sound system for a second. An outage of this many seconds at the end may be one that stays.
const MIN_FINAL_OUTAGE: f64 = 2.0;

/// A member may take this many seconds to report its term. A longer time could hide a late election, and a shorter one
/// would leave the check undecided after a few missed answers.
const MAX_TERM_AGE: f64 = 5.0;

/// These targets always report terms, also in results from before `term_seen` was recorded.
const TARGETS_WITH_TERMS: [&str; 4] = ["etcd", "zookeeper", "depfast-raft", "depfast-copilot"];

pub(super) fn stays_down(scene: &Scene<'_>) -> Sighting {
    if !is_long_enough(&scene.episode) {
        return undecided("the fault never lasted for 5 s without a break");
    }
    worst(
        scene
            .episodes
            .iter()
            .flat_map(|episode| [ends_down(scene, episode), partial_outage(scene, episode)]),
    )
}

fn ends_down(scene: &Scene<'_>, episode: &Stretch) -> Sighting {
    let end = end_of(scene, episode);
    let although = if scene.has_healthy_majority() {
        ", although most of its members had no fault"
    } else {
        ""
    };
    let is_total = scene
        .operations
        .iter()
        .all(|series| is_down(series, &end.rows(series)));
    worst(scene.operations.iter().map(|series| {
        let (rows, noun) = (end.rows(series), series.noun());
        let last_success = rows.iter().rposition(|row| series.was_available(row));
        let mut silence = rows[last_success.map_or(0, |last| last + 1)..].to_vec();
        // The interval in which the fault ends cannot prove that the system worked, but it can prove that it did not.
        let closing = series.slots.iter().rfind(|row| row.start.seconds() < episode.end);
        silence.extend(closing.filter(|row| !series.was_available(row) && !end.includes(row.start, row.length)));
        if is_down(series, &rows) && series.was_exercised(&rows) {
            let scope = if is_total { String::new() } else { format!(" for {noun}s") };
            let state = if last_success.is_some() { "almost down" } else { "down" };
            Sighting::Seen(format!(
                "The system was still {state}{scope} {:.0} s after the fault began{although}.",
                length(episode)
            ))
        } else if last_success.is_none() || is_down(series, &rows) {
            undecided(&format!("the load reported too few {noun}s at the end of the fault"))
        } else if seconds(&silence) >= MIN_FINAL_OUTAGE && series.was_exercised(&silence) {
            undecided(&format!(
                "no {noun} succeeded in the last {:.0} s of the fault, and only a longer fault can show whether that lasts",
                seconds(&silence)
            ))
        } else {
            Sighting::Absent
        }
    }))
}

/// Clients that are answered in most seconds are only slow, however large the loss is.
fn is_down(series: &Series, rows: &[&TimeSlot]) -> bool {
    let silent = rows.iter().filter(|row| !series.was_available(row)).count();
    2 * silent > rows.len() && served(rows) < DOWN_THROUGHPUT * series.normal.rps * seconds(rows)
}

/// Without terms, an election that the previous leader wins leaves no trace.
fn without_election(scene: &Scene<'_>) -> Sighting {
    let record = &scene.trial.record;
    let end = scene
        .trial
        .slots()
        .last()
        .map_or(scene.faults.end, |slot| slot.end().seconds());
    match record.term_seen {
        Some(at) if at.seconds() >= scene.faults.start.max(end - MAX_TERM_AGE) => Sighting::Absent,
        Some(at) => undecided(&format!(
            "no leader reported its term after {:.0} s of the trial",
            at.seconds()
        )),
        None if TARGETS_WITH_TERMS.contains(&record.setup.target.as_str()) => Sighting::Absent,
        None => undecided(
            "the leader stayed the same, but it reports no term, so an election that it won again would go unseen; a described \
             target can report one with a `term` question",
        ),
    }
}

pub(super) fn needless_election(scene: &Scene<'_>) -> Sighting {
    let leaders = scene.trial.leaders_at(scene.faults.start);
    let (faulty, healthy): (Vec<_>, Vec<_>) = leaders
        .iter()
        .copied()
        .partition(|leader| scene.slow.contains(leader));
    if leaders.is_empty() && scene.trial.record.roles.is_empty() {
        return undecided("the members do not report who leads");
    } else if leaders.is_empty() {
        return Sighting::Absent;
    } else if scene.members().count() == 1 {
        return undecided("a single server holds no elections");
    } else if healthy.is_empty() || !scene.has_healthy_majority() {
        return undecided(
            "the fault left no healthy leader with a healthy majority, so no election could have been needless",
        );
    }
    let events = scene.trial.events.iter();
    let mut since_fault = events.filter(|event| event.at.seconds() >= scene.faults.start);
    let loss = since_fault.clone().find_map(|event| {
        let leader = match (event.kind, &leaders[..]) {
            (EventKind::LeaderChanged, [only]) => *only,
            (EventKind::LeaderReelected | EventKind::LeaderSteppedDown, _) => {
                event.node.as_ref()?
            }
            _ => return None,
        };
        healthy.contains(&leader).then_some((event, leader))
    });
    let Some((election, leader)) = loss else {
        let roles = &scene.trial.record.last_roles;
        let has_resigned = |leader: &&&NodeName| {
            !roles.is_empty() && roles.get(**leader).is_none_or(|role| !role.leads())
        };
        return if let Some(leader) = healthy.iter().find(has_resigned) {
            Sighting::Seen(format!(
                "The leader {leader} was deposed, although it had no fault and a healthy majority, and no member had taken over when the trial ended."
            ))
        } else if scene.trial.timeline.has_open_outage() {
            undecided(
                "an outage was under way when the trial ended, so an election may have been too",
            )
        } else if !faulty.is_empty() {
            // That shard was entitled to an election, and the others have kept their leaders.
            Sighting::Absent
        } else if since_fault.any(|event| event.kind.is_election()) {
            undecided("another member began to lead, but none of the leaders stepped down")
        } else {
            without_election(scene)
        };
    };
    let mut earlier = scene
        .trial
        .events
        .iter()
        .filter(|event| event.at <= election.at && event.at.seconds() > scene.faults.end);
    let has_later_fault = earlier.any(|event| event.kind == EventKind::FaultEffective);
    if has_later_fault {
        return undecided("the election came after another fault had begun in the recovery phase");
    }
    let (since, what) = if election.at.seconds() > scene.faults.end {
        (scene.faults.end, "ended")
    } else {
        (scene.faults.start, "began")
    };
    let fate = match election.kind {
        EventKind::LeaderReelected => "had to be elected again",
        _ => "was deposed",
    };
    Sighting::Seen(format!(
        "The leader {leader} {fate}, although it had no fault and a healthy majority: there was an election {:.0} s after the fault {what}.",
        election.at.seconds() - since
    ))
}
