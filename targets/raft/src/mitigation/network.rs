//! Whether the leader's network is what makes its quorums slow.
//!
//! A leader alone cannot tell its own slow link from slow followers. So when its quorums are slow, every member measures its
//! round trip to a majority. Nothing is sent while they are fast.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast::detect::{Alert, Finding};
use depfast::wire::Wire;
use depfast::{Outcome, QuorumEvent, Responder, Verdict};

use crate::message::{MEASURE, PING};
use crate::replica::Raft;
use crate::types::{ReplicaId, Term};

/// A shorter round trip is not worth a change of leader, and may be a pause by a CPU budget.
const SLOW_ROUND_TRIP: Duration = Duration::from_millis(10);
/// The factor by which a follower must be faster in every measurement. The next two constants set the minimum duration
/// and number of the measurements.
const MIN_SPEEDUP: u32 = 4;
const MIN_MEASURING_TIME: Duration = Duration::from_millis(500);
const MIN_MEASUREMENTS: u32 = 3;
/// A leader is busy if it is awake for more than this share of the time, or if its pings queue behind entries that are
/// sent faster than `HEALTHY_RATE` bytes per second. Its successor would be just as busy.
const MAX_AWAKE_SHARE: f64 = 0.5;
const HEALTHY_RATE: f64 = 10e6;

impl Raft {
    /// The follower that should lead instead, if there is one.
    pub(super) async fn better_connected_follower(&self, term: Term) -> Option<ReplicaId> {
        let (began, cpu) = (self.env.now(), self.env.cpu_times());
        self.state
            .borrow_mut()
            .leader_state(term)?
            .take_fastest_quorum()
            .filter(|took| *took > SLOW_ROUND_TRIP)?;
        let mut measured = 0;
        loop {
            let queued = self
                .state
                .borrow_mut()
                .leader_state(term)?
                .bytes_in_flight();
            let fastest = self.ask_followers();
            let own = self.quorum_round_trip().await?;
            // The followers' answers take the same path as the pings, plus the round trip that they measure.
            self.env.timeout("round trips", own / 2).await;
            let (theirs, follower) = fastest.get()?;
            let threshold = SLOW_ROUND_TRIP.max(theirs * MIN_SPEEDUP)
                + Duration::from_secs_f64(queued as f64 / HEALTHY_RATE);
            let elapsed = self.env.now().since(began);
            if own <= threshold
                || (self.env.cpu_times() - cpu).wanted() > elapsed.mul_f64(MAX_AWAKE_SHARE)
            {
                return None;
            }
            measured += 1;
            if measured >= MIN_MEASUREMENTS && elapsed >= MIN_MEASURING_TIME {
                let label = "seconds of a round trip to a majority".to_owned();
                let finding = Finding {
                    label,
                    measured: own.as_secs_f64(),
                    threshold: threshold.as_secs_f64(),
                };
                self.env
                    .alerts()
                    .raise(Alert::new(self.env.now(), "network", finding));
                return self.state.borrow_mut().leader_state(term).map(|_| follower);
            }
        }
    }

    /// The shortest round trip that a follower has reported so far.
    fn ask_followers(&self) -> Rc<Cell<Option<(Duration, ReplicaId)>>> {
        let fastest = Rc::new(Cell::new(None));
        for peer in self.other_voters() {
            let fastest = Rc::clone(&fastest);
            self.rpc
                .call(peer, MEASURE, Vec::new())
                .observe(move |answer| {
                    let reported = answer
                        .ok()
                        .and_then(u32::decode)
                        .map(|micros| (Duration::from_micros(micros.into()), peer));
                    fastest.set(fastest.get().into_iter().chain(reported).min());
                });
        }
        fastest
    }

    pub(crate) fn on_measure(self: &Rc<Self>, respond: Responder) {
        let this = Rc::clone(self);
        self.env.spawn(async move {
            let took = this.quorum_round_trip().await;
            let micros = took.and_then(|took| u32::try_from(took.as_micros()).ok());
            respond.send(vec![micros.unwrap_or(u32::MAX).encode()]);
        });
    }

    async fn quorum_round_trip(&self) -> Option<Duration> {
        let (began, others) = (self.env.now(), self.other_voters());
        let quorum = QuorumEvent::majority(&self.env, others.len() + 1);
        quorum.vote(self.me, Verdict::Accept);
        for peer in others {
            quorum.add(self.rpc.call(peer, PING, Vec::new()), |answer| {
                if answer.is_ok() {
                    Verdict::Accept
                } else {
                    Verdict::Reject
                }
            });
        }
        quorum.release(Duration::ZERO);
        let outcome = quorum
            .wait_for("round trip", self.timing.election_timeout.end)
            .await;
        (outcome == Outcome::Ready).then(|| self.env.now().since(began))
    }

    fn other_voters(&self) -> Vec<ReplicaId> {
        self.group
            .borrow()
            .keys()
            .copied()
            .filter(|id| *id != self.me)
            .collect()
    }
}
