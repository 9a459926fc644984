//! The errors of calls between nodes.

use std::fmt;

use crate::env::SendError;

/// Why a call will not be answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RpcError {
    /// The queue to the peer was full, so that the call was never sent.
    QueueFull,
    /// There is no connection to the node, the connection broke, or the node is not a peer.
    Disconnected,
    /// The call was abandoned because too many later calls to this peer are unanswered.
    Superseded,
    /// The call was dropped because its quorum was decided before it left this node.
    NotNeeded,
    /// The call was abandoned because it was still unanswered some time after its quorum was decided.
    Released,
    /// The wait exceeded the limit of [`set_default_timeout`](crate::Env::set_default_timeout).
    TimedOut,
}

impl fmt::Display for RpcError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::QueueFull => "the queue to the peer is full",
            Self::Disconnected => "the peer is not connected",
            Self::Superseded => "the peer left too many calls unanswered",
            Self::NotNeeded => "the quorum was decided before the call was sent",
            Self::Released => "the call was given up after its quorum was decided",
            Self::TimedOut => "the default timeout was reached",
        })
    }
}

impl std::error::Error for RpcError {}

impl From<SendError> for RpcError {
    fn from(error: SendError) -> Self {
        match error {
            SendError::QueueFull => Self::QueueFull,
            SendError::Disconnected => Self::Disconnected,
        }
    }
}

/// Why a typed call has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum CallError {
    /// The peer will not answer.
    Unanswered(RpcError),
    /// The answer is not of the declared type, as when the peer has another version of the service.
    Unreadable,
}

impl fmt::Display for CallError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unanswered(why) => why.fmt(f),
            Self::Unreadable => f.write_str("the peer's answer is not of the declared type"),
        }
    }
}

impl std::error::Error for CallError {}
