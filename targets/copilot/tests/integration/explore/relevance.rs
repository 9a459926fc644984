//! The parts of a state that can still matter. States that agree on them are equivalent.
//!
//! A replica's whole entry matters while a recovery may ask about it. Otherwise it matters only which future votes the
//! entry conflicts with, and which messages about it the replica would still accept.

use std::collections::BTreeSet;
use std::hash::{Hash, Hasher};

use super::accept::AcceptRound;
use super::propose::FastRound;
use super::{Place, Scope, World};
use depfast_copilot::core::*;

impl World {
    /// Hashes the relevant state that belongs to no single replica.
    pub(super) fn hash_shared(&self, scope: &Scope, hasher: &mut impl Hasher) {
        (self.restarts, self.learners, &self.proposed).hash(hasher);
        if self.may_be_learnt(scope) || self.may_validate() {
            self.chosen.hash(hasher);
        }
        for fast_round in &self.fast_rounds {
            self.hash_decisions(fast_round, scope, hasher);
            if fast_round.over {
                continue;
            }
            let answers = fast_round.answers.values();
            let mut answers: Vec<_> = answers.map(|dep| fast_round.part(*dep, scope)).collect();
            answers.sort_unstable();
            (fast_round.part(fast_round.vote.proposed, scope), answers).hash(hasher);
        }
        for recovery in &self.prepare_rounds {
            (
                recovery.place,
                recovery.ballot.round,
                recovery.doubt.is_some(),
            )
                .hash(hasher);
            let Some(fast_round) = self.fast_round_at(recovery.place) else {
                continue;
            };
            let part = |report| fast_round.part_of_report(report, scope);
            let mut reports: Vec<_> = recovery.reports.values().map(part).collect();
            reports.sort_unstable();
            reports.hash(hasher);
        }
    }

    /// Hashes an entry's Accept rounds if a recovery may ask about them, and its actual and possible decisions if the
    /// search is about them.
    fn hash_decisions(&self, fast_round: &FastRound, scope: &Scope, hasher: &mut impl Hasher) {
        let place = fast_round.place;
        (place, fast_round.over, self.is_contended(place)).hash(hasher);
        if self.may_be_asked(place, scope) {
            for attempt in self.attempts(place) {
                let choice = fast_round.part_of_choice(&attempt.choice, scope);
                (attempt.ballot.round, choice).hash(hasher);
            }
        }
        if self.conflict.places().any(|other| other == place) {
            let part = |choice| fast_round.part_of_choice(choice, scope);
            let decisions: BTreeSet<_> = self.decisions(place).map(part).collect();
            decisions.hash(hasher);
        }
    }

    /// A pilot's attempt at an entry, if it has proposed it.
    pub(super) fn fast_round_at(&self, place: Place) -> Option<&FastRound> {
        let mut fast_rounds = self.fast_rounds.iter().map(|fast_round| &**fast_round);
        fast_rounds.find(|fast_round| fast_round.place == place)
    }

    /// Hashes the relevant state of a replica.
    pub(super) fn hash_replica(&self, replica: &Acceptor, scope: &Scope, hasher: &mut impl Hasher) {
        for recovery in &self.prepare_rounds {
            let has_reported = recovery.reports.contains_key(&replica.me());
            (has_reported, recovery.conflicts.get(&replica.me())).hash(hasher);
        }
        let votes = self.pending_votes(replica, scope);
        for fast_round in &self.fast_rounds {
            if self.may_be_asked(fast_round.place, scope) {
                self.hash_whole_entry(replica, fast_round, scope, hasher);
            } else {
                self.hash_entry(replica, fast_round, &votes, scope, hasher);
            }
        }
        for role in PilotRole::BOTH {
            replica.last_own_proposal(role).hash(hasher);
            if self.is_to_propose(role, scope) && replica.me() == ReplicaId(role as u32) {
                let known = replica.log(role.other()).known();
                scope.left_out(role.other(), known).hash(hasher);
            }
        }
    }

