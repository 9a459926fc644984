//! The driver for the authors' Go implementation of Copilot and of the other protocols in that code base. `genericsmr` is their
//! name for what these have in common, such as the messages between clients and replicas.
//!
//! Clients that share a connection in the workload have one to every replica. A request has a number, which comes back with its
//! answer. Copilot's replicas execute a number once, so each request goes to both pilots, and again while neither answers. The
//! other protocols would execute it twice, so with them it is sent only once, to one replica.
//!
//! The replicas' supervisors provide their addresses and allocate the client ids: see [`Enrolment`].

mod clients;
mod connection;
mod driver;
mod enrolment;
mod messages;
mod reader;

use std::io;
use std::rc::Rc;

use self::clients::ReplicaClients;
pub(super) use self::driver::GenericsmrDriver;
pub use self::enrolment::{ENROL, Enrolment, MAX_CLIENT_IDS, Protocol};
pub use self::messages::{PilotView, pilot_view};
use crate::clock;
use crate::drivers::redis::session::InfoDiscovery;
use crate::error::LoadError;
use crate::event_loop;
use crate::event_loop::client_group::ClientGroup as _;
use crate::job::LoadJob;
use crate::load::{Recorder, Reporter};

/// The minimum number of client ids for a load. With few connections, a single id for each would run out of operation numbers
/// within a minute.
const MIN_CLIENT_IDS: usize = 16;

/// Runs the load of `job` to completion.
fn run(job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
    let connections = job.workload.connections.get() as usize;
    let ids_each = MIN_CLIENT_IDS.div_ceil(connections);
    let supervisor = job.servers[0];
    let enrolment = Enrolment::request(supervisor, ids_each * connections);
    let enrolment = enrolment.map_err(|error| LoadError::Unreachable {
        servers: job.servers.clone(),
        failure: Some(format!("{supervisor}: {error}")),
    })?;
    let replicas = enrolment.replicas.len();
    if !(2..=ReplicaClients::MAX_CONNECTIONS).contains(&replicas) {
        let problem = format!("{replicas} replicas are not supported, expected 2 to 7");
        return Err(io::Error::other(problem).into());
    }
    let now = clock::now();
    let mut ids = enrolment.clients.chunks(ids_each);
    // Each worker continues where the previous one stopped, so that leaderless replicas get equal numbers of clients.
    let first = enrolment.clients.first().copied().unwrap_or_default();
    let mut homes = (first as usize..).map(|turn| turn % replicas);
    let new_group = |clients| {
        let ids = ids.next().unwrap_or_default().to_vec();
        let home = homes.next().unwrap_or_default();
        ReplicaClients::new(&enrolment, clients, ids, home, now)
    };
    let has_pilots = enrolment.protocol.has_pilots();
    let discovery = has_pilots.then(|| InfoDiscovery::boxed(supervisor, now));
    event_loop::driver::run(new_group, None, discovery, job, reporter)
}
