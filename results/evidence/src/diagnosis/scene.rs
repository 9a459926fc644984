//! Identifies the slow members of a trial, and the periods to compare.

use std::collections::BTreeSet;

use records::{EventKind, OpKind, Ops, ProbeMoment, TrialEvent};
use vocab::ids::{NodeName, Phase};
use vocab::numbers::MedianRange;

use super::period::{Period, Stretch, length, part};
use crate::fault_activity::FaultActivity;
use crate::interference::Interference;
use crate::metric::Metric;
use crate::ratio::heavier_by;
use crate::scale::{MIN_DUE_REQUESTS, SEVERE_LATENCY, SEVERE_THROUGHPUT};
use crate::summary::PhaseSummary;
use crate::timeline::Series;
use crate::trial_data::TrialData;

/// The seconds to cut from the end of each fault, which is recorded as cleared slightly after it has ended.
const CLEARING_SECONDS: f64 = 0.1;

/// A member with at least this pace counts as receiving as much as the others. It is below 1 because the bytes for each
/// write vary with batching.
pub(super) const FULL_PACE: f64 = 0.85;

/// A request that waits for a delayed member takes at least this share of the delay. Work that overlaps with it hides the rest.
pub(super) const MIN_SHARE_OF_DELAY: f64 = 0.6;

/// A connection counts as full if its send buffer is full in this share of the samples. A lower share would count bursts
/// that the receiver soon drains.
pub(super) const MIN_FULL_SHARE: f64 = 0.5;

/// A span of the faults counts as one of the longest if it has this share of the maximum length. Holds that were planned
/// alike differ slightly in their recorded lengths.
const MIN_EPISODE_SHARE: f64 = 0.9;

/// The final share of a fault that is normally compared with the baseline, when queues have filled.
const LATE_SHARE: f64 = 0.7;

/// The shorter final share that is compared instead if the harm begins late. It gives large buffers more time to fill, at
/// the price of half the observations.
const END_SHARE: f64 = 0.35;

/// The harm begins late if the shorter period has less than this share of the longer one's throughput. A smaller difference
/// may be noise, and is not worth the lost observations.
const LATE_HARM_THROUGHPUT: f64 = 0.5;

/// The shorter period is used only if it lasts at least this long. There are about two observations a second, and a
/// comparison needs [`MIN_OBSERVATIONS`] whole ones.
const MIN_END_SECONDS: f64 = 1.7;

/// If no leader is reported, a member that sends more than this share of the traffic between members is taken to lead. It
/// is above a half so that neither of two equal senders qualifies.
const MIN_LEADER_TRAFFIC_SHARE: f64 = 0.6;

/// With a single leader, the followers send each other at most this share of what the leader sends. That leaves room for
/// heartbeats, but not for a second member that replicates.
const MAX_FOLLOWER_TRAFFIC: f64 = 0.25;

/// A healthy member is starved if it gets less than this share of its normal CPU time, although it is runnable as often. A
/// value near 1 would withhold causes for ordinary variation.
const STARVED_RELATIVE_CPU: f64 = 0.7;

/// A starved member must also be runnable in at least this share of the samples. One that mostly sleeps is not held up by a
/// lack of CPU time.
const MIN_STARVED_RUNNING_SHARE: f64 = 0.6;

/// Interference may explain a loss if it covers this share of a phase. In the fault phase, only the excess over the
/// baseline counts. Briefer interference can hardly cause the sustained harm that a cause or a symptom needs.
const MIN_DISTURBED_SHARE: f64 = 0.3;

/// The fraction of the fault after which successful writes show that they do not need the slow member. Earlier writes may
/// succeed only because a buffer is not full yet.
const FINAL_WRITES_START: f64 = 0.6;

/// The margin that is added to the onset of a disk delay. It allows for writes that had already passed the disk.
const ONSET_MARGIN_SECONDS: f64 = 0.05;

/// The maximum time for which writes may be counted at full speed after a fault has begun. A longer time would hide the
/// head start of flow control, and a shorter one would take a limit that is not used up yet for one.
const MAX_ONSET_SECONDS: f64 = 0.3;

/// A smaller rise in a probe's time does not count as a delay. Scheduling alone can cause it.
const MIN_DELAY_MS: f64 = 1.0;

/// The number of observations that each member needs in each period. One shows no change, and more would exclude short
/// faults.
const MIN_OBSERVATIONS: usize = 2;

