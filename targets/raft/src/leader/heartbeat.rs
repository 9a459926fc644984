//! Heartbeats: they keep followers from starting an election, and show a leader that it has lost its majority.

use std::rc::Rc;
use std::time::Duration;

use depfast::Instant;

use super::LeaderState;
use crate::config::Reads;
use crate::membership::GroupMembers;
use crate::replica::Raft;
use crate::types::{ReplicaId, Term};

impl Raft {
    /// Whether this leader has not heard from another member for as long as an election would take.
    pub(crate) fn misses(&self, leading: &LeaderState, id: ReplicaId) -> bool {
        id != self.me && !leading.has_replied(id, self.env.now(), self.timing.election_timeout.end)
    }

    pub(super) async fn send_heartbeats_while_leading(self: Rc<Self>, term: Term) {
        let mut stall = None;
        loop {
            self.env.timeout("heartbeat", self.timing.heartbeat).await;
            let mut state = self.state.borrow_mut();
            if state.leader_state(term).is_none() {
                return;
            }
            if let Some(leading) = state.leader_state(term) {
                leading.begin_heartbeat();
            }
            if self.reads == Reads::Lease {
                // A round renews the lease even if there are no requests.
                self.confirm_leadership(&mut state, term);
            }
            let idle: Vec<_> = state
                .leader_state(term)
                .map(|leading| leading.idle_peers().collect())
                .unwrap_or_default();
            for peer in idle {
                self.send_heartbeat(&mut state, peer);
            }
            let patience = self.timing.election_timeout.end;
            let group = GroupMembers::clone(state.membership.group());
            let is_heard = state
                .leader_state(term)
                .is_some_and(|leading| leading.is_heard(&group, self.me, self.env.now(), patience));
            if !is_heard {
                // The others may have another leader by now; clients are told to look for it.
                self.become_follower(&mut state, term);
                return;
            }
            self.resign_if_stalled(&state, &mut stall);
        }
    }
}

impl LeaderState {
    /// Whether a majority, this replica included, has answered within `patience`. One slow follower does not matter.
    pub(crate) fn is_heard(
        &self,
        group: &GroupMembers,
        me: ReplicaId,
        now: Instant,
        patience: Duration,
    ) -> bool {
        let has_replied = |id: &&ReplicaId| **id == me || self.has_replied(**id, now, patience);
        group.keys().filter(has_replied).count() > group.len() / 2
    }

    fn has_replied(&self, id: ReplicaId, now: Instant, patience: Duration) -> bool {
        let peer = self.peers.get(&id);
        peer.is_some_and(|peer| now.since(peer.last_reply) < patience)
    }

    fn begin_heartbeat(&mut self) {
        for peer in self.peers.values_mut() {
            peer.sent_since_heartbeat = false;
        }
    }

    /// Returns the peers that were sent nothing since the previous heartbeat.
    fn idle_peers(&self) -> impl Iterator<Item = ReplicaId> {
        let idle = self
            .peers
            .iter()
            .filter(|(_, peer)| !peer.sent_since_heartbeat);
        idle.map(|(id, _)| *id)
    }
}
