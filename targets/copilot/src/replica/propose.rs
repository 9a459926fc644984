//! How a pilot proposes its commands: ping-pong batching.
//!
//! The two pilots take turns, and the code calls the turn "the ball". A pilot gets the turn when it receives the other one's
//! proposal, and may then propose at once. Each proposal thus depends on the other pilot's last one, so all replicas agree
//! and the fast path is taken. A pilot waits up to a millisecond for its turn, even if it was idle, because the other pilot
//! receives the same commands and two simultaneous proposals would conflict.
//!
//! After that time it proposes out of turn, so that a slow pilot does not hold it up. That helps only if it can commit without
//! the other pilot. While the followers are slow it cannot, and the early proposal would cross the other pilot's and cost both
//! a second round. So it goes on waiting until enough followers for a majority have voted on its previous proposal.
//! While they lag, it also waits briefly for its batch to fill (`batch_target.rs`).
//!
//! These rules decide only when a proposal is made, which safety does not depend on. Every wait has a time limit.

use std::rc::Rc;
use std::time::Duration;

use depfast::Instant;

use super::Copilot;
use super::batch_target::BatchTarget;
use super::pilot::WalPosition;
use super::state::{CopilotState, Pilot};
use crate::batch::BatchBuilder;
use crate::core::{Index, PilotRole, Proposal, View};

/// After this many proposals in a row the other pilot counts as silent, and only the time since the last proposal is waited for.
const SILENT: u64 = 3;
/// For how many batching times a pilot without prompt followers waits for its turn. The other one may have nothing to propose.
const MAX_TURN_WAIT: u32 = 20;
/// The followers lag if they have not voted on this many proposals. Prompt ones are at most one or two behind.
const MIN_FOLLOWER_LAG: u64 = 3;
/// For how many batching times a pilot with lagging followers waits for its batch to fill.
const MAX_FILL_WAIT: u32 = 3;

impl Copilot {
    /// Starts to serve as pilot of a role in the role's current view.
    pub(crate) fn serve_as_pilot(self: &Rc<Self>, state: &mut CopilotState, role: PilotRole) {
        let view = state.core.view_state(role).current;
        let head_start = match role {
            PilotRole::Pilot => Duration::ZERO,
            // The pilot goes first.
            PilotRole::Copilot => self.timing.batching * 2,
        };
        state.pilots[role] = Some(Pilot {
            queue: BatchBuilder::default(),
            batch_target: BatchTarget::default(),
            ball: role == PilotRole::Pilot,
            unanswered: 0,
            followed: view.start.previous(),
            may_propose_at: self.env.now() + head_start,
            queued_since: self.env.now(),
            last_proposed: view.start.previous(),
            last_logged: None,
        });
        // This replica has to take over the entries that its log waits for, even if nothing else happens.
        self.progressed.set(());
        let this = Rc::clone(self);
        self.env
            .spawn(async move { this.propose_while_pilot(role, view).await });
    }

    async fn propose_while_pilot(self: Rc<Self>, role: PilotRole, view: View) {
        loop {
            self.work[role]
                .wait("commands", |()| {
                    self.with_pilot(role, view, |pilot| !pilot.queue.is_empty())
                        .unwrap_or(true)
                })
                .await;
            let batching = self.timing.batching;
            let patience = |pilot: &Pilot| match pilot.unanswered {
                ..SILENT => pilot.may_propose_at.max(pilot.queued_since + batching),
                SILENT.. => pilot.may_propose_at,
            };
            let Some(patience) = self.with_pilot(role, view, patience) else {
                return;
            };
            self.wait_for_ball(role, view, patience).await;
            self.wait_for_ball_or_followers(role, view).await;
            self.wait_for_full_batch(role, view).await;
            let Some((proposal, logged, left_out)) = self.propose(role, view) else {
                if self.with_pilot(role, view, |_| ()).is_none() {
                    return;
                }
                continue;
            };
            for index in left_out {
                self.recover_soon(role, index, view);
            }
            let this = Rc::clone(&self);
            self.env
                .spawn(async move { this.decide(role, proposal, logged).await });
        }
    }

    async fn wait_for_ball(&self, role: PilotRole, view: View, patience: Instant) {
        let turn = self.work[role].wait("the ball", |()| {
            self.with_pilot(role, view, |pilot| pilot.ball)
                .unwrap_or(true)
        });
        let limit = patience.since(self.env.now());
        if !limit.is_zero() {
            let _either_way = self.env.within("batching time", limit, turn).await;
        }
    }

