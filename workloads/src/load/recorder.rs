use std::collections::VecDeque;
use std::fmt::Display;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use history::{Input, Operation, Output};
use nix::sys::signal::{SigSet, Signal};
use records::{ErrorKind, OpKind};
use vocab::time::{Monotonic, TrialTime, Wall};

use super::check_rest::CheckRest;
use super::demand::since;
use super::intervals::{Intervals, WaitingClient};
use super::preload::Preload;
use super::refusals::Refusals;
use super::reporter::Reporter;
use super::requests::{Access, InFlight, LoadRequest};
use super::values::Found;
use crate::clock;
use crate::job::LoadJob;
use crate::report::{HealthCheck, LoadNotice, LoadReport, LoadTotals, NoticeKind, Unserved};
use crate::spec::DEFAULT_TIMEOUT;

/// The shortest time between notices of one kind. In an outage, every request would otherwise add an event.
const NOTICE_INTERVAL: Duration = Duration::from_secs(1);

/// A worker that uses more of a CPU than this is reported, because it may have been the bottleneck.
const MAX_CPU_SHARE: f64 = 0.95;

/// The signal that lets held workers start.
pub(crate) fn start_signal() -> SigSet {
    SigSet::from(Signal::SIGUSR1)
}

/// How an operation ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OperationOutcome {
    /// The operation succeeded. For a read of a sampled key, this holds the result.
    Ok(Option<Found>),
    /// The operation failed, or its outcome is unknown.
    Failed(ErrorKind),
}

/// Counts the outcomes of requests and reports them for each interval.
#[derive(Debug)]
pub(crate) struct Recorder {
    /// When the load started.
    pub(super) start: Monotonic,
    cpu_at_start: Duration,
    intervals: Intervals,
    totals: LoadTotals,
    sample_keys: u32,
    /// Whether every operation is reported.
    is_ledger: bool,
    /// The kind of operation under which clients without a connection are counted.
    commonest_kind: OpKind,
    /// Whether a connection has failed since the last success.
    has_lost_connection: bool,
    refusals: Refusals,
    /// Whether each request is reported as a health check.
    reports_checks: bool,
    pub(super) check_rest: Option<CheckRest>,
    retries: u8,
    timeout: Duration,
    /// The member whose answers are being recorded.
    answering: Option<SocketAddr>,
    /// The send time of the newest successful request, and the server that answered it. It is set only if keys are sampled.
    last_served: Option<(Monotonic, SocketAddr)>,
    last_loss: Option<Monotonic>,
    last_silence: Option<Monotonic>,
    last_refusal: Option<Monotonic>,
    /// The server's message for the last reported refusal.
    pub(super) refusal: String,
    /// Whether a server has rejected a write for lack of space.
    out_of_space: bool,
    /// The destination of the last redirect.
    redirected_to: String,
    reporter: Rc<Reporter>,
    /// The retries and the writes of read-modify-writes, with their due times. They are sent before any new request.
    pub(super) follow_ups: VecDeque<(LoadRequest, Monotonic)>,
    /// Writes from this key on are inserts whose outcome decides which keys are drawn.
    first_watched_key: u64,
    /// The keys of the watched inserts that have ended since the last request was drawn, and whether each succeeded.
    pub(super) ended_inserts: Vec<(u64, bool)>,
    /// The preload in progress. Nothing else is counted while it runs.
    pub(super) preload: Option<Preload>,
}

