//! How a pilot proposes its commands: ping-pong batching.
//!
//! The two pilots take turns, and the code calls the turn "the ball". A pilot gets the turn when it receives the other one's
//! proposal, and may then propose at once. Each proposal thus depends on the other pilot's last one, so all replicas agree
//! and the fast path is taken. A pilot waits up to a millisecond for its turn, even if it was idle, because the other pilot
//! receives the same commands and two simultaneous proposals would conflict.
//!
//! After that time it proposes out of turn, so that a slow pilot does not hold it up. That helps only if it has a fast quorum
//! without the other pilot. While followers are slow it has none, and the early proposal would cross the other pilot's and cost
//! both a second round. So it goes on waiting, but **only for as long as a proposal of the other pilot can be on its way**.
//!
//! The other pilot proposes when it has both the turn and commands, and may use the first millisecond of its turn to fill its
//! batch (`batch_target.rs`). The votes show when it got the turn, and the round trip shows when it got the commands that wait
//! here. If no proposal follows, it has nothing to propose, as when a session sends its commands to one pilot only.
//! Nor is a proposal expected of a pilot that has fallen behind the followers, so a full batch then waits only for the votes on
//! the previous one.
//!
//! Those estimates are too short for a busy pilot, which may be out of CPU time. But such a pilot always has commands, so its
//! proposal is on its way however long it takes. Busy pilots also wait longer for their batches to fill, whether
//! the followers or the other pilot lag.
//!
//! A pilot that is itself slow may find that the other pilot had its commands executed before a majority had even voted on its
//! proposal. Such proposals only cost the healthy replicas CPU time, so it then keeps just one of them waiting for votes. The first
//! proposal with a command that still needed it ends that.
//!
//! These rules decide only when a proposal is made, which safety does not depend on. Every wait has a time limit.

use std::rc::Rc;
use std::time::Duration;

use depfast::Instant;

use super::Copilot;
use super::batch_target::BatchTarget;
use super::pilot::WalPosition;
use super::state::{CopilotState, Pilot};
use crate::batch::{Batch, BatchBuilder};
use crate::core::{Index, PilotRole, Proposal, View};

/// After this many proposals in a row the other pilot counts as silent, and only the time since the last proposal is waited for.
const SILENT: u64 = 3;
/// For how many batching times a pilot without prompt followers waits for its turn at most, because votes can be lost.
const MAX_TURN_WAIT: u32 = 20;
/// The followers lag if they have not voted on this many proposals. Prompt ones are at most one or two behind.
const MIN_FOLLOWER_LAG: u64 = 3;
/// For how many batching times a busy pilot with lagging peers waits for its batch to fill.
const MAX_FILL_WAIT: u32 = 3;

impl Pilot {
    /// Until when the queued commands wait at least, unless a message or a command arrives before then.
    fn proposal_due(&self, now: Instant, batching: Duration, has_forwarded: bool) -> Instant {
        match self.ball {
            _ if self.holds_back_duplicates() => self.may_propose_at + batching * MAX_TURN_WAIT,
            _ if self.fills_batches_alone() && self.has_full_batch() => self.may_propose_at,
            _ if self.fills_batches_alone() => self.may_propose_at + batching * (MAX_FILL_WAIT - 1),
            Some(since) if self.fills_batches() && !self.has_full_batch() => {
                if self.batch_target.is_busy() && self.other_batches.is_busy() {
                    since.max(self.queued_since) + batching * MAX_FILL_WAIT
                } else {
                    since + batching
                }
            }
            Some(since) => since,
            None if self.is_alone() && self.voted_at.is_some() && self.has_full_batch() => now,
            None if self.unanswered >= SILENT => self.may_propose_at,
            None => {
                let earliest = self.may_propose_at.max(self.queued_since + batching);
                // The ball usually comes before `earliest`, so votes do not cost a new timer until then.
                if now < earliest || self.followed_fast >= self.last_proposed {
                    return earliest;
                }
                let latest = earliest + batching * MAX_TURN_WAIT;
                if self.other_batches.is_busy() && self.followed < self.last_proposed {
                    return latest;
                }
                self.ball_expected_by(batching, has_forwarded)
                    .map_or(latest, |expected| expected.clamp(earliest, latest))
            }
        }
    }

    /// By when the other pilot's proposal arrives if it has the same commands. That is unknown until a majority has voted.
    fn ball_expected_by(&self, batching: Duration, has_forwarded: bool) -> Option<Instant> {
        let end_of_turn = self.voted_at? + batching;
        // Commands reach both pilots at about the same time, unless one of them forwards them to the other.
        let travel = if has_forwarded {
            self.round_trip
        } else {
            self.round_trip / 2
        };
        let jitter = batching / 2;
        Some(end_of_turn.max(self.queued_since + travel) + jitter)
    }

