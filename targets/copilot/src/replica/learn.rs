//! Catching up on missed decisions.

use std::rc::Rc;
use std::time::Duration;

use depfast::Responder;

use super::Copilot;
use crate::core::{Index, PerPilot, PilotRole, Rejection, ReplicaId};
use crate::message::{Decisions, LEARN, Learn};
use crate::wire::Wire;

/// A peer that does not answer within this time is not asked again until its next heartbeat.
const PATIENCE: Duration = Duration::from_secs(1);

impl Copilot {
    /// Asks for decisions that a peer has known for a while and that this replica lacks.
    pub(crate) async fn learn_forever(self: Rc<Self>) {
        loop {
            self.peers_ahead
                .wait("missing decisions", |()| {
                    PilotRole::BOTH
                        .into_iter()
                        .any(|role| self.peer_ahead(role).is_some())
                })
                .await;
            let before = self.committed();
            self.env
                .timeout("decisions on their way", self.timing.heartbeat / 2)
                .await;
            for role in PilotRole::BOTH {
                if self.committed()[role] == before[role] {
                    self.learn(role).await;
                }
            }
        }
    }

    fn committed(&self) -> PerPilot<Index> {
        let state = self.state.borrow();
        PerPilot::new(|role| state.core.log(role).committed())
    }

    /// A peer that knows the first decision that this replica lacks.
    fn peer_ahead(&self, role: PilotRole) -> Option<ReplicaId> {
        let state = self.state.borrow();
        let own = state.core.log(role).committed();
        let knows = |peer: &&ReplicaId| {
            let peer = state.peers.get(*peer);
            peer.is_some_and(|peer| peer.committed[role] > own)
        };
        self.peers.iter().find(knows).copied()
    }

    async fn learn(&self, role: PilotRole) {
        while !self.is_backlogged()
            && let Some(peer) = self.peer_ahead(role)
        {
            let from = self.committed()[role].next();
            let question = Learn { role, from }.encode();
            let call = self.call(peer, LEARN, question);
            let answer = self
                .env
                .within("lesson", PATIENCE, call.wait("lesson"))
                .await;
            let decisions = answer
                .and_then(Result::ok)
                .and_then(Result::<Decisions, Rejection>::decode);
            let mut state = self.state.borrow_mut();
            match decisions {
                Some(Ok(decisions)) if !decisions.is_empty() => {
                    for (index, commit) in (from.0..).map(Index).zip(decisions) {
                        self.learn_decision(&mut state, role, index, commit);
                    }
                }
                Some(Err(_)) => {
                    drop(state);
                    // The peer has not executed more than this replica, so another one has to help.
                    if !self.fetch_snapshot(peer).await {
                        self.forget_progress(role, peer);
                    }
                }
                _ => {
                    drop(state);
                    self.forget_progress(role, peer);
                }
            }
        }
    }

    /// Assumes that a peer knows no more than this replica, until its next heartbeat.
    fn forget_progress(&self, role: PilotRole, peer: ReplicaId) {
        let mut state = self.state.borrow_mut();
        state.peers.entry(peer).or_default().committed[role] = Index::ZERO;
    }

    pub(crate) fn on_learn(&self, peer: ReplicaId, question: Learn, respond: Responder) {
        if let Some(catch_up) = self.state.borrow_mut().catching_up.get_mut(&peer) {
            catch_up.last_request = self.env.now();
        }
        let Learn { role, from } = question;
        self.answer(respond, |core| {
            let log = core.log(role);
            if from <= log.base() {
                return Err(Rejection::Forgotten(log.base()));
            }
            let mut bytes = 0;
            let known = from.previous().until(log.committed());
            let decisions = known.map_while(|index| core.decision(role, index).cloned());
            let decisions = decisions.take_while(|commit| {
                let batch = commit.choice.value.as_ref().map(|value| &value.batch);
                let before = bytes;
                bytes += 64 + batch.map_or(0, |batch| batch.bytes().len());
                before < self.sizes.piece_bytes
            });
            Ok(Decisions::from_iter(decisions))
        });
    }
}
