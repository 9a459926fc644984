//! The events at one replica, and when their order matters.

use super::Place;
use depfast_copilot::core::*;

/// An event at a replica.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Event {
    /// The replica proposes its next entry.
    Propose(PilotRole),
    /// The replica answers a proposal with this dependency.
    FastAccept(Place, Index),
    /// The replica accepts a choice.
    Accept(Place),
    /// The replica makes a promise to a recovery.
    Prepare(Place),
    /// The replica records a fence, and reports conflicts.
    Validate(Place),
    /// The replica learns a decision.
    Commit(Place),
    /// The replica restarts.
    Restart,
}

impl Event {
    /// Whether the order of two events at a replica may matter.
    ///
    /// Only validations and votes look at entries of the other log, and votes only at those after the proposed
    /// dependency.
    pub(super) fn conflicts(self, other: Self) -> bool {
        use Event::{Accept, Commit, FastAccept, Prepare, Propose, Restart, Validate};
        match (self, other) {
            (Restart, _) | (_, Restart) => true,
            (Propose(role), event) | (event, Propose(role)) => {
                !matches!(event, Prepare(_)) && event.role() != Some(role)
            }
            (Validate((role, _)), event) | (event, Validate((role, _)))
                if event.role() != Some(role) =>
            {
                !matches!(event, Prepare(_))
            }
            (FastAccept(one, dep), FastAccept(two, again)) if one.0 != two.0 => {
                two.1 > dep && one.1 > again
            }
            (FastAccept(voted, dep), Accept(place) | Commit(place))
            | (Accept(place) | Commit(place), FastAccept(voted, dep))
                if voted.0 != place.0 =>
            {
                place.1 > dep
            }
            _ => self.place() == other.place(),
        }
    }

    fn role(self) -> Option<PilotRole> {
        self.place().map(|(role, _)| role)
    }

    fn place(self) -> Option<Place> {
        match self {
            Self::Propose(_) | Self::Restart => None,
            Self::FastAccept(place, _)
            | Self::Accept(place)
            | Self::Prepare(place)
            | Self::Validate(place)
            | Self::Commit(place) => Some(place),
        }
    }
}