    /// Whether the other pilot neither proposes nor votes. One that is only idle may propose at any time, and needs pauses for that.
    const fn is_alone(&self) -> bool {
        self.unanswered >= SILENT && self.seen_by_other.0 + SILENT <= self.followed.0
    }

    const fn holds_back_duplicates(&self) -> bool {
        self.is_overtaken && self.voted_at.is_none()
    }

    const fn fills_batches_alone(&self) -> bool {
        self.is_alone() && self.batch_target.is_busy()
    }

    const fn fills_batches(&self) -> bool {
        self.unanswered < SILENT && self.followed.0 + MIN_FOLLOWER_LAG <= self.last_proposed.0
    }
}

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
            other_batches: BatchTarget::default(),
            ball: (role == PilotRole::Pilot).then(|| self.env.now()),
            unanswered: 0,
            followed: view.start.previous(),
            followed_fast: view.start.previous(),
            seen_by_other: view.start.previous(),
            voted_at: None,
            is_overtaken: false,
            round_trip: Duration::ZERO,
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
            self.wait_until_due(role, view).await;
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

    async fn wait_until_due(&self, role: PilotRole, view: View) {
        let due = || {
            let has_forwarded = self.state.borrow().proxy.has_forwarded();
            self.with_pilot(role, view, |pilot| {
                pilot.proposal_due(self.env.now(), self.timing.batching, has_forwarded)
            })
        };
        while let Some(known) = due().filter(|due| *due > self.env.now()) {
            let changed = self.work[role].wait("the ball", |()| due() != Some(known));
            let limit = known.since(self.env.now());
            let _either_way = self.env.within("batching time", limit, changed).await;
        }
    }

    /// Notes that a majority has voted on a proposal. If the other pilot is prompt, it has the ball by now.
    pub(super) fn note_majority(
        &self,
        role: PilotRole,
        index: Index,
        batch: &Batch,
        own_vote: Instant,
    ) {
        let CopilotState {
            pilots, machine, ..
        } = &mut *self.state.borrow_mut();
        if let Some(pilot) = &mut pilots[role] {
            let now = self.env.now();
            pilot.round_trip = now.since(own_vote);
            let was_overtaken = pilot.is_overtaken;
            pilot.is_overtaken =
                pilot.round_trip > self.timing.takeover && machine.is_batch_executed(batch);
            if was_overtaken && !pilot.is_overtaken {
                self.work[role].set(());
            }
            if index == pilot.last_proposed {
                pilot.voted_at = Some(now);
                if !pilot.queue.is_empty() && (now >= pilot.may_propose_at || pilot.is_alone()) {
                    self.work[role].set(());
                }
            }
        }
    }

    pub(super) fn note_other_pilots_vote(&self, role: PilotRole, index: Index) {
        if let Some(pilot) = &mut self.state.borrow_mut().pilots[role] {
            pilot.seen_by_other = pilot.seen_by_other.max(index);
        }
    }

    /// Notes how many followers have voted on a proposal.
    pub(super) fn note_follower_votes(&self, role: PilotRole, index: Index, votes: usize) {
        let mut state = self.state.borrow_mut();
        let quorums = state.core.quorums();
        let Some(pilot) = &mut state.pilots[role] else {
            return;
        };
        if votes == quorums.faults() {
            pilot.followed = pilot.followed.max(index);
        }
        if votes + 1 == quorums.fast() {
            pilot.followed_fast = pilot.followed_fast.max(index);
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
        let was_held_back =
            pilot.fills_batches() || pilot.fills_batches_alone() || pilot.is_overtaken;
        pilot
            .batch_target
            .record(pilot.queue.commands(), was_held_back);
        let batch = pilot.queue.take(self.sizes.batch_bytes);
        if machine.is_batch_executed(&batch) {
            return None;
        }
        pilot.ball = None;
        pilot.voted_at = None;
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
    pub(crate) fn take_ball(
        &self,
        state: &mut CopilotState,
        role: PilotRole,
        dep: Index,
        batch: &Batch,
    ) {
        let Some(pilot) = &mut state.pilots[role] else {
            return;
        };
        let commands = batch.groups().map(|group| u64::from(group.count)).sum();
        pilot.other_batches.record(commands, false);
        // A distant pilot sends a steady stream of proposals without taking turns. It is measured against the followers,
        // because on a network that is slow for all, each pilot would otherwise count the other as silent for ever.
        let is_stale = dep.0 + SILENT <= pilot.followed.0;
        if !is_stale {
            pilot.unanswered = 0;
        }
        if (role == PilotRole::Pilot || dep >= pilot.last_proposed) && pilot.ball.is_none() {
            pilot.ball = Some(self.env.now());
            if !pilot.queue.is_empty() {
                self.work[role].set(());
            }
        }
    }
}
