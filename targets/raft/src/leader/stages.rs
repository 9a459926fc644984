//! Records in the trace how long each stage of a batch takes on the leader.

use std::time::Duration;

use depfast::{Env, Instant};

/// The replies of followers to a batch, up to the one that completes its majority.
#[derive(Default)]
pub(super) struct Replies {
    /// When the first reply was handed to the protocol.
    first: Option<Instant>,
    /// When the last reply was counted.
    last: Option<Instant>,
    processing: Duration,
}

impl Replies {
    pub(super) fn add(&mut self, arrived: Instant, counted: Instant) {
        self.first.get_or_insert(arrived);
        self.last = Some(counted);
        self.processing += counted.since(arrived);
    }

    /// Records the stages of a batch that was proposed at `began` and has just been committed.
    pub(super) fn trace(&self, env: &Env, began: Instant) {
        let trace = env.trace();
        trace.record("consensus", env.now().since(began));
        if let (Some(first), Some(last)) = (self.first, self.last) {
            trace.record("first reply", first.since(began));
            trace.record("majority", last.since(began));
            trace.record("processing", self.processing);
            trace.record("system", last.since(first).saturating_sub(self.processing));
        }
    }
}
