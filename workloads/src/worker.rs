use std::io::{self, Write};
use std::rc::Rc;
use std::time::Duration;

use crate::error::LoadError;
use crate::job::LoadJob;
use crate::load::{Reporter, end_signal, start_signal};
use crate::program;
use crate::read_back::{ReadBack, read_back};
use crate::report::LoadReport;

/// How long reading the sampled keys back may take: longer than an election.
const READ_BACK_TIMEOUT: Duration = Duration::from_secs(10);

/// Makes the load of `job` and writes what comes of it to `out`, one [`LoadReport`] a line, until the last phase is
/// over or the reader of `out` is gone.
///
/// Blocks; one thread makes the load, another one of low priority writes.
///
/// # Errors
/// What kept it from starting or going on; that was reported to `out`, too.
pub fn run_worker(job: &LoadJob, out: impl Write + Send + 'static) -> Result<(), LoadError> {
    // Before there is another thread that could take them.
    if job.hold {
        start_signal().thread_block().map_err(io::Error::from)?;
    }
    if job.windows.is_some() {
        end_signal().thread_block().map_err(io::Error::from)?;
    }
    if job.workload.command.is_some() {
        program::stop_signal()
            .thread_block()
            .map_err(io::Error::from)?;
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
    job.driver.driver().run(job, reporter)?.finish(|start| {
        read_back(ReadBack {
            driver: job.driver,
            settings: &job.settings,
            servers: &job.servers,
            sample_keys: job.workload.sample_keys,
            start,
            timeout: READ_BACK_TIMEOUT,
        })
    });
    Ok(())
}
