//! Requests in any protocol whose answers come in their order, such as the `SET` and `GET` that any Redis takes.
//!
//! A connection follows `-MOVED` with the requests after the one that was redirected; when it breaks, or its oldest
//! request runs out of time, it goes to the server last known to lead, else to the next of the list. New connections,
//! and those that were answered an error, have one request in flight until one succeeds.

mod clients;
mod pipeline;
mod protocol;
mod reader;
#[cfg(test)]
pub(crate) mod testing;

use std::rc::Rc;

use self::clients::PipelinedClients;
pub(crate) use self::protocol::{ServerAnswer, ServerMessage, WireProtocol};
pub(crate) use self::reader::{PipelinedReader, serves};
use crate::clock;
use crate::error::LoadError;
use crate::event_loop::driver;
use crate::job::LoadJob;
use crate::leader_watch::LeaderWatch;
use crate::load::{Recorder, Reporter};

/// Makes the load of `job` until it is over.
pub(crate) fn run<P: WireProtocol>(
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
        PipelinedClients::<P>::new(
            *next.unwrap_or(&job.servers[0]),
            clients,
            job.workload.timeout.duration(),
            now,
        )
    };
    driver::run(new_group, watch, None, job, reporter)
}
