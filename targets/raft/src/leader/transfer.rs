//! Leadership transfer: the group is without a leader for a few round trips only.

use std::cmp::Reverse;
use std::rc::Rc;

use depfast::Instant;
use depfast::wire::Wire;

use super::LeaderState;
use super::progress::Progress;
use crate::config::Timing;
use crate::membership::GroupMembers;
use crate::message::{TIMEOUT_NOW, TimeoutNow};
use crate::replica::Raft;
use crate::state::RaftState;
use crate::types::{LogIndex, ReplicaId, Term};

/// A voter whose last reply is this many heartbeats older than the latest one may be down, and is not chosen as the successor.
/// A lower value would exclude a voter for one late reply.
const MAX_HEARTBEATS_BEHIND: u32 = 3;
/// A slow leader that has given way does not campaign for this many election timeouts. Its queued messages keep the
/// followers from campaigning for a while, so it would otherwise be the first, and win with its complete log.
const HEAD_START_TIMEOUTS: u32 = 3;

impl Raft {
    /// Transfers leadership to `to`, or to the most up-to-date follower that has answered lately. Waits at most for an
    /// election timeout; requests wait in the meantime. Returns whether this replica has stepped down.
    pub async fn transfer_leadership(self: &Rc<Self>, to: Option<ReplicaId>) -> bool {
        let term = self.state.borrow().term();
        self.transfer_in(term, to).await
    }

    /// Ends the leadership of `term`, by a transfer if that succeeds.
    pub(super) async fn step_down(self: Rc<Self>, term: Term) {
        if !self.transfer_in(term, None).await {
            self.become_follower(&mut self.state.borrow_mut(), term);
        }
    }

    /// Transfers the leadership of `term`, and leaves that of a later term alone. Returns whether the former has ended.
    pub(crate) async fn transfer_in(&self, term: Term, to: Option<ReplicaId>) -> bool {
        let reached = self.successor_catches_up(term, |peer| peer.matched);
        self.transfer_when(term, to, reached).await
    }

    /// Ends the leadership of `term` in favour of a follower that is known to be faster, over a link whose round trip may
    /// exceed the election timeout.
    ///
    /// The request to take over travels behind the last entries, so it need not wait long for their acknowledgement. If it
    /// is late, the leader steps down anyway: further entries could reach the other followers first, and the successor
    /// would lose its election.
    pub(crate) async fn give_way_to(&self, term: Term, to: ReplicaId) {
        let sent = async {
            let acknowledged = self.successor_catches_up(term, |peer| peer.matched);
            let patience = self.timing.heartbeat;
            let _or_not = self
                .env
                .within("hand over: log", patience, acknowledged)
                .await;
            self.successor_catches_up(term, |peer| peer.next.previous())
                .await;
        };
        let has_stepped_down = self.transfer_when(term, Some(to), sent).await;
        let mut state = self.state.borrow_mut();
        if !has_stepped_down {
            self.become_follower(&mut state, term);
        }
        if state.leader.is_none() {
            let head_start = self.timing.election_timeout.end * HEAD_START_TIMEOUTS;
            state.election_timer_start = self.env.now() + head_start;
        }
    }

    async fn transfer_when(
        &self,
        term: Term,
        to: Option<ReplicaId>,
        reached: impl Future<Output = ()>,
    ) -> bool {
        if self.choose_successor(term, to).is_none() {
            return self.has_stepped_down(term);
        }
        let limit = self.timing.election_timeout.end;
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
                self.env.mark("failed transfers");
                leading.successor = None;
                self.work.set(());
                false
            }
        }
    }

    /// Chooses the successor and stops proposing batches.
    fn choose_successor(&self, term: Term, to: Option<ReplicaId>) -> Option<ReplicaId> {
        let mut state = self.state.borrow_mut();
        let group = GroupMembers::clone(state.membership.group());
        let leading = state.leader_state(term)?;
        if leading.successor.is_some() {
            return None;
        }
        leading.successor = match to {
            Some(id) => leading.can_succeed(&group, id).then_some(id),
            None => {
                let peers = leading.peers.iter().map(|(id, peer)| (*id, peer));
                let voters = Vec::from_iter(peers.filter(|(id, _)| group.contains_key(id)));
                best_successor(&voters, &self.timing, self.env.now())
            }
        };
        leading.successor
    }

    /// Returns the follower to which a transfer would go if those in `except` were left out.
    pub(crate) fn likely_successor(&self, term: Term, except: &[ReplicaId]) -> Option<ReplicaId> {
        let (mut state, group) = (self.state.borrow_mut(), self.group.borrow());
        let peers = state.leader_state(term)?.peers.iter();
        let voters = peers.filter(|(id, _)| group.contains_key(id) && !except.contains(id));
        let voters = Vec::from_iter(voters.map(|(id, peer)| (*id, peer)));
        best_successor(&voters, &self.timing, self.env.now())
    }

    /// Whether a follower's latest reply is so much older than another's that it would not be chosen as the successor.
    pub(crate) fn has_fallen_silent(&self, term: Term, id: ReplicaId) -> bool {
        let mut state = self.state.borrow_mut();
        let Some(replied) = state.progress(term, id).map(|peer| peer.last_reply) else {
            return true;
        };
        let limit = self.timing.heartbeat * MAX_HEARTBEATS_BEHIND;
        state.leader_state(term).is_some_and(|leading| {
            (leading.peers.values()).any(|peer| peer.last_reply.since(replied) >= limit)
        })
    }

    async fn successor_catches_up(&self, term: Term, position: fn(&Progress) -> LogIndex) {
        let caught_up = |state: &mut RaftState| {
            let last = state.log.last();
            let Some(leading) = state.leader_state(term) else {
                return true;
            };
            let progress = leading.successor.and_then(|id| leading.peers.get(&id));
            progress.is_none_or(|progress| position(progress) >= last)
        };
        self.work
            .wait("hand over: log", |()| {
                caught_up(&mut self.state.borrow_mut())
            })
            .await;
    }

    fn send_timeout_now(&self, term: Term) {
        let mut state = self.state.borrow_mut();
        let Some(leading) = state.leader_state(term) else {
            return;
        };
        if let Some(to) = leading.successor {
            leading.lease_given_up = true;
            let message = TimeoutNow { term };
            let _no_answer = self.rpc.call(to, TIMEOUT_NOW, vec![message.encode()]);
        }
    }

    pub(super) fn has_stepped_down(&self, term: Term) -> bool {
        self.state.borrow_mut().leader_state(term).is_none()
    }
}

