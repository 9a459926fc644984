//! One replica: its parts, its start, and the steps that all roles share.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::rc::{Rc, Weak};

use depfast::rpc::Promises;
use depfast::wire::Wire;
use depfast::{Endpoint, Env, Rpc, ValueEvent};
use kv::Store;

use crate::config::{Config, Durability, MemberEndpoints, Reads, Timing};
use crate::convert::convert;
use crate::identity::{FOUNDING_DELAY, announced};
use crate::manifest::Manifest;
use crate::membership::{self, GroupMembers, Membership};
use crate::mutation::Mutation;
use crate::peers::PeerService;
use crate::promise::Promise;
use crate::snapshot;
use crate::state::{RaftState, RoleState};
use crate::storage::{self, Batch, Log, LogSlice, Lsn, SnapshotMeta, Snapshots, Wal};
use crate::types::{LogIndex, ReplicaId, Term};

/// How much of the log is read at a time when a replica starts.
const SCAN_BYTES: usize = 1 << 20;

/// A replica. It lives as long as its environment.
pub struct Raft {
    pub(crate) env: Env,
    pub(crate) me: ReplicaId,
    pub(crate) this: Weak<Self>,
    pub(crate) timing: Timing,
    pub(crate) reads: Reads,
    pub(crate) message_bytes: usize,
    pub(crate) max_sessions: usize,
    pub(crate) mitigation: bool,
    log_memory: usize,
    disk_backlog: u64,
    pub(crate) snapshot_bytes: u64,
    #[cfg(feature = "mutations")]
    mutation: Option<Mutation>,
    pub(crate) rpc: Rpc,
    pub(crate) wal: Rc<Wal>,
    pub(crate) snapshots: Rc<Snapshots>,
    pub(crate) manifest: RefCell<Manifest>,
    pub(crate) promise: Promise,
    pub(crate) state: RefCell<RaftState>,
    /// A copy of the members outside of the state, because the front end reads them while the state is borrowed.
    pub(crate) group: RefCell<GroupMembers>,
    /// The replica that this leader is adding, which is kept outside of the state for the same reason.
    pub(crate) learner: RefCell<Option<(ReplicaId, MemberEndpoints)>>,
    /// Signals that `group` may have changed.
    pub(crate) members_changed: ValueEvent<()>,
    /// Wakes the leader's coroutines: there may be work, or the replica has stepped down.
    pub(crate) work: ValueEvent<()>,
    /// Signals that the commit index of a follower has advanced.
    pub(crate) committed: ValueEvent<()>,
    /// Signals that the replica has stopped leading.
    pub(crate) stepped_down: ValueEvent<()>,
    pub(crate) promises: Promises<Lsn>,
}

