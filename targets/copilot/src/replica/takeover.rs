//! Fast takeover: when a pilot recovers entries of the other one.

use std::rc::Rc;
use std::time::Duration;

use depfast::Instant;

use super::Copilot;
use super::queue::undecided_bytes;
use crate::core::{Index, PilotRole, ReplicaId};
use crate::message::Heartbeat;

/// The waiting time never falls below the takeover time divided by this number.
const MAX_TIMEOUT_DIVISOR: u32 = 16;

/// From this many undecided bytes on, their transfer and their flush can take as long as the takeover time.
const BULK_BYTES: usize = 128 << 10;
/// A healthy pilot may need two rounds and an announcement, each of which waits behind as many bytes as a proposal does.
const BULK_ROUNDS: u32 = 3;

impl Copilot {
    /// Recovers the entries of the other log for which a decided entry of this pilot's log has waited too long.
    ///
    /// The waiting time is halved after each takeover, and doubled after each entry that was decided in time, so that a pilot
    /// that stays slow does not delay every entry by the full takeover time. It is never shorter than a takeover takes, so that
    /// a pilot that has recovered decides its own entries again, also with slow disks or a slow network.
    ///
    /// Both pilots propose the same commands. While those are large, the other pilot is therefore slow only if it takes several times
    /// as long as this one.
    pub(crate) async fn take_over_forever(self: Rc<Self>, role: PilotRole) {
        let takeover = self.timing.takeover;
        let mut patience = takeover;
        let mut cost = takeover / MAX_TIMEOUT_DIVISOR;
        loop {
            self.progressed
                .wait("blocked entries", |()| self.is_blocked(role))
                .await;
            let before = self.blocked_at(role);
            let Some((executed, _)) = before else {
                continue;
            };
            let decided = self.time_of_decision(role, executed.next());
            let due = decided + patience.max(self.bulk_patience(role));
            self.env.timeout_at("takeover time", due).await;
            if self.blocked_at(role) != before {
                patience = (patience * 2).min(takeover);
                continue;
            }
            patience = (patience / 2).clamp(cost, takeover);
            let begun = self.env.now();
            let blocked = self.state.borrow().core.blocked_on(role);
            if let Some((first, last)) = blocked {
                self.take_over(role.other(), first, last);
            }
            self.progressed
                .wait("taken over entries", |()| self.blocked_at(role) != before)
                .await;
            let took = self.env.now().since(begun);
            // A decaying minimum, because some takeovers are delayed by other causes.
            cost = took.min((cost * 7 + took) / 8);
            cost = cost.clamp(takeover / MAX_TIMEOUT_DIVISOR, takeover);
        }
    }

    /// Whether this pilot's proposals wait because of their size.
    pub(super) fn is_in_bulk(&self, role: PilotRole) -> bool {
        undecided_bytes(self.state.borrow().core.log(role)) >= BULK_BYTES
    }

    /// Notes how long a proposal has waited for a majority because of its size. A few small ones make the pilot forget that.
    pub(super) fn note_bulk_time(&self, role: PilotRole, took: Duration) {
        if let Some(pilot) = &mut self.state.borrow_mut().pilots[role] {
            pilot.bulk_time = took.max(pilot.bulk_time / 2);
        }
    }

    fn bulk_patience(&self, role: PilotRole) -> Duration {
        let state = self.state.borrow();
        let took = state.pilots[role].as_ref().map(|pilot| pilot.bulk_time);
        (took.unwrap_or_default() * BULK_ROUNDS).min(self.timing.suspicion)
    }

    /// Recovers the entries of the other log at which a peer has been stuck since its previous heartbeat.
    ///
    /// This pilot may have skipped them as null dependencies, which a peer that lacks their batches cannot do. Any replica
    /// may recover any entry, so this decides only when that happens.
    pub(super) fn take_over_for_peer(
        self: &Rc<Self>,
        role: PilotRole,
        peer: ReplicaId,
        now: &Heartbeat,
    ) {
        let (state, other) = (self.state.borrow(), role.other());
        let decided = state.core.log(other).committed();
        let is_stuck = state.peers.get(&peer).is_some_and(|before| {
            before.executed[role] == now.executed[role]
                && now.executed[role] < before.committed[role]
                && before.committed[other] == decided
        });
        // Heartbeats are too frequent to tell a slow pilot from large entries.
        if is_stuck
            && self.bulk_patience(role) < self.timing.heartbeat
            && state.pilots[role].is_some()
            && let Some(waiting) = state.core.decision(role, now.committed[role])
        {
            self.take_over(other, decided.next(), waiting.choice.dep);
        }
    }

    /// Begins to recover the undecided entries in a range, or as many of them as may be recovered at once.
    fn take_over(self: &Rc<Self>, role: PilotRole, first: Index, last: Index) {
        let core = &self.state.borrow().core;
        let view = core.view_state(role).current;
        let last = last.min(Index(first.previous().0 + self.sizes.recoveries));
        for index in first
            .previous()
            .until(last)
            .filter(|index| !core.is_decided(role, *index))
        {
            let this = Rc::clone(self);
            self.env
                .spawn(async move { this.recover(role, index, view).await });
        }
    }

    fn is_blocked(&self, role: PilotRole) -> bool {
        self.blocked_at(role).is_some()
    }

    fn time_of_decision(&self, role: PilotRole, index: Index) -> Instant {
        let state = self.state.borrow();
        let decided = state.decided_at[role].get(&index);
        decided.copied().unwrap_or_else(|| self.env.now())
    }

    /// The last executed entry and the first undecided entry that blocks the next one, if this replica has to take that over.
    /// It has to as the pilot of the waiting log. It also has to as the pilot of the blocking log, if the dependency is of an
    /// earlier view and this pilot has not proposed as far.
    fn blocked_at(&self, role: PilotRole) -> Option<(Index, Index)> {
        let state = self.state.borrow();
        let (first, _) = state.core.blocked_on(role)?;
        let other = state.pilots[role.other()].as_ref();
        let never_proposed = other.is_some_and(|pilot| first > pilot.last_proposed);
        let is_to_act = state.pilots[role].is_some() || never_proposed;
        is_to_act.then(|| (state.core.log(role).executed(), first))
    }
}
