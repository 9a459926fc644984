//! A simulated Raft group.

use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::rc::Rc;
use std::time::Duration;

use depfast::handshake::Check;
use depfast::{Env, Rng};
use depfast_raft::config::{DISK_BACKLOG, LOG_MEMORY, MESSAGE_BYTES, QUEUE_BYTES, SNAPSHOT_BYTES};
use depfast_raft::{Config, MemberEndpoints, Mutation, Raft, Reads, ReplicaId, Term, Timing};
use kv::store::MAX_SESSIONS;
use kv::{ClientLimits, Replica, ReplicaRole};
use testkit::sim::{ClientOptions, ask, client_address, peer_address, pick};

use super::groups::members_of;

pub(crate) type Cluster = testkit::sim::SimCluster<Setup>;

pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_millis(150);

/// The options of all clients.
pub(crate) const CLIENTS: ClientOptions = ClientOptions {
    keys: 3,
    think: Duration::from_millis(8),
    writes: 0.6,
    value_bytes: 0,
    // Longer than an election, so that a client sees leaders change.
    timeout: Duration::from_millis(700),
    sessions: true,
    refusals: &["MISCONF"],
};

/// How the replicas of a group are set up.
#[derive(Clone, Debug)]
pub(crate) struct Setup {
    pub(crate) size: u32,
    pub(crate) log_memory: usize,
    pub(crate) disk_backlog: u64,
    pub(crate) message_bytes: usize,
    pub(crate) snapshot_bytes: u64,
    pub(crate) segment_bytes: u64,
    pub(crate) queue_bytes: usize,
    pub(crate) backlog_requests: usize,
    pub(crate) max_sessions: usize,
    pub(crate) default_timeout: Option<Duration>,
    pub(crate) election_timeout: Duration,
    /// By how much election timeouts differ. The less they do, the more elections are contested.
    pub(crate) election_spread: Duration,
    pub(crate) reads: Reads,
    pub(crate) mutation: Option<Mutation>,
    pub(crate) skipped_check: Option<Check>,
    /// Replicas that may be added to the group.
    pub(crate) spares: u32,
    pub(crate) mitigation: bool,
}

impl Setup {
    pub(crate) fn of(size: u32) -> Self {
        Self {
            size,
            log_memory: LOG_MEMORY,
            disk_backlog: DISK_BACKLOG,
            message_bytes: MESSAGE_BYTES,
            snapshot_bytes: SNAPSHOT_BYTES,
            // Segments are small, so that there are many.
            segment_bytes: 16 << 10,
            queue_bytes: QUEUE_BYTES,
            backlog_requests: ClientLimits::default().backlog_requests,
            max_sessions: MAX_SESSIONS,
            default_timeout: None,
            election_timeout: ELECTION_TIMEOUT,
            election_spread: ELECTION_TIMEOUT,
            reads: Reads::Quorum,
            mutation: None,
            skipped_check: None,
            spares: 0,
            mitigation: false,
        }
    }

    /// Returns the setup of a random run, with any group size and read mode. Each limit is often tiny, so that the code
    /// beyond it runs all the time. In some groups the members change.
    pub(crate) fn varied(seed: u64) -> Self {
        // The seed is inverted, because the simulation's own generator starts from the seed itself.
        let rng = &mut Rng::new(!seed);
        Self {
            size: pick(rng, &[2, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 7]),
            log_memory: pick(rng, &[0, 0, 0, 256, 8 << 10, 1 << 20]),
            segment_bytes: pick(rng, &[5 << 10, 16 << 10]),
            queue_bytes: pick(rng, &[256, QUEUE_BYTES]),
            backlog_requests: pick(rng, &[2, 1 << 15, 1 << 15]),
            election_timeout: ELECTION_TIMEOUT,
            election_spread: ELECTION_TIMEOUT / pick(rng, &[1, 1, 10]),
            message_bytes: pick(rng, &[MESSAGE_BYTES, 1]),
            snapshot_bytes: pick(rng, &[1, 1, 4 << 10, 64 << 10, 1 << 20]),
            reads: pick(rng, &[Reads::Lease, Reads::Quorum]),
            mutation: None,
            skipped_check: None,
            spares: u32::from(rng.chance(0.3)),
            mitigation: rng.chance(0.15),
            disk_backlog: pick(rng, &[DISK_BACKLOG, DISK_BACKLOG, DISK_BACKLOG, 256]),
            max_sessions: pick(rng, &[MAX_SESSIONS, MAX_SESSIONS, 1, 2]),
            default_timeout: rng.chance(0.05).then_some(ELECTION_TIMEOUT),
        }
    }
}