impl Recorder {
    /// Starts the load's clock and reports the start. If the job is held, this first waits for the start signal.
    pub(crate) fn start(job: &LoadJob, reporter: Rc<Reporter>) -> Recorder {
        if job.hold {
            // Waiting fails only if the signal set is invalid.
            let _started = start_signal().wait();
        }
        let start = clock::now();
        reporter.send(LoadReport::Started {
            at: start,
            wall: Wall::now(),
        });
        Recorder {
            start,
            cpu_at_start: clock::cpu_time(),
            intervals: Intervals::new(job, start, reporter.clone()),
            totals: LoadTotals::default(),
            sample_keys: job.workload.sample_keys,
            is_ledger: job.is_ledger,
            commonest_kind: (job.workload.kind_shares())
                .max_by(|a, b| a.1.total_cmp(&b.1))
                .map_or(OpKind::Write, |(kind, _)| kind),
            has_lost_connection: false,
            refusals: Refusals::default(),
            check_rest: CheckRest::of(job),
            reports_checks: job.checks_beside.is_some(),
            retries: job.workload.retries.unwrap_or(0),
            timeout: job.workload.timeout.duration(),
            answering: None,
            last_served: None,
            last_loss: None,
            last_silence: None,
            last_refusal: None,
            refusal: String::new(),
            out_of_space: false,
            redirected_to: String::new(),
            follow_ups: VecDeque::new(),
            first_watched_key: match job.workload.keys {
                keys if keys.prefers_latest() => keys.count(),
                _ => u64::MAX,
            },
            ended_inserts: Vec::new(),
            preload: None,
            reporter,
        }
    }

    /// Returns how long a client now waits for a connection or an answer. Clients that retry are patient until the warm-up is
    /// over, because a cold server would otherwise set off their retry storm before any fault.
    pub(crate) fn timeout(&self) -> Duration {
        if self.retries == 0 || self.intervals.is_measuring() {
            self.timeout
        } else {
            self.timeout.max(DEFAULT_TIMEOUT.duration())
        }
    }

    /// Returns the end of the current interval.
    pub(crate) fn interval_end(&self) -> Monotonic {
        self.intervals.interval_end()
    }

    /// Whether the load is over, or its reports are no longer read.
    pub(crate) fn is_over(&self) -> bool {
        self.intervals.are_over()
            || self.reporter.reader_left()
            || self.preload.as_ref().is_some_and(Preload::is_over)
    }

    /// Reports the intervals that ended before `now`; call it before recording what happens now.
    pub(crate) fn advance(&mut self, now: Monotonic) {
        self.intervals.advance(now);
        if let Some(preload) = &mut self.preload {
            preload.advance(now);
        }
    }

    /// Whether a phase has ended that is not [closed](Recorder::close_phase).
    pub(crate) fn phase_has_ended(&self) -> bool {
        self.intervals.phase_has_ended()
    }

    /// Ends a phase. Each client that has been waiting since before the middle of the phase counts as one error in it, and the
    /// later outcome of its request is not counted.
    pub(crate) fn close_phase(&mut self, waiting: &[WaitingClient]) {
        for kind in self.intervals.close(waiting) {
            *self.totals.errors.entry(kind).or_default() += 1;
        }
    }

    /// Notes which member the next answers come from.
    pub(crate) fn answers_from(&mut self, server: SocketAddr) {
        self.answering = Some(server);
    }

    /// The member that served the clients last, if keys are sampled.
    pub(crate) fn last_server(&self) -> Option<SocketAddr> {
        self.last_served.map(|(_, server)| server)
    }

    /// Notes that a request is sent, which `is_new` unless it continues an earlier one.
    pub(super) fn sent(&mut self, request: &LoadRequest, now: Monotonic, is_new: bool) {
        let now = since(self.start, now);
        if let Some(demand) = self
            .intervals
            .demand(request.kind)
            .filter(|_| !request.is_extra)
        {
            demand.sent(now);
            if is_new {
                demand.drawn();
            }
        }
    }

    /// Notes how many requests are due and wait for a free client.
    pub(super) fn queued(&mut self, count: f64) {
        self.intervals.set_queued(count);
    }

    /// Notes that no client can send or waits for an answer. If their connections have failed, that is as bad as a failed request.
    pub(crate) fn all_disconnected(&mut self, now: Monotonic) {
        let (now, has_failed) = (since(self.start, now), self.has_lost_connection);
        if let Some(demand) = self
            .intervals
            .demand(self.commonest_kind)
            .filter(|_| has_failed)
        {
            demand.sent(now);
            demand.failed(now, now);
        }
    }

