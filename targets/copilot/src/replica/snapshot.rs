//! Sends snapshots to replicas that lack decisions which the others have truncated.
//!
//! Any peer can be the source, even if each side has discarded entries that the other lacks, because both apply the same changes
//! in the same order. The receiver adopts the source's log positions, and copies its store only if it has not executed the entry
//! of the source's last change.

use std::time::Duration;

use depfast::{Instant, Responder};

use super::Copilot;
use super::ask::REQUEST_TIMEOUT;
use super::header::SnapshotHeader;
use crate::core::ReplicaId;
use crate::message::{SnapshotPiece, SnapshotRequest};
use crate::wire::Wire;

/// How long both sides keep an interrupted transfer.
pub(super) const RESUME_WITHIN: Duration = Duration::from_secs(30);

/// A snapshot that a peer is fetching. When all of it is sent, it is kept while the peer fetches the decisions that follow.
pub(crate) struct OutgoingSnapshot {
    /// The latest request and its answer, which may have been lost.
    request: SnapshotRequest,
    piece: SnapshotPiece,
    rest: kv::Snapshot,
    pub(super) sent_bytes: usize,
    last_request: Instant,
}

impl OutgoingSnapshot {
    pub(super) fn is_expired(&self, now: Instant) -> bool {
        now.since(self.last_request)
            >= if self.piece.is_last {
                REQUEST_TIMEOUT
            } else {
                RESUME_WITHIN
            }
    }

    /// Notes that the peer asks for decisions. That does not prolong a transfer which it has given up.
    pub(super) const fn note_learning(&mut self, now: Instant) {
        if self.piece.is_last {
            self.last_request = now;
        }
    }

    fn advance(&mut self, piece_bytes: usize) {
        self.request.piece += 1;
        self.piece.chunks.clear();
        let end = self.sent_bytes + piece_bytes;
        for chunk in &mut self.rest {
            self.sent_bytes += chunk.len();
            self.piece.chunks.push(chunk);
            if self.sent_bytes >= end {
                return;
            }
        }
        self.piece.is_last = true;
    }
}

impl Copilot {
    /// Sends a peer the next piece of a snapshot, or the previous one again.
    pub(crate) fn on_snapshot_request(
        &self,
        from: ReplicaId,
        request: SnapshotRequest,
        respond: Responder,
    ) {
        let mut state = self.state.borrow_mut();
        let (now, piece_bytes) = (self.env.now(), self.sizes.piece_bytes);
        let sending = state.snapshots.get_mut(&from);
        let piece = match sending.filter(|snapshot| snapshot.request.attempt == request.attempt) {
            Some(sending) => {
                if request.piece == sending.request.piece + 1 {
                    sending.advance(piece_bytes);
                } else {
                    self.env.mark("repeated snapshot pieces");
                }
                sending.last_request = now;
                (request.piece == sending.request.piece).then(|| sending.piece.clone())
            }
            None if request.piece == 0 => {
                let piece = SnapshotPiece {
                    snapshot: self.env.random_u64(),
                    chunks: vec![SnapshotHeader::of(&state).encode()],
                    is_last: false,
                };
                let sending = OutgoingSnapshot {
                    request,
                    piece: piece.clone(),
                    rest: state.machine.store.snapshot_in_chunks(piece_bytes),
                    sent_bytes: 0,
                    last_request: now,
                };
                state.snapshots.insert(from, sending);
                Some(piece)
            }
            None => None,
        };
        drop(state);
        match request.piece {
            0 => self.report_decisions(respond, piece.encode()),
            // The peer has the header, so no crash can undo what the snapshot holds.
            _ => respond.send(vec![piece.encode()]),
        }
    }
}
