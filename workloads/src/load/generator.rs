use std::rc::Rc;
use std::time::Duration;

use records::OpKind;
use vocab::ids::Phase;
use vocab::time::Monotonic;
use vocab::units::Span;

use super::dispatch::{Dispatch, Senders};
use super::pace::{Pace, is_late};
use super::preload::Preload;
use super::recorder::Recorder;
use super::reporter::Reporter;
use super::requests::{LoadRequest, Requests};
use super::sampler::Sampler;
use super::{Access, InFlight};
use crate::clock;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::ledger;

/// At any high rate, requests briefly queue for a free client. A queue up to this age at the end of the load is normal.
const BRIEF_QUEUE: Duration = Duration::from_millis(100);

/// One in this many connections is never sticky. Otherwise nobody would leave a deposed leader that answers every request, and
/// the history could not show that there are two leaders.
const FOLLOWING_CONNECTION: u32 = 8;

/// Generates requests when they are due, and records their outcomes.
#[derive(Debug)]
pub(crate) struct Generator {
    pub(crate) pace: Pace,
    dispatch: Dispatch,
    pub(crate) requests: Requests,
    pub(crate) recorder: Recorder,
    /// The kind under which clients that cannot send are counted. Drawing a request for them would change the later requests.
    pub(crate) first_kind: OpKind,
    /// Whether a client that is served ignores a change of leader.
    is_sticky: bool,
    /// The time of the last check for due requests. Any that were due then and are still unsent found no free client.
    last_turn: Monotonic,
    /// The longest wait of a queued request at the end of the load that does not mean that the target is behind.
    brief_queue: Duration,
    sampler: Option<Sampler>,
    /// What is added to the number of each key.
    first_key: u64,
    /// The key of a job that tests the set-up, and the kinds of its next two requests.
    probe: Option<(u64, [OpKind; 2])>,
}

impl Generator {
    /// Starts the load's clock.
    pub(crate) fn start(job: &LoadJob, reporter: &Rc<Reporter>) -> Generator {
        let recorder = Recorder::start(job, reporter.clone());
        let workload = &job.workload;
        let last_phase = job.segments.last().map(|last| last.length.duration());
        Generator {
            pace: Pace::new(workload, recorder.start, job.seed)
                .with_rest(job.rest.map(Span::duration).unwrap_or_default()),
            dispatch: Dispatch::default(),
            is_sticky: workload.sticky,
            first_kind: workload.kinds()[0],
            requests: Requests::of_job(job),
            last_turn: recorder.start,
            // A target that has answered 99 % of a long phase has kept up, too.
            brief_queue: BRIEF_QUEUE.max(last_phase.unwrap_or_default() / 100),
            recorder,
            sampler: Sampler::of(job),
            first_key: if job.is_ledger { ledger::FIRST_KEY } else { 0 },
            probe: job.probe_key.map(|key| {
                let kinds = workload.kinds();
                (key, [kinds[0], kinds[kinds.len() - 1]])
            }),
        }
    }

    /// A generator that sends and reports nothing, for the time before the load starts.
    pub(crate) fn idle(job: &LoadJob) -> Generator {
        let nothing = LoadJob {
            segments: Vec::new(),
            hold: false,
            rest: None,
            ..job.clone()
        };
        Generator::start(&nothing, &Rc::new(Reporter::default()))
    }

    /// Creates a generator that preloads keys as fast as the clients can write. Returns `None` if there are no keys to preload.
    pub(crate) fn preloading(job: &LoadJob, reporter: &Rc<Reporter>) -> Option<Generator> {
        let preload = Preload::of(job, clock::now(), reporter.clone())?;
        let mut workload = job.workload.with_clients(job.workload.clients);
        workload.think = None;
        let longest = [(Phase::Warmup, Span::seconds(24 * 3600))];
        let closed = LoadJob {
            seed: !job.seed,
            ..LoadJob::new(job.driver, Vec::new(), workload, &longest)
        };
        let mut generator = Generator::start(&closed, &Rc::new(Reporter::default()));
        generator.recorder.preload = Some(preload);
        Some(generator)
    }

    /// Returns whether the connection with this index stays with a deposed leader for as long as it is served.
    pub(crate) fn is_sticky(&self, connection: u32) -> bool {
        self.is_sticky && !(connection + 1).is_multiple_of(FOLLOWING_CONNECTION)
    }

    /// Fails if keys remain to be preloaded.
    pub(crate) fn check_preload(&self) -> Result<(), LoadError> {
        let preload = self.recorder.preload.as_ref();
        preload.map_or(Ok(()), |preload| preload.result(&self.recorder.refusal))
    }

    /// Returns the next request that continues an earlier one and is therefore not paced.
    pub(crate) fn follow_up(&mut self, now: Monotonic) -> Option<(LoadRequest, Monotonic)> {
        let (mut request, due) = self.recorder.follow_ups.pop_front()?;
        if request.failures > 0 {
            self.renumber(&mut request);
        }
        self.recorder.sent(&request, now, false);
        Some((request, due))
    }

