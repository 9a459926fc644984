//! Reads under a lease, which need no round of messages.
//!
//! A voter that has answered this leader does not vote for another one during the shortest election timeout from then on.
//! So no other leader can be elected within nine tenths of that time from the *beginning* of a round that a majority has
//! answered, provided that the rates of the clocks differ by less than a tenth. A leader that has asked a follower to take
//! over gives up its lease for the rest of its term, because voters grant that candidate their votes at once.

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
        let lease = self.timing.election_timeout.start / 10 * 9;
        leading.has_lease(self.env.now(), lease)
            || self.mutates(Mutation::UncheckedRead)
            || self.mutates(Mutation::StaleLease)
    }
}

impl LeaderState {
    fn has_lease(&self, now: Instant, lease: Duration) -> bool {
        let fresh = |began: Instant| now.since(began) < lease;
        !self.lease_given_up && self.lease_start.is_some_and(fresh)
    }
}
