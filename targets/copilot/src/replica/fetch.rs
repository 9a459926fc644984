//! Fetches and installs a snapshot. A transfer that is interrupted goes on with the piece that is missing.

use depfast::Instant;

use super::Copilot;
use super::header::SnapshotHeader;
use super::source::Source;
use crate::core::PilotRole;
use crate::machine::StateMachine;
use crate::message::{SNAPSHOT, SnapshotPiece, SnapshotRequest};
use crate::wire::Wire;

/// A snapshot of which a part has arrived.
pub(super) struct IncomingSnapshot {
    source: Source,
    next: SnapshotRequest,
    snapshot: u64,
    header: SnapshotHeader,
    store: kv::Restoring,
    pub(super) last_piece: Instant,
}

enum Transfer {
    Complete,
    /// The source is silent.
    Interrupted,
    /// The source is too slow, or does not have the snapshot any more.
    Abandoned,
}

impl Copilot {
    /// Installs the snapshot that is `partial`, or else one of `source`, and returns where it came from. Returns `None` if that
    /// failed or was nothing new. `role` names the log whose decisions are missing.
    pub(super) async fn fetch_snapshot(
        &self,
        role: PilotRole,
        mut source: Source,
        partial: &mut Option<IncomingSnapshot>,
    ) -> Option<Source> {
        let mut incoming = match partial.take() {
            Some(incoming) if self.fastest_of(&[incoming.source.peer]).await.is_some() => incoming,
            _ => {
                let first = SnapshotRequest {
                    attempt: self.env.random_u64(),
                    piece: 0,
                };
                let answer = self
                    .ask_source(&mut source, SNAPSHOT, first.encode(), "snapshot")
                    .await?;
                let mut piece = Option::<SnapshotPiece>::decode(answer)??;
                let header = SnapshotHeader::decode(piece.chunks.pop()?)?;
                if !header.is_ahead_of(&SnapshotHeader::of(&self.state.borrow())) {
                    self.env.mark("snapshots that need no store");
                    return self.install(&header, None).then_some(source);
                }
                IncomingSnapshot {
                    source,
                    next: SnapshotRequest { piece: 1, ..first },
                    snapshot: piece.snapshot,
                    header,
                    store: kv::Restoring::default(),
                    last_piece: self.env.now(),
                }
            }
        };
        match self.fetch_pieces(role, &mut incoming).await {
            Transfer::Complete => {
                let machine = incoming.header.machine(incoming.store.finish().ok()?);
                self.install(&incoming.header, Some(machine))
                    .then_some(incoming.source)
            }
            Transfer::Interrupted => {
                *partial = Some(incoming);
                None
            }
            Transfer::Abandoned => None,
        }
    }

    async fn fetch_pieces(&self, role: PilotRole, incoming: &mut IncomingSnapshot) -> Transfer {
        let source = &mut incoming.source;
        while !self.has_better_source(role, source).await {
            let request = incoming.next.encode();
            let Some(answer) = self.ask_source(source, SNAPSHOT, request, "snapshot").await else {
                return Transfer::Interrupted;
            };
            let Some(Some(piece)) = Option::<SnapshotPiece>::decode(answer) else {
                break;
            };
            if piece.snapshot != incoming.snapshot
                || piece
                    .chunks
                    .iter()
                    .any(|chunk| incoming.store.take(chunk).is_err())
            {
                break;
            }
            if piece.is_last {
                return Transfer::Complete;
            }
            incoming.next.piece += 1;
            incoming.last_piece = self.env.now();
        }
        Transfer::Abandoned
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
        state.core.install_deps(&header.executed_deps);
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
        self.env.mark("installed snapshots");
        true
    }
}
