//! Diagnoses why a fault hurt the clients, and finds problems that have not affected them yet.
//!
//! Each cause has a signature in what the members' kernels count. A trial is searched for all of them, by comparing the later part
//! of the fault with the baseline. A signature alone proves little: a thread may be blocked without harm, and a noisy neighbour may
//! slow a sound system. So a cause is named only for a cell whose clients were hurt by more than noise (`harm`), only if it
//! accounts for the size of that harm (`size`), and only if most trials show it.
//!
//! Unless its comment names a source, a threshold in these modules is a judgement: a stricter one misses more real flaws, and a looser
//! one reports more that are not there. After changing one, measure both rates again as `docs/evidence/error-rates.md` describes.

mod availability;
mod catch_up;
mod causes;

mod activity;
mod harm;
mod held_back;
mod late_service;
mod memory;
mod partial_outage;
mod period;
mod scene;

mod size;
mod stays_slow;
mod symptoms;
mod words;

use std::collections::{BTreeMap, BTreeSet};

use sheet::Sheet;
use vocab::ids::Role;

use crate::interference::Interference;
use crate::metric::Metric;
use crate::summary::PhaseSummary;
use crate::trial_data::TrialData;

pub use late_service::{DeadComparison, LateService};
pub use memory::MemoryGain;

use records::{EventKind, string_enum};

use self::scene::Scene;

string_enum! {
    /// Why a fault on some members reached the clients.
    pub enum Cause {
        /// The fault also slowed what the healthy nodes share with the slow one.
        SharedMachine = "shared-machine",
        /// The leader changed.
        Election = "election",
        /// The slow member leads, and nobody takes over.
        SlowLeader = "slow-leader",
        /// Only the clients that are connected to the slow member suffer.
        AttachedClients = "attached-clients",
        /// Every request waits for the slow member.
        WaitsForSlowMember = "waits-for-slow-member",
        /// A full connection to the slow member holds up everything else.
        BlockedSender = "blocked-sender",
        /// The others slow down so that the slow member can keep up.
        FlowControl = "flow-control",
        /// What the slow member has not taken piles up in memory.
        UnboundedBuffer = "unbounded-buffer",
        /// What the slow member has not taken is read back from files.
        BacklogFromDisk = "backlog-from-disk",
        /// Serving the slow member takes more work than serving a healthy one.
        CostlyCatchUp = "costly-catch-up",
        /// The quorum needs every healthy member, so their pauses reach the clients.
        NoSpareMember = "no-spare-member",
    }
}

string_enum! {
    /// Trouble that the average throughput and latency during a fault do not show.
    pub enum Symptom {
        /// The memory of a healthy member keeps growing during the fault.
        MemoryGrowth = "memory-growth",
        /// The slow member has not caught up by the end of the recovery phase.
        StaysBehind = "stays-behind",
        /// The system is still slow at the end of the recovery phase.
        StaysSlow = "stays-slow",
        /// Some kind of operation hardly ever succeeds at the end of the fault, or keeps failing for one shard, so the system has not failed over.
        StaysDown = "stays-down",
        /// A leader without a fault loses its leadership, during the fault or after it.
        NeedlessElection = "needless-election",
        /// Late in the fault, clients get less than half of the service that they get with the same member killed.
        WorseThanDead = "worse-than-dead",
    }
}

/// The result of checking one trial for a symptom.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sighting {
    /// The trial shows the symptom. The text describes the evidence.
    Seen(String),
    /// The trial does not show the symptom.
    Absent,
    /// The trial could not have shown the symptom, or shows it only in part. The text says what was missing.
    Undecided(String),
}

impl Sighting {
    /// The reason why it is undecided whether a member has caught up, if nothing could show that.
    pub const NO_POSITION: &str = "the slow member neither answered reads from its own copy of the data, nor could writes be made to depend on it";
}

