//! A cause must account for the size of the harm. A signature shows that a mechanism was at work, but not that it mattered.

use vocab::ids::NodeName;
use vocab::units::Span;

use super::Cause;
use super::harm::{Harm, Speeds};
use super::memory::MemoryGrowth;
use super::period::{Period, length};
use super::scene::Scene;

/// Smaller batches alone can raise the work for each request by less than this factor.
const MIN_EXTRA_WORK: f64 = 1.25;

/// A sender whose work holds the clients up stays at least this busy, relative to the baseline. Otherwise it has time to spare.
const MIN_RELATIVE_LOAD: f64 = 0.5;

/// Clients find a new leader within this many seconds after their pending requests have timed out.
const DISCOVERY_SECONDS: f64 = 2.0;

/// Pending requests have usually ended after this long, even if the clients' timeout is longer or unknown.
const MAX_PENDING: Span = Span::seconds(5);

/// Whether this cause, with this slow member, would do about as much harm as the clients saw.
pub(super) fn fits(scene: &Scene<'_>, cause: Cause, slow: &NodeName) -> bool {
    let sender = scene.sender(slow);
    match cause {
        Cause::SlowLeader => !scene.outruns_delay(slow),
        Cause::WaitsForSlowMember => !scene.outruns_delay(slow) && !scene.writes_without(slow),
        Cause::FlowControl => !scene.writes_without(slow),
        Cause::BacklogFromDisk => sender.is_some_and(|sender| is_overworked(scene, sender)),
        Cause::UnboundedBuffer => sender.is_some_and(|sender| {
            is_overworked(scene, sender)
                || MemoryGrowth::of(scene, sender).is_some_and(|growth| growth.fills_node())
        }),
        // Their signatures already compare the mechanism with what the clients lost.
        Cause::AttachedClients
        | Cause::BlockedSender
        | Cause::CostlyCatchUp
        | Cause::NoSpareMember => true,
        Cause::Election => !outlasts_elections(scene),
        // Shared hardware can cause harm of any size.
        Cause::SharedMachine => true,
    }
}

/// Whether a severe loss went on for longer after the last election than a failover takes.
pub(super) fn outlasts_elections(scene: &Scene<'_>) -> bool {
    let Some(last) = scene.elections().last() else {
        return false;
    };
    let after = last.at.seconds().max(scene.episode.start)..scene.episode.end;
    let period = Period::within(scene.trial, after.clone());
    let mut speeds = scene
        .operations
        .iter()
        .filter_map(|series| Speeds::throughput(scene, series, &period));
    let pending = scene
        .trial
        .record
        .timeout
        .unwrap_or(MAX_PENDING)
        .min(MAX_PENDING);
    length(&after) >= pending.as_secs_f64() + DISCOVERY_SECONDS
        && speeds.any(|speeds| speeds.harm() == Harm::Severe)
}

/// Whether the time that a member spent computing and reading files for each request rose enough to explain the loss.
fn is_overworked(scene: &Scene<'_>, node: &NodeName) -> bool {
    let [before, now] = [&scene.normal, &scene.faulty].map(|period| {
        let member = period.member(node);
        member.cpu() + member.threads(|threads| threads.reading).max(0.0)
    });
    now / before >= MIN_RELATIVE_LOAD.max(MIN_EXTRA_WORK * scene.throughput())
}
