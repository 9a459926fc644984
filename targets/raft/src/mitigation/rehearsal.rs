//! A follower measures how fast it would be as the leader, without changing any state.

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use depfast::event::RpcResult;
use depfast::wire::{Wire, fields};
use depfast::{Outcome, QuorumEvent, Responder, ValueEvent, Verdict};
use kv::health::MAX_PAGE_FAULT_RATE;

use super::commits::WeightedMean;
use super::delay::weighted_median;
use super::usage::Reading;
use super::{MIN_SPEEDUP, PERIOD};
use crate::message::REHEARSE;
use crate::replica::Raft;
use crate::storage::DiskSpace;
use crate::types::ReplicaId;

/// A rehearsal probes for this long, and may then compute for as long. That spans several periods of a usual CPU quota, and
/// a leader's hiccup is over by then.
const STAGE: Duration = Duration::from_millis(600);
pub(super) const MAX_REHEARSAL_TIME: Duration = STAGE.saturating_mul(2);
/// The pause between two probes. There must be dozens of them, so that a lossy link loses some.
const PROBE_PAUSE: Duration = Duration::from_millis(10);
/// The limit on the bytes that one probe sends to all members together, which keeps a rehearsal cheap.
pub(super) const MAX_PROBE_BYTES: usize = 64 << 10;
/// How many times a starved leader's share of a CPU its successor must get. A leader shares its quota with the thread that
/// flushes its log, so an equal follower that only computes can get twice as much.
const MIN_CPU_SPEEDUP: f64 = 2.0 * MIN_SPEEDUP as f64;

/// What a follower is to rehearse.
#[derive(Clone, Copy)]
pub(super) struct Task {
    /// The bytes that the leader has in flight to all its peers.
    bytes: u32,
    /// The CPU time that the follower must get within one stage, in microseconds. It is zero unless the leader is starved.
    work: u32,
}

impl Task {
    pub(super) fn new(bytes_in_flight: usize, starved_share: Option<f64>) -> Self {
        let work = |share| micros(STAGE.mul_f64(share * MIN_CPU_SPEEDUP)).max(1);
        Self {
            bytes: u32::try_from(bytes_in_flight).unwrap_or(u32::MAX),
            work: starved_share.map_or(0, work),
        }
    }
}

/// The result of a rehearsal. A follower that cannot lead answers with none.
#[derive(Clone, Copy)]
pub(super) struct Report {
    delay_micros: u32,
    /// Whether the task had work, and the follower has done it in time.
    pub(super) has_more_cpu: bool,
}

impl Report {
    pub(super) fn delay(self) -> Duration {
        Duration::from_micros(self.delay_micros.into())
    }
}

/// The body of a [`REHEARSE`] call.
struct Request {
    /// The leader sends a task. A call without one is a follower's probe.
    task: Option<Task>,
    padding: Bytes,
}

fields!(Task: bytes, work);
fields!(Report: delay_micros, has_more_cpu);
fields!(Request: task, padding);

impl Raft {
    /// Sets `answer` when the call has ended, with the follower's report if there is one.
    pub(super) fn ask_to_rehearse(
        &self,
        follower: ReplicaId,
        task: Task,
        answer: &ValueEvent<Option<(ReplicaId, Option<Report>)>>,
    ) {
        let request = Request {
            task: Some(task),
            padding: Bytes::new(),
        };
        let answer = answer.clone();
        let call = self.rpc.call(follower, REHEARSE, vec![request.encode()]);
        call.observe(move |result| {
            let report = result.ok().and_then(Option::<Report>::decode);
            answer.set(Some((follower, report.flatten())));
        });
    }

    pub(crate) fn on_rehearse(self: &Rc<Self>, from: ReplicaId, body: Bytes, respond: Responder) {
        let Some(request) = Request::decode(body) else {
            return;
        };
        let this = Rc::clone(self);
        self.env.spawn(async move {
            let answer = match request.task {
                Some(task) => this.rehearse(from, task).await.encode(),
                None => this.imitate_flush().await.encode(),
            };
            respond.send(vec![answer]);
        });
    }