impl testkit::sim::Setup for Setup {
    type Replica = Raft;

    const TIMING_FAULTS: bool = true;
    const ELECTION_WAIT: Option<&'static str> = Some("vote");

    fn size(&self) -> u32 {
        self.size
    }

    fn limits(&self) -> ClientLimits {
        ClientLimits {
            backlog_requests: self.backlog_requests,
            ..ClientLimits::default()
        }
    }

    fn spares(&self) -> u32 {
        self.spares
    }

    async fn start(
        &self,
        env: &Env,
        id: ReplicaId,
        members: BTreeMap<ReplicaId, MemberEndpoints>,
    ) -> io::Result<Rc<Raft>> {
        let config = Config {
            joins: id.0 > self.size,
            mitigation: self.mitigation,
            timing: Timing {
                election_timeout: self.election_timeout
                    ..self.election_timeout + self.election_spread,
                heartbeat: Duration::from_millis(20),
            },
            log_memory: self.log_memory,
            disk_backlog: self.disk_backlog,
            message_bytes: self.message_bytes,
            snapshot_bytes: self.snapshot_bytes,
            segment_bytes: self.segment_bytes,
            queue_bytes: self.queue_bytes,
            max_sessions: self.max_sessions,
            reads: self.reads,
            mutation: self.mutation,
            ..Config::new(id, members, PathBuf::new())
        };
        let raft = Raft::start(env, &config).await?;
        env.set_default_timeout(self.default_timeout);
        // This must be checked now, because the next heartbeat would hide a violation.
        let (term, last) = (Term(raft.status().term), raft.last_term());
        assert!(
            term >= last,
            "{id} holds an entry of {last}, but would follow a leader of {term}"
        );
        Ok(raft)
    }

    async fn failed(replica: &Raft) -> Rc<io::Error> {
        replica.failed().await
    }
}

impl testkit::sim::CarelessSetup for Setup {
    const CAN_GROW: bool = true;

    fn with_other_setting(&self) -> Option<Self> {
        (self.max_sessions == MAX_SESSIONS).then(|| Self {
            max_sessions: MAX_SESSIONS + 1,
            ..self.clone()
        })
    }

    fn for_outsider(&self, id: ReplicaId, is_successor: bool) -> Self {
        // The replicas beyond the size wait to be added.
        Self {
            size: id.0 - u32::from(is_successor),
            ..self.clone()
        }
    }
}

/// Restarts one replica with another setup. Later restarts use the usual one again.
pub(crate) fn start_with(cluster: &Cluster, id: ReplicaId, change: impl FnOnce(&mut Setup)) {
    let mut other = cluster.clone();
    change(&mut other.setup);
    other.start_replica(id);
}

/// Starts a replica on an empty disk, with `--join`.
pub(crate) fn start_to_join(cluster: &Cluster, id: ReplicaId) {
    cluster.sim.swap_files(id, super::faults::shelf(id));
    start_with(cluster, id, |setup| setup.size = 0);
}

/// Whether `id` belongs to the group as `replica` knows it.
pub(crate) fn is_member(cluster: &Cluster, replica: ReplicaId, id: ReplicaId) -> bool {
    let running = cluster.running();
    let known = running.iter().find(|(running, _)| *running == replica);
    known.is_some_and(|(_, raft)| members_of(raft).contains(&id))
}

/// Asks the leader to remove `id` from the group, or to add it. Returns whether that succeeded.
pub(crate) async fn change_members(cluster: Cluster, leader: ReplicaId, id: ReplicaId) -> bool {
    let Ok(stream) = cluster.connect(leader) else {
        return false;
    };
    let (number, peer, client) = (id.0.to_string(), peer_address(id), client_address(id));
    let words = if is_member(&cluster, leader, id) {
        vec!["DF.MEMBER", "REMOVE", &number]
    } else {
        vec!["DF.MEMBER", "ADD", &number, &peer, &client]
    };
    // The request may rightly be refused, if another change is in progress or the leader has changed.
    ask(&stream, &words).await.as_deref() == Some("OK")
}

/// Whether all members are running, one is the leader, and the others follow it and have applied its whole log.
pub(crate) fn is_healed(cluster: &Cluster) -> bool {
    let statuses = cluster.statuses();
    let Some(leader) = statuses
        .iter()
        .find(|status| status.role == ReplicaRole::Leader)
    else {
        return false;
    };
    let members = members_of(&cluster.replica(leader.id));
    members.iter().all(|id| {
        let status = statuses.iter().find(|status| status.id == *id);
        status
            .is_some_and(|status| status.leader == Some(leader.id) && status.applied == leader.last)
    })
}
