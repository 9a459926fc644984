use std::io::{self, Write};
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use history::Operation;
use vocab::time::Monotonic;

use crate::admission;
use crate::error::LoadError;
use crate::job::LoadJob;
use crate::load::{Reporter, await_end, start_signal};
use crate::program;
use crate::read_back::{ReadBack, ReadBackError, read_back};
use crate::report::LoadReport;

/// How long reading the sampled keys back may take: longer than an election.
const READ_BACK_TIMEOUT: Duration = Duration::from_secs(10);

/// Runs the load of `job` and writes one [`LoadReport`] per line to `out`, until the last phase is over or the reader of `out` is
/// gone.
///
/// This function blocks. One thread generates the load, and a low-priority thread writes the reports.
///
/// # Errors
/// Fails if the load cannot start or continue. The error is also reported to `out`.
pub fn run_worker(job: &LoadJob, out: impl Write + Send + 'static) -> Result<(), LoadError> {
    // Block the signals before any other thread exists that could receive them.
    if job.hold {
        start_signal().thread_block().map_err(io::Error::from)?;
    }
    if job.workload.command.is_some() {
        program::stop_signal()
            .thread_block()
            .map_err(io::Error::from)?;
    }
    if job.overtime.is_some() {
        await_end().map_err(io::Error::from)?;
    }
    let reporter = Rc::new(Reporter::start(out));
    let result = drive(job, &reporter);
    if let Err(error) = &result {
        reporter.send(LoadReport::Failed {
            message: error.to_string(),
        });
    }
    result
}

fn drive(job: &LoadJob, reporter: &Rc<Reporter>) -> Result<(), LoadError> {
    if job.servers.is_empty() {
        return Err(LoadError::NoServers);
    }
    if let Some(command) = &job.workload.command {
        return program::run(job, command, reporter);
    }
    admission::check(job)?;
    let recorder = job.driver.driver().run(job, reporter)?;
    let last_server = recorder.last_server();
    recorder.finish(|start| final_reads(job, last_server, start));
    Ok(())
}

/// Reads the sampled keys where the clients were served last. A member that they have left may hold an outdated state.
fn final_reads(
    job: &LoadJob,
    last_server: Option<SocketAddr>,
    start: Monotonic,
) -> Result<Vec<Operation>, ReadBackError> {
    let mut servers = job.servers.clone();
    servers.sort_by_key(|server| Some(*server) != last_server);
    let anywhere = ReadBack {
        driver: job.driver,
        settings: &job.settings,
        servers: &servers,
        sample_keys: job.workload.sample_keys,
        start,
        timeout: READ_BACK_TIMEOUT,
    };
    // Clients of the leader do not leave it after a single failure either.
    if job.to_leader
        && let Ok(reads) = read_back(ReadBack {
            servers: &servers[..1],
            timeout: READ_BACK_TIMEOUT / 2,
            ..anywhere
        })
    {
        return Ok(reads);
    }
    read_back(anywhere)
}
