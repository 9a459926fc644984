//! A replica's state for one log entry.

use std::ptr;

use crate::batch::Batch;

use super::types::{Ballot, Index, View};

/// A batch that a pilot proposed. Within one index its view identifies it: a pilot proposes one batch there.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Value {
    /// The view in which the batch was proposed.
    pub origin: View,
    /// The client commands, which are executed in this order.
    pub batch: Batch,
}

/// A candidate for the decision on an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Choice {
    /// The commands, or `None` for a no-op.
    pub value: Option<Value>,
    /// The dependency. All entries of the other log up to this index precede the commands.
    pub dep: Index,
}

impl Choice {
    /// The no-op, which is legal wherever no other choice may have been committed.
    pub const NOOP: Self = Self {
        value: None,
        dep: Index::ZERO,
    };

    /// Whether both choices are equal. Batches are compared by their views.
    pub fn is_same(&self, other: &Self) -> bool {
        let origin = |choice: &Self| choice.value.as_ref().map(|value| value.origin);
        self.dep == other.dep && origin(self) == origin(other)
    }
}

/// A choice without its commands, for a replica that holds them at the same entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct BriefChoice {
    /// The view that identifies the batch.
    pub origin: View,
    /// The dependency, as in [`Choice`].
    pub dep: Index,
}

/// A replica's answer to the pilot's proposal. It is kept as it was given until the entry is committed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Vote {
    /// The proposed value, whose view determines the ballot.
    pub value: Value,
    /// The dependency that was proposed.
    pub proposed: Index,
    /// The dependency that this replica answered: the proposed one if it is compatible.
    pub dep: Index,
}

impl Vote {
    /// Whether the replica found the proposed dependency compatible.
    pub fn is_ok(&self) -> bool {
        self.proposed == self.dep
    }

    /// Returns the ballot of the proposal, which is the lowest one of its view.
    pub const fn ballot(&self) -> Ballot {
        Ballot::initial(self.value.origin)
    }

    /// Returns the choice that results if the proposal wins.
    pub fn proposal(&self) -> Choice {
        Choice {
            value: Some(self.value.clone()),
            dep: self.proposed,
        }
    }
}

/// A decided entry.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Commit {
    /// The final commands and dependency, which are the same on all replicas.
    pub choice: Choice,
    /// The view of the other role in which a majority knew the dependency: no later view begins before it.
    pub dep_seen: Option<View>,
}

/// A replica's state for one entry. The fields are stored separately, because a recovery may need each of them
/// unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Entry {
    /// Ballots below this one are rejected.
    pub promised: Option<Ballot>,
    /// The answer to the pilot's proposal.
    pub vote: Option<Vote>,
    /// The choice that the replica accepted last, with its ballot.
    pub accepted: Option<(Ballot, Choice)>,
    /// The decision, once this replica has learned it. It never changes.
    pub commit: Option<Commit>,
    /// The least dependency that a recovery has asked this replica to validate.
    pub fence: Option<Index>,
}

impl Entry {
    /// Whether the replica has any information about the entry's contents.
    pub const fn is_known(&self) -> bool {
        self.vote.is_some()
            || self.accepted.is_some()
            || self.commit.is_some()
            || self.fence.is_some()
    }

    /// The dependency that counts when the compatibility of entries of the other log is judged; `None` if the entry
    /// conflicts with none.
    pub fn recorded_dep(&self) -> Option<Index> {
        if let Some(commit) = &self.commit {
            return commit.choice.value.as_ref().map(|_| commit.choice.dep);
        }
        let voted = self.vote.as_ref().map(|vote| vote.dep);
        let accepted = self
            .accepted
            .as_ref()
            .and_then(|(_, choice)| choice.value.as_ref().map(|_| choice.dep));
        [voted, accepted, self.fence].into_iter().flatten().min()
    }

    /// The bytes of commands that the entry holds. A decision usually shares its batch with the vote or the acceptance, and
    /// a shared batch counts once.
    pub fn bytes(&self) -> usize {
        let values = [
            self.vote.as_ref().map(|vote| &vote.value),
            self.accepted
                .as_ref()
                .and_then(|(_, choice)| choice.value.as_ref()),
            self.commit
                .as_ref()
                .and_then(|commit| commit.choice.value.as_ref()),
        ];
        let [voted, accepted, decided] =
            values.map(|value| value.map_or(&[][..], |value| value.batch.bytes()));
        let mut bytes = voted.len();
        if !ptr::eq(accepted, voted) {
            bytes += accepted.len();
        }
        if !ptr::eq(decided, voted) && !ptr::eq(decided, accepted) {
            bytes += decided.len();
        }
        bytes
    }

    /// The brief form of a choice, if this entry holds its batch.
    pub fn abbreviate(&self, choice: &Choice) -> Option<BriefChoice> {
        let (origin, dep) = (choice.value.as_ref()?.origin, choice.dep);
        self.batch_of(origin).map(|_| BriefChoice { origin, dep })
    }

    /// The whole choice, if this entry holds its batch.
    pub fn complete(&self, brief: BriefChoice) -> Option<Choice> {
        Some(Choice {
            value: Some(self.batch_of(brief.origin)?.clone()),
            dep: brief.dep,
        })
    }

    /// The batch of `origin`, if it is known.
    pub fn batch_of(&self, origin: View) -> Option<&Value> {
        let voted = self.vote.as_ref().map(|vote| &vote.value);
        let accepted = self
            .accepted
            .as_ref()
            .and_then(|(_, choice)| choice.value.as_ref());
        [voted, accepted]
            .into_iter()
            .flatten()
            .find(|value| value.origin == origin)
    }
}