impl Raft {
    /// Recovers a replica from its disk, and starts it as a member of its group.
    ///
    /// # Errors
    ///
    /// Fails if the log cannot be read or is damaged, if it contradicts the options, or if the address for peers cannot be bound.
    pub async fn start(env: &Env, config: &Config) -> io::Result<Rc<Self>> {
        if config.durability == Durability::Fsync {
            convert(env, config).await.map_err(storage::explain)?;
        }
        let snapshots = Snapshots::open(env, config.durability).await?;
        let latest = snapshots.latest();
        let options = storage::WalOptions {
            durability: config.durability,
            log_memory: config.log_memory,
            segment_bytes: config.segment_bytes,
        };
        let (wal, recovered) = Wal::open(env, &options, snapshots.reader().as_ref()).await?;
        let mut store = match snapshots.reader() {
            Some(reader) => snapshot::restore(&reader).await?,
            None => Store::default(),
        };
        store.set_max_sessions(config.max_sessions);
        let mut manifest = Manifest::at_start(env, config, &recovered)?;
        let membership = find_members(
            &wal,
            &recovered.log,
            latest.as_ref(),
            config,
            manifest.founders(),
        )
        .await?;
        let (term, group) = (recovered.hard_state.term, membership.group());
        manifest.obey(config, &membership)?;
        let promise = Promise::inherit(env, &manifest);
        let endpoint = endpoint(config, &membership);
        if recovered.manifest.is_empty() && wal.is_persistent() {
            // If the address is wrong, nothing is recorded, so that it can still be corrected.
            env.listen(&endpoint.listen).await.map_err(|error| {
                let text = format!("cannot listen for peers at {}: {error}", endpoint.listen);
                io::Error::new(error.kind(), text)
            })?;
            // A log that peers have met must not be restarted with another ID or other founders.
            wal.set_manifest(manifest.encode());
            wal.flushed_or_failed("first manifest").await?;
        } else {
            wal.set_manifest(manifest.encode());
        }
        let founds_alone = term == Term(0) && wal.is_persistent() && group.len() == 1;
        let applied = latest.map(|meta| meta.index).unwrap_or_default();
        let announced = announced(config, &manifest, term, group);
        let rpc = Rpc::join_as(env, endpoint, announced).await?;
        let state = RaftState {
            hard: recovered.hard_state,
            log: recovered.log,
            commit: applied,
            applied,
            store,
            membership,
            leader: None,
            role_state: RoleState::Follower,
            // After a restart the replica waits for a full election timeout: there may be a leader whose lease depends on
            // this replica not voting.
            last_contact: env.now(),
            election_timer_start: env.now() + FOUNDING_DELAY * founds_alone.into(),
            resigned_at: Lsn::default(),
            installed: 0,
            receiving: false,
            incoming: None,
        };
        let raft = Rc::new_cyclic(|this| Self {
            env: env.clone(),
            me: config.id,
            this: Weak::clone(this),
            timing: config.timing.clone(),
            reads: config.reads,
            message_bytes: config.message_bytes,
            max_sessions: config.max_sessions,
            mitigation: config.mitigation,
            log_memory: config.log_memory,
            disk_backlog: config.disk_backlog,
            snapshot_bytes: config.snapshot_bytes,
            #[cfg(feature = "mutations")]
            mutation: config.mutation,
            rpc,
            promises: Promises::new(env, wal.durable()),
            wal,
            snapshots,
            manifest: RefCell::new(manifest),
            promise,
            group: RefCell::new(GroupMembers::clone(state.membership.group())),
            learner: RefCell::default(),
            state: RefCell::new(state),
            members_changed: ValueEvent::new(env, ()),
            work: ValueEvent::new(env, ()),
            committed: ValueEvent::new(env, ()),
            stepped_down: ValueEvent::new(env, ()),
        });
        raft.enter_term_of_snapshot();
        raft.announce_inherited_promise();
        raft.rpc.handshake().observe(raft.this.clone());
        raft.rpc.serve(Rc::new(PeerService(Rc::clone(&raft))));
        let this = || Rc::clone(&raft);
        env.spawn(this().elect_forever());
        env.spawn(this().expire_promises_forever());
        env.spawn(this().apply_forever());
        env.spawn(this().compact_forever());
        env.spawn(this().free_disk_space_forever());
        kv::health::watch(env);
        let promising = this();
        env.spawn(async move { promising.promises.drive().await });
        Ok(raft)
    }

    /// Makes sure that a restarted replica is not in an earlier term than its snapshot.
    ///
    /// A follower applies what others have committed without waiting for its own log, so a snapshot can become durable
    /// before the record of its term does. A replica that restarted in the earlier term would follow a deposed leader. It
    /// would tell that leader that it holds everything up to the snapshot, and help it to commit entries that contradict the
    /// snapshot. To enter a later term is always safe, and no vote is forgotten by it: a vote counts only once it is in the
    /// log, and the log has none in that term.
    fn enter_term_of_snapshot(&self) {
        let mut state = self.state.borrow_mut();
        let term = state.log.last_term();
        if term > state.term() {
            self.env.mark("snapshots ahead of the logged term");
        }
        if !self.mutates(Mutation::TermBehindSnapshot) {
            self.become_follower(&mut state, term);
        }
    }

    /// Returns the term of the last log entry, or of the snapshot if the log is empty. This is meant for tests.
    pub fn last_term(&self) -> Term {
        self.state.borrow().log.last_term()
    }

    /// Returns the current term and vote. This is meant for tests.
    pub fn hard_state(&self) -> storage::HardState {
        self.state.borrow().hard
    }

    /// How many snapshots the replica has installed since it started.
    pub fn installed(&self) -> u64 {
        self.state.borrow().installed
    }

    /// Calls `see` with the state machine. This is meant for tests.
    pub fn inspect_store<R>(&self, see: impl FnOnce(&Store) -> R) -> R {
        see(&self.state.borrow().store)
    }

    /// Whether this deliberate violation is enabled.
    pub(crate) fn mutates(&self, mutation: Mutation) -> bool {
        #[cfg(feature = "mutations")]
        return self.mutation == Some(mutation);
        #[cfg(not(feature = "mutations"))]
        {
            let _never = mutation;
            false
        }
    }

    /// Waits for a fatal error and returns it. The caller must then drop the replica or end its process.
    pub async fn failed(&self) -> Rc<io::Error> {
        let failure = self.wal.failure();
        failure.wait("failure", Option::is_some).await;
        failure.with(|error| error.clone().expect("waited for it"))
    }

