//! The bounded queue of outgoing messages for one peer.

use std::collections::VecDeque;
use std::io::IoSlice;

use bytes::{Buf, BufMut, Bytes, BytesMut};

use crate::env::{Frame, FrameId, SendError};

/// Buffers up to this size are coalesced by copying. Larger ones are sent without a copy.
const MAX_COPIED_BYTES: usize = 2048;
/// The number of bytes that are prepared for writing at a time. The frames behind them can still be withdrawn.
const READY_BYTES: usize = 128 << 10;
/// The bytes charged for each queued frame in addition to its data.
const OVERHEAD: usize = 64;

/// A bounded queue of frames, of which the first are ready to be written.
pub(super) struct FrameQueue {
    /// The queued frames, sorted by ID. An empty frame has been withdrawn.
    frames: VecDeque<(FrameId, Frame)>,
    withdrawn: usize,
    ready: EncodedFrames,
    /// The bytes that the queued frames count against the limit.
    cost: usize,
    limit: usize,
}

/// Frames in the form in which they are written.
#[derive(Default)]
struct EncodedFrames {
    chunks: VecDeque<Bytes>,
    tail: BytesMut,
    bytes: usize,
}

fn cost(frame: &Frame) -> usize {
    frame.iter().map(Bytes::len).sum::<usize>() + OVERHEAD
}

impl FrameQueue {
    pub(super) fn new(limit: usize) -> Self {
        Self {
            frames: VecDeque::new(),
            withdrawn: 0,
            ready: EncodedFrames::default(),
            cost: 0,
            limit,
        }
    }

    /// Queues the whole frame, or fails. A frame larger than the limit is accepted only if the queue is empty.
    pub(super) fn push(&mut self, frame_id: FrameId, frame: Frame) -> Result<(), SendError> {
        let cost = cost(&frame);
        if !self.is_empty() && self.cost + self.ready.bytes + cost > self.limit {
            return Err(SendError::QueueFull);
        }
        self.cost += cost;
        self.frames.push_back((frame_id, frame));
        Ok(())
    }

    /// Queues a frame that must not be lost, whatever the limit.
    pub(super) fn force(&mut self, frame_id: FrameId, frame: Frame) {
        self.cost += cost(&frame);
        self.frames.push_back((frame_id, frame));
    }

    /// Removes a frame that has not been prepared for writing yet. Returns whether it was found.
    pub(super) fn withdraw(&mut self, frame_id: FrameId) -> bool {
        let Ok(place) = self
            .frames
            .binary_search_by_key(&frame_id, |(frame_id, _)| *frame_id)
        else {
            return false;
        };
        let frame = std::mem::take(&mut self.frames[place].1);
        if frame.is_empty() {
            return false;
        }
        self.cost -= cost(&frame);
        self.withdrawn += 1;
        if self.withdrawn > self.frames.len() / 2 {
            self.frames.retain(|(_, frame)| !frame.is_empty());
            self.withdrawn = 0;
        }
        true
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.cost == 0 && self.ready.bytes == 0
    }

    /// Passes the front of the queue to `write`, and removes the bytes that were written.
    pub(super) fn drain<E>(
        &mut self,
        write: impl FnOnce(&[IoSlice<'_>]) -> Result<usize, E>,
    ) -> Result<(), E> {
        while self.ready.bytes < READY_BYTES
            && let Some((_, frame)) = self.frames.pop_front()
        {
            if frame.is_empty() {
                self.withdrawn -= 1;
            } else {
                self.cost -= cost(&frame);
                self.ready.push(frame);
            }
        }
        self.ready.drain(write)
    }
}

impl EncodedFrames {
    fn push(&mut self, frame: Frame) {
        for part in frame {
            self.bytes += part.len();
            if part.len() <= MAX_COPIED_BYTES {
                self.tail.put(part);
            } else {
                self.seal_tail();
                self.chunks.push_back(part);
            }
        }
    }

    fn drain<E>(
        &mut self,
        write: impl FnOnce(&[IoSlice<'_>]) -> Result<usize, E>,
    ) -> Result<(), E> {
        self.seal_tail();
        let slices: Vec<_> = self
            .chunks
            .iter()
            .take(64)
            .map(|chunk| IoSlice::new(chunk))
            .collect();
        let mut written = write(&slices)?;
        drop(slices);
        self.bytes -= written;
        while let Some(front) = self.chunks.front_mut() {
            if written < front.len() {
                front.advance(written);
                break;
            }
            written -= front.len();
            self.chunks.pop_front();
        }
        Ok(())
    }

    fn seal_tail(&mut self) {
        if !self.tail.is_empty() {
            self.chunks.push_back(self.tail.split().freeze());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_refuses_whole_frames_and_keeps_order() {
        let mut queue = FrameQueue::new(5000);
        let large = Bytes::from(vec![7u8; 4000]);
        queue
            .push(
                1,
                vec![
                    Bytes::from_static(b"ab"),
                    large.clone(),
                    Bytes::from_static(b"c"),
                ],
            )
            .unwrap();
        assert_eq!(queue.push(2, vec![large]), Err(SendError::QueueFull));
        queue.push(3, vec![Bytes::from_static(b"d")]).unwrap();

        let mut sent = Vec::new();
        while !queue.is_empty() {
            queue
                .drain(|slices| {
                    let taken: Vec<u8> = slices.concat_slices().into_iter().take(1500).collect();
                    sent.extend_from_slice(&taken);
                    Ok::<_, ()>(taken.len())
                })
                .unwrap();
        }
        assert_eq!(sent.len(), 4004);
        assert_eq!((&sent[..2], &sent[4002..]), (&b"ab"[..], &b"cd"[..]));
    }

    #[test]
    fn frames_can_be_withdrawn_until_they_are_prepared() {
        let mut queue = FrameQueue::new(10 * READY_BYTES);
        let large = || vec![Bytes::from(vec![7u8; READY_BYTES])];
        for frame_id in 1..=5 {
            queue.push(frame_id, large()).unwrap();
        }
        queue.drain(|_| Ok::<_, ()>(10)).unwrap();
        assert!(!queue.withdraw(1), "its first bytes have left");
        assert!(queue.withdraw(3) && queue.withdraw(4) && queue.withdraw(5));
        assert!(!queue.withdraw(4) && !queue.withdraw(9));
        queue.push(6, vec![Bytes::from_static(b"last")]).unwrap();
        let mut sent = 0;
        while !queue.is_empty() {
            queue
                .drain(|slices| {
                    let all = slices.iter().map(|slice| slice.len()).sum();
                    sent += all;
                    Ok::<_, ()>(all)
                })
                .unwrap();
        }
        assert_eq!(sent, 2 * READY_BYTES - 10 + 4);
        assert_eq!((queue.cost, queue.withdrawn), (0, 0));
    }

    trait Concat {
        fn concat_slices(&self) -> Vec<u8>;
    }

    impl Concat for &[IoSlice<'_>] {
        fn concat_slices(&self) -> Vec<u8> {
            self.iter()
                .flat_map(|slice| slice.iter().copied())
                .collect()
        }
    }
}
