//! Assigns the requests that the load reports to the windows.
//!
//! The load reports each request in the interval in which it ended. That is right for the throughput, but a request that a
//! fault held up would then count after the fault, or vanish in a washout. So its latency is moved to the first measured slice
//! in which it was certainly under way.

use std::collections::VecDeque;
use std::time::Duration;

use evidence::{WindowLog, p99_ms, summarise_window};
use records::{ErrorKind, Interval, RequestSlice, SparseLatency, WindowRecord, tolerated_overhang};
use vocab::ids::Phase;
use vocab::time::TrialTime;
use vocab::units::Span;

use super::PlannedWindow;

/// Intervals are joined into slices of up to this length.
const MAX_SLICE: Span = Span::seconds(1);

/// A period in which either all faults were active or none was.
#[derive(Debug, Clone, Copy)]
struct Steady {
    faulty: bool,
    from: Duration,
    until: Duration,
}

/// The windows of a trial while they are measured.
#[derive(Debug)]
pub struct WindowMeter {
    log: WindowLog,
    planned: VecDeque<PlannedWindow>,
    /// The requests that ended in the washout of the first planned window.
    washout: SparseLatency,
    steady: Vec<Steady>,
    timeout: Duration,
}

impl WindowMeter {
    /// A `sequential` measurement may stop early. The load counts a request as failed when it has waited for `timeout`.
    pub fn new(sequential: bool, fixed_rate: bool, timeout: Duration) -> WindowMeter {
        WindowMeter {
            log: WindowLog {
                sequential,
                fixed_rate,
                ..WindowLog::default()
            },
            planned: VecDeque::new(),
            washout: SparseLatency::default(),
            steady: vec![Steady {
                faulty: false,
                from: Duration::ZERO,
                until: Duration::MAX,
            }],
            timeout,
        }
    }

    /// The windows that are over, and the requests so far.
    pub fn log(&self) -> &WindowLog {
        &self.log
    }

    /// Announces the next windows.
    pub fn plan(&mut self, windows: &[PlannedWindow]) {
        self.planned.extend(windows);
    }

    /// Whether windows are planned that the load has not reported yet.
    pub fn is_waiting(&self) -> bool {
        !self.planned.is_empty()
    }

    /// Whether the faults come and go too often for the terminal to show each time.
    pub fn is_switching_fast(&self) -> bool {
        self.planned
            .front()
            .is_some_and(|window| window.length < Duration::from_secs(2))
    }

    /// Whether a window starts or ends at this moment.
    pub fn is_edge(&self, at: TrialTime) -> bool {
        let is_edge =
            |window: &PlannedWindow| [window.start, window.end()].contains(&since_start(at));
        self.planned.front().is_some_and(is_edge)
    }

    /// Records that the faults are about to be injected or cleared. Returns `false` if they are already in that state.
    pub fn switching(&mut self, faulty: bool, now: Duration) -> bool {
        let last = self.steady.last_mut().filter(|last| last.faulty != faulty);
        last.map(|last| last.until = now).is_some()
    }

    /// Records that the faults have been injected or cleared.
    pub fn switched(&mut self, faulty: bool, now: Duration) {
        self.steady.push(Steady {
            faulty,
            from: now,
            until: Duration::MAX,
        });
    }

    /// Notes an election, which matters only once the faults have been injected.
    pub fn leader_changed(&mut self) {
        self.log.leader_changed |= self.steady.len() > 1;
    }

    /// Records an interval of the load, and returns the windows that ended before it.
    pub fn interval(&mut self, interval: &Interval) -> Vec<WindowRecord> {
        let timeouts = interval
            .errors
            .get(&ErrorKind::Timeout)
            .copied()
            .unwrap_or(0);
        let ended = RequestSlice::of(interval, &interval.latency);
        self.requests(interval.phase, ended, timeouts)
    }

