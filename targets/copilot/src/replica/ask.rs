//! A request that needs one answer, and is repeated until that arrives.

use std::time::Duration;

use bytes::Bytes;
use depfast::ValueEvent;

use super::Copilot;
use crate::core::ReplicaId;

/// The time after which an unanswered request is abandoned.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(super) struct Answer {
    pub(super) body: Bytes,
    pub(super) peer: ReplicaId,
    /// The round trip of the copy that was answered.
    pub(super) took: Duration,
}

impl Copilot {
    /// Returns the first answer of any of `peers`, unless none comes within [`REQUEST_TIMEOUT`]. The request is repeated after `pause`,
    /// then after twice that, and so on. A late answer to an earlier copy counts too.
    pub(super) async fn ask_any(
        &self,
        peers: &[ReplicaId],
        method: u8,
        request: Bytes,
        mut pause: Duration,
        label: &'static str,
    ) -> Option<Answer> {
        let first = ValueEvent::new(&self.env, None);
        let mut left = REQUEST_TIMEOUT;
        while !left.is_zero() && first.with(Option::is_none) {
            for &peer in peers {
                self.ask_once(peer, method, request.clone(), &first);
            }
            let _either_way = self
                .env
                .within(label, pause.min(left), first.wait(label, Option::is_some))
                .await;
            left = left.saturating_sub(pause);
            pause *= 2;
        }
        first.with(Option::clone)
    }

    /// Sends one copy of a request. Its answer is put into `first`, unless that has one by then.
    pub(super) fn ask_once(
        &self,
        peer: ReplicaId,
        method: u8,
        request: Bytes,
        first: &ValueEvent<Option<Answer>>,
    ) {
        let (first, env, sent) = (first.clone(), self.env.clone(), self.env.now());
        self.call(peer, method, request).observe(move |result| {
            if let Ok(body) = result
                && first.with(Option::is_none)
            {
                let took = env.now().since(sent);
                first.set(Some(Answer { body, peer, took }));
            }
        });
    }
}
