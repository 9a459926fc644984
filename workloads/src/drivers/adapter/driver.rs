use std::cell::RefCell;

use tokio::task::JoinSet;

use super::AdapterSpec;
use super::client::AdapterClient;
use super::cost::Cost;
use crate::clock;
use crate::connector::{Destination, Stream};
use crate::drivers::prelude::*;
use crate::report::NoticeKind;
use crate::task_loop::{self, Route, TaskReader};

pub(crate) struct AdapterDriver;

impl Driver for AdapterDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: false,
            url_schemes: &[],
            paces_requests: true,
            any_member_serves: true,
            shares_connections: false,
            scans: false,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        let cost = Rc::default();
        let watch = LeaderWatch::announced(job, async |server: Destination| {
            Stream::plain(server.address).await
        })?;
        let recorder = task_loop::run(start_clients(job, &cost), watch, job, reporter);
        if let Some(problem) = cost.borrow_mut().extra_reply.take() {
            return Err(LoadError::Program(problem));
        }
        let recorder = recorder?;
        recorder.notice(
            clock::now(),
            NoticeKind::AdapterCost,
            cost.borrow().to_string(),
        );
        Ok(recorder)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        let spec = settings.adapter.clone().ok_or(LoadError::NoDriver)?;
        let client = AdapterClient::start(spec, Route::new(servers, 0), Rc::default());
        Ok(Box::new(TaskReader::new(client)?))
    }
}

async fn start_clients(
    job: &LoadJob,
    cost: &Rc<RefCell<Cost>>,
) -> Result<Vec<AdapterClient>, LoadError> {
    let spec = job.settings.adapter.as_ref().ok_or(LoadError::NoDriver)?;
    // A search can ask for more clients than the file does.
    if let Some(problem) = AdapterSpec::clients_problem(&job.workload) {
        return Err(LoadError::Unprepared(problem));
    }
    let mut starts =
        Route::of_clients(job).map(|route| AdapterClient::start(spec.clone(), route, cost.clone()));
    // The first adapter starts alone, so that a broken program is reported only once and nothing disturbs the pings.
    let mut first = starts.next().expect("a load has a client").await?;
    first.time_pings().await?;
    let mut others = JoinSet::new();
    for start in starts {
        others.spawn_local(start);
    }
    [Ok(first)]
        .into_iter()
        .chain(others.join_all().await)
        .collect()
}