    /// Returns the next due request and the time from which its latency is measured. Counts late requests, and drops those that
    /// have waited too long for a free client.
    pub(crate) fn next_due(&mut self, now: Monotonic) -> Option<(LoadRequest, Monotonic)> {
        if let Some(preload) = &mut self.recorder.preload {
            return Some((
                self.requests.writing(OpKind::Write, preload.keys.next()?),
                now,
            ));
        }
        self.drop_overdue(now);
        let due = self.pace.take(now)?;
        Some((self.request(due, now), due))
    }

    /// In an open loop, returns the next request that one of the `senders` can take, with its index and the request's due time.
    pub(crate) fn dispatch(
        &mut self,
        senders: &impl Senders,
        now: Monotonic,
    ) -> Option<(usize, LoadRequest, Monotonic)> {
        if self
            .recorder
            .check_rest
            .as_ref()
            .is_some_and(|rest| rest.lasts(now))
        {
            self.skip_due(now);
        }
        self.drop_overdue(now);
        let (index, due) = self.dispatch.next(senders, &mut self.pace, now)?;
        Some((index, self.request(due, now), due))
    }

    fn request(&mut self, due: Monotonic, now: Monotonic) -> LoadRequest {
        let mut request = self.draw();
        if let Some(sampler) = &mut self.sampler {
            if let Some((key, kinds)) = &mut self.probe {
                request = self.requests.writing(kinds[0], *key);
                kinds.reverse();
            }
            sampler.steer(&mut request, now);
            let reads = sampler.extra_reads().filter(|_| self.probe.is_none());
            self.recorder
                .follow_ups
                .extend(reads.map(|read| (read, now)));
        }
        request.key += self.first_key;
        self.note_queue(now);
        self.recorder.sent(&request, now, true);
        if is_late(due, now) {
            self.recorder.late(request.kind);
        }
        request
    }

    /// Prepares a second attempt of a request, which is counted only once.
    pub(crate) fn retry(&mut self, flight: &mut InFlight, now: Monotonic) {
        self.recorder.unanswered(flight, now);
        self.renumber(&mut flight.request);
    }

    /// An earlier attempt of a write may still take effect at any time. With the same value in both, that would excuse every
    /// stale read of that value, so each attempt gets its own.
    fn renumber(&mut self, request: &mut LoadRequest) {
        if let Some(sampler) = &mut self.sampler
            && request.op == Access::Write
            && self.recorder.preload.is_none()
        {
            sampler.number(request);
        }
    }

    /// In an open loop, drops the requests that waited for a free client for too long.
    pub(crate) fn drop_overdue(&mut self, now: Monotonic) {
        self.last_turn = now;
        while self.pace.is_overdue(now) {
            self.pace.take(now);
            self.drop_requests(1);
        }
        let overdue = self
            .dispatch
            .remove(|due| self.pace.waited_too_long(due, now));
        self.drop_requests(overdue);
        self.note_queue(now);
    }

    fn note_queue(&mut self, now: Monotonic) {
        let queued = self.dispatch.len() as f64 + self.pace.backlog(now);
        self.recorder.queued(queued);
    }

    fn drop_requests(&mut self, count: usize) {
        for _ in 0..count {
            let request = self.draw();
            self.recorder.dropped(&request);
        }
    }

    /// In an open loop, forgets the requests that are due. They waited for depbench, which their latency would blame on the
    /// target.
    pub(crate) fn skip_due(&mut self, now: Monotonic) {
        while self.pace.next().is_some_and(|due| due <= now) {
            self.pace.take(now);
        }
        self.dispatch.remove(|_| true);
    }

    fn draw(&mut self) -> LoadRequest {
        while let Some((key, succeeded)) = self.recorder.ended_inserts.pop() {
            self.requests.insert_ended(key, succeeded);
        }
        self.requests.next()
    }

    /// In an open loop, settles the requests that wait for a client when the load ends. They are dropped if the target is behind.
    /// A brief queue would have been served in the next moment, so it is as unfinished as the requests in flight.
    pub(crate) fn drop_waiting(&mut self, now: Monotonic, free_clients: usize) {
        // Measure up to the last turn, because the target is not to blame if the worker itself has been delayed since.
        let oldest = self.pace.next().map(|due| self.last_turn.since(due));
        let is_behind = oldest.is_some_and(|waited| waited > self.brief_queue);
        let end = now.min(self.recorder.interval_end());
        let behind = self
            .dispatch
            .remove(|due| self.last_turn.since(due) > self.brief_queue);
        self.drop_requests(behind);
        for _ in 0..self.dispatch.remove(|_| true) {
            self.recorder.unsent_at_end();
        }
        self.pace.stop_waiting();
        if is_behind {
            self.drop_overdue(match free_clients {
                0 => end,
                _ => self.last_turn.min(end),
            });
        }
        while self.pace.is_overdue(end) {
            self.pace.take(end);
            self.recorder.unsent_at_end();
        }
    }
}

#[cfg(test)]
mod tests {
    use records::ErrorKind;

    use super::*;
    use crate::load::{InFlight, OperationOutcome};
    use crate::{DriverKind, Workload};

