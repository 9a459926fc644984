//! The rules for each change of a replica's state, checked against the disks and the messages of that moment.
//!
//! Majorities are counted among the members that are in force, so the rules also hold while these change.

use std::collections::{BTreeMap, BTreeSet};

use depfast::Instant;
use depfast_raft::storage::HardState;
use depfast_raft::{LogIndex, Raft, ReplicaId, Term};
use kv::{Replica, ReplicaRole};
use testkit::sim::Life;

use super::groups::{EntryId, Group, is_majority, members_of};
use super::invariants::Invariants;
use super::messages::{MessageRules, raise};

/// The part of a replica's state that the rules check.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct State {
    id: ReplicaId,
    hard: HardState,
    leads: bool,
    leader: Option<ReplicaId>,
    end: EntryId,
    commit: LogIndex,
    applied: LogIndex,
}

impl State {
    pub(crate) fn of(raft: &Raft) -> Self {
        let status = raft.status();
        Self {
            id: status.id,
            hard: raft.hard_state(),
            leads: status.role == ReplicaRole::Leader,
            leader: status.leader,
            end: (LogIndex(status.last), raft.last_term()),
            commit: LogIndex(status.commit),
            applied: LogIndex(status.applied),
        }
    }

    /// A replica forgets no term or vote that it has flushed, and no entry that it has acknowledged.
    pub(crate) fn check_kept(self, messages: &mut MessageRules) {
        let Self { id, hard, end, .. } = self;
        let flushed = messages.log(id).hard;
        // A replica that runs on an empty disk stays in term zero.
        assert!(
            hard.term == Term(0)
                || (hard.term, hard.voted_for) >= (flushed.term, flushed.voted_for),
            "durability: {id} has forgotten {flushed:?}"
        );
        let acknowledged = messages.acknowledged.get(&(id, hard.term));
        assert!(
            acknowledged <= Some(&end.0),
            "durability: {id} has acknowledged {acknowledged:?}, but its log ends at {}",
            end.0
        );
    }
}

/// The leadership of one term.
struct Leadership {
    /// The first entry of the term.
    first: LogIndex,
    group: Group,
    /// The entry that must be committed before the members may change.
    barrier: LogIndex,
}

#[derive(Default)]
pub(crate) struct StepRules {
    leaderships: BTreeMap<Term, Leadership>,
    /// Every group that a leader has had.
    quorums: BTreeSet<(Term, ReplicaId, Group)>,
    commit: LogIndex,
}

impl StepRules {
    pub(crate) fn check(
        &mut self,
        raft: &Raft,
        before: State,
        invariants: &Invariants,
        messages: &mut MessageRules,
    ) {
        let now = State::of(raft);
        let (id, term) = (now.id, now.hard.term);
        assert!(
            term >= before.hard.term
                && now.commit >= before.commit
                && now.applied >= before.applied,
            "{id} has lowered its term, its commit index or its applied index"
        );
        assert!(
            now.applied <= now.commit,
            "state machine safety: {id} has applied {}, which is not committed",
            now.applied
        );
        if now.leads || (before.leads && before.hard.term == term) {
            let group = members_of(raft);
            if !before.leads {
                assert!(
                    messages.is_elected(id, term, before.end, &group),
                    "election safety: no majority of {group:?} has durably elected {id} in {term}"
                );
                let (first, group) = (before.end.0.next(), Group::clone(&group));
                self.leaderships.insert(
                    term,
                    Leadership {
                        first,
                        group,
                        barrier: first,
                    },
                );
            }
            assert!(
                now.end.0 >= before.end.0,
                "{id} has shortened its log while it leads"
            );
            self.check_change(now, group);
            self.check_commit(now, invariants, messages);
            raise(&mut messages.may_commit, id, now.commit);
        }
        assert!(
            now.commit == before.commit || Some(&now.commit) <= messages.may_commit.get(&id),
            "state machine safety: {id} commits {}, which no leader has vouched for",
            now.commit
        );
        self.commit = self.commit.max(now.commit);
    }

    /// Members change one at a time, after the previous change and an entry of the term are committed.
    fn check_change(&mut self, now: State, group: Group) {
        let known = self.leaderships.get_mut(&now.hard.term).unwrap();
        if known.group != group {
            assert!(
                now.commit >= known.barrier
                    && known.group.symmetric_difference(&group).count() == 1,
                "membership: {} goes from {:?} to {group:?} too early",
                now.id,
                known.group
            );
            (known.group, known.barrier) = (Group::clone(&group), now.end.0);
        }
        self.quorums.insert((now.hard.term, now.id, group));
    }

    /// A leader commits only through an entry of its own term that a majority has flushed (Raft paper, figure 8).
    fn check_commit(&self, now: State, invariants: &Invariants, messages: &mut MessageRules) {
        let (id, term) = (now.id, now.hard.term);
        if now.commit <= self.commit || Some(&now.commit) <= messages.may_commit.get(&id) {
            return;
        }
        let known = &self.leaderships[&term];
        let index = now.commit.max(known.first);
        let group = invariants
            .groups
            .after((index, term))
            .unwrap_or(&known.group);
        assert!(
            is_majority(group, |member| messages.log(member).holds(index, term)),
            "durability: {id} commits {}, but no majority of {group:?} has flushed {index} of {term}",
            now.commit
        );
    }

    /// A replica that answers reads by itself has applied all that is committed, and nobody else can be elected.
    pub(crate) fn check_lease(
        &self,
        state: State,
        now: Instant,
        invariants: &Invariants,
        messages: &MessageRules,
    ) {
        let (id, term) = (state.id, state.hard.term);
        assert!(
            invariants.latest_term() == Some(term) && state.applied >= self.commit,
            "lease: {id} serves reads, but is out of date"
        );
        assert!(
            messages
                .successors
                .iter()
                .all(|(_, next)| *next != term.next()),
            "lease: {id} serves reads after it has asked another to take over"
        );
        let backs = |member| member == id || messages.confirmations.is_bound_in(member, term, now);
        assert!(
            invariants
                .committed_group(state.commit)
                .is_none_or(|group| is_majority(group, backs)),
            "lease: {id} serves reads, but a majority is free to vote"
        );
    }

    /// Without leases, a majority has confirmed one leader during each read.
    pub(crate) fn check_reads(&self, life: &Life, messages: &MessageRules) {
        for read in life.reads() {
            let is_confirmed = self.quorums.iter().any(|(term, leader, group)| {
                is_majority(group, |id| {
                    id == *leader || messages.confirmations.has_confirmed(id, *term, read)
                })
            });
            assert!(
                is_confirmed,
                "read index: no majority has confirmed the read during {read:?} ns"
            );
        }
    }
}