    /// Calls `see` with every entry of the log after `after`, and with its bytes if they are in memory. For tests.
    pub fn inspect_log(&self, after: LogIndex, see: impl FnMut(LogIndex, Term, Option<&[u8]>)) {
        self.state.borrow().log.visit(after, see);
    }

    /// How many bytes of records wait for this replica's disk.
    pub fn backlog(&self) -> u64 {
        self.wal.backlog()
    }

    /// Whether the disk is so far behind that the replica must not append more entries.
    ///
    /// The group commits without a replica whose disk has stalled, even if that is the leader, and an entry stays in memory until
    /// it is flushed. So a backlogged leader delays its next batch, and a backlogged follower ignores messages with entries.
    /// Raft tolerates delayed and lost messages, and nothing that was appended is discarded, so no acknowledged write is lost.
    pub(crate) fn is_backlogged(&self) -> bool {
        self.backlog() > self.disk_backlog
    }

    /// Appends a batch to the log and to its file, and keeps the memory that the log takes within its budget.
    pub(crate) fn append(&self, state: &mut RaftState, batch: Batch) -> Lsn {
        self.assert_continues_log(state, &batch);
        let lsn = self.wal.append(&batch);
        if state.membership.add_changes_in(&batch) {
            if matches!(state.role_state, RoleState::Leader(_)) {
                self.assert_may_change_members(state);
            }
            self.connect_members(state);
        }
        state.log.append(batch, lsn);
        if self.wal.is_persistent() {
            state.log.shrink(self.wal.durable().get(), self.log_memory);
        }
        lsn
    }

    /// Logs the term that the replica has entered. From the first one on, the replica belongs to its group.
    pub(crate) fn log_term(&self, state: &RaftState) -> Lsn {
        self.rpc.handshake().update(|own| own.has_history = true);
        self.wal.append_hard_state(&state.hard)
    }

    /// Becomes a follower, in `term` if that is newer.
    pub(crate) fn become_follower(&self, state: &mut RaftState, term: Term) {
        if term > state.hard.term {
            state.hard.term = term;
            state.hard.voted_for = None;
            state.leader = None;
            self.log_term(state);
        }
        let was = std::mem::replace(&mut state.role_state, RoleState::Follower);
        if let RoleState::Leader(leading) = was {
            state.leader = None;
            state.election_timer_start = self.env.now();
            leading.refuse_all();
            self.connect_members(state);
            self.work.set(());
            self.committed.set(());
            self.stepped_down.set(());
        }
    }
}

fn endpoint(config: &Config, membership: &Membership) -> Endpoint {
    let own = (membership.all_members().remove(&config.id))
        .or_else(|| config.members.get(&config.id).cloned());
    let peers = membership
        .group()
        .iter()
        .filter(|(id, _)| **id != config.id);
    Endpoint {
        me: config.id,
        listen: (config.peer_listen.clone())
            .or(own.map(|own| own.peer))
            .unwrap_or_default(),
        peers: peers
            .map(|(id, member)| (*id, member.peer.clone()))
            .collect(),
        queue_bytes: config.queue_bytes,
    }
}

/// The members according to the log or the snapshot, or else the founders, at the addresses of the configuration.
async fn find_members(
    wal: &Wal,
    log: &Log,
    snapshot: Option<&SnapshotMeta>,
    config: &Config,
    founders: BTreeMap<ReplicaId, MemberEndpoints>,
) -> io::Result<Membership> {
    let known = snapshot.and_then(|meta| membership::decode(&meta.configuration));
    let covered = snapshot.map_or(LogIndex::ZERO, |meta| meta.index);
    let mut membership = Membership::new(covered, known.unwrap_or(founders));
    scan_log(wal, log, |batch| {
        membership.add_changes_in(batch);
    })
    .await?;
    membership.set_addresses(config.members.clone());
    Ok(membership)
}

/// Calls `see` with each batch of a log that is not changing.
pub(crate) async fn scan_log(wal: &Wal, log: &Log, mut see: impl FnMut(&Batch)) -> io::Result<()> {
    let mut next = log.first_index();
    while next <= log.last() {
        let batches = match log.since(next, SCAN_BYTES) {
            LogSlice::InMemory(batches) => batches,
            LogSlice::OnDisk(extent) => wal.read(&extent).await?,
            LogSlice::Compacted => break,
        };
        for batch in &batches {
            see(batch);
            next = batch.last().next();
        }
    }
    Ok(())
}
