use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use records::ErrorKind;
use tokio::time::{sleep, timeout};

use super::AdapterSpec;
use super::cost::Cost;
use super::lines::{self, Answer};
use super::process::AdapterProcess;
use crate::error::LoadError;
use crate::load::Found;
use crate::task_loop::{Call, Failure, Route, TaskClient};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// How long an adapter must stay silent after its first `connect`. A closed loop leaves no pause in which an extra reply shows.
const SILENCE_AFTER_CONNECT: Duration = Duration::from_millis(50);

/// One client with its adapter.
pub(super) struct AdapterClient {
    spec: AdapterSpec,
    cost: Rc<RefCell<Cost>>,
    route: Route,
    process: Option<AdapterProcess>,
    /// Whether the process has not answered its last request. It stays set when that request times out.
    owes_reply: bool,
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
            process: Some(process),
            owes_reply: false,
            start_failure: "the adapter did not answer in time".to_owned(),
            connected_to: None,
        })
    }

    pub(super) async fn time_pings(&mut self) -> Result<(), LoadError> {
        let process = self.process.as_mut().expect("it has just been started");
        process.time_pings().await.map_err(LoadError::Program)
    }

    async fn ask(&mut self, request: &[u8]) -> Result<Option<Found>, Failure> {
        let process = self.process.as_mut().filter(|_| !self.owes_reply);
        let process =
            process.ok_or_else(|| Failure::new(ErrorKind::Connection, &self.start_failure))?;
        self.owes_reply = true;
        let answer = process.ask(request).await;
        self.owes_reply = false;
        let answer = answer.inspect_err(|_| self.process = None)?;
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

    fn member(&self) -> Option<SocketAddr> {
        Some(self.route.current())
    }

    async fn connect(&mut self) -> Result<(), String> {
        let connect = async {
            self.connect_if_needed().await?;
            sleep(SILENCE_AFTER_CONNECT).await;
            self.process
                .as_mut()
                .map_or(Ok(()), AdapterProcess::check_silent)
        };
        match timeout(CONNECT_TIMEOUT, connect).await {
            Ok(connected) => connected.map_err(|failure| failure.to_string()),
            Err(_) => Err(format!(
                "the adapter did not answer `connect` within {CONNECT_TIMEOUT:?}"
            )),
        }
    }

    fn renew(&mut self) {
        self.connected_to = None;
    }

    async fn call(&mut self, call: Call) -> Result<Option<Found>, Failure> {
        self.cost.borrow_mut().requests += 1;
        self.connect_if_needed().await?;
        self.ask(&lines::operation(&call)).await
    }

    async fn recover(&mut self, kind: ErrorKind) {
        self.route.failed(kind);
        let late = self
            .process
            .take_if(|_| std::mem::take(&mut self.owes_reply));
        if kind == ErrorKind::Connection || self.process.is_none() {
            self.connected_to = None;
        }
        if self.process.is_none() {
            self.cost.borrow_mut().restarts += 1;
            // An adapter may take longer to start than the system takes to recover.
            let first_ready = tokio::select! {
                Some(process) = async { late?.skip_late_reply().await } => Ok(process),
                started = AdapterProcess::start(&self.spec, self.cost.clone()) => started,
            };
            match first_ready {
                Ok(process) => self.process = Some(process),
                Err(reason) => self.start_failure = reason,
            }
        }
    }
}
