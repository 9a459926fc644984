//! Answering calls.

use std::rc::Rc;

use bytes::Bytes;

use super::frame::{self, Kind, RpcHeader};
use crate::env::Transport;
use crate::id::NodeId;

/// A handler for the calls of peers.
pub trait Service {
    /// Handles one call. It must not block. If the answer takes time, pass `respond` to a coroutine that sends it
    /// later.
    fn handle(&self, from: NodeId, method: u8, body: Bytes, respond: Responder);
}

/// The handle with which a call is answered.
pub struct Responder {
    pub(super) transport: Rc<dyn Transport>,
    pub(super) to: NodeId,
    pub(super) method: u8,
    pub(super) id: u64,
}

impl Responder {
    /// Returns the node that made the call and will receive the answer.
    pub const fn caller(&self) -> NodeId {
        self.to
    }

    /// Answers the call. If the answer cannot be queued now, it is lost like any other message.
    pub fn send(self, body: Vec<Bytes>) {
        let header = RpcHeader {
            kind: Kind::Response,
            method: self.method,
            id: self.id,
        };
        let _lost = self.transport.send(self.to, frame::seal(header, body));
    }
}
