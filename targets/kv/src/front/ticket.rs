//! The handle with which a replica answers one request.

use std::rc::Weak;

use bytes::BytesMut;
use resp::{RespVersion, encode};

use super::connection::Connection;
use crate::replica::Refusal;

/// The handle with which a replica answers one request, exactly once. Answers are sent in the order of the requests.
#[must_use = "a request that is never answered blocks its connection"]
pub struct Ticket {
    /// The reference is weak because the connection holds the replica, which holds tickets. The connection's own
    /// coroutine keeps it alive until every ticket is answered.
    pub(super) connection: Weak<Connection>,
    pub(super) turn: u64,
    pub(super) cost: Cost,
    /// The hash slot of the request's first key, for a `MOVED` reply.
    pub(super) slot: u16,
    pub(super) protocol: RespVersion,
}

/// The bytes that a request holds until it is answered. They are zero if it does not go to the replica.
#[derive(Clone, Copy, Default)]
pub(super) struct Cost {
    /// The length of the request, in the replica's backlog.
    pub(super) request: usize,
    /// The estimated length of the reply, in its connection's room for unread replies.
    pub(super) reply: usize,
}

impl Ticket {
    /// Answers the request. `write` appends the reply in RESP2, and it is translated for a RESP3 client.
    pub fn answer(self, write: impl FnOnce(&mut BytesMut)) {
        self.answer_as(|out, protocol| match protocol {
            RespVersion::V2 => write(out),
            RespVersion::V3 => {
                let mut plain = BytesMut::new();
                write(&mut plain);
                protocol.translate(&plain, out);
            }
        });
    }

    /// Answers the request. `write` appends the reply in the client's protocol version.
    pub(super) fn answer_as(self, write: impl FnOnce(&mut BytesMut, RespVersion)) {
        if let Some(connection) = self.connection.upgrade() {
            connection.answer(self.turn, self.cost, |out| write(out, self.protocol));
        }
    }

    /// Whether all earlier requests on the same connection have been answered.
    pub fn is_next(&self) -> bool {
        (self.connection.upgrade()).is_none_or(|connection| connection.turn() == self.turn)
    }

    /// Identifies the connection of the request, unless that has ended.
    pub fn connection_id(&self) -> Option<i64> {
        self.connection.upgrade().map(|connection| connection.id)
    }

    /// Replies with `OK`.
    pub fn ok(self) {
        self.answer(|out| encode::simple(out, "OK"));
    }

    /// Answers with an error that says what the client can do.
    pub fn refuse(self, refusal: Refusal) {
        let slot = self.slot;
        let connection = self.connection.clone();
        self.answer(|out| match refusal {
            Refusal::NotLeader(leader) => {
                let connection = connection.upgrade();
                let front = connection.as_ref().map(|connection| connection.front());
                match leader.and_then(|leader| front?.address(leader)) {
                    Some(address) => encode::error(out, &format!("MOVED {slot} {address}")),
                    None => encode::error(out, "CLUSTERDOWN no leader is known at present"),
                }
            }
            Refusal::Busy => encode::error(out, "TRYAGAIN the leader is changing"),
            Refusal::NoSpace => encode::error(
                out,
                "MISCONF the leader's disk is full, or too few other members have room: writes are refused until there is room, reads are served",
            ),
            Refusal::NoLocalSpace => encode::error(
                out,
                "MISCONF the disk of this member is full: it refuses writes until there is room",
            ),
            Refusal::Rejected(reason) => encode::error(out, &format!("ERR {reason}")),
            Refusal::Unknown => encode::error(
                out,
                "UNKNOWN leadership was lost: the request may or may not take effect",
            ),
        });
    }
}