    fn hash_whole_entry(
        &self,
        at: &Acceptor,
        fast_round: &FastRound,
        scope: &Scope,
        hasher: &mut impl Hasher,
    ) {
        let (role, index) = fast_round.place;
        let entry = at.log(role).get(index).cloned().unwrap_or_default();
        let Entry {
            promised,
            vote,
            accepted,
            commit,
            fence,
        } = entry;
        let of_choice = |choice: &Choice| fast_round.part_of_choice(choice, scope);
        let promised = promised.map(|ballot| ballot.round);
        let vote = vote.map(|vote| (kind_of(&vote), fast_round.part(vote.dep, scope)));
        let accepted = accepted.map(|(ballot, choice)| (ballot.round, of_choice(&choice)));
        let commit = commit.map(|commit| of_choice(&commit.choice));
        let has_answered = fast_round.answers.contains_key(&at.me());
        (promised, vote, accepted, commit, fence, has_answered).hash(hasher);
        for attempt in self.attempts(fast_round.place) {
            attempt.accepted.contains(&at.me()).hash(hasher);
        }
    }

    fn hash_entry(
        &self,
        at: &Acceptor,
        fast_round: &FastRound,
        votes: &[PendingVote],
        scope: &Scope,
        hasher: &mut impl Hasher,
    ) {
        let place @ (role, index) = fast_round.place;
        let entry = at.log(role).get(index);
        let against: Vec<_> = votes.iter().filter(|vote| vote.looks_at(place)).collect();
        let conflicts = |dep: Option<Index>| {
            let is_against = |vote: &&PendingVote| dep.is_some_and(|dep| dep < vote.place.1);
            against.iter().map(is_against).collect::<Vec<_>>()
        };
        let of_choice = |choice: &Choice| conflicts(choice.value.as_ref().map(|_| choice.dep));
        let vote = votes.iter().find(|vote| vote.place == place);
        vote.map(|vote| scope.left_out(role.other(), vote.after))
            .hash(hasher);
        // A fast decision keeps its pilot from accepting an attempt that may just need it.
        if self.is_contended(place) && !fast_round.over {
            for attempt in self.attempts(place) {
                (attempt.accepted.contains(&at.me()) || attempt.is_open_at(at)).hash(hasher);
            }
        }
        against.len().hash(hasher);
        if against.is_empty() {
            return;
        }
        let if_open = |attempt: &AcceptRound| {
            let is_open = attempt.is_open_at(at);
            is_open.then(|| of_choice(&attempt.choice))
        };
        let attempts: Vec<_> = self.attempts(place).map(if_open).collect();
        attempts.hash(hasher);
        let entry = entry.cloned().unwrap_or_default();
        let is_open = vote.is_some() || attempts.iter().any(Option::is_some);
        if is_open {
            conflicts(entry.fence).hash(hasher);
            conflicts(entry.vote.as_ref().map(|vote| vote.dep)).hash(hasher);
            let accepted = entry.accepted.as_ref();
            accepted.map(|(_, choice)| of_choice(choice)).hash(hasher);
        } else {
            conflicts(entry.recorded_dep()).hash(hasher);
        }
    }

    /// Whether a replica may still be asked about an entry.
    pub(super) fn may_be_asked(&self, place: Place, scope: &Scope) -> bool {
        self.restarts < scope.restarts
            || self.may_be_learnt(scope)
            || self.may_validate()
            || self.prepare_rounds.iter().any(|round| round.place == place)
    }

    /// Whether replicas may learn of decisions.
    pub(super) fn may_be_learnt(&self, scope: &Scope) -> bool {
        self.learners < scope.learners
    }

    /// Returns a replica's future votes that matter, because they will be counted, may be reported, or conflict with
    /// other votes that matter.
    pub(super) fn pending_votes(&self, at: &Acceptor, scope: &Scope) -> Vec<PendingVote> {
        let proposals = |role| self.pending_proposals(role, scope);
        let mut votes: Vec<_> = PilotRole::BOTH.into_iter().flat_map(proposals).collect();
        let open = self.fast_rounds.iter().map(|fast_round| &**fast_round);
        let mut open: Vec<_> = open
            .filter(|fast_round| fast_round.is_open_at(at))
            .collect();
        loop {
            let matters = |fast_round: &&FastRound| {
                !fast_round.over
                    || self.may_be_asked(fast_round.place, scope)
                    || votes.iter().any(|vote| vote.looks_at(fast_round.place))
            };
            let (more, others): (Vec<_>, Vec<_>) = open.into_iter().partition(matters);
            if more.is_empty() {
                break;
            }
            votes.extend(more.into_iter().map(PendingVote::of));
            open = others;
        }
        votes.sort_unstable_by_key(|vote| vote.place);
        votes
    }

