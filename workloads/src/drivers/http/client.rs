use std::io;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use hyper::Response;
use hyper::client::conn::http1::SendRequest;
use records::ErrorKind;
use tokio::time::timeout;

use super::answers::Answers;
use super::spec::HttpSpec;
use crate::connector::{Connector, Stream};
use crate::http_connection::{HttpError, read_body, start};
use crate::load::{Access, Found};
use crate::task_loop::{Call, Failure, Route, TaskClient};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest value of a workload fits, even if JSON escapes each of its bytes.
const MAX_BODY_MIB: usize = 8;

/// One client with its connection.
pub(super) struct HttpClient {
    api: Rc<(HttpSpec, Answers)>,
    connector: Connector,
    route: Route,
    /// The idle connection. A call takes it and puts it back afterwards, so a call that times out closes it.
    idle: Option<(SocketAddr, SendRequest<String>)>,
}

impl HttpClient {
    pub(super) fn new(
        api: Rc<(HttpSpec, Answers)>,
        connector: Connector,
        route: Route,
    ) -> HttpClient {
        HttpClient {
            api,
            connector,
            route,
            idle: None,
        }
    }

    /// The idle connection, if it still seems open and leads to the right member.
    async fn reusable(&mut self) -> Option<SendRequest<String>> {
        let (server, mut sender) = self.idle.take()?;
        (server == self.route.current() && sender.ready().await.is_ok()).then_some(sender)
    }

    async fn open(&self) -> io::Result<SendRequest<String>> {
        let server = self.connector.to(self.route.current());
        start(timeout(CONNECT_TIMEOUT, Stream::open(&server, None)).await??).await
    }
}

impl TaskClient for HttpClient {
    fn choose(&mut self, leader: Option<SocketAddr>) -> SocketAddr {
        self.route.choose(leader)
    }

    fn member(&self) -> Option<SocketAddr> {
        Some(self.route.current())
    }

    async fn connect(&mut self) -> Result<(), String> {
        let sender = self.open().await.map_err(|error| error.to_string())?;
        self.idle = Some((self.route.current(), sender));
        Ok(())
    }

    fn renew(&mut self) {
        self.idle = None;
    }

    async fn call(&mut self, call: Call) -> Result<Option<Found>, Failure> {
        let (api, server) = (self.api.clone(), self.route.current());
        let (spec, answers) = &*api;
        let template = match call.op {
            Access::Write => &spec.write,
            Access::Read => &spec.read,
        };
        let request = template
            .filled(&call, server)
            .map_err(|why| Failure::new(ErrorKind::Protocol, why))?;
        let (mut sender, is_reused) = match self.reusable().await {
            Some(sender) => (sender, true),
            None => (
                self.open().await.map_err(|error| HttpError::of(&error))?,
                false,
            ),
        };
        let (head, body) = sender
            .send_request(request)
            .await
            .map_err(|error| Failure {
                // A server may close an idle connection at any time, also while a request is on its way (RFC 9112, 9.3.1).
                is_retried: is_reused && !error.is_parse(),
                ..HttpError::of(&error).into()
            })?
            .into_parts();
        let body = read_body(body, MAX_BODY_MIB << 20).await?;
        self.idle = Some((server, sender));
        answers.judge(
            call.op,
            &Response::from_parts(head, &body[..]),
            &mut self.route,
        )
    }

    async fn recover(&mut self, kind: ErrorKind) {
        self.route.failed(kind);
    }
}

impl From<HttpError> for Failure {
    fn from(error: HttpError) -> Failure {
        match error {
            HttpError::TooLong => Failure::new(
                ErrorKind::Protocol,
                format!("the answer is longer than {MAX_BODY_MIB} MiB"),
            ),
            HttpError::Malformed(reason) => Failure::new(
                ErrorKind::Protocol,
                format!("the answer is not HTTP/1, or needs TLS: {reason}"),
            ),
            HttpError::Denied(denial) => Failure::new(ErrorKind::Connection, denial.to_string()),
            HttpError::Connection(reason) => Failure::new(ErrorKind::Connection, reason),
        }
    }
}
