//! Tells apart the three ways in which a system is held to the pace of its slow member.
//!
//! In all three the healthy members are idle, and get no more than the slow one does. They differ in how far the system runs ahead
//! of that member first: not at all if each request waits for it, until the connection is full if a sender blocks, and by some
//! limit of its own under flow control.

use std::ops::Range;

use sheet::thousands;
use vocab::ids::{NodeName, Phase};
use vocab::numbers::significant;

use super::Cause;
use super::causes::{MAX_MEDIAN_RISE, MIN_CLIENT_SHARE};
use super::period::Period;
use super::scene::{FULL_PACE, MIN_FULL_SHARE, MIN_SHARE_OF_DELAY, Scene};
use super::words::{percent, rate};

/// A member that receives this share of what is due keeps up. It gets larger batches, which need fewer bytes.
const MIN_KEEP_UP_PACE: f64 = 0.6;

/// A system with less than this share of its normal throughput has come to a standstill. Almost nothing is then due to the
/// slow member, so its pace has no meaning.
const STANDSTILL_THROUGHPUT: f64 = 0.01;

/// A system counts as idle only if it has at most this share of its normal throughput. With a smaller loss, the fall in
/// activity is hard to tell from noise.
const MAX_IDLE_THROUGHPUT: f64 = 0.7;

/// Flow control is named only if at most this share of the normal throughput is left. Its signature is indirect, so it
/// needs a clearer loss than a blocked write does.
const MAX_FLOW_CONTROL_THROUGHPUT: f64 = 0.6;

/// A sender counts as blocked if a thread is stuck in a write to the slow member in this share of the samples. That matches
/// the smallest loss that [`MAX_IDLE_THROUGHPUT`] accepts.
const MIN_BLOCKED_SHARE: f64 = 0.3;

/// The slow member is the bottleneck if it is silent in this share of the samples. This finds a member that is paused or
/// throttled, and a lower share would count ordinary pauses.
const BOTTLENECK_SILENT_SHARE: f64 = 0.3;

/// The slow member is the bottleneck if it has a busy thread in this share of the samples. This finds a member that is
/// short of CPU or disk, and a lower share would count one with time to spare.
const BOTTLENECK_BUSY_SHARE: f64 = 0.7;

/// The slow member is the bottleneck if this share of the requests in flight is queued for it. The share is low because
/// only the queues in the kernel can be seen.
const BOTTLENECK_QUEUED_SHARE: f64 = 0.25;

/// If every write waits for a delayed member, the fastest gains between these multiples of the delay. A write may take a few
/// round trips, but a much longer wait is a queue, which says nothing about its cause.
const AWAITED_DELAYS: Range<f64> = MIN_SHARE_OF_DELAY..3.5;

/// A queue does show the wait if it advances by about one write for each delay.
const WRITES_PER_DELAY: Range<f64> = 0.9..1.05;

/// The share of the samples in which the slow member must be silent for that alone to show a wait. It can be below
/// [`BOTTLENECK_SILENT_SHARE`] because the latency must bear it out.
const MIN_AWAITED_SILENT_SHARE: f64 = 0.2;

/// Such a wait must add at least this many milliseconds of latency, multiplied by the share of silent samples. A peer
/// counts as silent only after that long.
const MIN_ADDED_MS_PER_SILENCE: f64 = 20.0;

/// An idle member has at most this share of its normal CPU usage and of its normal busy samples. It is above
/// [`MAX_IDLE_THROUGHPUT`] because some work does not fall with the load.
const MAX_IDLE_ACTIVITY: f64 = 0.8;

/// CPU usage up to this level counts as idle, whatever the baseline was. Timers and heartbeats go on without any load.
const IDLE_CPUS: f64 = 0.03;

/// A share of busy samples up to this level counts as idle, whatever the baseline was. There are too few samples to compare
/// small shares.
const IDLE_BUSY_SHARE: f64 = 0.25;

/// The write rate that a period needs for an estimate of the size of a write. At a lower rate, heartbeats would inflate the
/// estimate.
const MIN_WRITES_PER_SECOND: f64 = 10.0;

/// Writes count as a head start only above this multiple of their rate late in the fault. Without a margin, a small drift
/// in that rate would add up to a large lead.
const HEAD_START_MARGIN: f64 = 1.3;

/// Below this share of the normal throughput, every client is assumed to have a request in flight. Even a load with a fixed
/// rate has then used up its clients, or it would have kept that rate.
const ALL_CLIENTS_WAITING_THROUGHPUT: f64 = 0.9;

