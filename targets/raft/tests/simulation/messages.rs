//! The rules for each message, checked as it is sent. Above all, what it promises must be on disk by then.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use depfast::Instant;
use depfast::sim::{SentMessage, Sim};
use depfast::wire::Wire;
use depfast_raft::message::{
    APPEND, AppendReply, AppendRequest, ElectionKind, FollowerLog, TIMEOUT_NOW, TimeoutNow, VOTE,
    VoteReply, VoteRequest,
};
use depfast_raft::storage::Record;
use depfast_raft::{LogIndex, ReplicaId, Term};
use testkit::sim::Life;

use crate::cluster::Cluster;
use crate::confirmations::Confirmations;
use crate::durable::DurableLog;
use crate::faults::shelf;

/// The caller, the replica that it has called, and the number of the call.
type Call = (ReplicaId, ReplicaId, u64);

pub(crate) struct MessageRules {
    sim: Sim,
    /// The members, unless they change. Majorities are counted only among fixed ones.
    members: Option<Vec<ReplicaId>>,
    logs: BTreeMap<ReplicaId, DurableLog>,
    /// The requests for votes.
    vote_requests: BTreeMap<Call, VoteRequest>,
    /// The request that each voter has granted in each term.
    votes: BTreeMap<(Term, ReplicaId), Call>,
    /// The time, the sender's term and the last entry of each append.
    appends: BTreeMap<Call, (Instant, (Term, LogIndex, Term))>,
    confirmations: Confirmations,
    /// Whom a leader has asked to stand for which term.
    successors: BTreeSet<(ReplicaId, Term)>,
    leaders: BTreeMap<Term, ReplicaId>,
    commit: LogIndex,
}

/// From now on, panics in the step that sends a wrong message.
pub(crate) fn check_messages(cluster: &Cluster) -> Rc<RefCell<MessageRules>> {
    let rules = Rc::new(RefCell::new(MessageRules {
        sim: cluster.sim.clone(),
        members: (cluster.setup.spares == 0).then(|| cluster.ids.clone()),
        logs: BTreeMap::new(),
        vote_requests: BTreeMap::new(),
        votes: BTreeMap::new(),
        appends: BTreeMap::new(),
        confirmations: Confirmations::default(),
        successors: BTreeSet::new(),
        leaders: BTreeMap::new(),
        commit: LogIndex::ZERO,
    }));
    let observer = Rc::clone(&rules);
    cluster
        .sim
        .on_send(move |message| observer.borrow_mut().check(message));
    rules
}

impl MessageRules {
    /// No replica has forgotten a term or a vote that it had flushed, or holds a lease that no majority backs.
    pub(crate) fn check_replicas(&self, cluster: &Cluster) {
        for (id, raft) in cluster.running() {
            let (known, flushed) = (
                raft.hard_state(),
                self.logs.get(&id).map(|log| log.hard).unwrap_or_default(),
            );
            // One that runs on an empty disk stays in term zero.
            assert!(
                known.term == Term(0)
                    || (known.term, known.voted_for) >= (flushed.term, flushed.voted_for),
                "durability: {id} has forgotten {flushed:?}"
            );
            if let Some(members) = self.members.as_ref().filter(|_| raft.may_read_locally()) {
                let backs = |it: &&ReplicaId| {
                    **it == id || self.confirmations.is_bound(**it, self.sim.now())
                };
                assert!(
                    members.iter().filter(backs).count() > members.len() / 2,
                    "lease: {id} serves reads, but a majority is free to vote"
                );
            }
        }
    }

    /// Without leases, a majority has confirmed the leader during each read.
    pub(crate) fn check_reads(&self, life: &Life) {
        let needed = self.members.as_ref().map_or(0, |members| members.len() / 2);
        for (from, to) in life.reads() {
            assert!(
                self.confirmations.count_between(from, to) >= needed,
                "read index: no majority has confirmed the read from {from} to {to} ns"
            );
        }
    }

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
                let mut sent = (request.term, request.previous, request.previous_term);
                while let Some(Record::Entries(batch)) = Record::take(&mut body) {
                    sent = (request.term, batch.last(), batch.term());
                }
                self.appends.insert(call, (self.sim.now(), sent));
                self.check_leader(from, request.term);
                self.check_commit(from, request.commit);
            }
            (APPEND, true) => self.check_append(answered, AppendReply::decode(body).unwrap()),
            _ => {}
        }
    }

    fn log(&mut self, id: ReplicaId) -> &DurableLog {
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
        let (follower, sent) = (call.1, self.appends.get(&call).copied());
        if let Some((at, (term, ..))) = sent
            && term == reply.term
        {
            self.confirmations.add(follower, at, self.sim.now());
        }
        let log = self.log_in(follower, reply.term);
        let (FollowerLog::UpTo(_), Some((_, (leader_term, index, term)))) = (reply.held, sent)
        else {
            return;
        };
        assert!(
            leader_term == reply.term,
            "log matching: {follower} accepts entries from {leader_term} in another term"
        );
        assert!(
            log.is_none_or(|log| log.holds(index, term)),
            "durability: {follower} acknowledges {index} of {term}, which is not on its disk"
        );
    }

    fn check_leader(&mut self, leader: ReplicaId, term: Term) {
        if let Some(known) = self.leaders.insert(term, leader) {
            assert!(
                known == leader,
                "election safety: {known} and {leader} both lead {term}"
            );
            return;
        }
        let has_own_vote = self.log(leader).hard.term == term;
        let Some(members) = &self.members else {
            return;
        };
        let votes = members.iter().filter_map(|id| self.votes.get(&(term, *id)));
        let votes = votes.filter(|call| call.0 == leader).count() + usize::from(has_own_vote);
        assert!(
            votes > members.len() / 2,
            "election safety: {leader} leads {term} with {votes} durable votes"
        );
    }

    fn check_commit(&mut self, leader: ReplicaId, commit: LogIndex) {
        let Some(members) = self
            .members
            .as_ref()
            .filter(|_| commit > self.commit)
            .cloned()
        else {
            return;
        };
        self.commit = commit;
        let term = |id: &ReplicaId| {
            self.log(*id)
                .terms
                .get(&commit)
                .copied()
                .unwrap_or_default()
        };
        let terms = Vec::from_iter(members.iter().map(term));
        let copies = |term| {
            self.logs
                .values()
                .filter(|log| log.holds(commit, term))
                .count()
        };
        assert!(
            terms
                .into_iter()
                .any(|term| copies(term) > members.len() / 2),
            "durability: {leader} has committed {commit}, which is not on a majority of the disks"
        );
    }
}
