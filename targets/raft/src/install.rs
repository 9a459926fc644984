//! How a follower that lags too far installs a snapshot of its leader.

use std::io;
use std::rc::Rc;

use bytes::Bytes;
use depfast::Responder;
use depfast::wire::Wire;

use crate::membership;
use crate::message::{Part, SnapshotGap, SnapshotReply, SnapshotRequest};
use crate::replica::Raft;
use crate::snapshot::restore;
use crate::storage::{SnapshotWriter, is_full};
use crate::types::ReplicaId;

/// A snapshot of which more chunks are expected.
pub(crate) struct IncomingSnapshot {
    from: ReplicaId,
    writer: SnapshotWriter,
}

impl Raft {
    pub(crate) fn on_snapshot(
        self: &Rc<Self>,
        from: ReplicaId,
        mut body: Bytes,
        respond: Responder,
    ) {
        let Some(request) = SnapshotRequest::take(&mut body) else {
            return;
        };
        let mut state = self.state.borrow_mut();
        if request.term < state.term() {
            let reply = SnapshotReply {
                term: state.term(),
                expects: SnapshotGap::From(0),
            };
            drop(state);
            self.reply_when_durable(respond, reply.encode());
            return;
        }
        self.accept_leader(&mut state, from, request.term);
        if state.receiving {
            // The previous chunk is still being written. The leader sends this one again.
            return;
        }
        state.receiving = true;
        let incoming = state.incoming.take();
        drop(state);
        let this = Rc::clone(self);
        self.env.spawn(async move {
            let result = this.receive(from, &request, body, incoming).await;
            let mut state = this.state.borrow_mut();
            state.receiving = false;
            let expects = match result {
                Ok((expects, incoming)) => {
                    state.incoming = incoming;
                    expects
                }
                // The disk is full. The leader tries again.
                Err(error) if is_full(&error) => return,
                Err(error) => return this.wal.fail(error),
            };
            let reply = SnapshotReply {
                term: state.term(),
                expects,
            };
            drop(state);
            this.reply_when_durable(respond, reply.encode());
        });
    }

    async fn receive(
        &self,
        from: ReplicaId,
        request: &SnapshotRequest,
        chunk: Bytes,
        incoming: Option<IncomingSnapshot>,
    ) -> io::Result<(SnapshotGap, Option<IncomingSnapshot>)> {
        if request.meta.index <= self.state.borrow().applied {
            return Ok((SnapshotGap::Nothing, None));
        }
        let fits = |incoming: &IncomingSnapshot| {
            incoming.from == from && *incoming.writer.meta() == request.meta
        };
        let mut incoming = match incoming.filter(fits) {
            Some(incoming) => incoming,
            None => IncomingSnapshot {
                from,
                writer: self.snapshots.begin(request.meta.clone()).await?,
            },
        };
        if request.offset != incoming.writer.offset() {
            return Ok((SnapshotGap::From(incoming.writer.offset()), Some(incoming)));
        }
        match request.part {
            Part::Chunk => {
                incoming.writer.write(chunk).await?;
                Ok((SnapshotGap::From(incoming.writer.offset()), Some(incoming)))
            }
            Part::End => {
                incoming.writer.finish(self.wal.place()).await?;
                self.install().await?;
                Ok((SnapshotGap::Nothing, None))
            }
        }
    }

    /// Makes the current snapshot the state machine's state. That need not be the one that was just received, so the store
    /// and its position come from one reader.
    async fn install(&self) -> io::Result<()> {
        let Some(reader) = self.snapshots.reader() else {
            return Ok(());
        };
        let (store, meta) = (restore(&reader).await?, reader.meta());
        let mut state = self.state.borrow_mut();
        let state = &mut *state;
        if state.applied >= meta.index {
            return Ok(());
        }
        let group = membership::decode(&meta.configuration)
            .ok_or_else(|| io::Error::from(io::ErrorKind::InvalidData))?;
        self.wal.install(&mut state.log, meta);
        state
            .membership
            .install(meta.index, &group, state.log.last());
        state.store = store;
        state.store.set_max_sessions(self.max_sessions);
        state.commit = state.commit.max(meta.index);
        state.applied = meta.index;
        state.installed += 1;
        self.connect_members(state);
        Ok(())
    }
}