    /// Counts an operation that ended now; one that ended after the load counts as unfinished.
    pub(crate) fn record(&mut self, flight: &InFlight, now: Monotonic, outcome: OperationOutcome) {
        let request = flight.request;
        if let Some(preload) = &mut self.preload {
            return match outcome {
                OperationOutcome::Ok(_) => preload.acknowledged(now),
                OperationOutcome::Failed(_) => self.follow_ups.push_back((request, now)),
            };
        }
        self.report_if_sampled(flight, now, outcome);
        if request.is_extra {
            return;
        }
        let is_ok = matches!(outcome, OperationOutcome::Ok(_));
        let goes_on = is_ok && (request.kind, request.op) == (OpKind::Modify, Access::Read);
        self.has_lost_connection &= !is_ok;
        let counts = is_ok && !goes_on && !self.intervals.was_counted_as_waiting(flight.sent);
        let (sent, ended) = (since(self.start, flight.sent), since(self.start, now));
        match self.intervals.demand(request.kind) {
            Some(demand) if counts => demand.succeeded(ended),
            Some(demand) => demand.failed(sent, ended),
            None => {}
        }
        if matches!(outcome, OperationOutcome::Failed(_))
            && request.failures < self.retries
            && !self.intervals.was_counted_as_waiting(flight.sent)
        {
            let failures = request.failures + 1;
            return self.follow_ups.push_back((
                LoadRequest {
                    failures,
                    ..request
                },
                flight.due,
            ));
        }
        self.note_if_insert(&request, is_ok);
        if self.intervals.was_counted_as_waiting(flight.sent) {
            return;
        }
        if self.intervals.are_over() {
            self.totals.unfinished += 1;
            return;
        }
        if let (Some(rest), OperationOutcome::Failed(ErrorKind::Timeout)) =
            (&mut self.check_rest, outcome)
        {
            rest.timed_out(now);
        }
        if self.reports_checks && !goes_on {
            self.reporter.send(LoadReport::Check(HealthCheck {
                kind: request.kind,
                server: self.answering,
                sent: self.trial_time(flight.sent),
                served: is_ok.then(|| self.trial_time(now)),
            }));
        }
        match outcome {
            OperationOutcome::Ok(_) if goes_on => {
                self.follow_ups.push_back((
                    LoadRequest {
                        op: Access::Write,
                        ..request
                    },
                    flight.due,
                ));
            }
            OperationOutcome::Ok(_) => {
                self.totals.ok += 1;
                let at = self.intervals.trial_time(now);
                if let Some(interval) = self.intervals.interval(flight.request.kind) {
                    interval.ok += 1;
                    interval.note_answer(at);
                    interval.latency.record(now.since(flight.due));
                    let took = now.since(flight.sent).as_secs_f64() * 1e3;
                    interval.fastest_ms = Some(took.min(interval.fastest_ms.unwrap_or(took)));
                }
            }
            OperationOutcome::Failed(kind) => {
                *self.totals.errors.entry(kind).or_default() += 1;
                if let Some(interval) = self.intervals.interval(flight.request.kind) {
                    *interval.errors.entry(kind).or_default() += 1;
                }
            }
        }
    }

    fn note_if_insert(&mut self, request: &LoadRequest, succeeded: bool) {
        if request.key >= self.first_watched_key && request.op == Access::Write {
            self.ended_inserts.push((request.key, succeeded));
        }
    }

    /// Notes a request that had only just begun to wait for a client when the load ended.
    pub(super) fn unsent_at_end(&mut self) {
        self.totals.unfinished += 1;
    }

    /// Notes an operation that is still in flight at the end.
    pub(crate) fn unfinished(&mut self, flight: &InFlight, now: Monotonic) {
        if !self.intervals.was_counted_as_waiting(flight.sent) {
            self.totals.unfinished += 1;
        }
        self.unanswered(flight, now);
    }