    /// Records the requests that ended in an interval. `timeouts` is the number of its errors that were timeouts.
    pub fn requests(
        &mut self,
        phase: Phase,
        mut ended: RequestSlice,
        timeouts: u64,
    ) -> Vec<WindowRecord> {
        let middle = since_start(ended.middle());
        let over = self.finish_until(middle);
        let window = self
            .planned
            .front()
            .copied()
            .filter(|window| window.start <= middle);
        let is_measured = window.map_or(phase == Phase::Baseline, |window| {
            self.is_measured(&window, &ended)
        });
        if window.is_some() && !is_measured {
            self.washout.merge(&ended.latencies);
        }
        self.backdate(&mut ended, timeouts);
        if is_measured {
            let since = window.map_or(Duration::ZERO, |window| window.start);
            let mut latest = self
                .log
                .slices
                .iter_mut()
                .rev()
                .take_while(|slice| slice.end() >= ended.start);
            let joinable = latest.find(|slice| slice.op == ended.op).filter(|slice| {
                let joined = slice.length.duration() + ended.length.duration();
                since_start(slice.start) >= since
                    && joined <= MAX_SLICE.duration()
                    && ended.mean.is_none()
            });
            match joinable {
                Some(slice) => slice.extend(&ended),
                None => self.log.slices.push(ended),
            }
        }
        over
    }

    /// Moves the requests that were already under way in an earlier slice to the first such slice.
    fn backdate(&mut self, ended: &mut RequestSlice, timeouts: u64) {
        let (now, op) = (since_start(ended.end()), ended.op);
        let age = |slice: &RequestSlice| now.saturating_sub(since_start(slice.end()));
        // A request that began in the baseline and ended later was held up by the faults, and must not spoil the reference.
        let first_fault = self.steady[0].until;
        let is_eligible = |slice: &&mut RequestSlice| since_start(slice.middle()) > first_fault;
        if timeouts > 0 {
            let recent = self.log.slices.iter_mut().rev().take_while(is_eligible);
            let first = recent
                .take_while(|slice| age(slice) < self.timeout)
                .filter(|slice| slice.op == op)
                .last();
            ended.errors = ended.errors.map(|errors| errors - timeouts);
            let began = first.unwrap_or(ended);
            began.errors = began.errors.map(|errors| errors + timeouts);
            began.timed_out += timeouts as f64 * self.timeout.as_secs_f64() * 1e3;
        }
        let mut later = &mut ended.latencies;
        let mut moving = std::mem::take(later);
        for slice in self
            .log
            .slices
            .iter_mut()
            .rev()
            .take_while(is_eligible)
            .filter(|slice| slice.op == op)
        {
            let older = moving.split_off(u32::try_from(age(slice).as_micros()).unwrap_or(u32::MAX));
            if older.count() == 0 {
                break;
            }
            later.merge(&moving);
            (later, moving) = (&mut slice.latencies, older);
        }
        later.merge(&moving);
    }

    /// Whether an interval lies after the washout of its window, and the faults were in the window's planned state.
    fn is_measured(&self, window: &PlannedWindow, interval: &RequestSlice) -> bool {
        let (start, length) = (since_start(interval.start), interval.length.duration());
        let overhang = tolerated_overhang(length);
        let is_within = |from: Duration, until: Duration| {
            from <= start + overhang && start + length <= until.saturating_add(overhang)
        };
        let mut steady = self
            .steady
            .iter()
            .rev()
            .take_while(|steady| steady.until > start);
        is_within(window.start + window.washout, window.end())
            && steady.any(|steady| {
                steady.faulty == window.faulty && is_within(steady.from, steady.until)
            })
    }

