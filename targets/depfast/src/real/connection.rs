//! One TCP connection between two nodes, used in both directions.

use std::cell::{Cell, RefCell};
use std::io;
use std::time::{Duration, Instant};

use bytes::{Buf, Bytes, BytesMut};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::Notify;

use super::queue::FrameQueue;
use crate::env::{Frame, FrameId, SendError};

/// The maximum size of a frame. No protocol here sends larger ones, so their sender cannot be a peer.
const FRAME_LIMIT: usize = 64 << 20;
/// The limits, in bytes and in messages, on the input that is handled from one peer before the others get a turn. A
/// slow peer's delayed answers arrive in a burst, and are the least useful ones.
const READ_BUDGET: usize = 256 << 10;
const MESSAGE_BUDGET: usize = 256;
const READ_AHEAD: usize = 64 << 10;
/// The pause after each write to a peer whose messages are coalesced.
const COALESCING_PAUSE: Duration = Duration::from_millis(4);

/// The outgoing messages of a connection.
pub(super) struct PeerOutbox {
    queue: RefCell<FrameQueue>,
    filled: Notify,
    coalesces_until: Cell<Option<Instant>>,
}

impl PeerOutbox {
    pub(super) fn new(limit: usize) -> Self {
        Self {
            queue: RefCell::new(FrameQueue::new(limit)),
            filled: Notify::new(),
            coalesces_until: Cell::new(None),
        }
    }

    pub(super) fn coalesce(&self, lasting: Duration) {
        self.coalesces_until
            .set(Instant::now().checked_add(lasting));
    }

    /// Whether to let further frames gather. A backlog is written without a pause.
    fn pauses(&self) -> bool {
        let until = self.coalesces_until.get();
        until.is_some_and(|until| Instant::now() < until) && self.queue.borrow().is_empty()
    }

    pub(super) fn push(&self, frame_id: FrameId, frame: Frame) -> Result<FrameId, SendError> {
        self.queue.borrow_mut().push(frame_id, frame)?;
        self.filled.notify_one();
        Ok(frame_id)
    }

    pub(super) fn withdraw(&self, frame_id: FrameId) -> bool {
        self.queue.borrow_mut().withdraw(frame_id)
    }

    pub(super) fn force(&self, frame_id: FrameId, frame: Frame) {
        self.queue.borrow_mut().force(frame_id, frame);
        self.filled.notify_one();
    }
}

/// Sends the frames of `outbox` and passes received frames to `deliver`, until either direction ends.
pub(super) async fn run_connection(
    stream: &mut TcpStream,
    outbox: &PeerOutbox,
    deliver: impl FnMut(Bytes),
) -> io::Result<()> {
    let (from_peer, to_peer) = stream.split();
    tokio::select! {
        sent = send_frames(&to_peer, outbox) => sent,
        received = receive_frames(from_peer, deliver) => received,
    }
}

async fn send_frames(to_peer: &WriteHalf<'_>, outbox: &PeerOutbox) -> io::Result<()> {
    loop {
        if outbox.queue.borrow().is_empty() {
            outbox.filled.notified().await;
            continue;
        }
        let sent = outbox
            .queue
            .borrow_mut()
            .drain(|slices| to_peer.try_write_vectored(slices));
        match sent {
            Ok(()) if outbox.pauses() => tokio::time::sleep(COALESCING_PAUSE).await,
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => to_peer.writable().await?,
            Err(error) => return Err(error),
        }
    }
}

async fn receive_frames(
    mut from_peer: ReadHalf<'_>,
    mut deliver: impl FnMut(Bytes),
) -> io::Result<()> {
    let mut buffer = BytesMut::with_capacity(READ_AHEAD);
    let (mut bytes, mut messages) = (0, 0);
    loop {
        while let Some(length) = buffer
            .first_chunk()
            .map(|bytes| u32::from_le_bytes(*bytes) as usize)
        {
            if length > FRAME_LIMIT {
                return Err(io::ErrorKind::InvalidData.into());
            }
            if buffer.len() < 4 + length {
                buffer.reserve(4 + length - buffer.len());
                break;
            }
            buffer.advance(4);
            deliver(buffer.split_to(length).freeze());
            bytes += length;
            messages += 1;
            if bytes > READ_BUDGET || messages > MESSAGE_BUDGET {
                (bytes, messages) = (0, 0);
                tokio::task::yield_now().await;
            }
        }
        if buffer.capacity() - buffer.len() < READ_AHEAD / 4 {
            buffer.reserve(READ_AHEAD);
        }
        if from_peer.read_buf(&mut buffer).await? == 0 {
            return Ok(());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_empty_outbox_pauses_and_only_while_it_coalesces() {
        let outbox = PeerOutbox::new(100);
        assert!(!outbox.pauses());
        outbox.coalesce(Duration::from_secs(3600));
        assert!(outbox.pauses());
        outbox.push(1, vec![Bytes::from_static(b"a")]).unwrap();
        assert!(!outbox.pauses());
        assert!(outbox.withdraw(1) && outbox.pauses());
        outbox.coalesce(Duration::ZERO);
        assert!(!outbox.pauses());
    }
}
