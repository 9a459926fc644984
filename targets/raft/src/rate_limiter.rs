//! Limits the rate of background work.

use std::time::Duration;

use depfast::{Env, Instant};

/// Work may be ahead of the rate by this much.
const BURST: Duration = Duration::from_millis(10);

/// Limits work to a number of bytes per second.
pub(crate) struct RateLimiter {
    env: Env,
    rate: u64,
    /// When the bytes so far would have passed at this rate.
    busy_until: Instant,
}

impl RateLimiter {
    /// Creates a limiter for `rate` bytes per second.
    pub(crate) fn new(env: &Env, rate: u64) -> Self {
        Self {
            env: env.clone(),
            rate,
            busy_until: env.now(),
        }
    }

    /// Suspends the coroutine until these bytes are within the rate. Other coroutines always run first.
    pub(crate) async fn acquire(&mut self, bytes: usize) {
        let now = self.env.now();
        let cost = Duration::from_nanos((bytes as u64).saturating_mul(1_000_000_000) / self.rate);
        self.busy_until = self.busy_until.max(now) + cost;
        if self.busy_until.since(now) > BURST {
            self.env.timeout_at("pace", self.busy_until).await;
        } else {
            self.env.yield_now().await;
        }
    }
}