    /// Puts an attempt into the history without counting it. Its write may have taken effect and been read.
    pub(super) fn unanswered(&mut self, flight: &InFlight, now: Monotonic) {
        self.report_if_sampled(flight, now, OperationOutcome::Failed(ErrorKind::Timeout));
    }

    /// Reports an individual operation if its key is sampled.
    fn report_if_sampled(&mut self, flight: &InFlight, now: Monotonic, outcome: OperationOutcome) {
        if self.sample_keys == 0 && !self.is_ledger {
            return;
        }
        let (server, found) = match outcome {
            OperationOutcome::Ok(found) => (self.answering, found),
            OperationOutcome::Failed(_) => (None, None),
        };
        // A late answer may come from a member that the clients have left.
        if let Some(server) = server
            && self.last_served.is_none_or(|(sent, _)| sent < flight.sent)
        {
            self.last_served = Some((flight.sent, server));
        }
        let request = &flight.request;
        if (self.is_ledger || request.key < u64::from(self.sample_keys))
            && request.scan().is_none()
            && let Some((input, output)) = history_entry(request, outcome)
        {
            self.reporter.send(LoadReport::Operation(Operation {
                client: flight.client,
                key: request.key,
                input,
                output,
                invoked: self.trial_time(flight.sent),
                returned: self.trial_time(now),
                server: server.map(|server| server.ip()),
                corrupt: found.and_then(Found::corrupt),
            }));
        }
    }

    /// Counts a request that was sent late.
    pub(crate) fn late(&mut self, op: OpKind) {
        if let Some(interval) = self.intervals.interval(op) {
            interval.late += 1;
            self.totals.late += 1;
        }
    }

    /// Counts a request that was never sent.
    pub(super) fn dropped(&mut self, request: &LoadRequest) {
        self.note_if_insert(request, false);
        let is_at_end = self.intervals.are_over();
        if let Some(demand) = self.intervals.demand(request.kind) {
            demand.drawn();
        }
        if let Some(interval) = self.intervals.interval(request.kind) {
            interval.dropped += 1;
            if let Some(demand) = interval.demand.as_mut().filter(|_| is_at_end) {
                demand.unanswered += 1;
            }
            self.totals.dropped += 1;
        }
    }

    /// Reports a redirect if its destination differs from the previous one.
    pub(crate) fn redirected(&mut self, now: Monotonic, from: &str, to: String) {
        if self.redirected_to != to {
            self.notice(now, NoticeKind::Redirected, format!("from {from} to {to}"));
            self.redirected_to = to;
        }
    }

    /// Reports that a connection broke or could not be made.
    pub(crate) fn connection_lost(&mut self, now: Monotonic, detail: impl FnOnce() -> String) {
        self.has_lost_connection = true;
        if is_due(&mut self.last_loss, now) {
            self.notice(now, NoticeKind::ConnectionLost, detail());
        }
    }

    /// Reports an error reply if it differs from the previous one.
    pub(crate) fn refused(&mut self, now: Monotonic, server: SocketAddr, text: &str) {
        if self.intervals.is_measuring() {
            self.refusals.add(text);
        }
        if !self.out_of_space && is_out_of_space(text) {
            self.out_of_space = true;
            self.notice(now, NoticeKind::OutOfSpace, format!("{server}: {text}"));
        } else if is_due(&mut self.last_refusal, now) && self.refusal != text {
            self.notice(now, NoticeKind::Refused, format!("{server}: {text}"));
            text.clone_into(&mut self.refusal);
        }
    }

    /// Reports an unresponsive server.
    pub(crate) fn unresponsive(&mut self, now: Monotonic, detail: impl FnOnce() -> String) {
        if is_due(&mut self.last_silence, now) {
            self.notice(now, NoticeKind::Unresponsive, detail());
        }
    }

    /// Records clients that were never served, and the reason.
    pub(crate) fn never_served(&mut self, clients: usize, reason: &str) {
        let unserved = self.totals.unserved.get_or_insert_with(|| Unserved {
            clients: 0,
            reason: reason.to_owned(),
        });
        unserved.clients += clients as u32;
    }

