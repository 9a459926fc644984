//! Lets the loads of two trials start at the same moment.

use tokio::sync::watch;

/// One side of the barrier at which two trials start together.
pub struct StartLine {
    own: watch::Sender<bool>,
    other: watch::Receiver<bool>,
}

impl StartLine {
    /// Creates both sides. Each trial must drop its own when it ends, so that the other does not wait for one that has
    /// failed.
    pub fn pair() -> [StartLine; 2] {
        let ((first, of_first), (second, of_second)) =
            (watch::channel(false), watch::channel(false));
        [(first, of_second), (second, of_first)].map(|(own, other)| StartLine { own, other })
    }

    /// Waits until the other trial is ready too, or has ended.
    pub(super) async fn wait(&self) {
        self.own.send_replace(true);
        let mut other = self.other.clone();
        let _has_ended = other.wait_for(|is_ready| *is_ready).await;
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn a_trial_waits_until_its_twin_is_ready_or_gone() {
        let [first, second] = StartLine::pair();
        assert_eq!(first.wait().now_or_never(), None);
        assert_eq!(second.wait().now_or_never(), Some(()));
        assert_eq!(first.wait().now_or_never(), Some(()));

        let [first, failed] = StartLine::pair();
        drop(failed);
        assert_eq!(first.wait().now_or_never(), Some(()));
    }
}
