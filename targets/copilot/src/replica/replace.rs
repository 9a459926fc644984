//! How a replica with an empty log takes the place of a member that has lost its own.
//!
//! # The algorithm
//!
//! A replacement learns decisions and serves clients, but gives no vote, acceptance or promise and asks for no role. To the
//! protocol its member is still down. It becomes a voter in three steps, and starts over if it restarts before the end.
//!
//! 1. It asks **every** peer for its views. A peer answers once it has durably replaced the predecessor in its roster.
//! 2. For each role, it waits for a view with a greater number than any that a peer had promised. It brings one about by
//!    spreading a promise of its own, which ends the current view as a failed candidate does.
//! 3. It waits until it durably knows every decision before the start of such a view, in both logs.
//!
//! # Why this is safe
//!
//! Nothing that the predecessor said can matter afterwards:
//!
//! - A candidate promises its own view first, so a view with a greater number was requested after step 1. The predecessor had
//!   no part in it or in any later view. Step 1 needs all peers, because a single one may be a candidate that holds the
//!   predecessor's promise.
//! - The replacement has entered that view, and so rejects all earlier views and their ballots. That keeps every promise.
//! - A majority of the other members made the view, and shares a member with every majority that included the predecessor. So
//!   what was committed or seen with its help lies before the start, as if it had merely crashed.
//! - For those entries the replacement answers with the decision, and it judges conflicts with them by the decision. Any replica
//!   disregards its vote on a decided entry in the same way.

use std::rc::Rc;
use std::time::Duration;

use super::Copilot;
use crate::core::{Index, PerPilot, PilotRole, Rejection, ReplicaId, ViewState};
use crate::message::{LOG_ENDS, VIEWS};
use crate::mutation::Mutation;
use crate::wire::Wire;

/// A peer that runs has confirmed a replacement well within this time, so a longer wait is reported.
const SILENCE: Duration = Duration::from_secs(5);

impl Copilot {
    pub(super) async fn become_voter(self: Rc<Self>) {
        if self.roster.borrow().is_three_of_five {
            // This comes first, so that whatever a peer has reported and dropped before is about views that end below.
            self.inherit_proposals().await;
        }
        let promised = self.greatest_promises().await;
        if !self.mutates(Mutation::VoteBeforeCatchingUp) {
            // The roles are handled one after the other, so that the group keeps a pilot.
            for role in PilotRole::BOTH {
                self.outlive_view(role, promised[role]).await;
            }
        }
        self.record_changes(&mut self.state.borrow_mut());
        // After a snapshot, a record can reach the old log file before the state reaches the new one.
        self.wal.flushed("caught up").await;
        self.roster.borrow_mut().is_voter = true;
        self.wal.append_roster(&self.roster.borrow());
        self.rpc
            .handshake()
            .update(|own| own.is_replacement = false);
        self.env.mark("replacements");
    }

    /// Finds out how far the predecessor may have proposed, for rule 5 of `core/validate.rs`.
    async fn inherit_proposals(&self) {
        for peer in &self.peers {
            let ends: PerPilot<Index> = self.ask_until_answered(*peer, LOG_ENDS).await;
            for role in PilotRole::BOTH {
                self.state
                    .borrow_mut()
                    .core
                    .inherit_proposals(role, ends[role]);
            }
        }
    }

    async fn ask_until_answered<T: Wire>(&self, peer: ReplicaId, method: u8) -> T {
        let began = self.env.now();
        loop {
            if self.env.now().since(began) > SILENCE {
                let text = format!(
                    "member {} does not vote until all other members have answered it, and member {} has not. Start that member, or check its address",
                    self.me.0, peer.0
                );
                self.env.warn_once(&text, &text);
            }
            let answer = self
                .ask_any(&[peer], method, ().encode(), self.timing.heartbeat, "views")
                .await;
            if let Some(Ok(answer)) =
                answer.and_then(|answer| Result::<T, Rejection>::decode(answer.body))
            {
                return answer;
            }
        }
    }

    /// The greatest view number of each role that any peer has promised.
    async fn greatest_promises(&self) -> PerPilot<u64> {
        let mut greatest = PerPilot::<u64>::default();
        for peer in &self.peers {
            let views: PerPilot<ViewState> = self.ask_until_answered(*peer, VIEWS).await;
            for role in PilotRole::BOTH {
                greatest[role] = greatest[role].max(views[role].promised.0);
            }
        }
        greatest
    }

    /// Ends the views of a role up to `number`, and waits for all decisions before the start of a later one.
    async fn outlive_view(&self, role: PilotRole, number: u64) {
        let current = || self.state.borrow().core.view_state(role).current;
        if current().number <= number {
            let mut state = self.state.borrow_mut();
            let _ended_already = state.core.promise_view(role, (number + 1, self.me));
            self.record_changes(&mut state);
        }
        let is_caught_up = |(): &()| {
            let committed = self.state.borrow().core.log(role).committed();
            current().number > number && committed.next() >= current().start
        };
        self.peers_ahead.wait("a later view", is_caught_up).await;
    }
}