/// The system is ahead of the slow member if its lead exceeds this multiple of the requests in flight. Both numbers are
/// estimates. The price of the margin is that flow control with a smaller window looks like a wait.
const MIN_LEAD_FACTOR: f64 = 2.0;

pub(super) fn cause(
    scene: &Scene<'_>,
    slow: &NodeName,
    sender: &NodeName,
) -> Option<(Cause, String)> {
    let (normal, faulty) = (scene.normal.member(sender), scene.faulty.member(sender));
    let pace = if scene.throughput() < STANDSTILL_THROUGHPUT {
        1.0
    } else {
        scene.pace(slow)
    };
    let keeps_up = pace >= MIN_KEEP_UP_PACE;
    let is_idle = scene.throughput() <= MAX_IDLE_THROUGHPUT
        && scene.healthy.iter().all(|node| is_idle(scene, node));
    let name = scene.name(sender);
    let cpu = format!(
        "{name} idled, with {} of a CPU instead of {}",
        percent(faulty.cpu()),
        percent(normal.cpu())
    );
    let blocked_sender = |what: String, share: f64| {
        let [before, now] =
            [normal, faulty].map(|period| rate(period.sent() - period.sent_to(slow)));
        let others = scene.peer().map(|_| {
            format!(
                ". Meanwhile the healthy members got only {now} from {sender}, instead of {before}"
            )
        });
        (
            Cause::BlockedSender,
            format!(
                "a blocked sender: {what} for {} of the time{}.",
                percent(share),
                others.unwrap_or_default()
            ),
        )
    };

    // A thread that serves only the slow member may well be stuck. That is harmless as long as the others get more.
    let blocked = faulty.with(slow, |traffic| traffic.blocked);
    if blocked >= MIN_BLOCKED_SHARE && is_idle && pace >= FULL_PACE {
        return Some(blocked_sender(
            format!("a thread of {name} was stuck in a write to {slow}"),
            blocked,
        ));
    }
    if !keeps_up {
        return None;
    }
    let (lead, delay) = (Lead::of(scene, slow, sender), scene.delay_ms(slow));
    let added = scene.mean_ms(Phase::Fault) - scene.mean_ms(Phase::Baseline);
    let outruns_delay = delay.filter(|delay| added < MIN_SHARE_OF_DELAY * delay);
    // An asynchronous replica is silent most of the time even without a fault.
    let [usually, now] = [normal, faulty].map(|period| period.with(slow, |traffic| traffic.silent));
    let silent = if now - usually < MIN_AWAITED_SILENT_SHARE {
        0.0
    } else {
        now
    };
    let is_bottleneck = silent >= BOTTLENECK_SILENT_SHARE
        || scene.faulty.member(slow).threads(|threads| threads.busy) >= BOTTLENECK_BUSY_SHARE
        || lead.queued >= BOTTLENECK_QUEUED_SHARE * lead.in_flight;
    if !lead.is_ahead() && outruns_delay.is_none() {
        let [usual, fastest] = [&scene.normal, &scene.faulty].map(Period::fastest_write_ms);
        let requests = |node| scene.normal.member(node).requests();
        let has_clients =
            requests(slow) > MIN_CLIENT_SHARE * scene.members().map(requests).sum::<f64>();
        // A rise of the mean proves nothing: the clients of the slow member, or a queue in the load generator, cause one too.
        let evidence = match delay {
            Some(delay)
                if AWAITED_DELAYS.contains(&((fastest - usual) / delay))
                    || (fastest - usual >= delay
                        && WRITES_PER_DELAY.contains(&(scene.faulty.writes() * delay / 1e3))) =>
            {
                format!(
                    "the fault delayed {slow} by {} ms, and even the fastest writes took {} ms instead of {} ms",
                    significant(delay),
                    significant(fastest),
                    significant(usual)
                )
            }
            Some(_) if !fastest.is_nan() => return None,
            _ if is_bottleneck && is_idle && fastest >= MAX_MEDIAN_RISE * usual => cpu,
            // Between the pauses of a member, writes are as fast as ever.
            _ if !has_clients
                && silent >= MIN_AWAITED_SILENT_SHARE
                && (added >= MIN_ADDED_MS_PER_SILENCE * silent || (is_bottleneck && is_idle)) =>
            {
                format!(
                    "{slow} left {name} without an answer for {} of the time",
                    percent(silent)
                )
            }
            _ => return None,
        };
        let evidence = format!(
            "that requests wait for the slow member {slow}: {evidence}. The others never got ahead of {slow}."
        );
        return Some((Cause::WaitsForSlowMember, evidence));
    }
    let full = faulty.with(slow, |traffic| traffic.full);
    if full >= MIN_FULL_SHARE {
        return (is_idle && pace >= FULL_PACE).then(|| {
            blocked_sender(
                format!("the connection from {name} to {slow} was full"),
                full,
            )
        });
    }
    let evidence = match outruns_delay {
        Some(delay) if !lead.is_ahead() => format!(
            "writes did not wait out the {} ms by which the fault delayed {slow}, but the others",
            significant(delay)
        ),
        _ => format!(
            "the others got about {} writes ahead of {slow}, and then",
            thousands(lead.writes)
        ),
    };
    // With several leaders, a protocol has other ways to become slower, but not to stand still.
    let is_plain = scene.has_one_leader() || scene.throughput() < STANDSTILL_THROUGHPUT;
    (is_idle && scene.throughput() <= MAX_FLOW_CONTROL_THROUGHPUT && is_bottleneck && is_plain)
        .then(|| {
            (
                Cause::FlowControl,
                format!("flow control: {evidence} kept to its pace, while {cpu}."),
            )
        })
}

