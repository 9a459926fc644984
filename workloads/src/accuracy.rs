//! Checks the worker's accuracy by running loads against a server with known delays.

mod delay_server;

use std::num::NonZeroU32;
use std::rc::Rc;
use std::sync::mpsc::channel;
use std::time::Duration;

use records::{Latency, OpKind};
use vocab::ids::Phase;
use vocab::units::{Rate, Span};

use self::delay_server::DelayServer;
use crate::load::{InFlight, LoadRequest, OperationOutcome, Recorder, Reporter};
use crate::report::ReportSender;
use crate::{DriverKind, LoadError, LoadJob, LoadReport, Workload, clock, run_worker};

/// Each client has its own connection. With the server's delays, they can send about 6,000 requests a second.
const CLIENTS: NonZeroU32 = NonZeroU32::new(400).expect("400 is not zero");

/// The result of a load against the server with known delays.
#[derive(Debug, Default)]
pub struct KnownDelays {
    /// The latencies that the worker reported.
    pub measured: Latency,
    /// The delays that the server drew for its answers.
    pub drawn: Latency,
    /// The resident memory of this process in bytes, at the end of each second.
    pub memory: Vec<u64>,
}

/// Runs a load for `length`, at `rate` or else in a closed loop. Halfway through, the server pauses for `stall`.
///
/// # Errors
/// Fails if a socket cannot be created.
pub fn load_known_delays(
    rate: Option<Rate>,
    length: Span,
    stall: Duration,
) -> Result<KnownDelays, LoadError> {
    let middle = clock::now() + length.duration() / 2;
    let server = DelayServer::start(middle..middle + stall)?;
    let closed = Workload {
        clients: CLIENTS,
        connections: CLIENTS,
        timeout: Span::seconds(60),
        ..Workload::default()
    };
    let workload = rate.map(|rate| closed.at_rate(rate)).unwrap_or(closed);
    let job = LoadJob::new(
        DriverKind::Resp,
        vec![server.address],
        workload,
        &[(Phase::Baseline, length)],
    );
    let (sender, reports) = channel();
    let worker = std::thread::spawn(move || run_worker(&job, ReportSender(sender)));
    let mut found = KnownDelays::default();
    for report in reports {
        if let LoadReport::Interval(interval) = report {
            found.measured.merge(&interval.latency);
            found.memory.extend(resident_bytes());
        }
    }
    worker
        .join()
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
    found.drawn = server.stop()?;
    Ok(found)
}

fn resident_bytes() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    Some(line.split_whitespace().next()?.parse::<u64>().ok()? << 10)
}

/// Returns the CPU time, in seconds, of recording one request at `rate`. This covers reading the clock, counting the request, and
/// its share of each second's report. The clock is read once per `together` responses.
pub fn recording_cost(rate: Rate, together: u32) -> f64 {
    const SECONDS: u64 = 20;
    let job = LoadJob::new(
        DriverKind::Resp,
        Vec::new(),
        Workload::default(),
        &[(Phase::Baseline, Span::seconds(SECONDS))],
    );
    let (before, start) = (clock::cpu_time(), clock::now());
    let mut recorder = Recorder::start(&job, Rc::new(Reporter::start(std::io::sink())));
    let request = LoadRequest::of(OpKind::Write, 0, 0);
    let count = rate.per_second() as u64 * SECONDS;
    let distance = SECONDS * 1_000_000_000 / count;
    for number in 0..count {
        if number % u64::from(together) == 0 {
            std::hint::black_box(clock::now());
        }
        let sent = start + Duration::from_nanos(number * distance);
        // Spread the latencies over as many histogram buckets as real ones use.
        let now = sent + Duration::from_micros(100 + number * 7919 % 4096);
        recorder.advance(now);
        recorder.record(
            &InFlight {
                client: 0,
                request,
                due: sent,
                sent,
            },
            now,
            OperationOutcome::Ok(None),
        );
    }
    // Waits until the reports are written.
    drop(recorder);
    clock::cpu_time().saturating_sub(before).as_secs_f64() / count as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Only lower bounds are checked, because a busy machine increases every latency.
    #[test]
    fn delays_and_a_stall_are_not_underestimated() {
        let found = load_known_delays(
            Some(Rate::whole(200.0)),
            Span::seconds(6),
            Duration::from_secs(1),
        )
        .unwrap();
        let (drawn, measured) = (
            found.drawn.quantile_ms(0.5),
            found.measured.quantile_ms(0.5),
        );
        assert!(Some(50.0) < drawn && drawn < measured, "{found:?}");
        assert!(found.measured.quantile_ms(0.99) > Some(900.0), "{found:?}");
        assert_eq!(found.memory.len(), 6);
    }
}