    async fn wait_for_ball_or_followers(&self, role: PilotRole, view: View) {
        let may_propose = |(): &()| {
            self.with_pilot(role, view, |pilot| {
                pilot.ball || pilot.followed >= pilot.last_proposed || pilot.unanswered >= SILENT
            })
            .unwrap_or(true)
        };
        let limit = self.timing.batching * MAX_TURN_WAIT;
        if !limit.is_zero() && !may_propose(&()) {
            let turn = self.work[role].wait("the ball", may_propose);
            let _either_way = self.env.within("batching time", limit, turn).await;
        }
    }

    async fn wait_for_full_batch(&self, role: PilotRole, view: View) {
        let followers_lag = |pilot: &Pilot| {
            pilot.unanswered < SILENT
                && pilot.followed.0 + MIN_FOLLOWER_LAG <= pilot.last_proposed.0
        };
        let holds_back = self.with_pilot(role, view, followers_lag) == Some(true);
        let is_full = |(): &()| self.with_pilot(role, view, Pilot::has_full_batch) != Some(false);
        let limit = self.timing.batching * MAX_FILL_WAIT;
        if holds_back && !limit.is_zero() && !is_full(&()) {
            let filled = self.work[role].wait("commands", is_full);
            let _either_way = self.env.within("batching time", limit, filled).await;
        }
        if let Some(pilot) = &mut self.state.borrow_mut().pilots[role] {
            pilot
                .batch_target
                .record(pilot.queue.commands(), holds_back);
        }
    }

    /// Notes that a majority has voted on a proposal without the other pilot.
    pub(super) fn note_followed(&self, role: PilotRole, index: Index) {
        if let Some(pilot) = &mut self.state.borrow_mut().pilots[role] {
            pilot.followed = pilot.followed.max(index);
            if index == pilot.last_proposed && !pilot.queue.is_empty() {
                self.work[role].set(());
            }
        }
    }

    /// Proposes the queued commands at the first index that no replica has mentioned. Also returns the undecided entries that
    /// are skipped: nobody else may be left to decide them.
    fn propose(&self, role: PilotRole, view: View) -> Option<(Proposal, WalPosition, Vec<Index>)> {
        let now = self.env.now();
        let mut state = self.state.borrow_mut();
        let CopilotState {
            core,
            machine,
            pilots,
            ..
        } = &mut *state;
        if core.view_state(role).current != view {
            return None;
        }
        let pilot = pilots[role].as_mut()?;
        let batch = pilot.queue.take(self.sizes.batch_bytes);
        if machine.is_batch_executed(&batch) {
            return None;
        }
        pilot.ball = false;
        pilot.unanswered += 1;
        pilot.may_propose_at = now + self.timing.batching;
        let proposal = core.propose(role, batch);
        let index = proposal.as_ref().map_or(pilot.last_proposed, |it| it.index);
        let previous = pilot.last_logged;
        let previous = previous.filter(|_| index == pilot.last_proposed.next());
        let left_out = pilot.last_proposed.until(index.previous());
        pilot.last_proposed = index;
        let left_out = left_out.filter(|index| !core.is_decided(role, *index));
        let left_out = left_out.collect();
        self.record_changes(&mut state);
        let own = self.wal.end();
        if let Some(pilot) = &mut state.pilots[role] {
            pilot.last_logged = proposal.is_some().then_some(own);
        }
        Some((proposal?, WalPosition { previous, own }, left_out))
    }

    fn with_pilot<R>(
        &self,
        role: PilotRole,
        view: View,
        look: impl FnOnce(&Pilot) -> R,
    ) -> Option<R> {
        let state = self.state.borrow();
        if state.core.view_state(role).current != view {
            return None;
        }
        state.pilots[role].as_ref().map(look)
    }

    /// Gives the ball to a pilot, because the other one has proposed with this dependency.
    ///
    /// If two proposals have crossed, the copilot does not get it. With a ball each they would go on conflicting.
    pub(crate) fn take_ball(&self, state: &mut CopilotState, role: PilotRole, dep: Index) {
        let Some(pilot) = &mut state.pilots[role] else {
            return;
        };
        // A distant pilot sends a steady stream of proposals without taking turns. It is measured against the followers,
        // because on a network that is slow for all, each pilot would otherwise count the other as silent for ever.
        let is_stale = dep.0 + SILENT <= pilot.followed.0;
        if !is_stale {
            pilot.unanswered = 0;
        }
        if (role == PilotRole::Pilot || dep >= pilot.last_proposed)
            && !std::mem::replace(&mut pilot.ball, true)
            && !pilot.queue.is_empty()
        {
            self.work[role].set(());
        }
    }
}