/// Whether a member had clearly less work than in the baseline. A member that is short of CPU or disk also uses less,
/// but its threads stay busy.
fn is_idle(scene: &Scene<'_>, node: &NodeName) -> bool {
    let (normal, faulty) = (scene.normal.member(node), scene.faulty.member(node));
    let [before, now] = [normal, faulty].map(|period| period.threads(|threads| threads.busy));
    faulty.cpu() <= (MAX_IDLE_ACTIVITY * normal.cpu()).max(IDLE_CPUS)
        && (now.is_nan() || now <= (MAX_IDLE_ACTIVITY * before).max(IDLE_BUSY_SHARE))
}

/// How far the system was ahead of a slow member, in writes.
struct Lead {
    /// A lower bound on the lead.
    writes: f64,
    /// The number of writes in the kernels' socket queues.
    queued: f64,
    /// The number of requests in flight. The system gets this far ahead even if every request waits for the slow member.
    in_flight: f64,
}

impl Lead {
    fn of(scene: &Scene<'_>, slow: &NodeName, sender: &NodeName) -> Lead {
        let episode = Period::within(scene.trial, scene.episode.clone());
        let size = |period: &Period<'_>| {
            (period.writes() >= MIN_WRITES_PER_SECOND)
                .then(|| scene.due(slow, period) / period.writes())
        };
        let size = [&scene.normal, &scene.faulty]
            .into_iter()
            .filter_map(size)
            .fold(f64::NAN, f64::max);
        let undelivered = scene
            .faulty
            .member(sender)
            .with(slow, |traffic| traffic.undelivered_sum);
        let queued = (undelivered + scene.faulty.member(slow).unread()) / size;
        // Queues within the programs cannot be seen. They show as bytes that never came, and as writes that went on at full speed
        // after the fault had begun. The margins allow for batching, and for the intervals in which the load is counted.
        let unsent = (MIN_KEEP_UP_PACE * scene.due(slow, &episode)
            - episode.member(slow).received())
            * episode.seconds()
            / size;
        let head_start = (episode.writes() - HEAD_START_MARGIN * scene.faulty.writes())
            * episode.seconds()
            - scene.onset_seconds(slow) * scene.normal.writes();
        let by_littles_law =
            |period: &Period<'_>, phase| period.throughput() * scene.mean_ms(phase) / 1e3;
        let waiting = by_littles_law(&scene.normal, Phase::Baseline)
            .max(by_littles_law(&scene.faulty, Phase::Fault));
        let waiting = match scene.trial.record.clients.map(f64::from) {
            Some(clients) if scene.throughput() < ALL_CLIENTS_WAITING_THROUGHPUT => clients,
            _ => waiting.max(1.0),
        };
        Lead {
            // A client that gives up leaves its write in the queue, and sends another.
            writes: (queued.max(unsent) - episode.errors()).max(head_start),
            queued,
            in_flight: waiting,
        }
    }

    fn is_ahead(&self) -> bool {
        self.writes > MIN_LEAD_FACTOR * self.in_flight
    }
}
