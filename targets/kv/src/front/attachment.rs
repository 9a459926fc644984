//! The session to which a connection's `DF.DO` commands belong.

use resp::{Reply, parse_reply};

use crate::command::SessionId;

/// No session has this generation, so the commands after a failed `DF.SESSION` are refused.
const NO_GENERATION: u64 = 0;

#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Attachment {
    #[default]
    None,
    /// The reply to the request with this turn will tell the generation. A `DF.DO` waits until then.
    Opening(SessionId, u64),
    /// Commands are stamped with this session and generation.
    Attached(SessionId, Option<u64>),
}

impl Attachment {
    /// The attachment after this reply to `DF.SESSION`.
    pub(super) fn from_reply(session: SessionId, reply: &[u8]) -> Self {
        let generation = match parse_reply(reply) {
            Ok(Some((Reply::Integer(generation), _))) => generation.cast_unsigned(),
            _ => NO_GENERATION,
        };
        Self::Attached(session, Some(generation))
    }
}
