//! The bytes that a client has sent.
//!
//! Many clients send a whole pipeline before they read any reply. If the server stopped reading because of their unread replies,
//! both sides would wait for ever. So it reads ahead, and keeps the requests until their replies have room.
//!
//! Only a few long requests are read at a time. Otherwise hundreds of clients would each cost a buffer of megabytes, and filling those
//! would keep the replica from its heartbeats. A client that sends slowly gives up its place, so it holds up nobody for long.

use std::collections::VecDeque;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use depfast::{Instant, Stream};

use super::FrontShared;

/// Requests are read in pieces of this size; a larger one grows its buffer.
const READ_SIZE: usize = 16 << 10;
/// Requests are read ahead in chunks of this size. A request that does not fit into one is long.
const CHUNK: usize = 64 << 10;
/// How many long requests have a place at a time.
pub(super) const LONG_REQUESTS: usize = 16;
/// How long a place is kept for a request whose rest has not arrived.
const PATIENCE: Duration = Duration::from_millis(100);

/// Whether the request that is being read has one of the places for long ones.
#[derive(Clone, Copy)]
enum Place {
    NotAsked,
    Until(Instant),
    GivenUp,
}

pub(super) struct Input {
    stream: Stream,
    shared: Rc<FrontShared>,
    place: Place,
    ahead: VecDeque<Bytes>,
    /// The unused rest of the latest chunk.
    spare: BytesMut,
    ahead_bytes: usize,
    has_ended: bool,
}

impl Input {
    pub(super) fn new(stream: Stream, shared: &Rc<FrontShared>) -> Self {
        Self {
            stream,
            shared: Rc::clone(shared),
            place: Place::NotAsked,
            ahead: VecDeque::new(),
            spare: BytesMut::new(),
            ahead_bytes: 0,
            has_ended: false,
        }
    }

    /// Appends the next bytes to the incomplete request in `buffer`, and returns their number, which is zero at the end.
    pub(super) async fn read(&mut self, buffer: &mut BytesMut) -> io::Result<usize> {
        if let Some(chunk) = self.ahead.pop_front() {
            self.ahead_bytes -= chunk.len();
            buffer.extend_from_slice(&chunk);
            return Ok(chunk.len());
        }
        self.make_room(buffer).await;
        if let Place::Until(end) = self.place {
            let env = &self.shared.front.env;
            let read = env.within(
                "long request",
                end.since(env.now()),
                self.stream.read(buffer),
            );
            if let Some(result) = read.await {
                return result;
            }
            self.leave_place();
            self.place = Place::GivenUp;
        }
        self.stream.read(buffer).await
    }

    async fn make_room(&mut self, buffer: &mut BytesMut) {
        let FrontShared {
            front,
            long_requests,
            ..
        } = &*self.shared;
        if buffer.len() < CHUNK {
            // A connection does not keep the memory of a long request.
            if buffer.try_reclaim(4 * CHUNK) {
                *buffer = BytesMut::from(&buffer[..]);
            }
        } else if matches!(self.place, Place::NotAsked) {
            long_requests.wait_for(0).await;
            long_requests.add(0);
            self.place = Place::Until(front.env.now() + PATIENCE);
            buffer.reserve(front.limits.value_bytes);
        }
        if buffer.capacity() - buffer.len() < READ_SIZE / 4 {
            buffer.reserve(READ_SIZE);
        }
    }

    /// Passes on the place of a long request, which is done or has to wait for its own client.
    pub(super) fn leave_place(&mut self) {
        if let Place::Until(_) = std::mem::replace(&mut self.place, Place::NotAsked) {
            self.shared.long_requests.remove(0);
        }
    }

    /// Keeps the next bytes for later. No byte is lost if the future is dropped.
    pub(super) async fn read_ahead(&mut self) {
        if self.spare.capacity() == 0 {
            self.spare.reserve(CHUNK);
        }
        match self.stream.read(&mut self.spare).await {
            Ok(0) | Err(_) => self.has_ended = true,
            Ok(length) => {
                self.ahead_bytes += length;
                self.ahead.push_back(self.spare.split().freeze());
            }
        }
    }

    /// How many bytes were read ahead.
    pub(super) const fn ahead_bytes(&self) -> usize {
        self.ahead_bytes
    }

    /// Whether reading ahead has reached the end of the stream.
    pub(super) const fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Forgets what was read ahead.
    pub(super) fn discard(&mut self) {
        self.ahead.clear();
        self.ahead_bytes = 0;
    }
}
