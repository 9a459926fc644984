//! The goal of a search: two decisions that must not both be taken.

use std::rc::Rc;

use super::accept::AcceptRound;
use super::propose::FastRound;
use super::{Place, Rules, Scope, World};
use depfast_copilot::core::*;

/// Two decisions of one entry that differ, or one each of two entries that do not depend on each other.
///
/// A search for all such pairs at once would have to distinguish states by everything that matters to any pair. A
/// search for one pair abandons a path as soon as either decision becomes impossible, and ignores whether other entries
/// are decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct Conflict(Place, Place);

impl Conflict {
    /// Returns all possible conflicts among these entries.
    pub(super) fn all(places: &[Place]) -> Vec<Self> {
        let with = |place: &Place| {
            let place = *place;
            let others = places.iter();
            let others = others.filter(move |other| **other == place || other.0 > place.0);
            others.map(move |other| Self(place, *other))
        };
        places.iter().flat_map(with).collect()
    }

    /// Returns this conflict with the two roles swapped.
    pub(super) fn mirrored(self) -> Self {
        let [one, other] = [self.0, self.1].map(|(role, index)| (role.other(), index));
        Self(one.min(other), one.max(other))
    }

    /// Returns the entries involved.
    pub(super) fn places(self) -> impl Iterator<Item = Place> {
        let other = (self.1 != self.0).then_some(self.1);
        [self.0].into_iter().chain(other)
    }
}

impl World {
    /// Whether both decisions are taken or may still be.
    pub(super) fn can_still_conflict(&self, scope: &Scope, rules: &Rules) -> bool {
        let Conflict(one, other) = self.conflict;
        if one == other {
            return self.may_be_decided_twice(one);
        }
        let may_be_decided =
            |place, (_, index)| self.may_be_decided_before(place, index, scope, rules);
        may_be_decided(one, other) && may_be_decided(other, one)
    }

    /// Whether an entry is or may be decided with a dependency before an index. The final dependency is never earlier
    /// than the proposed one.
    fn may_be_decided_before(
        &self,
        place @ (role, _): Place,
        index: Index,
        scope: &Scope,
        rules: &Rules,
    ) -> bool {
        if self.decisions(place).any(|choice| is_before(choice, index)) {
            return true;
        }
        let Some(fast_round) = self.fast_round_at(place) else {
            return self.replicas[role as usize].log(role.other()).known() < index;
        };
        if fast_round.vote.proposed >= index {
            return false;
        }
        let votes_may_change = self.may_be_learnt(scope) || self.restarts < scope.restarts;
        let least = || self.least_dependency(fast_round, rules);
        if !fast_round.over && (votes_may_change || least().is_some_and(|dep| dep < index)) {
            return true;
        }
        let may_be_reported = |attempt: &AcceptRound| {
            is_before(&attempt.choice, index) && self.may_be_accepted_by(attempt) > 0
        };
        self.pending_prepares(place) > 0
            && (votes_may_change
                || self.attempts(place).any(may_be_reported)
                || self.may_be_recovered(fast_round, rules))
    }

    /// Returns the lowest dependency that a pilot may still choose, assuming that no replica learns a decision or
    /// restarts. Conflicts between entries are permanent in that case.
    fn least_dependency(&self, fast_round: &FastRound, rules: &Rules) -> Option<Index> {
        let vote = |at: &Rc<Acceptor>| fast_round.least_vote(at);
        let mut votes: Vec<_> = self.replicas.iter().filter_map(vote).collect();
        votes.sort_unstable();
        votes.truncate(self.quorums().majority());
        (rules.final_dependency)(self.quorums(), &votes)
    }

    /// Whether a recovery may choose a proposal because of its votes. More votes only make that more likely.
    fn may_be_recovered(&self, fast_round: &FastRound, rules: &Rules) -> bool {
        let agreed = PrepareReport {
            vote: Some(fast_round.vote.clone()),
            accepted: None,
        };
        let pilot = fast_round.vote.value.origin.pilot;
        let report = |at: &Rc<Acceptor>| {
            let agrees = fast_round.least_vote(at) == Some(fast_round.vote.proposed);
            let report = agrees.then(|| agreed.clone());
            (at.me(), report.unwrap_or_default())
        };
        let mut others: Vec<_> = self.replicas.iter().map(report).collect();
        others.retain(|(id, _)| *id != pilot);
        others.sort_by_key(|(_, report)| report.vote.is_none());
        others.truncate(self.quorums().majority());
        let mut with_pilot = others.clone();
        with_pilot.pop();
        with_pilot.push((pilot, agreed));
        let chooses = |reports: &[_]| (rules.choose)(self.quorums(), reports).value.is_some();
        chooses(&others) || chooses(&with_pilot)
    }

    fn may_be_decided_twice(&self, place: Place) -> bool {
        let mut choices: Vec<&Choice> = Vec::new();
        for choice in self.decisions(place) {
            if !choices.iter().any(|known| known.is_same(choice)) {
                choices.push(choice);
            }
        }
        let fast_round = self.fast_round_at(place);
        let is_open = fast_round.is_none_or(|fast_round| !fast_round.over);
        choices.len() + self.pending_prepares(place) + usize::from(is_open) > 1
    }

    /// Returns the number of takeovers that have not started an Accept round yet.
    fn pending_prepares(&self, place: Place) -> usize {
        let rounds = self.prepare_rounds.iter();
        rounds.filter(|round| round.place == place).count()
    }
}

/// Whether a choice is not a no-op and does not depend on an entry of the other log.
pub(super) fn is_before(choice: &Choice, index: Index) -> bool {
    choice.value.is_some() && choice.dep < index
}
