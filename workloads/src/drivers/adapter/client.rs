use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use results::ErrorKind;
use tokio::time::timeout;

use super::AdapterSpec;
use super::cost::Cost;
use super::lines::{self, Answer};
use super::process::AdapterProcess;
use crate::error::LoadError;
use crate::task_loop::{Call, Failure, Route, TaskClient};

const CONNECT_WITHIN: Duration = Duration::from_secs(5);

/// One client with its adapter.
pub(super) struct AdapterClient {
    spec: AdapterSpec,
    cost: Rc<RefCell<Cost>>,
    route: Route,
    /// A request takes it and puts it back, so that one that runs out of time kills it.
    idle: Option<AdapterProcess>,
    /// Why the last restart failed.
    start_failure: String,
    connected_to: Option<SocketAddr>,
}

impl AdapterClient {
    pub(super) async fn start(
        spec: AdapterSpec,
        route: Route,
        cost: Rc<RefCell<Cost>>,
    ) -> Result<AdapterClient, LoadError> {
        let process = AdapterProcess::start(&spec, cost.clone())
            .await
            .map_err(LoadError::Program)?;
        Ok(AdapterClient {
            spec,
            cost,
            route,
            idle: Some(process),
            start_failure: "the adapter did not answer in time".to_owned(),
            connected_to: None,
        })
    }

    pub(super) async fn time_pings(&mut self) -> Result<(), LoadError> {
        let process = self.idle.as_mut().expect("it has just been started");
        process.time_pings().await.map_err(LoadError::Program)
    }

    async fn ask(&mut self, request: &[u8]) -> Result<Option<u64>, Failure> {
        let mut process = self
            .idle
            .take()
            .ok_or_else(|| Failure::new(ErrorKind::Connection, &self.start_failure))?;
        let answer = process.ask(request).await?;
        self.idle = Some(process);
        match answer {
            Answer::Done(found) => Ok(found),
            Answer::NotLeader(named) => Err(self.route.redirect(named.as_deref())),
            Answer::Failed(failure) => Err(failure),
        }
    }

    async fn connect_if_needed(&mut self) -> Result<(), Failure> {
        let server = self.route.current();
        if self.connected_to.take() != Some(server) {
            self.ask(&lines::connect(server))
                .await
                .map_err(|failure| match failure.kind {
                    ErrorKind::Server => Failure::new(ErrorKind::Connection, failure.detail),
                    _ => failure,
                })?;
        }
        self.connected_to = Some(server);
        Ok(())
    }
}

impl TaskClient for AdapterClient {
    fn choose(&mut self, leader: Option<SocketAddr>) -> SocketAddr {
        self.route.choose(leader)
    }

    async fn connect(&mut self) -> Result<(), String> {
        match timeout(CONNECT_WITHIN, self.connect_if_needed()).await {
            Ok(connected) => connected.map_err(|failure| failure.to_string()),
            Err(_) => Err(format!(
                "the adapter did not answer `connect` within {CONNECT_WITHIN:?}"
            )),
        }
    }

    fn renew(&mut self) {
        self.connected_to = None;
    }

    async fn call(&mut self, call: Call) -> Result<Option<u64>, Failure> {
        self.cost.borrow_mut().requests += 1;
        self.connect_if_needed().await?;
        self.ask(&lines::operation(&call)).await
    }

    async fn recover(&mut self, kind: ErrorKind) {
        self.route.failed(kind);
        if kind == ErrorKind::Connection || self.idle.is_none() {
            self.connected_to = None;
        }
        if self.idle.is_none() {
            self.cost.borrow_mut().restarts += 1;
            match AdapterProcess::start(&self.spec, self.cost.clone()).await {
                Ok(process) => self.idle = Some(process),
                Err(reason) => self.start_failure = reason,
            }
        }
    }
}
