//! The replies of one connection, in the order of its requests.

use std::collections::BTreeMap;
use std::io;

use bytes::{Buf, Bytes, BytesMut};
use depfast::Stream;
use resp::encode;

use super::ClientLimits;

/// How many errors for refused requests are built at a time.
const ERRORS_AT_ONCE: u64 = 256;

#[derive(Default)]
pub(super) struct Replies {
    out: BytesMut,
    /// The number of requests that have got a turn.
    issued: u64,
    /// The turn of the request whose reply must be sent next.
    next: u64,
    /// Replies that were ready before those of earlier requests.
    early: BTreeMap<u64, Bytes>,
    early_bytes: usize,
    /// The estimated size of the replies that are not ready yet.
    expected_bytes: usize,
    /// The number of requests after the last turn that were refused, because the pipeline was too long. Their errors are built
    /// only as the client reads, so they take no memory.
    refused: u64,
    /// The bytes that the socket has taken so far.
    sent: u64,
    /// Whether the socket is full, because the client does not read, or not fast enough.
    is_blocked: bool,
    /// Whether the connection is broken or was closed. Replies are then discarded.
    is_broken: bool,
}

impl Replies {
    /// Returns the turn of a new request.
    pub(super) const fn issue(&mut self) -> u64 {
        self.issued += 1;
        self.issued - 1
    }

    pub(super) const fn issued(&self) -> u64 {
        self.issued
    }

    pub(super) const fn next(&self) -> u64 {
        self.next
    }

    pub(super) const fn sent(&self) -> u64 {
        self.sent
    }

    pub(super) const fn is_blocked(&self) -> bool {
        self.is_blocked
    }

    pub(super) const fn is_broken(&self) -> bool {
        self.is_broken
    }

    /// Counts a reply before it is ready, because a batch makes many of them at once.
    pub(super) const fn expect(&mut self, bytes: usize) {
        self.expected_bytes += bytes;
    }

    /// Refuses a request. No turn may be issued until the client has got the error.
    pub(super) const fn refuse(&mut self) {
        self.refused += 1;
    }

    pub(super) const fn is_refusing(&self) -> bool {
        self.refused > 0
    }

    /// Whether another request may be executed before the client has received more replies.
    pub(super) fn has_room(&self, limits: &ClientLimits) -> bool {
        self.issued - self.next < limits.pipeline
            && self.out.len() + self.early_bytes + self.expected_bytes < limits.unread_bytes
    }

    pub(super) fn are_all_sent(&self) -> bool {
        self.issued == self.next && self.out.is_empty() && self.refused == 0
    }

    /// Appends a reply that was `expected` with so many bytes, or holds it back until all earlier replies are ready.
    pub(super) fn put(&mut self, turn: u64, expected: usize, write: impl FnOnce(&mut BytesMut)) {
        self.expected_bytes -= expected;
        if turn == self.next {
            write(&mut self.out);
            self.next += 1;
            while let Some(reply) = self.early.remove(&self.next) {
                self.out.extend_from_slice(&reply);
                self.early_bytes -= reply.len();
                self.next += 1;
            }
        } else {
            let mut reply = BytesMut::new();
            write(&mut reply);
            self.early_bytes += reply.len();
            self.early.insert(turn, reply.freeze());
        }
        if self.is_broken {
            self.discard();
        }
    }

    /// The size of the replies that are ready and not sent.
    pub(super) fn bytes(&self) -> usize {
        self.out.len() + self.early_bytes
    }

    /// Discards all replies, from now on.
    pub(super) fn discard(&mut self) {
        self.out = BytesMut::new();
        self.early.values_mut().for_each(Bytes::clear);
        (self.early_bytes, self.refused) = (0, 0);
        (self.is_broken, self.is_blocked) = (true, false);
    }

    /// Sends as much as the socket accepts.
    pub(super) fn send(&mut self, stream: &Stream, limits: &ClientLimits) {
        self.is_blocked = false;
        loop {
            if self.out.is_empty() && !self.build_errors(limits) {
                break;
            }
            match stream.try_write(&self.out) {
                Ok(sent) => {
                    self.out.advance(sent);
                    self.sent += sent as u64;
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    self.is_blocked = true;
                    return;
                }
                Err(_broken) => return self.discard(),
            }
        }
        // An idle connection does not keep the memory of its longest reply.
        if self.out.try_reclaim(4 * limits.unread_bytes) {
            self.out = BytesMut::new();
        }
    }

    /// Appends the next errors for refused requests. Returns whether any were due.
    fn build_errors(&mut self, limits: &ClientLimits) -> bool {
        if self.refused == 0 || self.next < self.issued {
            return false;
        }
        let (text, count) = (limits.pipeline_error(), self.refused.min(ERRORS_AT_ONCE));
        (0..count).for_each(|_| encode::error(&mut self.out, &text));
        self.refused -= count;
        true
    }
}
