//! Writes queued frames to their segments and flushes them.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use depfast::disk::Flush;
use depfast::disk::frame::{Content, Head};
use kv::wal::{FrameBuilder, zeros_ahead};

use super::files::Files;
use super::segment::{LastFrame, Lsn, Segment};
use super::{DiskSpace, Wal};
use crate::storage::is_full;

/// How often a full disk is tried again.
pub(super) const RETRY: Duration = Duration::from_millis(500);

impl Wal {
    /// Writes the oldest queued frame, and updates `segment` to the one that holds it.
    pub(super) async fn flush(self: &Rc<Self>, segment: &mut Segment) -> io::Result<()> {
        let frame = self.queue.borrow_mut().pop_front();
        let (Some(files), Some(frame)) = (&self.files, frame) else {
            return Ok(());
        };
        let last = LastFrame {
            place: Lsn(frame.place()),
            end: Lsn(frame.end()),
        };
        let (length, mut full) = (frame.length(), None);
        self.flushing.set(length);
        self.flush_began.set(self.env.now());
        if last.place.segment() != segment.number {
            let next = files.advance().await;
            full = Some(std::mem::replace(segment, next));
        }
        self.write(files, segment, frame).await?;
        segment.last = last;
        self.flushing.set(0);
        self.flush_took
            .set(self.env.now().since(self.flush_began.get()));
        self.made_durable(last.end, length);
        if self.space.get() == DiskSpace::Full && files.next.with(Option::is_some) {
            self.space.set(DiskSpace::Enough);
        }
        files.progress();
        if let Some(full) = full {
            self.seal(full);
        }
        Ok(())
    }

    /// Writes a frame, retrying for as long as the disk is full.
    async fn write(
        &self,
        files: &Files,
        segment: &mut Segment,
        frame: FrameBuilder,
    ) -> io::Result<()> {
        let (start, end) = (Lsn(frame.place()).offset(), Lsn(frame.end()).offset());
        let mut parts = frame.into_parts(segment.salt)?;
        if end > segment.initialized {
            let zeros = zeros_ahead(end - start, files.segment_bytes.saturating_sub(end));
            segment.initialized = end + zeros.len() as u64;
            parts.push(zeros);
        }
        loop {
            let written = segment.file.write(start, parts.clone(), Flush::Data);
            match written.wait("log flush").await {
                Err(error) if is_full(&error) => self.space.set(DiskSpace::Full),
                result => return result,
            }
            self.env.timeout("disk space", RETRY).await;
        }
    }

    /// Marks in the background that a segment has a successor, so that the loss of the successor is detected.
    fn seal(self: &Rc<Self>, segment: Segment) {
        let place = segment.last.end.aligned();
        let head = Head {
            place: place.0,
            previous: segment.last.place.0,
            content: Content::Seal,
        };
        let wal = Rc::clone(self);
        self.env.spawn(async move {
            let seal = vec![head.encode(segment.salt)];
            let sealed = segment.file.write(place.offset(), seal, Flush::Data);
            match sealed.wait("seal segment").await {
                Err(error) if !is_full(&error) => wal.fail(error),
                _ => {}
            }
        });
    }
}
