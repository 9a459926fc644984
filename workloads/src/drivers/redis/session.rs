//! Requests that are sent until they are answered, and take effect once: `DF.SESSION` and `DF.DO`.
//!
//! The clients of one connection share a session. Each of their requests has a number, and is sent again under it when the
//! connection breaks, or when the server redirects it or reports an unknown outcome. Only a timeout leaves its outcome unknown.
//!
//! A session has one connection to the leader, or one to each of the two members that order requests side by side (Copilot's
//! pilots). Then each request goes over both; the first answer counts and the later one is ignored. A lagging connection skips
//! the requests that were already answered on the other one.

mod clients;
mod connection;
mod pilot_discovery;
mod session_state;

use std::rc::Rc;

use rand::SeedableRng;
use rand::rngs::Xoshiro256PlusPlus;

use self::clients::SessionClients;
pub(crate) use self::pilot_discovery::InfoDiscovery;
pub(crate) use self::session_state::SessionState;
use crate::clock;
use crate::error::LoadError;
use crate::event_loop::driver;
use crate::job::LoadJob;
use crate::leader_watch::LeaderWatch;
use crate::load::{Recorder, Reporter};

/// Which servers a session's requests go to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Route {
    Leader,
    Pilots,
}

/// Runs the load of `job` to completion.
pub(crate) fn run(
    job: &LoadJob,
    route: Route,
    watch: Option<LeaderWatch>,
    reporter: &Rc<Reporter>,
) -> Result<Recorder, LoadError> {
    let now = clock::now();
    let mut random = Xoshiro256PlusPlus::seed_from_u64(job.seed ^ now.nanos());
    let new_group = |clients| SessionClients::new(route, random.fork(), clients, &job.servers, now);
    let discovery = || InfoDiscovery::boxed(job.servers[0], now);
    let discovery = (route == Route::Pilots).then(discovery);
    driver::run(new_group, watch, discovery, job, reporter)
}
