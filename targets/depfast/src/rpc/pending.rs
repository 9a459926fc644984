//! Calls that wait for an answer, a bounded number per peer.

use std::collections::BTreeMap;

use crate::env::FrameId;
use crate::event::{Completion, RpcResult};
use crate::id::NodeId;

/// The maximum number of unanswered calls to one peer. Beyond it the oldest is abandoned, so that a stopped peer costs
/// bounded memory.
pub(super) const MAX_CALLS_PER_PEER: usize = 4096;

#[derive(Default)]
pub(super) struct PendingCalls {
    last_id: u64,
    calls: BTreeMap<NodeId, BTreeMap<u64, Unanswered>>,
}

pub(super) struct Unanswered {
    pub(super) completion: Completion<RpcResult>,
    frame_id: Option<FrameId>,
}

impl PendingCalls {
    /// Starts the call IDs at a random number. Otherwise a late answer to a call from before a restart could be
    /// mistaken for the answer to a new call.
    pub(super) fn with_random_start(random: u64) -> Self {
        Self {
            last_id: random >> 1,
            calls: BTreeMap::new(),
        }
    }

    /// Registers a call. Also returns the ID of an older call that must be abandoned to stay within `limit`, if any.
    pub(super) fn open(
        &mut self,
        peer: NodeId,
        limit: usize,
    ) -> (u64, Completion<RpcResult>, Option<u64>) {
        self.last_id += 1;
        let calls = self.calls.entry(peer).or_default();
        let surplus = if calls.len() >= limit {
            calls.first_key_value().map(|(id, _)| *id)
        } else {
            None
        };
        let completion = Completion::default();
        let call = Unanswered {
            completion: completion.clone(),
            frame_id: None,
        };
        calls.insert(self.last_id, call);
        (self.last_id, completion, surplus)
    }

    /// Records the ID of the frame that carries a call.
    pub(super) fn sent(&mut self, peer: NodeId, id: u64, frame_id: FrameId) {
        if let Some(call) = self
            .calls
            .get_mut(&peer)
            .and_then(|calls| calls.get_mut(&id))
        {
            call.frame_id = Some(frame_id);
        }
    }

    pub(super) fn frame_id(&self, peer: NodeId, id: u64) -> Option<FrameId> {
        self.calls.get(&peer)?.get(&id)?.frame_id
    }

    pub(super) fn is_open(&self, peer: NodeId, id: u64) -> bool {
        (self.calls.get(&peer)).is_some_and(|calls| calls.contains_key(&id))
    }

    pub(super) fn close(&mut self, peer: NodeId, id: u64) -> Option<Completion<RpcResult>> {
        let call = self.calls.get_mut(&peer)?.remove(&id)?;
        Some(call.completion)
    }

    pub(super) fn drain(&mut self, peer: NodeId) -> Vec<Completion<RpcResult>> {
        let calls = self.calls.remove(&peer).unwrap_or_default();
        calls.into_values().map(|call| call.completion).collect()
    }

    /// Removes and returns the pending calls to all peers.
    pub(super) fn drain_all(&mut self) -> Vec<Completion<RpcResult>> {
        let calls = std::mem::take(&mut self.calls).into_values().flatten();
        calls.map(|(_, call)| call.completion).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_call_to_a_silent_peer_is_given_up() {
        let mut pending = PendingCalls::default();
        let silent = NodeId(2);
        for _ in 0..MAX_CALLS_PER_PEER {
            assert!(pending.open(silent, MAX_CALLS_PER_PEER).2.is_none());
        }
        assert!(pending.open(NodeId(3), MAX_CALLS_PER_PEER).2.is_none());
        let (_, _, surplus) = pending.open(silent, MAX_CALLS_PER_PEER);
        assert_eq!(surplus, Some(1));
        assert!(pending.close(silent, 1).is_some());
        assert!(pending.close(silent, 1).is_none());
        assert_eq!(pending.drain(silent).len(), MAX_CALLS_PER_PEER);
    }
}
