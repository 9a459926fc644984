use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use records::ErrorKind;
use vocab::time::Monotonic;

use super::pipeline::Pipeline;
use super::protocol::{NewProtocol, ServerAnswer};
use crate::connector::Connector;
use crate::event_loop::client_group::{ClientGroup, Context};
use crate::event_loop::connection::ClientConnection;
use crate::exchange::invalid;
use crate::load::{InFlight, LoadRequest, OperationOutcome, Requests, ServiceRecord};

/// Clients that share a connection.
#[derive(Debug)]
pub(super) struct PipelinedClients {
    /// The index of the connection, which is also that of its first client.
    index: u32,
    connection: ClientConnection,
    pipeline: Pipeline,
    service: ServiceRecord,
    /// Whether the last reply was a success. While it is false, only one request is sent at a time.
    trusted: bool,
    /// Whether the connection's latest replies were successes.
    is_served: bool,
    /// The server to move to once all requests in flight are answered.
    moving_to: Option<SocketAddr>,
}

impl PipelinedClients {
    /// Clients whose connection connects at `now`.
    pub(super) fn new(
        new_protocol: NewProtocol,
        server: SocketAddr,
        clients: Vec<u32>,
        connector: &Connector,
        timeout: Duration,
        now: Monotonic,
    ) -> PipelinedClients {
        PipelinedClients {
            index: clients.first().copied().unwrap_or(0),
            connection: ClientConnection::new(server, now),
            pipeline: Pipeline::new(new_protocol, clients, connector, timeout),
            service: ServiceRecord::default(),
            trusted: false,
            is_served: false,
            moving_to: None,
        }
    }

    /// Pauses sending after an error reply.
    fn pause(&mut self, now: Monotonic) {
        if self.connection.is_ready() {
            self.trusted = false;
            self.connection.pause(now);
        }
    }

    /// Moves to `server` once no request is in flight.
    fn move_to(&mut self, server: SocketAddr, now: Monotonic) {
        if server == self.connection.server {
            self.pause(now);
        } else {
            self.moving_to = Some(server);
        }
    }
}

impl ClientGroup for PipelinedClients {
    const MAX_CONNECTIONS: usize = 1;

    fn has_handshake(&self) -> bool {
        self.pipeline.has_handshake()
    }

    fn connections(&self) -> usize {
        1
    }

    fn connection(&mut self, _: usize) -> &mut ClientConnection {
        &mut self.connection
    }

    fn member(&self) -> Option<SocketAddr> {
        Some(self.connection.server)
    }

    fn oldest_send_time(&self, _: usize) -> Option<Monotonic> {
        self.pipeline.oldest_send_time()
    }

    fn maintain(&mut self, now: Monotonic, _: Duration, context: &mut Context<'_>) {
        self.pipeline.keep_alive(now);
        if let Some(watch) = &context.leader_watch
            && !(self.is_served && context.generator.is_sticky(self.index))
        {
            self.moving_to = watch
                .leader()
                .filter(|leader| *leader != self.connection.server);
        }
        if self.pipeline.in_flight().len() == 0
            && let Some(server) = self.moving_to
        {
            // Two servers that disagree may keep redirecting to each other, so each move backs off further.
            self.reconnect(0, server, now);
        }
    }

    fn room(&self) -> usize {
        let ready = self.connection.is_ready() && self.pipeline.is_open();
        if !ready || self.moving_to.is_some() {
            return 0;
        }
        let limit = if self.trusted {
            self.pipeline.clients()
        } else {
            1
        };
        limit.saturating_sub(self.pipeline.in_flight().len())
    }

    fn send(
        &mut self,
        request: LoadRequest,
        due: Monotonic,
        now: Monotonic,
        requests: &mut Requests,
    ) {
        self.pipeline.send(request, due, now, requests);
    }

    fn write(&mut self, _: usize, now: Monotonic, _: &mut Requests) -> io::Result<()> {
        if self.connection.socket.is_connected() {
            self.pipeline.converse(&mut self.connection, now)?;
        }
        self.connection.socket.write(&mut self.pipeline.buffers)
    }

    fn receive(
        &mut self,
        _: usize,
        bytes: &[u8],
        now: Monotonic,
        context: &mut Context<'_>,
    ) -> io::Result<()> {
        let (mut succeeded, mut refusal, mut moved) = (false, None, None);
        let (recorder, members) = (&mut context.generator.recorder, &mut context.members);
        let result = self.pipeline.receive(bytes, |flight, answer| {
            let outcome = match answer {
                ServerAnswer::Done(value) => {
                    succeeded = true;
                    OperationOutcome::Ok(value)
                }
                ServerAnswer::Refused(kind, text) => {
                    refusal
                        .get_or_insert_with(|| (kind, String::from_utf8_lossy(text).into_owned()));
                    OperationOutcome::Failed(kind)
                }
                ServerAnswer::Moved(to) => {
                    moved = Some(members.resolve(to));
                    OperationOutcome::Failed(ErrorKind::Redirect)
                }
            };
            recorder.record(&flight, now, outcome);
        });
        if succeeded {
            self.service.succeeded(now);
        }
        let server = self.connection.server;
        match (moved, refusal) {
            (Some(Some(to)), _) => {
                if members.set_leader(Some(to)) {
                    recorder.redirected(now, &server.to_string(), to.to_string());
                }
                self.move_to(to, now);
            }
            (Some(None), _) => self.move_to(members.after(server), now),
            (None, Some((kind, text))) => {
                self.is_served = false;
                recorder.refused(now, server, &text);
                self.service.failed(server, &text);
                // A member that is cut off never learns of the leader that the others have elected.
                if kind == ErrorKind::ClusterDown && context.leader_watch.is_none() {
                    self.move_to(members.after(server), now);
                } else {
                    self.pause(now);
                }
            }
            (None, None) if succeeded => {
                self.trusted = true;
                self.is_served = true;
                self.connection.succeeded();
            }
            (None, None) => {}
        }
        result.map_err(invalid)
    }

    fn reconnect(&mut self, _: usize, server: SocketAddr, now: Monotonic) -> Vec<InFlight> {
        self.pipeline.cancel(self.connection.server);
        self.connection.reconnect(server, now);
        self.trusted = false;
        self.moving_to = None;
        self.pipeline.abandon()
    }

    fn in_flight(&self) -> impl Iterator<Item = &InFlight> {
        self.pipeline.in_flight()
    }

    fn idle(&self) -> usize {
        self.pipeline.clients() - self.pipeline.in_flight().len()
    }

    fn idle_error(&self) -> ErrorKind {
        if self.connection.socket.is_connected() {
            ErrorKind::Timeout
        } else {
            ErrorKind::Connection
        }
    }

    fn service(&mut self) -> &mut ServiceRecord {
        &mut self.service
    }
}