    /// Returns a generator for a one-second load, and a function that converts milliseconds since its start to a timestamp.
    fn generator(workload: &str) -> (Generator, impl Fn(u64) -> Monotonic) {
        let workload: Workload = serde_json::from_str(workload).unwrap();
        let phases = [(Phase::Baseline, Span::seconds(1))];
        let job = LoadJob::new(
            DriverKind::Resp,
            Vec::new(),
            workload.with_ycsb_expanded(),
            &phases,
        );
        let generator = Generator::start(&job, &Rc::new(Reporter::default()));
        let start = generator.recorder.start;
        (generator, move |millis| {
            start + Duration::from_millis(millis)
        })
    }

    #[test]
    fn requests_that_wait_at_the_end_are_dropped_only_if_the_target_is_behind() {
        for (sent_until, last_turn, free_clients, dropped, unfinished) in [
            // The target stalls; an answer in the last moment does not hide that.
            (500, 995, 0, 49, 0),
            (500, 905, 1, 40, 9),
            // All clients happen to be busy.
            (970, 995, 0, 0, 2),
            // The worker itself is held up.
            (500, 505, 0, 0, 49),
        ] {
            let (mut generator, at) = generator(r#"{"mode": {"open": {"rate": "100/s"}}}"#);
            while generator.next_due(at(sent_until)).is_some() {}
            generator.drop_overdue(at(last_turn));
            generator.recorder.advance(at(1200));
            generator.drop_waiting(at(1200), free_clients);
            let totals = generator.recorder.totals();
            assert_eq!(
                (totals.dropped, totals.unfinished),
                (dropped, unfinished),
                "{sent_until}, {last_turn}"
            );
        }
    }

    #[test]
    fn clients_that_retry_are_patient_until_the_warm_up_is_over() {
        for (retries, expected) in [(3, [5000, 5000, 300]), (0, [300; 3])] {
            let workload = serde_json::json!({"retries": retries, "timeout": "300ms"});
            let workload = serde_json::from_value(workload).unwrap();
            let phases = [Phase::Warmup, Phase::Baseline].map(|phase| (phase, Span::seconds(1)));
            let job = LoadJob::new(crate::DriverKind::Resp, Vec::new(), workload, &phases);
            let connecting = Generator::idle(&job).recorder.timeout();
            let mut recorder = Recorder::start(&job, Rc::default());
            let warming_up = recorder.timeout();
            recorder.advance(recorder.start + Duration::from_millis(1500));
            assert_eq!(
                [connecting, warming_up, recorder.timeout()],
                expected.map(Duration::from_millis)
            );
        }
    }

    #[test]
    fn a_retried_write_gets_a_new_value_and_counts_once() {
        let workload = r#"{"retries": 2, "sample_keys": 1, "keys": {"uniform": {"count": 1}}}"#;
        for (failures, attempts, ok, errors) in [(2, 3, 1, 0), (9, 3, 0, 1)] {
            let (mut generator, at) = generator(workload);
            let mut values = std::collections::BTreeSet::new();
            let mut next = generator.next_due(at(0));
            while let Some((request, due)) = next {
                assert_eq!(due, at(0));
                assert!(values.insert(request.write));
                let outcome = if values.len() > failures {
                    OperationOutcome::Ok(None)
                } else {
                    OperationOutcome::Failed(ErrorKind::Timeout)
                };
                let flight = InFlight {
                    client: 0,
                    request,
                    due,
                    sent: at(1),
                };
                generator.recorder.record(&flight, at(2), outcome);
                next = std::iter::from_fn(|| generator.follow_up(at(2)))
                    .find(|(request, _)| request.op == Access::Write);
            }
            let totals = generator.recorder.totals();
            assert_eq!(
                (values.len(), totals.ok, totals.errors.values().sum::<u64>()),
                (attempts, ok, errors)
            );
        }
    }

    #[test]
    fn the_latest_keys_are_read_only_once_their_insert_is_acknowledged() {
        let (mut generator, at) = generator(r#"{"ycsb": "d", "keys": {"ycsb": {"count": 10}}}"#);
        let mut stored: std::collections::BTreeSet<u64> = (0..10).collect();
        let mut in_flight = std::collections::VecDeque::new();
        let mut newest_read = 0;
        for turn in 0..20_000 {
            let (request, due) = generator.next_due(at(0)).unwrap();
            if request.kind == OpKind::Read {
                assert!(stored.contains(&request.key), "{request:?}");
                newest_read = newest_read.max(request.key);
            }
            in_flight.push_back(InFlight {
                client: 0,
                request,
                due,
                sent: due,
            });
            if in_flight.len() > 64 {
                let flight = in_flight.pop_front().unwrap();
                let outcome = if turn % 7 == 0 {
                    OperationOutcome::Failed(ErrorKind::Timeout)
                } else {
                    stored.insert(flight.request.key);
                    OperationOutcome::Ok(None)
                };
                generator.recorder.record(&flight, at(0), outcome);
            }
        }
        assert!(newest_read > 750, "{newest_read}");
    }
}
