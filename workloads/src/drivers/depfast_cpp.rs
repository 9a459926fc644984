//! The driver for the C++ artifact of the DepFast paper.
//!
//! The artifact's only executable also acts as its closed-loop client. The worker starts that client, and fetches the latency of
//! every request over its control RPC at the end of each interval.

mod build;
mod control;
mod driver;

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::time::Duration;

use records::ErrorKind;
use vocab::time::Monotonic;

pub use self::build::{CppBuild, CppProtocol, CppSite, control_port};
use self::control::{ControlConnection, EndedRequests, Procedures};
pub(super) use self::driver::DeptranDriver;
use crate::clock;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::load::{InFlight, LoadRequest, OperationOutcome, Recorder, Reporter, WaitingClient};
use crate::program::{LoadProcess, ProcessEvent};
use crate::report::{LoadReport, SILENCE};

/// How long the client may take to connect to all servers.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// Each of the artifact's clients starts at a random time within this period.
const RAMP_UP: Duration = Duration::from_secs(1);

/// Runs the load of `job` to completion.
fn run(job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
    let build = job.build.as_ref().ok_or(LoadError::NoDriver)?;
    let procedures = Procedures::read(&build.header()).map_err(LoadError::Unprepared)?;
    let members: Vec<_> = job.servers.iter().map(SocketAddr::ip).collect();
    let arguments = build.configure(CppSite::Client, &members, &job.workload, ".".as_ref())?;
    let argv = [
        vec![build.program().to_string_lossy().into_owned()],
        arguments,
    ]
    .concat();
    let mut log = io::stderr();
    let mut client = LoadProcess::start(&argv, &BTreeMap::new(), &mut log)?;
    let mut control = connect(&mut client, procedures)?;
    control.start().map_err(|error| lost(&mut client, &error))?;
    wait(&mut client, clock::now() + RAMP_UP)?;
    control
        .progress()
        .map_err(|error| lost(&mut client, &error))?;

    reporter.send(LoadReport::Ready { connected: 1 });
    let mut recorder = Recorder::start(job, reporter.clone());
    let mut served = clock::now();
    while !recorder.is_over() {
        let end = recorder.interval_end();
        wait(&mut client, end)?;
        let progress = control
            .progress()
            .map_err(|error| lost(&mut client, &error))?;
        if progress.iter().any(|ended| !ended.latencies.is_empty()) {
            served = end;
        } else if end.since(served) >= SILENCE {
            recorder.unresponsive(end, || format!("no request was answered for {SILENCE:?}"));
        }
        progress
            .iter()
            .for_each(|ended| record(&mut recorder, ended, end));
        recorder.advance(end);
        if recorder.phase_has_ended() {
            recorder.close_phase(&waiting(job, served));
        }
    }
    Ok(recorder)
}

fn connect(
    client: &mut LoadProcess<'_>,
    procedures: Procedures,
) -> Result<ControlConnection, LoadError> {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, control_port(CppSite::Client)));
    let give_up = clock::now() + START_TIMEOUT;
    loop {
        wait(client, clock::now() + Duration::from_millis(100))?;
        match ControlConnection::connect(address, procedures) {
            Ok(control) => return Ok(control),
            Err(error) if clock::now() > give_up => return Err(lost(client, &error)),
            Err(_) => {}
        }
    }
}

/// Logs the client's output up to the time `until`. Fails if the client exits.
fn wait(client: &mut LoadProcess<'_>, until: Monotonic) -> Result<(), LoadError> {
    loop {
        match client.next(until)? {
            ProcessEvent::Line(_) => {}
            ProcessEvent::Nothing => return Ok(()),
            ProcessEvent::End(end) => {
                return Err(LoadError::Program(format!(
                    "the client of depfast-cpp ended ({end})"
                )));
            }
        }
    }
}

/// Returns the error for a failed control RPC. The client is most likely about to exit, so this waits briefly for its status.
fn lost(client: &mut LoadProcess<'_>, error: &io::Error) -> LoadError {
    let ended = wait(client, clock::now() + Duration::from_secs(1)).err();
    ended.unwrap_or_else(|| {
        LoadError::Program(format!("cannot ask the client of depfast-cpp: {error}"))
    })
}

fn record(recorder: &mut Recorder, progress: &EndedRequests, now: Monotonic) {
    let done = progress
        .latencies
        .iter()
        .map(|took| (*took, OperationOutcome::Ok(None)));
    let failed =
        (0..progress.failed).map(|_| (Duration::ZERO, OperationOutcome::Failed(ErrorKind::Server)));
    for (took, outcome) in done.chain(failed) {
        let sent = Monotonic::from_nanos(now.nanos().saturating_sub(took.as_nanos() as u64));
        let request = LoadRequest::of(progress.op, 0, 0);
        recorder.record(
            &InFlight {
                client: 0,
                request,
                due: sent,
                sent,
            },
            now,
            outcome,
        );
    }
}

/// The artifact reports nothing about individual clients, but all of them have waited at least since the last response.
fn waiting(job: &LoadJob, since: Monotonic) -> Vec<WaitingClient> {
    let op = job.workload.kinds()[0];
    let kind = ErrorKind::Timeout;
    vec![WaitingClient { op, since, kind }; job.workload.clients.get() as usize]
}
