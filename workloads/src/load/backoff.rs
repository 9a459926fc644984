use std::time::Duration;

/// The backoff from a server that returns errors or is unreachable. Without it, a degraded server would get thousands of requests
/// a second that fail immediately.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Backoff {
    failures: u32,
}

impl Backoff {
    const MIN_DELAY: Duration = Duration::from_millis(5);
    const MAX_DELAY: Duration = Duration::from_millis(20);

    /// Records a failure, and returns the delay before the next attempt.
    pub(crate) fn fail(&mut self) -> Duration {
        let pause = Self::MIN_DELAY * (1 << self.failures.min(2));
        self.failures += 1;
        pause.min(Self::MAX_DELAY)
    }

    /// Resets the backoff after a success.
    pub(crate) fn succeed(&mut self) {
        self.failures = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_is_capped_and_resets_on_success() {
        let mut backoff = Backoff::default();
        let millis: Vec<_> = (0..4).map(|_| backoff.fail().as_millis()).collect();
        assert_eq!(millis, [5, 10, 20, 20]);
        backoff.succeed();
        assert_eq!(backoff.fail(), Duration::from_millis(5));
    }
}
