//! The rules for each message, checked as it is sent. Above all, what it promises must be on disk by then.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use depfast::Instant;
use depfast::sim::{SentMessage, Sim};
use depfast::wire::Wire;
use depfast_raft::message::{
    APPEND, AppendReply, AppendRequest, ElectionKind, FollowerLog, SNAPSHOT, SnapshotGap,
    SnapshotReply, SnapshotRequest, TIMEOUT_NOW, TimeoutNow, VOTE, VoteReply, VoteRequest,
};
use depfast_raft::storage::Record;
use depfast_raft::{LogIndex, ReplicaId, Term};

use super::cluster::Cluster;
use super::confirmations::Confirmations;
use super::durable::DurableLog;
use super::faults::shelf;
use super::groups::{EntryId, Group, is_majority};

/// The caller, the replica that it has called, and the number of the call.
type Call = (ReplicaId, ReplicaId, u64);

pub(crate) struct MessageRules {
    sim: Sim,
    logs: BTreeMap<ReplicaId, DurableLog>,
    /// The requests for votes.
    vote_requests: BTreeMap<Call, VoteRequest>,
    /// The request that each voter has granted in each term.
    votes: BTreeMap<(Term, ReplicaId), Call>,
    /// The time, the request and the last entry of each append.
    appends: BTreeMap<Call, (Instant, AppendRequest, EntryId)>,
    /// The sender's term and the last entry for each part of a snapshot.
    snapshots: BTreeMap<Call, (Term, LogIndex)>,
    pub(crate) confirmations: Confirmations,
    /// The replicas that a leader has asked to campaign, with the term of each campaign.
    pub(crate) successors: BTreeSet<(ReplicaId, Term)>,
    leaders: BTreeMap<Term, ReplicaId>,
    /// How far each replica has acknowledged the log of each term's leader.
    pub(crate) acknowledged: BTreeMap<(ReplicaId, Term), LogIndex>,
    /// How far each replica can know that its log is committed.
    pub(crate) may_commit: BTreeMap<ReplicaId, LogIndex>,
}

/// From now on, panics in the step that sends a wrong message.
pub(crate) fn check_messages(cluster: &Cluster) -> Rc<RefCell<MessageRules>> {
    let rules = Rc::new(RefCell::new(MessageRules {
        sim: cluster.sim.clone(),
        logs: BTreeMap::new(),
        vote_requests: BTreeMap::new(),
        votes: BTreeMap::new(),
        appends: BTreeMap::new(),
        confirmations: Confirmations::default(),
        successors: BTreeSet::new(),
        leaders: BTreeMap::new(),
        snapshots: BTreeMap::new(),
        acknowledged: BTreeMap::new(),
        may_commit: BTreeMap::new(),
    }));
    let observer = Rc::clone(&rules);
    cluster.on_send(move |message| observer.borrow_mut().check(message));
    rules
}

impl MessageRules {
    fn check(&mut self, message: &SentMessage) {
        let (from, to, mut body) = (message.from, message.to, message.body.clone());
        let (call, answered) = ((from, to, message.call), (to, from, message.call));
        match (message.method, message.is_answer) {
            (TIMEOUT_NOW, false) => {
                let term = TimeoutNow::decode(body).unwrap().term;
                self.successors.insert((to, term.next()));
            }
            (VOTE, false) => self.check_candidate(call, VoteRequest::decode(body).unwrap()),
            (VOTE, true) => self.check_vote(answered, VoteReply::decode(body).unwrap()),
            (APPEND, false) => {
                let request = AppendRequest::take(&mut body).unwrap();
                let mut sent = (request.previous, request.previous_term);
                while let Some(Record::Entries(batch)) = Record::take(&mut body) {
                    sent = (batch.last(), batch.term());
                }
                self.appends.insert(call, (self.sim.now(), request, sent));
                self.check_leader(from, request.term);
                raise(&mut self.may_commit, to, request.commit.min(sent.0));
            }
            (APPEND, true) => self.check_append(answered, AppendReply::decode(body).unwrap()),
            (SNAPSHOT, false) => {
                let SnapshotRequest { term, meta, .. } = SnapshotRequest::take(&mut body).unwrap();
                self.snapshots.insert(call, (term, meta.index));
                self.check_leader(from, term);
                raise(&mut self.may_commit, to, meta.index);
            }
            (SNAPSHOT, true) => {
                let (reply, (term, index)) = (
                    SnapshotReply::decode(body).unwrap(),
                    self.snapshots[&answered],
                );
                self.log_in(from, reply.term);
                if reply.expects == SnapshotGap::Nothing {
                    raise(&mut self.acknowledged, (from, term), index);
                }
            }
            _ => {}
        }
    }

