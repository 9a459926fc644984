use std::rc::Rc;

use results::OpKind;
use vocab::ids::Phase;
use vocab::time::Monotonic;
use vocab::units::Span;

use super::pace::{Pace, is_late};
use super::preload::Preload;
use super::recorder::Recorder;
use super::reporter::Reporter;
use super::requests::{LoadRequest, Requests};
use crate::clock;
use crate::job::LoadJob;
use crate::worker::LoadError;

/// Draws requests when they are due, and records what becomes of them.
#[derive(Debug)]
pub(crate) struct Generator {
    pub(crate) pace: Pace,
    pub(crate) requests: Requests,
    pub(crate) recorder: Recorder,
    /// Where clients are counted that cannot send. Drawing a request for them would change those that follow.
    pub(crate) first_kind: OpKind,
    /// When due requests were last looked for. Those that were due then and are not sent have found no free client.
    last_turn: Monotonic,
}

impl Generator {
    /// Starts the load's time.
    pub(crate) fn start(job: &LoadJob, reporter: &Rc<Reporter>) -> Generator {
        let recorder = Recorder::start(job, reporter.clone());
        let workload = &job.workload;
        Generator {
            pace: Pace::new(workload, recorder.start, job.seed),
            first_kind: workload.kinds()[0],
            requests: Requests::new(workload, job.seed).of_worker(job.worker),
            last_turn: recorder.start,
            recorder,
        }
    }

    /// A generator that sends and reports nothing, for the time before the load starts.
    pub(crate) fn idle(job: &LoadJob) -> Generator {
        let nothing = LoadJob {
            segments: Vec::new(),
            hold: false,
            ..job.clone()
        };
        Generator::start(&nothing, &Rc::new(Reporter::default()))
    }

    /// One that writes the keys to preload, as fast as the clients can, if there are any.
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

    /// Fails if keys remain to be preloaded.
    pub(crate) fn check_preload(&self) -> Result<(), LoadError> {
        let preload = self.recorder.preload.as_ref();
        preload.map_or(Ok(()), |preload| preload.result(&self.recorder.refusal))
    }

    /// A request that belongs to an earlier one, and so waits for no clock.
    pub(crate) fn follow_up(&mut self) -> Option<(LoadRequest, Monotonic)> {
        self.recorder.follow_ups.pop_front()
    }

    /// The next request that is due, and the moment its latency counts from. Counts those that come late, and drops
    /// those that waited for a free client for too long.
    pub(crate) fn next_due(&mut self, now: Monotonic) -> Option<(LoadRequest, Monotonic)> {
        if let Some(preload) = &mut self.recorder.preload {
            return Some((
                self.requests.writing(OpKind::Write, preload.keys.next()?),
                now,
            ));
        }
        self.drop_overdue(now);
        let due = self.pace.take(now)?;
        let request = self.requests.next();
        if is_late(due, now) {
            self.recorder.late(request.kind);
        }
        Some((request, due))
    }

    /// Open loop: drops the requests that waited for a free client for too long.
    pub(crate) fn drop_overdue(&mut self, now: Monotonic) {
        self.last_turn = now;
        while self.pace.is_overdue(now) {
            self.pace.take(now);
            let request = self.requests.next();
            self.recorder.dropped(request.kind);
        }
    }

    /// Open loop: drops the requests that wait for a client when the load ends. One that has only just become due, and
    /// could have been sent in the next moment, was not refused.
    pub(crate) fn drop_waiting(&mut self, now: Monotonic, free_clients: usize) {
        self.pace.stop_waiting();
        self.drop_overdue(if free_clients == 0 {
            now
        } else {
            self.last_turn
        });
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::DriverKind;

    #[test]
    fn an_answer_in_the_last_moment_does_not_hide_the_requests_that_waited() {
        for (free_clients, first_left) in [(0, 1010), (1, 910)] {
            let workload =
                r#"{"mode": {"open": {"rate": "100/s", "arrivals": "constant"}}, "timeout": "5s"}"#;
            let workload = serde_json::from_str(workload).unwrap();
            let phases = [(Phase::Baseline, Span::seconds(1))];
            let job = LoadJob::new(DriverKind::Resp, Vec::new(), workload, &phases);
            let mut generator = Generator::start(&job, &Rc::new(Reporter::default()));
            let start = generator.recorder.start;
            let at = |millis| start + Duration::from_millis(millis);
            generator.next_due(at(905)).unwrap();
            generator.drop_waiting(at(1005), free_clients);
            assert_eq!(generator.pace.next(), Some(at(first_left)));
        }
    }
}