/// A span of the faults is compared only if it has this share of the episode's length. Short spans end before queues have
/// filled.
const MIN_COMPARED_SPAN_SHARE: f64 = 0.5;

pub(super) struct Scene<'a> {
    pub(super) trial: &'a TrialData,
    phases: &'a [PhaseSummary],
    interference: &'a Interference,
    /// The kinds of operation that worked in the baseline.
    pub(super) operations: &'a [Series],
    /// The members that had a fault.
    pub(super) slow: Vec<&'a NodeName>,
    pub(super) healthy: Vec<&'a NodeName>,
    /// The leaders when the fault began. If the members report no roles, it is the member that sent by far the most to the others.
    pub(super) leaders: Vec<&'a NodeName>,
    /// The leader that the fault concerns: one that had it, or else the one that sends the most to the slow members.
    pub(super) leader: Option<&'a NodeName>,
    pub(super) baseline: Stretch,
    /// The time from the start of the first fault in the fault phase to the end of the last.
    pub(super) faults: Stretch,
    /// The longest times for which the faults were active without a break.
    pub(super) episodes: Vec<Stretch>,
    /// The first of the episodes. It shows memory and queues best, because later ones reuse the memory that it has freed.
    pub(super) episode: Stretch,
    pub(super) normal: Period<'a>,
    /// The later part of the faults, when queues have filled.
    pub(super) faulty: Period<'a>,
}