/// The signatures in one trial, whether or not its clients were hurt.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Diagnosis {
    /// The causes whose signature was found, each with a description of its evidence.
    pub causes: BTreeMap<Cause, String>,
    /// The metrics that the fault made worse by more than the noise of this trial.
    pub beyond_noise: Vec<Metric>,
    /// The reason why a cause may have gone undetected.
    pub blind: Option<String>,
    /// The result for each symptom. The map is empty if no member was observed.
    pub symptoms: BTreeMap<Symptom, Sighting>,
    /// Whether there was an election under load before the first fault, or in a trial without faults.
    pub has_early_election: bool,
    /// The growth of the members, by which a trial is compared with its control.
    pub memory_gain: MemoryGain,
    /// The service that the clients got late in the fault, if the fault lasted long enough.
    pub late_service: Option<LateService>,
    /// The bytes per second that the first slow member normally sends to the others or receives from them, whichever is more.
    pub peer_traffic: f64,
    /// A table of the members' activity with and without the fault.
    pub evidence: Option<Sheet>,
    /// The kinds of log line that healthy members first printed during the fault.
    pub log_lines: Vec<String>,
    /// The members that had a fault, each with whether it led before.
    pub slow: Vec<(vocab::ids::NodeName, bool)>,
    /// The members of which a process ended after their last fault was cleared.
    pub late_exits: Vec<vocab::ids::NodeName>,
    /// The distinct roles that the members had when the load began. Results of earlier versions have none.
    pub roles: Vec<Role>,
    /// Whether no slow member had any traffic in the baseline, so that the fault may have had nothing to act on.
    pub slow_members_unused: bool,
    /// Whether the slow member leads a shard that had hardly any of the load.
    pub slow_shard_unused: bool,
}

impl Diagnosis {
    pub(crate) fn of(
        trial: &TrialData,
        phases: &[PhaseSummary],
        interference: &Interference,
    ) -> Diagnosis {
        let has_election_before = |seconds: f64| {
            let mut events = trial.events.iter();
            events.any(|event| {
                event.kind.is_election() && (0.0..seconds).contains(&event.at.seconds())
            })
        };
        let roles = Vec::from_iter(BTreeSet::from_iter(trial.record.roles.values().copied()));
        let Some(scene) = Scene::of(trial, phases, interference) else {
            let has_fault = trial
                .events
                .iter()
                .any(|event| event.kind == EventKind::FaultCommanded);
            return Diagnosis {
                has_early_election: !has_fault && has_election_before(f64::INFINITY),
                roles,
                memory_gain: MemoryGain::of(trial),
                ..Diagnosis::default()
            };
        };
        let (mut causes, symptoms) = (causes::of(&scene), symptoms::of(&scene));
        // A system that is only held to a member's pace is fast again once that member has caught up.
        if matches!(
            (
                &symptoms[&Symptom::StaysSlow],
                &symptoms[&Symptom::StaysBehind]
            ),
            (Sighting::Seen(_), Sighting::Absent | Sighting::Undecided(_))
        ) {
            causes.retain(|cause, _| !matches!(cause, Cause::BlockedSender | Cause::FlowControl));
        }
        Diagnosis {
            causes,
            beyond_noise: harm::beyond_noise(&scene),
            blind: scene.blind(),
            late_exits: late_exits(trial),
            has_early_election: has_election_before(scene.faults.start),
            late_service: LateService::of(&scene),
            peer_traffic: scene.slow.first().map_or(0.0, |node| {
                let member = scene.normal.member(node);
                member.sent().max(member.received()).max(0.0)
            }),
            symptoms,
            roles,
            memory_gain: MemoryGain::of(trial),
            evidence: scene.is_observed().then(|| activity::table(&scene)),
            log_lines: activity::log_lines(&scene),
            slow_members_unused: !scene.slow.is_empty()
                && scene.slow.iter().all(|node| scene.is_unused(node)),
            slow_shard_unused: scene.slow.iter().any(|node| scene.leads_unused_shard(node)),
            slow: Vec::from_iter(
                scene
                    .slow
                    .iter()
                    .map(|node| ((*node).clone(), scene.leaders.contains(node))),
            ),
        }
    }
}

fn late_exits(trial: &TrialData) -> Vec<vocab::ids::NodeName> {
    let (mut cleared, mut exits) = (BTreeSet::new(), Vec::new());
    let mut events = Vec::from_iter(&trial.events);
    events.sort_by_key(|event| event.at);
    for event in events {
        let Some(node) = &event.node else { continue };
        match event.kind {
            EventKind::FaultCleared => {
                cleared.insert(node);
            }
            EventKind::FaultCommanded => {
                cleared.remove(node);
            }
            EventKind::ProcessExited | EventKind::OomKill if cleared.contains(node) => {
                exits.push(node.clone());
            }
            _ => {}
        }
    }
    exits
}
