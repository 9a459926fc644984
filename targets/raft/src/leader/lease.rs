//! Reads under a lease, which need no round of messages.
//!
//! A voter that answers this leader [promises](crate::promise) not to vote for another one for some time. When a majority has
//! answered a round, no other leader can therefore be elected within nine tenths of their shortest promise, counted from the
//! *beginning* of that round. This requires that the rates of the clocks differ by less than a tenth. A leader that has asked a
//! follower to take over gives up its lease for the rest of its term, because voters grant that candidate their votes at once.
//!
//! A lease holds only while the voters that granted it are the members. Any majority of theirs overlaps one of the group
//! before or after a single change, but two changes can bring a majority that has promised nothing.

use std::rc::Rc;
use std::time::Duration;

use depfast::Instant;

use super::LeaderState;
use crate::config::Reads;
use crate::membership::GroupMembers;
use crate::mutation::Mutation;
use crate::replica::Raft;
use crate::state::RoleState;

/// While `voters` are the members, no other leader can be elected before `end`.
pub(super) struct Lease {
    voters: GroupMembers,
    end: Instant,
}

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
        let is_valid = |lease: &Lease| {
            self.env.now() < lease.end && self.is_granted_by(lease, state.membership.group())
        };
        (!leading.lease_given_up && leading.lease.as_ref().is_some_and(is_valid))
            || self.mutates(Mutation::UncheckedRead)
            || self.mutates(Mutation::StaleLease)
    }

    /// The promise that a request asks of a peer, if this replica uses leases.
    pub(super) fn lease_to_ask(&self) -> Option<Duration> {
        (self.reads == Reads::Lease).then_some(self.timing.election_timeout.start)
    }

    /// Notes that a majority of `voters` has answered the round that began at `began`.
    pub(super) fn renew_lease(
        &self,
        leading: &mut LeaderState,
        voters: GroupMembers,
        began: Instant,
        promise: Duration,
    ) {
        let end = began + promise / 10 * 9;
        let is_better = |lease: &Lease| lease.end >= end && self.is_granted_by(lease, &voters);
        if !leading.lease.as_ref().is_some_and(is_better) {
            leading.lease = Some(Lease { voters, end });
        }
    }

    /// Each change of the members makes a new list, so the same voters in a later group do not count.
    fn is_granted_by(&self, lease: &Lease, voters: &GroupMembers) -> bool {
        Rc::ptr_eq(&lease.voters, voters) || self.mutates(Mutation::LeaseOfFormerVoters)
    }
}
