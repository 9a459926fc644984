use std::io::{self, Write};
use std::net::SocketAddr;
use std::rc::Rc;

use nix::sys::signal::{SigSet, Signal};

use crate::job::{DriverKind, LoadJob};
use crate::load::{Reporter, end_signal};
use crate::pipelined;
use crate::program;
use crate::redis::{Resp, session};
use crate::report::LoadReport;
use crate::{depfast_cpp, etcd, genericsmr, mongodb, mysql, nats, rethinkdb, zookeeper};

/// Why a load could not be made.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// None of the servers could be reached before the start.
    #[error("none of the servers {servers:?} could be reached; last: {}", failure.as_deref().unwrap_or("no attempt ended in time"))]
    Unreachable {
        /// The servers that were tried.
        servers: Vec<SocketAddr>,
        /// What went wrong with the last one, if anything did.
        failure: Option<String>,
    },
    /// The load was to go to the leader; holds what each server answered.
    #[error("none of the servers says that it leads: {0}")]
    NoLeader(String),
    /// Not all clients were served.
    #[error("{0}")]
    Unserved(String),
    /// The program that was to make the load did not.
    #[error("{0}")]
    Program(String),
    /// What the load needs could not be made on the servers.
    #[error("{0}")]
    Unprepared(String),
    /// The target speaks a protocol that is not known here.
    #[error(
        "depbench does not speak the protocol of this target: name a program that makes the load, as `workload.command`"
    )]
    NoDriver,
    /// A job without servers.
    #[error("the job names no server")]
    NoServers,
    /// The system refused what every worker needs.
    #[error("the load worker could not go on: {0}")]
    System(#[from] io::Error),
}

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

/// The signal that lets held workers start.
pub(crate) fn start_signal() -> SigSet {
    SigSet::from(Signal::SIGUSR1)
}

fn drive(job: &LoadJob, reporter: &Rc<Reporter>) -> Result<(), LoadError> {
    if job.servers.is_empty() {
        return Err(LoadError::NoServers);
    }
    if let Some(command) = &job.workload.command {
        return program::run(job, command, reporter);
    }
    match job.driver {
        DriverKind::Resp if job.workload.exactly_once => {
            session::run(job, session::Route::Leader, reporter)
        }
        DriverKind::Resp => pipelined::run::<Resp>(job, reporter),
        DriverKind::Pilots => session::run(job, session::Route::Pilots, reporter),
        DriverKind::Etcd => etcd::run(job, reporter),
        DriverKind::Zookeeper => zookeeper::run(job, reporter),
        DriverKind::Mongodb => pipelined::run::<mongodb::MongodbProtocol>(job, reporter),
        DriverKind::Mysql => {
            mysql::create_table(&job.servers)?;
            pipelined::run::<mysql::Mysql>(job, reporter)
        }
        DriverKind::Nats => pipelined::run::<nats::Nats>(job, reporter),
        DriverKind::Rethinkdb => pipelined::run::<rethinkdb::RethinkdbProtocol>(job, reporter),
        DriverKind::Deptran => depfast_cpp::run(job, reporter),
        DriverKind::None => Err(LoadError::NoDriver),
        DriverKind::Genericsmr => genericsmr::run(job, reporter),
    }
}
