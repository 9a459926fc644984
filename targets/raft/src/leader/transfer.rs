//! Leadership transfer: the group is without a leader for a few round trips only.

use std::rc::Rc;
use std::time::Duration;

use depfast::Instant;
use depfast::wire::Wire;
use kv::Role;

use super::LeaderState;
use crate::membership::Group;
use crate::message::{TIMEOUT_NOW, TimeoutNow};
use crate::replica::Raft;
use crate::state::RaftState;
use crate::types::{LogIndex, ReplicaId, Term};

impl Raft {
    /// Transfers leadership to `to`, or to the most up-to-date follower that has answered lately. Waits at most for an
    /// election timeout; requests wait in the meantime. Returns whether this replica has stepped down.
    pub async fn transfer_leadership(self: &Rc<Self>, to: Option<ReplicaId>) -> bool {
        let Some(term) = self.choose_successor(to) else {
            return self.state.borrow().role() != Role::Leader;
        };
        let limit = self.timing.election_timeout.end;
        let reached = self.successor_catches_up(term);
        if self
            .env
            .within("hand over: log", limit, reached)
            .await
            .is_some()
        {
            self.send_timeout_now(term);
            let elected = self
                .stepped_down
                .wait("hand over: election", |()| self.has_stepped_down(term));
            let _or_not = self.env.within("hand over", limit, elected).await;
        }
        let mut state = self.state.borrow_mut();
        match state.leader_state(term) {
            None => true,
            Some(leading) => {
                leading.successor = None;
                self.work.set(());
                false
            }
        }
    }

    /// Chooses the successor and stops proposing batches. Returns the current term.
    fn choose_successor(&self, to: Option<ReplicaId>) -> Option<Term> {
        let mut state = self.state.borrow_mut();
        let (term, now, last) = (state.term(), self.env.now(), state.log.last());
        let group = Group::clone(state.membership.group());
        let patience = self.timing.heartbeat * 3;
        let leading = state.leader_state(term)?;
        if leading.successor.is_some() {
            return None;
        }
        leading.successor = match to {
            Some(id) => leading.can_succeed(&group, id).then_some(id),
            None => leading.best_successor(&group, now, patience, last),
        };
        leading.successor.map(|_| term)
    }

    async fn successor_catches_up(&self, term: Term) {
        let caught_up = |state: &mut RaftState| {
            let last = state.log.last();
            let Some(leading) = state.leader_state(term) else {
                return true;
            };
            let progress = leading.successor.and_then(|id| leading.peers.get(&id));
            progress.is_none_or(|progress| progress.matched >= last)
        };
        self.work
            .wait("hand over: log", |()| {
                caught_up(&mut self.state.borrow_mut())
            })
            .await;
    }

    fn send_timeout_now(&self, term: Term) {
        let mut state = self.state.borrow_mut();
        let slow_leaders = state.slow_leaders;
        let Some(leading) = state.leader_state(term) else {
            return;
        };
        if let Some(to) = leading.successor {
            leading.lease_given_up = true;
            let message = TimeoutNow { term, slow_leaders };
            let _no_answer = self.rpc.call(to, TIMEOUT_NOW, vec![message.encode()]);
        }
    }

    fn has_stepped_down(&self, term: Term) -> bool {
        self.state.borrow_mut().leader_state(term).is_none()
    }
}

impl LeaderState {
    fn can_succeed(&self, group: &Group, id: ReplicaId) -> bool {
        group.contains_key(&id) && self.peers.contains_key(&id)
    }

    /// The most up-to-date voter that has answered lately, if possible with room on its disk.
    fn best_successor(
        &self,
        group: &Group,
        now: Instant,
        patience: Duration,
        last: LogIndex,
    ) -> Option<ReplicaId> {
        let fit = self
            .peers
            .iter()
            .filter(|(id, peer)| group.contains_key(id) && now.since(peer.last_reply) < patience);
        fit.min_by_key(|(_, peer)| (peer.full, last.0.saturating_sub(peer.matched.0)))
            .map(|(id, _)| *id)
    }
}