    async fn rehearse(&self, leader: ReplicaId, task: Task) -> Option<Report> {
        // The delay is a median of samples, like the leader's own. Otherwise one slow flush would spoil the comparison.
        let (start, mut samples) = (Reading::now(&self.env), Vec::new());
        while self.env.now().since(start.at) < STAGE {
            let (began, mut delay) = (self.env.now(), WeightedMean::default());
            while self.env.now().since(began) < PERIOD {
                // A follower that wakes up late would also read its requests late.
                let due = self.env.now() + PROBE_PAUSE;
                self.env.timeout_at("probe pause", due).await;
                self.probe(leader, task.bytes as usize).await?;
                delay.add(self.env.now().since(due).max(self.usable_flush_time()?));
            }
            samples.push((delay.get(), self.env.now().since(began)));
        }
        let delay = weighted_median(samples, |sample| *sample)?.0;
        let usage = Reading::now(&self.env).since(start);
        let is_paging = usage.pages_more_than(MAX_PAGE_FAULT_RATE / f64::from(MIN_SPEEDUP));
        if is_paging || usage.starved_share().is_some() {
            return None;
        }
        let work = Duration::from_micros(task.work.into());
        Some(Report {
            delay_micros: micros(delay),
            has_more_cpu: !work.is_zero() && self.computes_in_time(work).await,
        })
    }

    /// Sends `bytes` to the followers, and waits for a majority without `leader`. Returns `None` if there is none.
    async fn probe(&self, leader: ReplicaId, bytes: usize) -> Option<()> {
        let group = Vec::from_iter(self.group.borrow().keys().copied());
        let needed = group.len() / 2;
        let others = Vec::from_iter(group.iter().filter(|id| ![self.me, leader].contains(id)));
        if needed == 0 || others.len() < needed {
            return None;
        }
        let padding = vec![0; bytes.min(MAX_PROBE_BYTES) / others.len()].into();
        let request = Request {
            task: None,
            padding,
        };
        let request = request.encode();
        let quorum = QuorumEvent::new(&self.env, needed, others.len());
        for peer in others {
            quorum.add(self.rpc.call(*peer, REHEARSE, vec![request.clone()]), judge);
        }
        quorum.drop_unsent();
        quorum.release(Duration::ZERO);
        let patience = self.timing.election_timeout.end;
        (quorum.wait_for("probe", patience).await == Outcome::Ready).then_some(())
    }

    /// Takes as long as a flush of the log does. Returns whether this replica could store entries.
    async fn imitate_flush(&self) -> bool {
        let Some(time) = self.usable_flush_time() else {
            return false;
        };
        self.env.timeout("imitated flush", time).await;
        true
    }

    /// Returns how long a flush takes, unless the disk is of no use to a quorum.
    fn usable_flush_time(&self) -> Option<Duration> {
        let has_room = self.wal.space().get() == DiskSpace::Enough && !self.is_backlogged();
        Some(self.wal.flush_time())
            .filter(|time| has_room && *time < self.timing.election_timeout.end)
    }

    /// Whether this thread gets `work` of CPU time within a stage. Only using that time shows it, because neither a quota nor
    /// a competitor slows a thread that wants little. The other coroutines keep running.
    async fn computes_in_time(&self, work: Duration) -> bool {
        let start = Reading::now(&self.env);
        loop {
            let before = self.env.now();
            self.env.yield_now().await;
            let usage = Reading::now(&self.env).since(start);
            let left = work.saturating_sub(usage.cpu.running);
            if usage.length + left > STAGE {
                return false;
            }
            // A simulated CPU takes no time unless it is given a speed.
            if left.is_zero() || self.env.now() == before {
                return true;
            }
        }
    }
}

fn judge(answer: &RpcResult) -> Verdict {
    match answer.clone().ok().and_then(bool::decode) {
        Some(true) => Verdict::Accept,
        Some(false) | None => Verdict::Reject,
    }
}

fn micros(time: Duration) -> u32 {
    u32::try_from(time.as_micros()).unwrap_or(u32::MAX)
}