    /// Ends the windows that were over by this time, and returns them.
    pub fn finish_until(&mut self, until: Duration) -> Vec<WindowRecord> {
        let mut over = Vec::new();
        while let Some(window) = self
            .planned
            .front()
            .copied()
            .filter(|window| window.end() <= until)
        {
            self.planned.pop_front();
            let washout = std::mem::take(&mut self.washout);
            let start = TrialTime::from_nanos(window.start.as_nanos() as i64);
            let slices = self.log.between((start, start.plus(window.length.into())));
            let least = window.length.saturating_sub(window.washout) / 2;
            over.push(WindowRecord {
                series: window.series,
                pair: window.pair,
                faulty: window.faulty,
                start,
                length: window.length.into(),
                measured: summarise_window(slices).filter(|seen| seen.covered.duration() >= least),
                washout_p99: p99_ms(&[&washout]),
            });
        }
        self.log.windows.extend(&over);
        over
    }
}

fn since_start(at: TrialTime) -> Duration {
    Duration::from_nanos(at.nanos().max(0) as u64)
}

#[cfg(test)]
mod tests {
    use records::{OpKind, WindowSeries};

    use super::*;

    const TICK: Span = Span::millis(100);

    /// Returns how many of the five ticks of a fault window are measured if the injection takes `injecting_ms`.
    fn ticks_that_count(injecting_ms: u64) -> Option<u64> {
        let mut meter = WindowMeter::new(false, false, Duration::from_secs(5));
        meter.plan(&[PlannedWindow {
            series: WindowSeries::Given,
            pair: Some(1),
            faulty: true,
            start: Duration::from_secs(1),
            length: Duration::from_millis(500),
            washout: Duration::from_millis(100),
        }]);
        assert!(meter.switching(true, Duration::from_secs(1)));
        meter.switched(true, Duration::from_millis(1000 + injecting_ms));
        assert!(!meter.switching(true, Duration::from_millis(1400)));
        let mut over = Vec::new();
        for tick in 8..17 {
            let start = TrialTime::from_nanos(tick * 100_000_000);
            over.extend(meter.interval(&Interval {
                ok: 1,
                ..Interval::new(Phase::Fault, start, TICK, OpKind::Write)
            }));
        }
        assert!(over.len() == 1 && !meter.is_waiting());
        over[0].measured.map(|seen| seen.n)
    }

    #[test]
    fn slow_requests_and_timeouts_count_once_where_they_began() {
        let mut meter = WindowMeter::new(false, false, Duration::from_millis(600));
        for (start, faulty) in [(0, true), (500, false)] {
            let start = Duration::from_millis(start);
            meter.plan(&[PlannedWindow {
                series: WindowSeries::Given,
                pair: Some(1),
                faulty,
                start,
                length: 5 * TICK.duration(),
                washout: TICK.duration(),
            }]);
            meter.switching(faulty, start);
            meter.switched(faulty, start);
        }
        for tick in 0..10 {
            let start = TrialTime::from_nanos(tick * 100_000_000);
            let mut interval = Interval::new(Phase::Fault, start, TICK, OpKind::Write);
            interval.latency.record_micros(1000);
            match tick {
                // This request ends in the washout of the window without the faults.
                5 => interval.latency.record_micros(400_000),
                7 => interval.latency.record_micros(500_000),
                8 => interval
                    .errors
                    .extend([(ErrorKind::Timeout, 2), (ErrorKind::Server, 1)]),
                9 => interval.latency.record_micros(300_000),
                _ => {}
            }
            meter.interval(&interval);
        }
        assert_eq!(meter.log().slices[0].timed_out, 1200.0);
        let slices = meter.log().slices.iter();
        let found = Vec::from_iter(
            slices.map(|slice| format!("{}, {} failed", slice.latencies, slice.errors.unwrap())),
        );
        assert_eq!(
            found,
            [
                "1000x4 400000x1 500000x1, 2 failed",
                "1000x4 300000x1, 1 failed"
            ]
        );
    }

    #[test]
    fn measures_a_window_only_after_its_washout_and_the_injection() {
        assert_eq!(
            [5, 120, 150, 310, 400].map(ticks_that_count),
            [Some(4), Some(4), Some(3), Some(2), None]
        );
    }
}
