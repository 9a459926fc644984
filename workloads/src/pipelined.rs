//! Clients for protocols that reply in request order, such as Redis with `SET` and `GET`.
//!
//! After `-MOVED`, later requests go to the new server. When a connection breaks or its oldest request times out, it moves to the
//! last known leader, or else to the next server in the list. New connections, and those that received an error, have one request
//! in flight until one succeeds.

mod clients;
mod pipeline;
mod protocol;
mod reader;
#[cfg(test)]
pub(crate) mod testing;

use std::rc::Rc;

use self::clients::PipelinedClients;
use self::protocol::{NewProtocol, boxed};
pub(crate) use self::protocol::{ServerAnswer, ServerMessage, WireProtocol};
pub(crate) use self::reader::{PipelinedReader, serves};
use crate::clock;
use crate::error::LoadError;
use crate::event_loop::driver;
use crate::job::LoadJob;
use crate::leader_watch::LeaderWatch;
use crate::load::{Recorder, Reporter};

/// Runs the load of `job` to completion.
pub(crate) fn run<P: WireProtocol>(
    job: &LoadJob,
    watch: Option<LeaderWatch>,
    reporter: &Rc<Reporter>,
) -> Result<Recorder, LoadError> {
    run_with(boxed::<P>, job, watch, reporter)
}

fn run_with(
    new_protocol: NewProtocol,
    job: &LoadJob,
    watch: Option<LeaderWatch>,
    reporter: &Rc<Reporter>,
) -> Result<Recorder, LoadError> {
    let now = clock::now();
    let mut first = job.servers.iter().cycle();
    let new_group = |clients| {
        let next = first
            .next()
            .filter(|_| job.driver.capabilities().any_member_serves && !job.to_leader);
        PipelinedClients::new(
            new_protocol,
            *next.unwrap_or(&job.servers[0]),
            clients,
            &job.settings.connector,
            job.workload.timeout.duration(),
            now,
        )
    };
    driver::run(new_group, watch, None, job, reporter)
}
