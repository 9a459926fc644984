//! Dispatches the requests of peers to their handlers.

use std::rc::Rc;

use bytes::Bytes;
use depfast::{Responder, Service};

use super::Copilot;
use super::state::CopilotState;
use crate::core::{Acceptor, Choice, Commit, Index, PerPilot, PilotRole, Rejection, ReplicaId};
use crate::message::{
    ACCEPT, Accept, DECIDED, Decided, FAST_ACCEPT, FastAccept, HEARTBEAT, Heartbeat, LEARN,
    LOG_ENDS, Learn, PREPARE, Prepare, SNAPSHOT, SUBMIT, SnapshotRequest, VALIDATE, VIEW, VIEWS,
    Validate, ViewRequest,
};
use crate::wire::Wire;

/// Passes the calls of peers on to the replica.
pub(crate) struct PeerService(pub(crate) Rc<Copilot>);

impl Service for PeerService {
    fn handle(&self, from: ReplicaId, number: u8, mut body: Bytes, respond: Responder) {
        let Some(method) = self.0.open_request(from, number, &mut body) else {
            return;
        };
        if self.0.is_backlogged() && !matches!(method, HEARTBEAT | VIEW) {
            // To the sender this is a lost message. `memory.rs` explains why that is safe.
            return;
        }
        // A message that cannot be read is of a later version. Peers must be ready for calls that are not answered.
        let _unread = self.0.handle(from, method, body, respond);
    }
}

impl Copilot {
    fn handle(
        self: &Rc<Self>,
        from: ReplicaId,
        method: u8,
        body: Bytes,
        respond: Responder,
    ) -> Option<()> {
        match method {
            FAST_ACCEPT | ACCEPT | PREPARE | VALIDATE | VIEW if !self.is_voter() => {}
            FAST_ACCEPT => {
                let request = FastAccept::decode(body)?;
                let (role, is_from_pilot) = (request.role, request.value.origin.pilot == from);
                let is_accepted = self.answer(respond, |core| {
                    core.fast_accept(
                        role,
                        request.index,
                        request.value,
                        request.dep,
                        request.dep_view,
                    )
                });
                if is_accepted && is_from_pilot {
                    let mut state = self.state.borrow_mut();
                    state.last_contact[role] = self.env.now();
                    self.take_ball(&mut state, role.other(), request.dep);
                }
            }
            ACCEPT => {
                let request = Accept::decode(body)?;
                self.answer(respond, |core| {
                    core.accept(
                        request.role,
                        request.index,
                        request.ballot,
                        request.choice,
                        request.dep_view,
                    )
                });
            }
            PREPARE => {
                let Prepare {
                    role,
                    index,
                    ballot,
                } = Prepare::decode(body)?;
                self.answer(respond, |core| core.prepare(role, index, ballot));
            }
            VALIDATE => {
                let request = Validate::decode(body)?;
                self.answer(respond, |core| {
                    core.validate(request.role, request.index, request.ballot, request.dep)
                });
            }
            DECIDED => self.on_decided(from, Decided::decode(body)?),
            LEARN => self.on_learn(from, Learn::decode(body)?, respond),
            SNAPSHOT => self.on_snapshot_request(from, SnapshotRequest::decode(body)?, respond),
            SUBMIT => self.on_submit(body),
            HEARTBEAT => self.on_heartbeat(from, &Heartbeat::decode(body)?),
            VIEW => self.on_view_request(from, ViewRequest::decode(body)?, respond),
            VIEWS => {
                self.answer(respond, |core| {
                    Ok(PerPilot::new(|role| *core.view_state(role)))
                });
            }
            LOG_ENDS => {
                self.answer(respond, |core| {
                    Ok(PerPilot::new(|role| core.log(role).known()))
                });
            }
            _ => {}
        }
        Some(())
    }

    /// Applies a peer's request to the protocol state, and replies once the change is durable. Returns whether the
    /// request was granted.
    pub(super) fn answer<T: Wire>(
        &self,
        respond: Responder,
        act: impl FnOnce(&mut Acceptor) -> Result<T, Rejection>,
    ) -> bool {
        let mut state = self.state.borrow_mut();
        let reply = act(&mut state.core);
        self.record_changes(&mut state);
        drop(state);
        self.promises.send(self.wal.end(), respond, reply.encode());
        reply.is_ok()
    }

    fn on_decided(&self, from: ReplicaId, message: Decided) {
        let Decided {
            role,
            index,
            origin,
            dep,
            dep_seen,
        } = message;
        let mut state = self.state.borrow_mut();
        let value = match origin {
            None => None,
            Some(origin) => {
                let entry = state.core.log(role).get(index);
                let Some(value) = entry.and_then(|entry| entry.batch_of(origin)).cloned() else {
                    self.note_missing(&mut state, from, role, index);
                    return;
                };
                Some(value)
            }
        };
        let choice = Choice { value, dep };
        self.learn_decision(&mut state, role, index, Commit { choice, dep_seen });
    }

    /// Notes that a peer knows a decision which this replica lacks.
    fn note_missing(
        &self,
        state: &mut CopilotState,
        peer: ReplicaId,
        role: PilotRole,
        index: Index,
    ) {
        let known = &mut state.peers.entry(peer).or_default().committed[role];
        *known = index.max(*known);
        self.peers_ahead.set(());
    }
}