    pub(crate) fn log(&mut self, id: ReplicaId) -> &DurableLog {
        let log = self.logs.entry(id).or_default();
        log.refresh(&self.sim, id);
        log.refresh(&self.sim, shelf(id));
        log
    }

    /// The log of a replica that answers in `term`, unless a later term may have overwritten what the answer promises.
    fn log_in(&mut self, id: ReplicaId, term: Term) -> Option<&DurableLog> {
        let log = self.log(id);
        assert!(
            log.hard.term >= term,
            "durability: {id} answers in {term}, which is not on its disk"
        );
        (log.hard.term == term).then_some(log)
    }

    fn check_candidate(&mut self, call: Call, request: VoteRequest) {
        let VoteRequest { term, ballot, .. } = request;
        let candidate = call.0;
        assert!(
            ballot != ElectionKind::Transfer || self.successors.contains(&(candidate, term)),
            "lease: {candidate} overrides leases for {term}, but no leader has asked it to"
        );
        self.vote_requests.insert(call, request);
    }

    fn check_vote(&mut self, call: Call, VoteReply { term, granted }: VoteReply) {
        let (candidate, voter, _) = call;
        let logged = self.log_in(voter, term).map(|log| log.hard.voted_for);
        let Some(asked) = self.vote_requests.get(&call).filter(|_| granted) else {
            return;
        };
        assert!(
            asked.ballot == ElectionKind::Transfer
                || !self.confirmations.is_bound(voter, self.sim.now()),
            "lease: {voter} supports {candidate} too soon after it has answered a leader"
        );
        if asked.ballot == ElectionKind::Pre {
            return;
        }
        assert!(
            asked.term == term,
            "election safety: {voter} grants a request of another term in {term}"
        );
        // Until the term has a leader, the voter's log is as it was when it voted.
        if logged.is_some()
            && !self.leaders.contains_key(&term)
            && let Some((index, last_term)) = self.logs[&voter].terms.last_key_value()
        {
            assert!(
                (asked.last_term, asked.last_index) >= (*last_term, *index),
                "leader completeness: {voter} votes for {candidate}, whose log is behind its own"
            );
        }
        let first = *self.votes.entry((term, voter)).or_insert(call);
        assert!(
            first == call,
            "election safety: {voter} votes twice in {term}"
        );
        assert!(
            logged.is_none_or(|vote| vote == Some(candidate)),
            "durability: the vote of {voter} in {term} is not on its disk"
        );
    }

    fn check_append(&mut self, call: Call, reply: AppendReply) {
        let (follower, (at, request, (index, term))) = (call.1, self.appends[&call]);
        assert!(
            reply.term >= request.term && reply.round <= request.round,
            "{follower} answers {request:?} with {reply:?}"
        );
        if request.term == reply.term {
            self.confirmations
                .add(follower, reply.term, at, self.sim.now());
        }
        let log = self.log_in(follower, reply.term);
        let FollowerLog::UpTo(held) = reply.held else {
            return;
        };
        assert!(
            request.term == reply.term,
            "log matching: {follower} accepts entries from {} in another term",
            request.term
        );
        assert!(
            log.is_none_or(|log| log.holds(index, term)),
            "durability: {follower} acknowledges {index} of {term}, which is not on its disk"
        );
        assert!(
            held <= index.max(self.may_commit[&follower]),
            "log matching: {follower} acknowledges {held}, but has compared only up to {index}"
        );
        raise(&mut self.acknowledged, (follower, reply.term), held);
    }

    fn check_leader(&mut self, leader: ReplicaId, term: Term) {
        let known = *self.leaders.entry(term).or_insert(leader);
        assert!(
            known == leader,
            "election safety: {known} and {leader} both lead {term}"
        );
    }

    /// Whether a majority has durably voted for `leader`, who has claimed no better log than one that ends at `end`.
    pub(crate) fn is_elected(
        &mut self,
        leader: ReplicaId,
        term: Term,
        end: EntryId,
        group: &Group,
    ) -> bool {
        let own = self.log(leader).hard;
        is_majority(group, |id| match self.votes.get(&(term, id)) {
            Some(call) => {
                let asked = self.vote_requests[call];
                call.0 == leader && (asked.last_term, asked.last_index) <= (end.1, end.0)
            }
            None => id == leader && (own.term, own.voted_for) == (term, Some(leader)),
        })
    }
}

pub(crate) fn raise<K: Ord>(indexes: &mut BTreeMap<K, LogIndex>, key: K, to: LogIndex) {
    let index = indexes.entry(key).or_default();
    *index = to.max(*index);
}
