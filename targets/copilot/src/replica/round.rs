//! A request to all peers, repeated until enough have answered.

use std::cell::{Cell, RefCell};
use std::rc::Rc;

use bytes::Bytes;
use depfast::event::RpcResult;
use depfast::{Outcome, QuorumEvent, Verdict};

use super::{Copilot, RESEND, RESEND_LIMIT};
use crate::core::{Index, PilotRole, Rejection, ReplicaId, View};
use crate::wire::Wire;

/// One round of messages about an entry.
pub(crate) struct Round<T, J> {
    copilot: Rc<Copilot>,
    role: PilotRole,
    index: Index,
    view: View,
    method: u8,
    request: Bytes,
    /// The answers, by replica.
    pub(crate) answers: RefCell<Vec<(ReplicaId, T)>>,
    /// The quorum of replicas that have answered.
    pub(crate) majority: QuorumEvent,
    judge: J,
    /// Whether a replica has promised a higher ballot. Its proposer may have failed, and the others may be too few.
    preempted: Cell<bool>,
}

impl<T: Wire + 'static, J: Fn(ReplicaId, Option<&T>) + Clone + 'static> Round<T, J> {
    /// Asks all peers. `judge` gets each answer, or `None` for a refusal or a lost call.
    pub(crate) fn ask(
        copilot: &Rc<Copilot>,
        (role, index, view): (PilotRole, Index, View),
        method: u8,
        request: Bytes,
        judge: J,
    ) -> Rc<Self> {
        let round = Rc::new(Self {
            copilot: Rc::clone(copilot),
            role,
            index,
            view,
            method,
            request,
            answers: RefCell::default(),
            majority: QuorumEvent::majority(&copilot.env, copilot.peers.len() + 1),
            judge,
            preempted: Cell::new(false),
        });
        round.ask_unanswered();
        round
    }

    fn ask_unanswered(self: &Rc<Self>) {
        for peer in &self.copilot.peers {
            if self.has_answer_of(*peer) {
                continue;
            }
            let call = self.copilot.call(*peer, self.method, self.request.clone());
            call.observe(self.observer(*peer));
        }
    }

    fn has_answer_of(&self, member: ReplicaId) -> bool {
        let answers = self.answers.borrow();
        answers.iter().any(|(known, _)| *known == member)
    }

    /// Returns the handler of a peer's reply.
    ///
    /// The handler does not keep the round alive: a peer with a stalled disk leaves thousands of calls unanswered, and each
    /// round holds a batch. A reply that arrives after the round has ended is still judged and learned from.
    fn observer(self: &Rc<Self>, peer: ReplicaId) -> impl FnOnce(RpcResult) + use<T, J> {
        let (round, copilot) = (Rc::downgrade(self), Rc::clone(&self.copilot));
        let (role, index, judge) = (self.role, self.index, self.judge.clone());
        move |result| {
            let answer = result.ok().and_then(Result::<T, Rejection>::decode);
            match (answer, round.upgrade()) {
                (Some(Ok(answer)), Some(round)) => round.add(peer, answer),
                (Some(Ok(answer)), None) => judge(peer, Some(&answer)),
                (Some(Err(refusal)), round) => {
                    let preempted = matches!(refusal, Rejection::Promised(_));
                    copilot.learn_from_refusal(role, index, refusal);
                    judge(peer, None);
                    if let Some(round) = round {
                        round.preempted.set(round.preempted.get() || preempted);
                        round.majority.vote(peer, Verdict::Reject);
                    }
                }
                (None, _) => judge(peer, None),
            }
        }
    }

    /// Counts an answer, this replica's own included.
    pub(crate) fn add(&self, member: ReplicaId, answer: T) {
        if self.has_answer_of(member) {
            return;
        }
        (self.judge)(member, Some(&answer));
        self.answers.borrow_mut().push((member, answer));
        self.majority.vote(member, Verdict::Accept);
    }

    /// Waits until a majority has answered. Returns false if a majority cannot be reached, if none answers in time after the
    /// round was preempted, or if the entry need not be decided in this view any more.
    pub(crate) async fn majority(self: &Rc<Self>, label: &'static str) -> bool {
        let mut delay = RESEND;
        loop {
            match self.majority.wait_for(label, delay).await {
                Outcome::Ready => return true,
                Outcome::Fail => return false,
                Outcome::Timeout if self.preempted.get() || self.is_over() => return false,
                Outcome::Timeout => self.ask_unanswered(),
            }
            delay = (delay * 2).min(RESEND_LIMIT);
        }
    }

    fn is_over(&self) -> bool {
        let state = self.copilot.state.borrow();
        state.core.view_state(self.role).current != self.view
            || state.core.is_decided(self.role, self.index)
    }
}
