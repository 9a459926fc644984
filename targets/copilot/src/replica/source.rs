//! The choice of the peer from which a replica catches up, so that one slow peer does not hold it back.
//!
//! It takes the peer that answers a small request first. If the answers of that peer are slow for a while, it compares the
//! peer with the others again. The same small request is used for that, so a replica whose own link is slow keeps its source.

use std::time::Duration;

use bytes::Bytes;
use depfast::ValueEvent;

use super::Copilot;
use super::ask::{Answer, REQUEST_TIMEOUT};
use crate::core::{Index, PilotRole, ReplicaId};
use crate::message::{LEARN, Learn};
use crate::wire::Wire;

/// An answer that takes longer than this is slow. No request is repeated sooner.
const SLOW: Duration = Duration::from_millis(20);
/// After slow answers for this long, the source is compared with the other peers.
const COMPARE_AFTER: Duration = Duration::from_secs(1);
/// How many times faster another peer must be, because a transfer starts over there.
const MIN_SPEEDUP: u32 = 4;

/// A peer from which this replica catches up.
#[derive(Clone, Copy)]
pub(super) struct Source {
    pub(super) peer: ReplicaId,
    round_trip: Duration,
    slow_for: Duration,
}

impl Copilot {
    /// Returns the peer that answers first.
    pub(super) async fn fastest_of(&self, peers: &[ReplicaId]) -> Option<Source> {
        // No log has this index, so the answer is small, but it waits for the same things as decisions do.
        let probe = Learn {
            role: PilotRole::Pilot,
            from: Index::ZERO,
        };
        let Answer { peer, took, .. } = self
            .ask_any(peers, LEARN, probe.encode(), SLOW, "fastest peer")
            .await?;
        Some(Source {
            peer,
            round_trip: took,
            slow_for: Duration::ZERO,
        })
    }

    /// The answer of the source, unless it stays silent.
    pub(super) async fn ask_source(
        &self,
        source: &mut Source,
        method: u8,
        request: Bytes,
        label: &'static str,
    ) -> Option<Bytes> {
        let (first, began) = (ValueEvent::new(&self.env, None), self.env.now());
        // The question below is small, so it may be asked early.
        let pause = (SLOW + source.round_trip).min(REQUEST_TIMEOUT);
        while first.with(Option::is_none) && self.env.now().since(began) < REQUEST_TIMEOUT {
            self.ask_once(source.peer, method, request.clone(), &first);
            let answered = first.wait(label, Option::is_some);
            if self.env.within(label, pause, answered).await.is_none() {
                // Answers are large, so one counts as lost only when the answer to a later, small request has come.
                self.fastest_of(&[source.peer]).await;
            }
        }
        let answer = first.with(Option::clone)?;
        source.round_trip = answer.took;
        source.slow_for = if answer.took > SLOW {
            source.slow_for + answer.took
        } else {
            source.slow_for.saturating_sub(answer.took)
        };
        Some(answer.body)
    }

    /// Whether the source has been slow for a while, and another peer that is ahead in this log is much faster.
    pub(super) async fn has_better_source(&self, role: PilotRole, source: &mut Source) -> bool {
        if source.slow_for < COMPARE_AFTER {
            return false;
        }
        source.slow_for = Duration::ZERO;
        // One slow answer may be chance.
        for _ in 0..3 {
            let mut peers = self.peers_ahead_in(role);
            if !peers.contains(&source.peer) {
                peers.push(source.peer);
            }
            let Some(best) = self
                .fastest_of(&peers)
                .await
                .filter(|best| best.peer != source.peer)
            else {
                return false;
            };
            let current = self.fastest_of(&[source.peer]).await;
            if current
                .is_none_or(|current| current.round_trip < SLOW.max(best.round_trip * MIN_SPEEDUP))
            {
                return false;
            }
        }
        self.env.mark("slow sources given up");
        true
    }
}
