//! The answers that were sent so far, and what they entitle a proposer to do.
//!
//! A proposer's own answer is in no message. It counts if it is on the proposer's disk.

use std::collections::{BTreeMap, BTreeSet};

use depfast_copilot::ReplicaId;
use depfast_copilot::core::{Ballot, Choice, Index, PilotRole, PrepareReport, View};

use super::durable::DurableLog;
use super::model::ModelLog;
use super::recoveries::{safe_choice, subsets};

pub(crate) type Place = (PilotRole, Index);
type Indexes = BTreeMap<ReplicaId, Index>;

/// The requests and the answers of one ballot of an entry.
#[derive(Debug, Default)]
pub(crate) struct Attempt {
    pub(crate) proposal: Option<Choice>,
    pub(crate) votes: Indexes,
    pub(crate) reports: BTreeMap<ReplicaId, PrepareReport>,
    pub(crate) validators: BTreeSet<ReplicaId>,
    pub(crate) to_accept: Option<Choice>,
    pub(crate) acceptors: BTreeSet<ReplicaId>,
}

#[derive(Default)]
pub(crate) struct Evidence {
    pub(crate) members: usize,
    pub(crate) is_three_of_five: bool,
    /// The durable log of each replica. This is empty for an in-memory group.
    pub(crate) disks: BTreeMap<ReplicaId, DurableLog>,
    pub(crate) attempts: BTreeMap<Place, BTreeMap<Ballot, Attempt>>,
    /// The start that each replica has named in its promise of a view.
    pub(crate) starts: BTreeMap<(PilotRole, (u64, ReplicaId)), Indexes>,
    /// How far each replica has said that it has seen a log in a view.
    pub(crate) seen: BTreeMap<(PilotRole, View), Indexes>,
}

impl Evidence {
    pub(crate) fn attempt(&mut self, place: Place, ballot: Ballot) -> &mut Attempt {
        self.attempts
            .entry(place)
            .or_default()
            .entry(ballot)
            .or_default()
    }

    pub(crate) fn on_disk(
        &self,
        id: ReplicaId,
        role: PilotRole,
        holds: impl FnOnce(&ModelLog) -> bool,
    ) -> bool {
        self.disks
            .get(&id)
            .is_none_or(|disk| holds(&disk.model.logs[role]))
    }

    fn is_majority(&self, peers: usize, own: bool) -> bool {
        peers + usize::from(own) > self.members / 2
    }

    pub(crate) fn has_voted(&self, id: ReplicaId, (role, index): Place, view: View) -> bool {
        self.on_disk(id, role, |log| {
            log.holds(index, view, |entry| {
                entry.vote.iter().any(|vote| vote.value.origin == view)
            })
        })
    }

    pub(crate) fn has_promised(&self, id: ReplicaId, (role, index): Place, ballot: Ballot) -> bool {
        self.on_disk(id, role, |log| {
            log.holds(index, ballot.view, |entry| entry.promised >= Some(ballot))
        })
    }

    pub(crate) fn has_accepted(&self, id: ReplicaId, (role, index): Place, ballot: Ballot) -> bool {
        self.on_disk(id, role, |log| {
            log.holds(index, ballot.view, |entry| {
                entry.accepted.iter().any(|(at, _)| *at >= ballot)
            })
        })
    }

    pub(crate) fn has_fence(
        &self,
        id: ReplicaId,
        (role, index): Place,
        view: View,
        dep: Index,
    ) -> bool {
        self.on_disk(id, role, |log| {
            log.holds(index, view, |entry| {
                entry.fence.is_some_and(|fence| fence <= dep)
            })
        })
    }

    /// How many votes a fast commit may lack.
    fn spare_votes(&self) -> usize {
        1 + usize::from(self.is_three_of_five)
    }

    /// Whether a replica has promised a view, and knew no entry from its start on.
    pub(crate) fn has_promised_view(&self, id: ReplicaId, role: PilotRole, view: View) -> bool {
        self.on_disk(id, role, |log| {
            log.views.promised >= view.name()
                && log.least_starts.get(&view.name()) <= Some(&view.start)
        })
    }

