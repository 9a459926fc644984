//! The basic types of the protocol: roles, indexes, views, ballots and quorum sizes.

use std::fmt;
use std::ops;
use std::str::FromStr;

/// A member of the group.
pub use depfast::NodeId as ReplicaId;

/// One of the two roles that order commands, each of which owns a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum PilotRole {
    /// The role whose entries come first when dependencies form a cycle.
    Pilot,
    /// The role whose entries come second when dependencies form a cycle.
    Copilot,
}

impl PilotRole {
    /// Both roles, with the pilot first.
    pub const BOTH: [Self; 2] = [Self::Pilot, Self::Copilot];

    /// Returns the other role.
    #[must_use]
    pub const fn other(self) -> Self {
        match self {
            Self::Pilot => Self::Copilot,
            Self::Copilot => Self::Pilot,
        }
    }
}

impl fmt::Display for PilotRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Pilot => "pilot",
            Self::Copilot => "copilot",
        })
    }
}

/// One value for each role.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct PerPilot<T>([T; 2]);

impl<T> PerPilot<T> {
    /// Calls `make` to create the value for each role.
    pub fn new(mut make: impl FnMut(PilotRole) -> T) -> Self {
        Self(PilotRole::BOTH.map(&mut make))
    }
}

impl<T> ops::Index<PilotRole> for PerPilot<T> {
    type Output = T;

    fn index(&self, role: PilotRole) -> &T {
        &self.0[role as usize]
    }
}

impl<T> ops::IndexMut<PilotRole> for PerPilot<T> {
    fn index_mut(&mut self, role: PilotRole) -> &mut T {
        &mut self.0[role as usize]
    }
}

/// A position in a log; the first entry has index 1.
///
/// As a dependency, it means that an entry follows all entries of the other log up to this index. [`ZERO`](Self::ZERO)
/// means no dependency.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Index(pub u64);

impl Index {
    /// The position before the first entry.
    pub const ZERO: Self = Self(0);

    /// The position that follows.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }

    /// The position before, or [`ZERO`](Self::ZERO).
    #[must_use]
    pub const fn previous(self) -> Self {
        Self(self.0.saturating_sub(1))
    }

    /// The positions after this one up to `last`.
    pub fn until(self, last: Self) -> impl DoubleEndedIterator<Item = Self> + use<> {
        (self.0 + 1..=last.0).map(Self)
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "#{}", self.0)
    }
}

/// A period in which one replica has a role.
///
/// A view names the first index at which its pilot may propose, so that those who learn of the view know which entries
/// of earlier views cannot be committed any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct View {
    /// The number increases with each view change of the role.
    pub number: u64,
    /// The replica that holds the role during this view.
    pub pilot: ReplicaId,
    /// The first index at which this view's pilot may propose.
    pub start: Index,
}

impl View {
    /// Returns the key that identifies and orders views.
    pub const fn name(&self) -> (u64, ReplicaId) {
        (self.number, self.pilot)
    }
}

impl fmt::Display for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "v{}.{}@{}", self.number, self.pilot, self.start)
    }
}

/// Identifies an attempt to decide an entry. Ballots are ordered by view first, and a higher one wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Ballot {
    /// The view of the entry's role.
    pub view: View,
    /// Round 0 is the pilot's proposal, the only one that may be committed on the fast path.
    pub round: u32,
    /// The replica that makes the attempt, which breaks ties between equal rounds.
    pub proposer: ReplicaId,
}

impl Ballot {
    /// The ballot of the proposal by the view's pilot.
    pub const fn initial(view: View) -> Self {
        Self {
            view,
            round: 0,
            proposer: view.pilot,
        }
    }
}

impl fmt::Display for Ballot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}.{}", self.view, self.round, self.proposer)
    }
}

/// How many replicas must agree to commit an entry in one round. With three replicas both are the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum FastQuorum {
    /// `2f` of `2f + 1`. Any majority of reports settles a recovery, but two slow replicas cost a second round.
    #[default]
    AllButOne,
    /// Three of five, as in the paper. A recovery may have to validate a proposal. It is not safe with more replicas.
    Majority,
}

impl fmt::Display for FastQuorum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::AllButOne => "all-but-one",
            Self::Majority => "majority",
        })
    }
}

impl FromStr for FastQuorum {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "all-but-one" => Ok(Self::AllButOne),
            "majority" => Ok(Self::Majority),
            _ => Err("expected `all-but-one` or `majority`"),
        }
    }
}

/// The sizes of a group's quorums.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Quorums {
    /// How many members there are: `2f + 1`.
    pub members: usize,
    /// The rule for the fast path.
    pub fast_quorum: FastQuorum,
}

impl Quorums {
    /// The default quorums of a group.
    pub const fn new(members: usize) -> Self {
        Self {
            members,
            fast_quorum: FastQuorum::AllButOne,
        }
    }

    /// How many members may fail: `f`.
    pub const fn faults(self) -> usize {
        (self.members - 1) / 2
    }

    /// A regular quorum: `f + 1`.
    pub const fn majority(self) -> usize {
        self.faults() + 1
    }

    /// How many agreeing votes commit a proposal on the fast path, the pilot's own included.
    pub const fn fast(self) -> usize {
        match self.fast_quorum {
            FastQuorum::AllButOne => 2 * self.faults(),
            FastQuorum::Majority => self.majority(),
        }
    }

    /// Whether a recovery can be in [doubt](super::Doubt).
    pub const fn needs_validation(self) -> bool {
        self.fast() < 2 * self.faults()
    }
}