    /// Returns the future proposals. Like a vote, a proposal depends on the entries of the other log.
    fn pending_proposals(
        &self,
        role: PilotRole,
        scope: &Scope,
    ) -> impl Iterator<Item = PendingVote> + use<> {
        let after = self.replicas[role as usize].log(role.other()).known();
        let last = scope.entries[role as usize];
        let first = self.proposed[role as usize].min(last);
        let unexplored = scope.unexplored();
        let indices = Index(unexplored + first).until(Index(unexplored + last));
        indices.map(move |index| PendingVote {
            place: (role, index),
            after,
        })
    }

    fn is_to_propose(&self, role: PilotRole, scope: &Scope) -> bool {
        self.proposed[role as usize] < scope.entries[role as usize]
    }
}

/// A vote that a replica has still to give.
pub(super) struct PendingVote {
    pub(super) place: Place,
    /// The proposed dependency, or its lower bound for a future proposal.
    after: Index,
}

impl PendingVote {
    fn of(fast_round: &FastRound) -> Self {
        Self {
            place: fast_round.place,
            after: fast_round.vote.proposed,
        }
    }

    /// Whether an entry may conflict with this vote.
    pub(super) fn looks_at(&self, (role, index): Place) -> bool {
        role != self.place.0 && index > self.after
    }
}

/// Whether a vote agrees, and whether it is a placeholder.
type VoteKind = (bool, bool);

fn kind_of(vote: &Vote) -> VoteKind {
    (vote.is_ok(), vote.is_placeholder())
}

/// The relevant part of a dependency: whether it is the proposed one, and how many explored entries it leaves out.
type Part = (bool, u64);

impl Scope {
    /// How many of the explored entries of a log are after an index.
    fn left_out(&self, role: PilotRole, dep: Index) -> u64 {
        let first = self.unexplored();
        let last = first + self.entries[role as usize];
        last.saturating_sub(dep.0.max(first))
    }
}

impl FastRound {
    pub(super) fn part(&self, dep: Index, scope: &Scope) -> Part {
        let left_out = scope.left_out(self.place.0.other(), dep);
        (dep == self.vote.proposed, left_out)
    }

    fn part_of_choice(&self, choice: &Choice, scope: &Scope) -> Option<Part> {
        choice.value.is_some().then(|| self.part(choice.dep, scope))
    }

    /// Returns the relevant part of a report. Of a vote, only its kind matters.
    pub(super) fn part_of_report(
        &self,
        report: &PrepareReport,
        scope: &Scope,
    ) -> (Option<VoteKind>, Option<(u32, Option<Part>)>) {
        let accepted = report.accepted.as_ref();
        let of_accepted = |(ballot, choice): &(Ballot, Choice)| {
            (ballot.round, self.part_of_choice(choice, scope))
        };
        let vote = report.vote.as_ref().map(kind_of);
        (vote, accepted.map(of_accepted))
    }

    /// Whether a replica has yet to vote on this proposal, and would do so.
    pub(super) fn is_open_at(&self, at: &Acceptor) -> bool {
        let (role, index) = self.place;
        let refuses = |entry: &Entry| {
            let promised = entry
                .promised
                .is_some_and(|ballot| ballot > self.vote.ballot());
            entry.commit.is_some() || entry.accepted.is_some() || promised
        };
        !self.answers.contains_key(&at.me()) && !at.log(role).get(index).is_some_and(refuses)
    }

    /// Returns the dependency of a replica's vote, or the lowest that it may vote for. This assumes that no replica
    /// learns a decision, so that conflicts with its earlier votes are permanent.
    pub(super) fn least_vote(&self, at: &Acceptor) -> Option<Index> {
        let ((role, index), proposed) = (self.place, self.vote.proposed);
        let voted = |role, index| Some(at.log(role).get(index)?.vote.as_ref()?.dep);
        let conflicts = |later: &Index| voted(role.other(), *later).is_some_and(|dep| dep < index);
        let to_come = || {
            let later = proposed.until(at.log(role.other()).known());
            later.rev().find(conflicts).unwrap_or(proposed)
        };
        voted(role, index).or_else(|| self.is_open_at(at).then(to_come))
    }
}

impl AcceptRound {
    /// Whether a replica has yet to accept this choice, and would do so.
    pub(super) fn is_open_at(&self, at: &Acceptor) -> bool {
        let (role, index) = self.place;
        let refuses = |entry: &Entry| {
            entry.commit.is_some() || entry.promised.is_some_and(|ballot| ballot > self.ballot)
        };
        !self.accepted.contains(&at.me()) && !at.log(role).get(index).is_some_and(refuses)
    }
}
