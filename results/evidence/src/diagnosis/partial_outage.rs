//! An outage of a part of the keys, as when one shard stays down.
//!
//! Its sign is a steady share of failed requests. Clients that keep asking a faulty member show the same sign, although the other
//! members would serve them, so the traffic or the roles must rule that out.

use records::EventKind;
use vocab::ids::{NodeName, Role};

use super::Sighting;
use super::period::{Stretch, length};
use super::scene::Scene;
use super::symptoms::{end_of, undecided};
use super::words::percent;
use crate::scale::{MIN_FAILED_REQUESTS, MIN_FAILING_SHARE};
use crate::timeline::TimeSlot;
use crate::timeline::served;

/// The failures have ended if this many more were due after the last one. Chance leaves such a gap in under 1 % of trials.
const MAX_MISSING_FAILURES: f64 = 5.0;

/// A member has no clients if it gets less than this fraction of the busiest member's requests. It is above zero because of
/// status queries.
const MAX_STRAY_REQUESTS: f64 = 0.05;

pub(super) fn partial_outage(scene: &Scene<'_>, episode: &Stretch) -> Sighting {
    let end = end_of(scene, episode);
    let failing = scene.operations.iter().find_map(|series| {
        let share = steady_failures(&scene.normal.rows(series), &end.rows(series))?;
        Some(format!(
            "{} of the {}s still failed {:.0} s after the fault began",
            percent(share),
            series.noun(),
            length(episode)
        ))
    });
    let Some(failing) = failing else {
        return Sighting::Absent;
    };
    if has_shard_without_leader(scene, episode) {
        Sighting::Seen(format!(
            "A shard stayed down: {failing}, and no member had taken over from its leader."
        ))
    } else if scene.slow.iter().all(|node| has_no_clients(scene, node)) {
        Sighting::Seen(format!(
            "The system stayed partly down: {failing}, although the clients used only members without a fault."
        ))
    } else if scene.slow.iter().all(|node| is_replica(scene, node)) {
        Sighting::Absent
    } else {
        undecided(&format!(
            "{failing}, either because some keys stayed down or because clients kept asking the faulty member"
        ))
    }
}

/// The share of failed requests in `rows`, if they failed throughout and to the end.
fn steady_failures(normal: &[&TimeSlot], rows: &[&TimeSlot]) -> Option<f64> {
    let share = |rows: &[&TimeSlot]| failed(rows) / (failed(rows) + served(rows));
    let (earlier, later) = rows.split_at(rows.len() / 2);
    let is_steady = [earlier, later].into_iter().all(|half| {
        failed(half) >= MIN_FAILED_REQUESTS as f64
            && share(half) >= share(normal) + MIN_FAILING_SHARE
    });
    let last_failure = rows.iter().rposition(|row| failed(&[row]) > 0.0)?;
    let (failing, after) = rows.split_at(last_failure + 1);
    (is_steady && share(failing) * served(after) < MAX_MISSING_FAILURES).then(|| share(rows))
}

/// A system that sheds load or redirects a client is not down.
fn failed(rows: &[&TimeSlot]) -> f64 {
    rows.iter().map(|row| row.unserved as f64).sum()
}

fn has_shard_without_leader(scene: &Scene<'_>, episode: &Stretch) -> bool {
    let faulty = scene
        .slow
        .iter()
        .filter(|node| scene.leaders.contains(node));
    let successors = scene
        .elections()
        .filter(|event| event.kind == EventKind::LeaderChanged && event.at.seconds() < episode.end);
    scene.trial.has_shards() && faulty.count() > successors.count()
}

fn has_no_clients(scene: &Scene<'_>, node: &NodeName) -> bool {
    let requests = |node| scene.normal.member(node).requests();
    requests(node) < MAX_STRAY_REQUESTS * scene.members().map(requests).fold(0.0, f64::max)
}

/// Whether a member is known to lead or follow, so that some leader has all of its keys.
fn is_replica(scene: &Scene<'_>, node: &NodeName) -> bool {
    !scene.trial.leaders().is_empty()
        && !matches!(scene.trial.record.roles.get(node), Some(Role::Other(_)))
}
