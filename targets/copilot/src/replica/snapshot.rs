//! Snapshots for replicas that lack decisions which the others have truncated.

use std::time::Duration;

use bytes::Bytes;
use depfast::Responder;

use super::Copilot;
use super::header::SnapshotHeader;
use crate::core::{PilotRole, ReplicaId};
use crate::machine::StateMachine;
use crate::message::{SNAPSHOT, SnapshotRequest};
use crate::wire::Wire;

/// A peer that does not answer within this time is given up.
pub(super) const PATIENCE: Duration = Duration::from_secs(2);

/// A snapshot that is being sent to a peer.
pub(crate) struct OutgoingSnapshot {
    attempt: u64,
    next: u64,
    chunks: kv::Snapshot,
}

impl Copilot {
    /// Sends a peer the next piece of a snapshot. The first one is the header, and the last one is empty.
    pub(crate) fn on_snapshot_request(
        &self,
        from: ReplicaId,
        request: SnapshotRequest,
        respond: Responder,
    ) {
        let mut state = self.state.borrow_mut();
        let sending = state.snapshots.get_mut(&from);
        let sending = sending.filter(|sending| sending.attempt == request.attempt);
        let piece: Option<Bytes> = if request.piece == 0 {
            // A duplicate of the request must not start a later snapshot, because the peer has the header of the first one.
            if sending.is_some() {
                return;
            }
            state.snapshots.remove(&from);
            state.catching_up.remove(&from);
            let sending = OutgoingSnapshot {
                attempt: request.attempt,
                next: 1,
                chunks: state.machine.store.snapshot(),
            };
            state.snapshots.insert(from, sending);
            Some(SnapshotHeader::of(&state).encode())
        } else {
            let Some(sending) = sending.filter(|sending| sending.next == request.piece) else {
                return;
            };
            sending.next += 1;
            let piece = sending.chunks.next();
            if piece.is_none() {
                state.snapshots.remove(&from);
            }
            piece
        };
        let catch_up = state.catching_up.entry(from).or_default();
        catch_up.snapshot_bytes += piece.as_ref().map_or(0, Bytes::len);
        catch_up.last_request = self.env.now();
        drop(state);
        self.promises.send(self.wal.end(), respond, piece.encode());
    }

    /// Installs what a peer has executed, with its store if it has executed more commands. Returns false if that failed or was
    /// nothing new.
    pub(crate) async fn fetch_snapshot(&self, peer: ReplicaId) -> bool {
        let attempt = self.env.random_u64();
        let ask = |piece| SnapshotRequest { attempt, piece };
        let Some(Some(header)) = self.piece(peer, ask(0)).await else {
            return false;
        };
        let Some(header) = SnapshotHeader::decode(header) else {
            return false;
        };
        if !header.is_ahead_of(&SnapshotHeader::of(&self.state.borrow())) {
            return self.install(&header, None);
        }
        let mut restoring = kv::Restoring::default();
        for number in 1.. {
            match self.piece(peer, ask(number)).await {
                Some(Some(chunk)) if restoring.take(&chunk).is_ok() => {}
                Some(None) => break,
                _ => return false,
            }
        }
        let Ok(store) = restoring.finish() else {
            return false;
        };
        self.install(&header, Some(header.machine(store)))
    }

    async fn piece(&self, peer: ReplicaId, request: SnapshotRequest) -> Option<Option<Bytes>> {
        let call = self.call(peer, SNAPSHOT, request.encode());
        let answer = self
            .env
            .within("snapshot", PATIENCE, call.wait("snapshot"))
            .await?;
        Option::<Bytes>::decode(answer.ok()?)
    }

    fn install(&self, header: &SnapshotHeader, machine: Option<StateMachine>) -> bool {
        let mut state = self.state.borrow_mut();
        let state = &mut *state;
        // This replica may have executed more while the store was being sent.
        let is_ahead = header.is_ahead_of(&SnapshotHeader::of(state));
        assert!(
            machine.is_some() || !is_ahead,
            "{}: a snapshot lacks its store",
            self.me
        );
        if !state.core.install(&header.executed, header.greatest_dep) {
            return false;
        }
        for role in PilotRole::BOTH {
            let next = state.core.log(role).executed().next();
            state.decided_at[role] = state.decided_at[role].split_off(&next);
            state.core.learn_view_state(role, header.views[role]);
        }
        if let Some(machine) = machine.filter(|_| is_ahead) {
            state.machine = machine;
            state.last_change = header.last_change.clone();
            self.configure(&mut state.machine);
            state.proxy.answer_after_snapshot(&state.machine);
        }
        self.record_changes(state);
        self.wal.state_replaced();
        self.progressed.set(());
        true
    }
}
