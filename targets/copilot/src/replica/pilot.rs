//! How a pilot decides an entry of its log.

use std::rc::Rc;

use depfast::{OrEvent, Outcome, QuorumEvent, Verdict};

use super::Copilot;
use super::late::VotesDue;
use super::round::Round;
use crate::core::{
    Choice, Commit, FastReply, Index, PilotRole, Proposal, ReplicaId, View, final_dependency,
};
use crate::message::{FAST_ACCEPT, FastAccept};
use crate::mutation::Mutation;
use crate::wal::Lsn;
use crate::wire::Wire;

/// The ways to commit an entry, in the order in which [`Copilot::decide`] prefers them.
const FAST_PATH: usize = 0;
const REGULAR_PATH: usize = 1;

/// Where a proposal is in its pilot's log file.
#[derive(Clone, Copy)]
pub(super) struct WalPosition {
    /// The end of the proposal at the index before it, if that is of the same view.
    pub(super) previous: Option<Lsn>,
    /// Its own end.
    pub(super) own: Lsn,
}

impl Copilot {
    /// Has a proposal committed: on the fast path if a fast quorum agrees to its dependency, else on the regular path with a
    /// dependency that covers every conflicting entry. If neither works, the entry is recovered later.
    pub(super) async fn decide(
        self: Rc<Self>,
        role: PilotRole,
        proposal: Proposal,
        logged: WalPosition,
    ) {
        let Proposal {
            index,
            vote,
            dep_view,
        } = proposal;
        let (view, dep) = (vote.value.origin, vote.proposed);
        let began = self.env.now();
        // It is sent during its own flush, if the log then tells a restarted pilot at which index it may have lost one.
        // `core/placeholder.rs` has the argument.
        let sendable = logged.previous.unwrap_or(logged.own);
        self.durable_to(sendable, "previous vote").await;

        let quorums = self.state.borrow().core.quorums();
        let fast = QuorumEvent::new(&self.env, quorums.fast(), quorums.members);
        let unanimous = QuorumEvent::new(&self.env, quorums.members, quorums.members);
        let tallies = [fast.clone(), unanimous.clone()];
        let any_counts = self.mutates(Mutation::CountEveryVote);
        let votes_due = VotesDue::default();
        let (this, due) = (Rc::clone(&self), votes_due.clone());
        let count = move |member, answer: Option<&FastReply>| {
            if answer.is_some() {
                this.note_vote(member, &due);
            }
            let agrees = answer.is_some_and(|answer| answer.dep == dep || any_counts);
            let verdict = if agrees {
                Verdict::Accept
            } else {
                Verdict::Reject
            };
            for tally in &tallies {
                tally.vote(member, verdict);
            }
        };
        let request = FastAccept {
            role,
            index,
            value: vote.value.clone(),
            dep,
            dep_view,
        };
        let place = (role, index, view);
        let round = Round::ask(&self, place, FAST_ACCEPT, request.encode(), count);
        self.durable_to(logged.own, "own vote").await;
        let flush_time = self.env.now().since(began);
        let own = FastReply {
            dep,
            dep_seen: self
                .state
                .borrow()
                .core
                .has_seen(role.other(), dep, dep_view),
        };
        round.add(self.me, own);

        let path = OrEvent::new(&self.env).or(&fast).or(&round.majority);
        let has_majority = round.majority("majority of votes").await;
        self.set_votes_due(&votes_due);
        if has_majority {
            // The last votes for the fast path may be on their way.
            self.wait_for_prompt_voters(&fast).await;
        }
        if self.state.borrow().expects_all_votes && fast.decided() == Some(Outcome::Ready) {
            let patience = flush_time.min(self.timing.fast_path);
            unanimous.wait_for("last vote", patience).await;
        }
        let is_uncontested = self.is_uncontested(role, index, view);
        match path.fired().filter(|_| is_uncontested) {
            Some(FAST_PATH) => {
                let commit = Commit {
                    choice: vote.proposal(),
                    dep_seen: self.seen(&round.answers.borrow(), dep_view),
                };
                self.commit_fast(role, index, commit, &unanimous).await;
                return;
            }
            Some(REGULAR_PATH) => {
                let deps = answered_deps(&round.answers.borrow());
                if let Some(dep) = final_dependency(quorums, &deps) {
                    let choice = Choice {
                        dep,
                        ..vote.proposal()
                    };
                    let dep_view = self.state.borrow().core.view_state(role.other()).current;
                    self.have_accepted(role, index, vote.ballot(), choice, dep_view)
                        .await;
                }
            }
            _ => {}
        }
        self.recover_soon(role, index, view);
    }

    async fn durable_to(&self, end: Lsn, label: &'static str) {
        let durable = self.wal.durable();
        durable.wait(label, |durable| *durable >= end).await;
    }

    /// Any majority shows a unanimous proposal to a recovery. Otherwise a recovery relies on what its pilot remembers.
    async fn commit_fast(
        &self,
        role: PilotRole,
        index: Index,
        commit: Commit,
        unanimous: &QuorumEvent,
    ) {
        let is_unanimous = || unanimous.decided() == Some(Outcome::Ready);
        if is_unanimous() || !self.wal.keeps() || self.mutates(Mutation::NeverFlushDecisions) {
            return self.commit(role, index, commit);
        }
        self.commit_durably(role, index, commit).await;
        self.state.borrow_mut().expects_all_votes = is_unanimous();
    }

    fn is_uncontested(&self, role: PilotRole, index: Index, view: View) -> bool {
        self.state.borrow().core.is_uncontested(role, index, view)
    }

    /// The view of the other role, if a majority knows the dependency in it.
    fn seen(&self, answers: &FastAnswers, dep_view: View) -> Option<View> {
        let saw = answers.iter().filter(|(_, answer)| answer.dep_seen).count();
        let quorums = self.state.borrow().core.quorums();
        self.majority_saw(quorums, saw).then_some(dep_view)
    }
}

type FastAnswers = [(ReplicaId, FastReply)];

fn answered_deps(answers: &FastAnswers) -> Vec<Index> {
    answers.iter().map(|(_, answer)| answer.dep).collect()
}