impl<'a> Scene<'a> {
    /// `None` without a baseline, a fault in the fault phase, or observations.
    pub(super) fn of(
        trial: &'a TrialData,
        phases: &'a [PhaseSummary],
        interference: &'a Interference,
    ) -> Option<Scene<'a>> {
        trial.observations.first()?;
        let planned = |phase| {
            trial
                .planned(phase)
                .map(|span| span.start.seconds()..span.end().seconds())
        };
        let (baseline, phase) = (planned(Phase::Baseline)?, planned(Phase::Fault)?);
        let worst_turn = trial.turns.first().map(|turn| &turn.node);
        let activity = FaultActivity::of(&trial.events, worst_turn);
        let spans = activity
            .spans
            .iter()
            .map(|(from, until)| from.seconds()..until.seconds().min(phase.end) - CLEARING_SECONDS);
        let spans = Vec::from_iter(spans.filter(|span| length(span) > 0.0));
        let longest = spans.iter().map(length).fold(0.0, f64::max);
        let mut episodes = spans.clone();
        episodes.retain(|span| length(span) >= MIN_EPISODE_SHARE * longest);
        let episode = episodes.first()?.clone();
        let faults = spans.first()?.start..spans.last()?.end;
        let last = |share: f64| {
            let long = spans
                .iter()
                .filter(|span| length(span) >= MIN_COMPARED_SPAN_SHARE * length(&episode));
            Period::of(trial, long.map(|span| part(span, 1.0 - share, 1.0)))
        };
        let (most, end) = (last(LATE_SHARE), last(END_SHARE));
        let hurt_late = end.throughput() < LATE_HARM_THROUGHPUT * most.throughput()
            && end.seconds() >= MIN_END_SECONDS;
        let effective = trial
            .events
            .iter()
            .filter(|event| worst_turn.is_none() || event.node.as_ref() == worst_turn)
            .filter(|event| {
                event.kind == EventKind::FaultEffective && event.at.seconds() < faults.end
            });
        let members = BTreeSet::from_iter(
            trial
                .observations
                .iter()
                .map(|observation| &observation.node),
        );
        let normal = Period::within(trial, baseline.clone());
        let sent: f64 = members.iter().map(|node| normal.member(node).sent()).sum();
        let busiest = members
            .iter()
            .copied()
            .find(|node| normal.member(node).sent() > MIN_LEADER_TRAFFIC_SHARE * sent);
        let mut leaders = trial.leaders_at(faults.start);
        if leaders.is_empty() && trial.record.roles.is_empty() {
            leaders.extend(busiest);
        }
        // A slow link from the leader makes the follower at its end slow, and leaves the leader as it was.
        let hit = BTreeSet::from_iter(effective.filter_map(|event| {
            let receiver = event
                .fault
                .as_ref()
                .and_then(|fault| trial.record.links.get(fault));
            let is_from_leader = event
                .node
                .as_ref()
                .is_some_and(|node| leaders.contains(&node));
            receiver
                .filter(|to| is_from_leader && members.contains(to))
                .or(event.node.as_ref())
        }));
        let concern = |leader: &&NodeName| {
            let sent: f64 = hit
                .iter()
                .map(|slow| normal.member(leader).sent_to(slow))
                .sum();
            (hit.contains(*leader), sent as u64)
        };
        let leader = leaders.iter().copied().max_by_key(concern);
        let (slow, healthy) = members.iter().partition(|node| hit.contains(**node));
        Some(Scene {
            trial,
            phases,
            interference,
            operations: &trial.timeline.kinds,
            slow,
            healthy,
            leaders,
            leader,
            baseline,
            faults,
            episodes,
            episode,
            normal,
            faulty: if hurt_late { end } else { most },
        })
    }

    pub(super) fn members(&self) -> impl Iterator<Item = &'a NodeName> {
        self.healthy.iter().chain(&self.slow).copied()
    }

    pub(super) fn has_healthy_majority(&self) -> bool {
        self.healthy.len() > self.slow.len()
    }

    /// Whether there are enough observations to compare.
    pub(super) fn is_observed(&self) -> bool {
        self.members().all(|node| {
            [&self.normal, &self.faulty]
                .iter()
                .all(|period| period.member(node).0.len() >= MIN_OBSERVATIONS)
        })
    }

    /// Whether it is known what the members sent to each other.
    pub(super) fn has_traffic(&self) -> bool {
        self.members()
            .any(|node| self.normal.member(node).sent() > 0.0)
    }

    /// Why a cause may have gone unseen.
    pub(super) fn blind(&self) -> Option<String> {
        let reason = if !self.is_observed() {
            "the members were not observed for long enough; give both the baseline and the fault 6 s or more"
        } else if self.is_disturbed(Phase::Fault, &self.faulty) {
            "other work on the machine was heavier during the fault, and may account for the loss"
        } else if self
            .leader
            .is_some_and(|leader| self.slow.contains(&leader) && self.outruns_delay(leader))
        {
            "most requests took less time than the fault adds, so they did not wait for the slow member"
        } else if self.members().count() > 1 && !self.has_traffic() {
            "no traffic between the members was seen; that needs TCP, and a separate address for each node"
        } else {
            return None;
        };
        Some(reason.to_owned())
    }

    /// Whether other work on the machine could explain the throughput of a period. It also shows in a healthy member that wants
    /// a CPU as often as before, and gets less of it.
    pub(super) fn is_disturbed(&self, phase: Phase, period: &Period<'_>) -> bool {
        let [now, before] = [phase, Phase::Baseline].map(|phase| self.interference.noise(phase));
        let is_open = self.relative_throughput(period) > SEVERE_THROUGHPUT
            && period.p50_ms() < SEVERE_LATENCY * self.normal.p50_ms();
        // A symptom has no signature to back it, and noise in both phases may still differ in strength.
        let noise = if phase == Phase::Recovery {
            now
        } else {
            heavier_by(now, before)
        };
        let is_starved = |node: &&NodeName| {
            let [before, now] = [&self.normal, period].map(|period| period.member(node));
            now.cpu() < STARVED_RELATIVE_CPU * before.cpu()
                && now.threads(|threads| threads.running)
                    >= before
                        .threads(|threads| threads.running)
                        .max(MIN_STARVED_RUNNING_SHARE)
        };
        is_open && (noise >= MIN_DISTURBED_SHARE || self.healthy.iter().any(is_starved))
    }

    /// The throughput with the fault, as a share of the baseline's.
    pub(super) fn throughput(&self) -> f64 {
        self.relative_throughput(&self.faulty)
    }

    /// Returns the throughput relative to the baseline. It counts only writes if there are enough, so that reads cannot
    /// hide stalled replication.
    fn relative_throughput(&self, period: &Period<'_>) -> f64 {
        match self.normal.writes() {
            normal if normal >= MIN_DUE_REQUESTS => period.writes() / normal,
            _ => period.throughput() / self.normal.throughput(),
        }
    }

    /// Whether requests of every kind were answered too quickly to have waited for this member's delayed messages or flushes.
    pub(super) fn outruns_delay(&self, slow: &NodeName) -> bool {
        let Some(delay) = self
            .delay_ms(slow)
            .or_else(|| self.probed(slow, "pending_write", ProbeMoment::During))
        else {
            return false;
        };
        // Only the requests of one shard would wait, which leaves the median as it was.
        if self.trial.has_shards() {
            return self.mean_ms(Phase::Fault) * (self.leaders.len() as f64)
                < MIN_SHARE_OF_DELAY * delay;
        }
        self.operations.iter().all(|series| {
            let rows = self.faulty.rows(series);
            let fast = rows.iter().filter(|row| {
                row.ok > row.errors.unwrap_or(0)
                    && row
                        .p50_ms
                        .is_some_and(|p50| p50 < MIN_SHARE_OF_DELAY * delay)
            });
            2 * fast.count() > rows.len()
        })
    }

    /// Whether writes went on until the end of the fault, although this member had stopped sending anything to the others.
    pub(super) fn writes_without(&self, slow: &NodeName) -> bool {
        let end = Period::within(self.trial, part(&self.episode, FINAL_WRITES_START, 1.0));
        let mut writes = self
            .trial
            .intervals
            .iter()
            .filter(|row| row.op == Ops::Only(OpKind::Write) && end.includes(row.start, row.length))
            .peekable();
        self.normal.member(slow).sent() > 0.0
            && self.faulty.member(slow).sent() == 0.0
            && writes.peek().is_some()
            && writes.all(|row| row.ok > 0)
    }

    /// Whether a member exchanged nothing with the others or the clients in the baseline, while another's traffic was seen.
    pub(super) fn is_unused(&self, node: &NodeName) -> bool {
        let bytes = |node| {
            let member = self.normal.member(node);
            member.sent() + member.received() + member.requests()
        };
        bytes(node) == 0.0 && self.members().any(|other| bytes(other) > 0.0)
    }

    /// Whether a member leads a shard, and had far less to do in the baseline than another leader. Clients that are only
    /// redirected or forwarded add to one of the two measures, so both must be sizeable.
    pub(super) fn leads_unused_shard(&self, node: &NodeName) -> bool {
        const MIN_SHARE_OF_BUSIEST: f64 = 0.1;
        let own = self.normal.member(node);
        let is_comparable = |other: &&NodeName| {
            let other = self.normal.member(other);
            own.requests() > MIN_SHARE_OF_BUSIEST * other.requests()
                && own.sent() > MIN_SHARE_OF_BUSIEST * other.sent()
        };
        self.trial.has_shards()
            && self.leaders.contains(&node)
            && !self.leaders.iter().all(is_comparable)
    }

    /// The median of a probe's readings on a member.
    fn probed(&self, node: &NodeName, probe: &str, moment: ProbeMoment) -> Option<f64> {
        let all = self.trial.probes.iter().filter(|reading| {
            reading.node == *node && reading.probe == probe && reading.moment == moment
        });
        MedianRange::of(all.map(|reading| reading.value)).map(|all| all.median)
    }

    /// The mean latency of writes, or of all requests if there are none, in the baseline or the later part of the fault.
    pub(super) fn mean_ms(&self, phase: Phase) -> f64 {
        let of = |ops, later_rate: f64| {
            let whole = self
                .phases
                .iter()
                .find(|summary| summary.phase == phase && summary.ops == ops)?;
            // The many fast requests of the fault's first moments can outnumber all slow ones. As many requests are under way
            // later as then, so by Little's law the later latency is higher by as much as the later rate is lower.
            let is_diluted = phase == Phase::Fault && later_rate >= 1.0;
            Some(
                whole.mean?
                    * if is_diluted {
                        whole.rps / later_rate
                    } else {
                        1.0
                    },
            )
        };
        of(Ops::Only(OpKind::Write), self.faulty.writes())
            .or_else(|| of(Ops::All, self.faulty.throughput()))
            .unwrap_or(f64::NAN)
    }

    /// The ratio of the median latencies that the answer compares.
    pub(super) fn median_rise(&self) -> Option<f64> {
        let median = |phase| {
            self.phases
                .iter()
                .find(|summary| (summary.phase, summary.ops) == (phase, Ops::All))?
                .value(&Metric::P50)
        };
        Some(median(Phase::Fault)? / median(Phase::Baseline)?)
    }

    /// For how long writes may be counted at full speed after the fault began, although each of them waits for the slow member.
    pub(super) fn onset_seconds(&self, slow: &NodeName) -> f64 {
        let mut probes = self
            .trial
            .probes
            .iter()
            .filter(|reading| reading.node == *slow);
        let first = self
            .trial
            .slots()
            .iter()
            .find(|slot| slot.end().seconds() > self.episode.start);
        // A delay of the disk holds the very next operation, whereas a limit may first have to be used up.
        match first.filter(|_| probes.any(|reading| reading.probe == "delayed_operations")) {
            Some(slot) => (self.episode.start - slot.start.seconds() + ONSET_MARGIN_SECONDS)
                .min(MAX_ONSET_SECONDS),
            None => MAX_ONSET_SECONDS,
        }
    }

    /// By how much the probes found a member's messages or flushes delayed, in milliseconds.
    pub(super) fn delay_ms(&self, slow: &NodeName) -> Option<f64> {
        let read = |probe, moment| self.probed(slow, probe, moment);
        // The probe always gets the delay, but requests may not if the fault spares some operations.
        if read("skipped_operations", ProbeMoment::During).is_some_and(|skipped| skipped > 0.0) {
            return None;
        }
        // Under a limit, unlike under a delay, the time of the probe's write says little about those of the server.
        let probe = read("delayed_operations", ProbeMoment::During)
            .map_or("round_trip", |_| "synced_write");
        Some(read(probe, ProbeMoment::During)? - read(probe, ProbeMoment::Before).unwrap_or(0.0))
            .filter(|delay| *delay >= MIN_DELAY_MS)
    }

    /// The elections from the first fault on. Members are asked for their roles only once a second.
    pub(super) fn elections(&self) -> impl Iterator<Item = &'a TrialEvent> {
        let within = self.faults.start..self.faults.end + 1.0;
        self.trial
            .events
            .iter()
            .filter(move |event| event.kind.is_election() && within.contains(&event.at.seconds()))
    }

    /// The healthy member that normally sends the most to a slow one.
    pub(super) fn sender(&self, slow: &NodeName) -> Option<&'a NodeName> {
        let sent = |node: &NodeName| self.normal.member(node).sent_to(slow);
        self.healthy
            .iter()
            .copied()
            .filter(|node| sent(node) > 0.0)
            .max_by(|a, b| sent(a).total_cmp(&sent(b)))
    }

    /// A healthy member that does not lead, with which a slow one is compared.
    pub(super) fn peer(&self) -> Option<&'a NodeName> {
        self.healthy
            .iter()
            .copied()
            .rfind(|node| !self.leaders.contains(node))
    }

    /// The bytes per second that a slow member would have received in a period, had it kept up.
    pub(super) fn due(&self, slow: &NodeName, period: &Period<'_>) -> f64 {
        let pace = |period: &Period<'_>| {
            self.peer()
                .map_or_else(|| period.writes(), |peer| period.member(peer).received())
        };
        self.normal.member(slow).received() * pace(period) / pace(&self.normal)
    }

    /// Returns the share of the data due to a slow member that was handed to the kernel during the fault. Large buffers
    /// drain in large steps, so the data that arrived within a few seconds says little by itself.
    pub(super) fn pace(&self, slow: &NodeName) -> f64 {
        let queued = self
            .sender(slow)
            .map_or(0.0, |sender| self.faulty.member(sender).queue_growth(slow));
        (self.faulty.member(slow).received() + queued).max(0.0) / self.due(slow, &self.faulty)
    }

    /// Whether the slow member received clearly less than was due, or had a long queue.
    pub(super) fn is_behind(&self, slow: &NodeName, sender: &NodeName) -> bool {
        let is_full = self
            .faulty
            .member(sender)
            .with(slow, |traffic| traffic.full)
            >= MIN_FULL_SHARE;
        self.pace(slow) < FULL_PACE
            || is_full
            || self.faulty.member(slow).unread() > self.due(slow, &self.faulty)
    }

    /// Whether the members talk through one leader, rather than all with all.
    pub(super) fn has_one_leader(&self) -> bool {
        let Some(leader) = self.leader else {
            return false;
        };
        let followers = self
            .members()
            .filter(|node| *node != leader)
            .map(|node| self.normal.member(node));
        let among_them: f64 = followers
            .map(|follower| follower.sent() - follower.sent_to(leader))
            .sum();
        among_them <= MAX_FOLLOWER_TRAFFIC * self.normal.member(leader).sent()
    }

    /// Names a member for use in a sentence, such as `the leader s1` or `s2`.
    pub(super) fn name(&self, node: &NodeName) -> String {
        if self.leaders.contains(&node) {
            format!("the leader {node}")
        } else {
            node.to_string()
        }
    }
}
