//! The regular path, and the handling of decisions.

use std::rc::Rc;

use super::Copilot;
use super::round::Round;
use super::state::CopilotState;
use crate::core::{
    AcceptReply, Ballot, BriefChoice, Choice, Commit, Index, PilotRole, Quorums, Rejection, View,
    Vote, majority_saw,
};
use crate::message::{ACCEPT, Accept, BRIEF_ACCEPT, DECIDED, Decided};
use crate::mutation::Mutation;
use crate::wire::Wire;

impl Copilot {
    /// Asks all replicas to accept a choice, and commits it when a majority has.
    pub(crate) async fn run_accept_round(
        self: &Rc<Self>,
        role: PilotRole,
        index: Index,
        ballot: Ballot,
        choice: Choice,
        dep_view: View,
    ) {
        let own = {
            let mut state = self.state.borrow_mut();
            let mut own = choice.clone();
            if self.mutates(Mutation::AcceptTwoValues) {
                own = own_proposal(&state, role, index).unwrap_or(own);
            }
            let own = state.core.accept(role, index, ballot, own, dep_view);
            self.record_changes(&mut state);
            own
        };
        let Ok(own) = own else { return };
        let request = Accept {
            role,
            index,
            ballot,
            choice: choice.clone(),
            dep_view,
        };
        // Most peers have the batch from its proposal.
        let brief = choice.value.as_ref();
        let brief = brief.filter(|value| value.batch.bytes().len() > self.sizes.small_bytes);
        let (method, encoded) = match brief.map(|value| (value.origin, choice.dep)) {
            Some((origin, dep)) => (
                BRIEF_ACCEPT,
                request.with(BriefChoice { origin, dep }).encode(),
            ),
            None => (ACCEPT, request.encode()),
        };
        let place = (role, index, ballot.view);
        let round = Round::<AcceptReply, _>::ask(self, place, method, encoded, |_, _| {});
        round.in_full.get_or_init(|| request);
        self.wal.flushed("own acceptance").await;
        round.add(self.me, own);
        if round.majority("majority of acceptances").await {
            let saw = round
                .answers
                .borrow()
                .iter()
                .filter(|(_, answer)| answer.dep_seen)
                .count();
            let quorums = self.state.borrow().core.quorums();
            let dep_seen = self.majority_saw(quorums, saw).then_some(dep_view);
            let mut choice = choice;
            if self.mutates(Mutation::FastAfterAccept) {
                let own = own_proposal(&self.state.borrow(), role, index);
                choice = own.unwrap_or(choice);
            }
            self.commit(role, index, Commit { choice, dep_seen });
        }
    }

    /// Whether enough replicas know a dependency that no later view of its role can begin before it.
    pub(super) fn majority_saw(&self, quorums: Quorums, saw: usize) -> bool {
        majority_saw(quorums, saw) || self.mutates(Mutation::SeenByMajority)
    }

    /// Commits a choice that every recovery would choose, too, and tells the peers.
    pub(crate) fn commit(&self, role: PilotRole, index: Index, commit: Commit) {
        let message = Decided::of(role, index, &commit);
        self.learn_decision(&mut self.state.borrow_mut(), role, index, commit);
        let message = message.encode();
        for peer in &self.peers {
            self.cast(*peer, DECIDED, message.clone());
        }
    }

    /// Commits a choice that a recovery would not repeat if this replica forgot it. It is announced only when it is
    /// durable.
    pub(crate) async fn commit_durably(&self, role: PilotRole, index: Index, commit: Commit) {
        {
            let mut state = self.state.borrow_mut();
            self.learn_decision(&mut state, role, index, commit.clone());
            self.record_changes(&mut state);
            state.decisions_safe_at = self.wal.end();
        }
        self.wal.flushed("decision").await;
        self.commit(role, index, commit);
    }

    /// Waits until no crash can change the decisions that this replica knows now.
    pub(crate) fn decisions_safe(&self) -> impl Future<Output = ()> + use<> {
        let (wal, safe_at) = (Rc::clone(&self.wal), self.state.borrow().decisions_safe_at);
        async move {
            wal.durable()
                .wait("executed decisions", |durable| *durable >= safe_at)
                .await;
        }
    }

    /// Learns a decision. It is logged with the next change, and has no flush of its own.
    pub(crate) fn learn_decision(
        &self,
        state: &mut CopilotState,
        role: PilotRole,
        index: Index,
        commit: Commit,
    ) {
        let own = state
            .core
            .log(role)
            .get(index)
            .and_then(|entry| entry.vote.as_ref())
            .filter(|vote| vote.value.origin.pilot == self.me && commit.choice.value.is_none())
            .map(|vote| vote.value.batch.clone());
        if state.core.commit(role, index, commit) {
            state.decided_at[role].insert(index, self.env.now());
            self.progressed.set(());
            if let Some(lost) = own {
                // This replica's proposal became a no-op, so its commands are proposed again.
                self.propose_again(state, role, &lost);
            }
        }
    }

    /// Learns the later view or the decision that a refusal reports.
    pub(crate) fn learn_from_refusal(&self, role: PilotRole, index: Index, refusal: Rejection) {
        let mut state = self.state.borrow_mut();
        match refusal {
            Rejection::View(view_state) => {
                state.core.learn_view_state(role, view_state);
                self.record_changes(&mut state);
            }
            Rejection::Committed(commit) => self.learn_decision(&mut state, role, index, commit),
            Rejection::Promised(_) | Rejection::Forgotten(_) => {}
        }
    }

    /// Appends the changes of the core to the log file, and gives up a role that another replica has.
    pub(crate) fn record_changes(&self, state: &mut CopilotState) {
        if self.wal.is_persistent() {
            let records = state.core.take_journal();
            self.wal.append(&records);
        }
        for role in PilotRole::BOTH {
            let view_state = state.core.view_state(role);
            if view_state.current.pilot == self.me && view_state.is_active() {
                continue;
            }
            if state.pilots[role].take().is_some() {
                state.last_contact[role] = self.env.now();
                self.work[role].set(());
            }
        }
    }
}

/// The proposal at an index, for deliberate violations.
fn own_proposal(state: &CopilotState, role: PilotRole, index: Index) -> Option<Choice> {
    let entry = state.core.log(role).get(index)?;
    entry.vote.as_ref().map(Vote::proposal)
}