    pub(crate) fn may_begin(&self, role: PilotRole, view: View) -> bool {
        let starts = self.starts.get(&(role, view.name())).into_iter().flatten();
        let peers = starts.filter(|(_, start)| **start <= view.start).count();
        view.number == 0
            || (self.has_promised_view(view.pilot, role, view) && self.is_majority(peers, true))
    }

    /// Whether a majority has seen a log up to a place. `own` counts the proposer.
    pub(crate) fn is_seen(&self, (role, index): Place, view: View, own: bool) -> bool {
        let seen = self.seen.get(&(role, view)).into_iter().flatten();
        self.is_majority(seen.filter(|(_, seen)| **seen >= index).count(), own)
    }

    /// On the regular path, a majority must have voted for no greater dependency. A recovery needs a majority's reports.
    pub(crate) fn may_ask_to_accept(&self, place: Place, ballot: Ballot, choice: &Choice) -> bool {
        let (attempt, id) = (&self.attempts[&place][&ballot], ballot.proposer);
        if ballot.round == 0 {
            let peers = attempt
                .votes
                .values()
                .filter(|dep| **dep <= choice.dep)
                .count();
            return attempt
                .proposal
                .iter()
                .any(|proposal| proposal.value == choice.value)
                && self.is_majority(peers, self.has_voted(id, place, ballot.view));
        }
        if !self.has_promised(id, place, ballot) || !self.is_majority(attempt.reports.len(), true) {
            return false;
        }
        let own = self
            .disks
            .get(&id)
            .and_then(|disk| disk.model.logs[place.0].reports.get(&(place.1, ballot)));
        // The own report is unknown without a disk, or if the promise went straight into a checkpoint.
        own.is_none_or(|own| {
            let reports = Vec::from_iter(
                attempt
                    .reports
                    .clone()
                    .into_iter()
                    .chain([(id, own.clone())]),
            );
            let is_validated = self.is_majority(
                attempt.validators.len(),
                self.has_fence(id, place, ballot.view, choice.dep),
            );
            // Whether a doubtful proposal was rightly discarded shows in the check of agreement.
            let spare = |reports: usize| {
                if reports == 3 && !is_validated {
                    1
                } else {
                    self.spare_votes()
                }
            };
            subsets(&reports, self.members / 2 + 1).any(|reports| {
                [1, spare(reports.len())]
                    .into_iter()
                    .any(|spare| safe_choice(self.members, spare, &reports) == *choice)
            })
        })
    }

    /// The choices that have a quorum which no crash can undo.
    pub(crate) fn chosen(&self, place: Place) -> impl Iterator<Item = &Choice> {
        self.attempts
            .get(&place)
            .into_iter()
            .flatten()
            .filter_map(move |(ballot, attempt)| match &attempt.to_accept {
                Some(choice) => self
                    .is_majority(
                        attempt.acceptors.len(),
                        self.has_accepted(ballot.proposer, place, *ballot),
                    )
                    .then_some(choice),
                None => attempt
                    .proposal
                    .as_ref()
                    .filter(|_| self.is_fast(place, ballot.view, attempt)),
            })
    }

    /// The fast path needs all votes, or a fast quorum and the decision on the disk of a pilot that has promised no recovery.
    fn is_fast(&self, place: Place, view: View, attempt: &Attempt) -> bool {
        let Some(proposal) = &attempt.proposal else {
            return false;
        };
        let agreeing = 1 + attempt
            .votes
            .values()
            .filter(|dep| **dep == proposal.dep)
            .count();
        let is_logged = self.on_disk(view.pilot, place.0, |log| {
            log.is_decided(place.1) && log.holds(place.1, view, |entry| entry.promised.is_none())
        });
        self.has_voted(view.pilot, place, view)
            && agreeing + usize::from(is_logged) * self.spare_votes() >= self.members
    }
}
