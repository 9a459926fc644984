//! Views. A view is a period in which one replica holds the role of pilot or of copilot.
//!
//! A view change is the first phase of Paxos for all entries of a log at once. The candidate collects promises from a
//! majority to take no part in earlier views, and starts its view after every entry that they have seen. A majority voted
//! for each entry that an earlier view committed, so all those entries lie before that start. Every message names its view,
//! so a replica that missed the change learns of it from the next message.

use super::acceptor::Acceptor;
use super::record::Record;
use super::reply::Rejection;
use super::types::{Index, PilotRole, ReplicaId, View};

/// A replica's current and promised view of one role.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct ViewState {
    /// The latest view that the replica has entered.
    pub current: View,
    /// The latest view that any candidate is known to have requested.
    pub promised: (u64, ReplicaId),
}

impl ViewState {
    /// The first view: `pilot` has the role from the beginning.
    pub const fn first(pilot: ReplicaId) -> Self {
        Self {
            current: View {
                number: 0,
                pilot,
                start: Index(1),
            },
            promised: (0, pilot),
        }
    }

    /// Whether nobody is about to take the role over, as far as the replica knows.
    pub fn is_active(&self) -> bool {
        self.promised <= self.current.name()
    }
}

impl Acceptor {
    /// Promises to take no part in views of `role` before `name`; returns [where that view may begin](Self::first_free).
    ///
    /// # Errors
    ///
    /// Rejects the request if this view or a later one was already entered, or if a later one was promised.
    pub fn promise_view(
        &mut self,
        role: PilotRole,
        name: (u64, ReplicaId),
    ) -> Result<Index, Rejection> {
        let view_state = &mut self.views[role];
        if name <= view_state.current.name() || name < view_state.promised {
            return Err(Rejection::View(*view_state));
        }
        if name > view_state.promised {
            view_state.promised = name;
            self.note(|| Record::ViewPromised(role, name.0, name.1));
        }
        Ok(self.first_free(role))
    }

    /// Where a new proposal or a new view may begin, as far as this replica knows: after its log, and not before its view.
    ///
    /// The second part keeps the promise of [`has_seen`](Self::has_seen), that no later view begins at or before an index that
    /// a majority has seen. The quorum of such a view has a member of that majority. If that member has entered no other view
    /// since, its log still reaches the index. If it has, its log may be shorter after a restart, because it has dropped
    /// entries; but by induction that other view began after the index, and the member answers with that beginning.
    pub fn first_free(&self, role: PilotRole) -> Index {
        let after_log = self.logs[role].last().next();
        after_log.max(self.views[role].current.start)
    }

    /// Merges another replica's view state for a role. That replica's promise ends participation in the current view
    /// just as an own promise does: either the role is about to change, or a candidate has failed and must try again.
    pub fn learn_view_state(&mut self, role: PilotRole, other: ViewState) {
        let _known_already = self.enter(role, other.current);
        let view_state = &mut self.views[role];
        if other.promised > view_state.promised.max(view_state.current.name()) {
            view_state.promised = other.promised;
            self.note(|| Record::ViewPromised(role, other.promised.0, other.promised.1));
        }
    }

    /// Enters the view of a message, if it is a later one.
    ///
    /// # Errors
    ///
    /// Fails if the view of the message is over.
    pub fn enter(&mut self, role: PilotRole, view: View) -> Result<(), Rejection> {
        let view_state = &self.views[role];
        if view.name() < view_state.promised.max(view_state.current.name()) {
            return Err(Rejection::View(*view_state));
        }
        self.assert_may_enter(role, view);
        let view_state = &mut self.views[role];
        if view.name() > view_state.current.name() {
            view_state.current = view;
            view_state.promised = view.name();
            self.logs[role].drop_undecided(view.start);
            self.note(|| Record::ViewEntered(role, view));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::entry::Value;
    use super::super::types::PerPilot;
    use super::*;
    use crate::batch::Batch;

    #[test]
    fn no_view_begins_at_an_index_that_a_restarted_replica_has_seen() {
        let (role, members) = (PilotRole::Pilot, [1, 2, 3, 4, 5].map(ReplicaId));
        let new = || Acceptor::new(ReplicaId(3), &members, false);
        let mut replica = new();
        let first = replica.view_state(role).current;
        let value = Value {
            origin: first,
            batch: Batch::empty(),
        };
        // The replica has missed the proposals before this one.
        let voted = replica.fast_accept(role, Index(7), value, Index::ZERO, first);
        assert!(voted.is_ok() && replica.has_seen(role, Index(5), first));

        let second = View {
            number: 1,
            pilot: ReplicaId(4),
            start: Index(6),
        };
        replica.enter(role, second).unwrap();
        // A compacted log file has the views and the entries, of which there is none now.
        let mut restarted = new();
        let views = PerPilot::new(|role| *replica.view_state(role));
        restarted.restore(&views, &PerPilot::default(), Index::ZERO);
        for record in replica.records_after_executed() {
            restarted.replay(record);
        }
        let start = restarted.promise_view(role, (2, ReplicaId(5)));
        assert_eq!(start, Ok(Index(6)));
    }
}
