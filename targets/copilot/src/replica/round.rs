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

impl<T: Wire + 'static, J: Fn(ReplicaId, Option<&T>) + 'static> Round<T, J> {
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
            let (round, peer) = (Rc::clone(self), *peer);
            self.copilot
                .rpc
                .call(peer, self.method, vec![self.request.clone()])
                .observe(move |result| round.take(peer, &result));
        }
    }

    fn has_answer_of(&self, member: ReplicaId) -> bool {
        let answers = self.answers.borrow();
        answers.iter().any(|(known, _)| *known == member)
    }

    fn take(&self, peer: ReplicaId, result: &RpcResult) {
        let answer = result
            .as_ref()
            .ok()
            .and_then(|bytes| Result::<T, Rejection>::decode(bytes.clone()));
        match answer {
            Some(Ok(answer)) => self.add(peer, answer),
            Some(Err(refusal)) => {
                let preempted = matches!(refusal, Rejection::Promised(_));
                self.preempted.set(self.preempted.get() || preempted);
                self.copilot
                    .learn_from_refusal(self.role, self.index, refusal);
                (self.judge)(peer, None);
                self.majority.vote(peer, Verdict::Reject);
            }
            None => (self.judge)(peer, None),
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