impl LeaderState {
    fn can_succeed(&self, group: &GroupMembers, id: ReplicaId) -> bool {
        group.contains_key(&id) && self.peers.contains_key(&id)
    }
}

/// Returns the most up-to-date voter that has answered recently, preferring one with free disk space.
///
/// Recency is measured from the latest answer of any voter instead of from now, because a slow leader reads its answers
/// late.
fn best_successor(
    voters: &[(ReplicaId, &Progress)],
    timing: &Timing,
    now: Instant,
) -> Option<ReplicaId> {
    let latest = voters.iter().map(|(_, peer)| peer.last_reply).max()?;
    if now.since(latest) >= timing.election_timeout.end {
        return None;
    }
    let fit = voters.iter().filter(|(_, peer)| {
        latest.since(peer.last_reply) < timing.heartbeat * MAX_HEARTBEATS_BEHIND
    });
    fit.min_by_key(|(_, peer)| (peer.full, Reverse(peer.matched)))
        .map(|(id, _)| *id)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::io;
    use std::path::PathBuf;
    use std::time::Duration;

    use depfast::Env;
    use depfast::sim::Sim;
    use testkit::sim::{Setup, SimCluster};

    use super::*;
    use crate::config::{Config, MemberEndpoints};

    #[derive(Clone)]
    struct Defaults;

    impl Setup for Defaults {
        type Replica = Raft;

        fn size(&self) -> u32 {
            3
        }

        async fn start(
            &self,
            env: &Env,
            id: ReplicaId,
            members: BTreeMap<ReplicaId, MemberEndpoints>,
        ) -> io::Result<Rc<Raft>> {
            Raft::start(env, &Config::new(id, members, PathBuf::new())).await
        }

        async fn failed(replica: &Raft) -> Rc<io::Error> {
            replica.failed().await
        }
    }

    #[test]
    fn a_late_step_down_leaves_a_later_term_alone() {
        let sim = Sim::new(1);
        let cluster = SimCluster::start(&sim, Defaults);
        let settle = || {
            sim.run_for(Duration::from_secs(3));
            let leader = cluster.leader().unwrap();
            (leader, cluster.replica(leader).hard_state().term)
        };
        let (leader, first) = settle();
        let late = cluster.replica(leader).step_down(first);
        sim.env().spawn(cluster.replica(leader).step_down(first));
        let successor = cluster.replica(settle().0);
        sim.env()
            .spawn(async move { assert!(successor.transfer_leadership(Some(leader)).await) });
        let again = (leader, first.next().next());
        assert_eq!(settle(), again);
        sim.env().spawn(late);
        assert_eq!(settle(), again);
    }

    #[test]
    fn a_leader_that_was_stalled_finds_a_successor_but_not_a_silent_one() {
        let at = |millis| Instant::default() + Duration::from_millis(millis);
        let peer = |matched, replied| {
            let mut peer = Progress::new(LogIndex(1), at(replied));
            peer.matched = LogIndex(matched);
            peer
        };
        let (silent, behind, current) = (peer(9, 100), peer(7, 500), peer(8, 490));
        let voters =
            [(1, &silent), (2, &behind), (3, &current)].map(|(id, peer)| (ReplicaId(id), peer));
        let chosen =
            [500, 900, 1500].map(|now| best_successor(&voters, &Timing::default(), at(now)));
        assert_eq!(chosen, [Some(ReplicaId(3)), Some(ReplicaId(3)), None]);
    }
}
