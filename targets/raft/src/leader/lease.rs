//! Reads under a lease, which need no round of messages.
//!
//! A voter that answers this leader [promises](crate::promise) not to vote for another one for some time. When a majority has
//! answered a round, no other leader can therefore be elected within nine tenths of their shortest promise, counted from the
//! *beginning* of that round. This requires that the rates of the clocks differ by less than a tenth. A leader that has asked a
//! follower to take over gives up its lease for the rest of its term, because voters grant that candidate their votes at once.

use std::time::Duration;

use depfast::Instant;

use super::LeaderState;
use crate::config::Reads;
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::RoleState;

impl Raft {
    /// Whether a read may be answered from the store right now.
    pub fn may_read_locally(&self) -> bool {
        if self.reads == Reads::Quorum && !self.mutates(Mutation::UncheckedRead) {
            return false;
        }
        let state = self.state.borrow();
        let RoleState::Leader(leading) = &state.role_state else {
            return false;
        };
        if !leading.has_committed_in_term {
            return false;
        }
        (!leading.lease_given_up && self.env.now() < leading.lease_end)
            || self.mutates(Mutation::UncheckedRead)
            || self.mutates(Mutation::StaleLease)
    }
}

impl LeaderState {
    /// Notes that a majority has answered the round that began at `began`.
    pub(super) fn extend_lease(&mut self, began: Instant, promise: Duration) {
        self.lease_end = self.lease_end.max(began + promise / 10 * 9);
    }
}
