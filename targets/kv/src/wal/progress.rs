//! Tracks how far a log is durable, and runs the loops that flush it.

use std::cell::Cell;
use std::io;
use std::rc::Rc;

use depfast::disk::frame::QUIET;
use depfast::wire::Wire;
use depfast::{Env, ValueEvent};

use super::Sidecar;

/// The pause after noting a log's end is at least so many times as long as that took. A slow disk thus keeps nine tenths of its
/// time for the log.
const NOTE_PAUSE_FACTOR: u32 = 9;

/// The appended and the durable position of a log. `L` is the type of a position, which increases along the log.
pub struct WalProgress<L> {
    env: Env,
    end: Cell<L>,
    durable: ValueEvent<L>,
    /// Signals that there may be something to flush.
    work: ValueEvent<()>,
    failure: ValueEvent<Option<Rc<io::Error>>>,
}

impl<L: Copy + Ord> WalProgress<L> {
    /// Creates the state of a log that is durable up to its end.
    pub fn new(env: &Env, end: L) -> Self {
        Self {
            env: env.clone(),
            end: Cell::new(end),
            durable: ValueEvent::new(env, end),
            work: ValueEvent::new(env, ()),
            failure: ValueEvent::new(env, None),
        }
    }

    /// Returns the position after everything appended so far.
    pub fn end(&self) -> L {
        self.end.get()
    }

    /// Records the new end after an append.
    pub fn set_end(&self, end: L) {
        self.end.set(end);
    }

    /// Returns the position up to which the log is on stable storage.
    pub const fn durable(&self) -> &ValueEvent<L> {
        &self.durable
    }

    /// Whether everything appended so far is durable.
    pub fn is_durable(&self) -> bool {
        self.durable.get() >= self.end()
    }

    /// Suspends the coroutine until everything appended so far is durable.
    pub async fn flushed(&self, label: &'static str) {
        let end = self.end();
        self.durable.wait(label, |durable| *durable >= end).await;
    }

    /// Waits like [`flushed`](Self::flushed), for a caller that nothing else would stop if the log failed.
    ///
    /// # Errors
    ///
    /// Fails if the log does.
    pub async fn flushed_or_failed(&self, label: &'static str) -> io::Result<()> {
        let (end, failure) = (self.end(), || self.failure.with(Option::clone));
        self.durable
            .wait(label, |durable| *durable >= end || failure().is_some())
            .await;
        failure().map_or(Ok(()), |error| {
            Err(io::Error::new(error.kind(), error.to_string()))
        })
    }

    /// Returns the log's fatal error, if any. After one, nothing more becomes durable and the replica must stop: it is
    /// unknown which unflushed bytes are on disk, and a later successful flush would not reveal that.
    pub const fn failure(&self) -> &ValueEvent<Option<Rc<io::Error>>> {
        &self.failure
    }

    /// Stops the replica with an error, which need not come from a flush.
    pub fn fail(&self, error: io::Error) {
        self.failure.set(Some(Rc::new(error)));
        // Wakes `flushed_or_failed`.
        self.durable.set(self.durable.get());
    }

    /// Wakes [`flush_forever`](Self::flush_forever) so that it checks for work.
    pub fn wake(&self) {
        self.work.set(());
    }

    /// Calls `flush` whenever `has_work` returns true, until a flush fails. Records that are appended during a flush are
    /// written together by the next one.
    pub async fn flush_forever(
        &self,
        has_work: impl Fn() -> bool,
        mut flush: impl AsyncFnMut() -> io::Result<()>,
    ) {
        loop {
            self.work.wait("log records", |()| has_work()).await;
            if let Err(error) = flush().await {
                return self.fail(error);
            }
        }
    }

    /// Keeps the durable end of the log, which `position` returns, in `note`. A change after a pause is noted at once, and
    /// further ones at intervals.
    pub async fn note_end_forever<T: Wire + Clone + Default + PartialEq + 'static>(
        &self,
        note: &Sidecar<T>,
        position: impl Fn() -> T,
    ) {
        loop {
            self.durable
                .wait("log end", |_| position() != note.get())
                .await;
            let (began, end) = (self.env.now(), position());
            note.set(end.clone());
            note.flushed(|noted| *noted == end).await;
            let took = self.env.now().since(began);
            self.env
                .timeout("log end", QUIET.max(took * NOTE_PAUSE_FACTOR))
                .await;
        }
    }

    /// Calls `prove` whenever the log has been idle for a while. `prove` appends an empty frame and returns the new end of
    /// the log. That frame shows that its predecessor was durable, so that damage can be distinguished from a torn write.
    /// `proven` is the end of the log if its last frame needs no proof.
    pub async fn prove_forever(&self, mut proven: L, prove: impl Fn() -> L) {
        loop {
            let unproven = |durable: &L| *durable > proven;
            self.durable.wait("log to prove", unproven).await;
            let end = self.end();
            self.env.timeout("quiet log", QUIET).await;
            if self.end() == end && self.is_durable() {
                proven = prove();
            }
        }
    }
}
