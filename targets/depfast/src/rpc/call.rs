//! The handle with which a pending call is withdrawn or abandoned.

use std::rc::Weak;

use super::{Inner, RpcError};
use crate::id::NodeId;

/// A handle to a call that may still be unanswered.
#[derive(Clone)]
pub(crate) struct Call {
    pub(super) rpc: Weak<Inner>,
    pub(super) peer: NodeId,
    pub(super) id: u64,
}

impl Call {
    /// Whether the call has been neither answered nor abandoned.
    pub(crate) fn is_open(&self) -> bool {
        let rpc = self.rpc.upgrade();
        rpc.is_some_and(|rpc| rpc.pending.borrow().is_open(self.peer, self.id))
    }

    /// Abandons the call if it has not left this node. Returns whether the call has ended.
    pub(crate) fn drop_unsent(&self) -> bool {
        let Some(rpc) = self.rpc.upgrade() else {
            return true;
        };
        if rpc.withdraw(self.peer, self.id) {
            rpc.give_up(self.peer, self.id, RpcError::NotNeeded);
        }
        let open = rpc.pending.borrow().is_open(self.peer, self.id);
        !open
    }

    /// Abandons the call, whether or not it was sent.
    pub(crate) fn release(&self) {
        if let Some(rpc) = self.rpc.upgrade() {
            rpc.withdraw(self.peer, self.id);
            rpc.give_up(self.peer, self.id, RpcError::Released);
        }
    }
}
