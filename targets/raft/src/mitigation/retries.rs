//! When a slow leader asks for the next rehearsal, and whom it asks.
//!
//! A rehearsal takes CPU time and bandwidth from a follower, so a group that is simply slow must not rehearse all the time.

use std::time::Duration;

use depfast::Instant;

use crate::types::ReplicaId;

/// The pause doubles with each attempt. The first is short, because one rehearsal may fail by chance. The longest bounds
/// the time until a leader notices that its followers have recovered.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const MAX_PAUSE: Duration = Duration::from_secs(16);
/// The earlier attempts are forgotten when no further one was needed for this long after their pause.
const RECOVERY: Duration = Duration::from_secs(2);
/// They are also forgotten when the delay has grown by this factor, which shows a new fault.
const NEW_FAULT: u32 = 2;

/// The attempts that have not led to a hand-over.
#[derive(Default)]
pub(super) struct Retries {
    pause: Duration,
    due: Instant,
    worst_delay: Duration,
    asked: Vec<ReplicaId>,
}

impl Retries {
    /// Whether a leader with this delay should make an attempt now.
    pub(super) fn is_due(&mut self, now: Instant, delay: Duration) -> bool {
        if now.since(self.due) > RECOVERY || delay > self.worst_delay * NEW_FAULT {
            *self = Self::default();
        }
        now >= self.due
    }

    /// Lets the followers take turns. `best_except` returns the most promising one that is not in a list.
    pub(super) fn choose(
        &mut self,
        best_except: impl Fn(&[ReplicaId]) -> Option<ReplicaId>,
    ) -> Option<ReplicaId> {
        let follower = best_except(&self.asked).or_else(|| {
            self.asked.clear();
            best_except(&[])
        })?;
        self.asked.push(follower);
        Some(follower)
    }

    pub(super) fn note_attempt(&mut self, now: Instant, delay: Duration) {
        self.pause = (self.pause * 2).clamp(FIRST_PAUSE, MAX_PAUSE);
        self.due = now + self.pause;
        self.worst_delay = self.worst_delay.max(delay);
    }
}