    #[cfg(test)]
    pub(super) fn totals(&self) -> &LoadTotals {
        &self.totals
    }

    /// Reports what `read_back` finds in the sampled keys, and then the totals. `read_back` receives the start time of the load.
    pub(crate) fn finish<E: Display>(
        mut self,
        read_back: impl FnOnce(Monotonic) -> Result<Vec<Operation>, E>,
    ) {
        let now = clock::now();
        self.totals.unfinished += self.follow_ups.len() as u64;
        let elapsed = now.since(self.start).as_secs_f64();
        let cpu = clock::cpu_time().saturating_sub(self.cpu_at_start);
        self.totals.cpu_share = cpu.as_secs_f64() / elapsed.max(1e-9);
        if self.totals.cpu_share > MAX_CPU_SHARE {
            let percent = self.totals.cpu_share * 100.0;
            let detail = format!("the load worker used {percent:.0}% of a CPU over the trial");
            self.notice(now, NoticeKind::WorkerBusy, detail);
        }
        match read_back(self.start) {
            Ok(operations) => {
                for operation in operations {
                    self.reporter.send(LoadReport::Operation(operation));
                }
            }
            Err(error) => {
                self.notice(clock::now(), NoticeKind::ReadBackFailed, error.to_string());
            }
        }
        self.totals.server_error = self.refusals.most_common();
        self.reporter.send(LoadReport::Done(self.totals));
    }

    pub(crate) fn notice(&self, at: Monotonic, kind: NoticeKind, detail: String) {
        let notice = LoadNotice { at, kind, detail };
        self.reporter.send(LoadReport::Notice(notice));
    }

    fn trial_time(&self, moment: Monotonic) -> TrialTime {
        self.intervals.trial_time(moment)
    }
}

/// Whether a server refuses writes because its disk is full, or its store has reached its quota.
fn is_out_of_space(error: &str) -> bool {
    // The phrases come from etcd, MySQL, TiKV, NATS and the kernel. `MISCONF` comes from Redis and compatible servers.
    let phrases = [
        "database space exceeded",
        "' is full",
        "disk full",
        "insufficient resources",
        "o space left on device",
    ];
    error.starts_with("MISCONF") || phrases.iter().any(|phrase| error.contains(phrase))
}

/// Returns whether another notice is allowed, and if so sets `last` to `now`.
fn is_due(last: &mut Option<Monotonic>, now: Monotonic) -> bool {
    let due = last.is_none_or(|last| now.since(last) >= NOTICE_INTERVAL);
    if due {
        *last = Some(now);
    }
    due
}

/// The entry of an operation in the history; none when it certainly had no effect and returned nothing.
fn history_entry(request: &LoadRequest, outcome: OperationOutcome) -> Option<(Input, Output)> {
    match (request.op, outcome) {
        (Access::Write, OperationOutcome::Ok(_)) => Some((Input::Write(request.write), Output::Ok)),
        (Access::Write, OperationOutcome::Failed(ErrorKind::Redirect)) => None,
        (Access::Write, OperationOutcome::Failed(_)) => {
            Some((Input::Write(request.write), Output::Unknown))
        }
        (Access::Read, OperationOutcome::Ok(value)) => {
            Some((Input::Read, Output::Value(value.map(Found::number))))
        }
        (Access::Read, OperationOutcome::Failed(_)) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_that_failed_may_have_taken_effect() {
        let write = LoadRequest::of(OpKind::Write, 1, 7);
        for kind in ErrorKind::ALL {
            let expected = (Input::Write(7), Output::Unknown);
            // A server that redirects a write has not executed it.
            let expected = Some(expected).filter(|_| kind != ErrorKind::Redirect);
            assert_eq!(
                history_entry(&write, OperationOutcome::Failed(kind)),
                expected,
                "{kind}"
            );
        }
    }
}
