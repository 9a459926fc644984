use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use vocab::time::Monotonic;

use super::protocol::{NewProtocol, ServerAnswer, ServerMessage, WireProtocol};
use crate::connector::Connector;
use crate::event_loop::buffers::Buffers;
use crate::event_loop::connection::ClientConnection;
use crate::load::{InFlight, LoadRequest, Requests};

/// The requests and replies of one connection.
#[derive(Debug)]
pub(super) struct Pipeline {
    idle: Vec<u32>,
    in_flight: VecDeque<InFlight>,
    pub(super) buffers: Buffers,
    protocol: Box<dyn WireProtocol>,
    new_protocol: NewProtocol,
    timeout: Duration,
    connector: Connector,
    stage: Stage,
    /// When the handshake began.
    connected: Option<Monotonic>,
}

/// How far a connection has come before the protocol's own handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Stage {
    New,
    StartingTls,
    Greeted,
}

impl Pipeline {
    pub(super) fn new(
        new_protocol: NewProtocol,
        clients: Vec<u32>,
        connector: &Connector,
        timeout: Duration,
    ) -> Pipeline {
        Pipeline {
            idle: clients,
            in_flight: VecDeque::new(),
            buffers: Buffers::default(),
            protocol: new_protocol(connector, Some(timeout)),
            new_protocol,
            timeout,
            connector: connector.clone(),
            stage: Stage::New,
            connected: None,
        }
    }

    pub(super) fn has_handshake(&self) -> bool {
        self.protocol.has_handshake()
    }

    /// Whether the server takes requests on this connection.
    pub(super) fn is_open(&self) -> bool {
        self.stage == Stage::Greeted && self.protocol.is_open()
    }

    /// Encodes the handshake of a new connection, if the protocol has one, and any responses that the server has requested.
    pub(super) fn converse(
        &mut self,
        connection: &mut ClientConnection,
        now: Monotonic,
    ) -> io::Result<()> {
        if self.stage != Stage::Greeted {
            self.connected.get_or_insert(now);
            if self.connector.encrypts() && !connection.socket.is_secure() {
                return self.start_tls(connection, now);
            }
            self.stage = Stage::Greeted;
            self.protocol.greet(self.buffers.out());
        }
        self.protocol.respond(self.buffers.out());
        Ok(())
    }

    #[cold]
    fn start_tls(&mut self, connection: &mut ClientConnection, now: Monotonic) -> io::Result<()> {
        if self.stage == Stage::New && self.protocol.request_tls(self.buffers.out()) {
            // The request is short enough to be written to a new connection in one call.
            connection.socket.write(&mut self.buffers)?;
            self.buffers.clear();
            let session = self.connector.tls_session(connection.server)?;
            connection.socket.start_tls(session, now);
            self.stage = Stage::StartingTls;
        }
        Ok(())
    }

    /// Encodes a keep-alive message when one is due.
    pub(super) fn keep_alive(&mut self, now: Monotonic) {
        if self.is_open() {
            self.protocol.keep_alive(now, self.buffers.out());
        }
    }

    /// Returns the send time of the oldest unanswered request or handshake.
    pub(super) fn oldest_send_time(&self) -> Option<Monotonic> {
        match self.in_flight.front() {
            Some(oldest) => Some(oldest.sent),
            None => self.connected.filter(|_| !self.is_open()),
        }
    }

    /// Returns the number of clients, whether idle or busy.
    pub(super) fn clients(&self) -> usize {
        self.idle.len() + self.in_flight.len()
    }

    /// The requests that wait for their answers, in the order they were sent.
    pub(super) fn in_flight(&self) -> impl ExactSizeIterator<Item = &InFlight> {
        self.in_flight.iter()
    }

    /// Assigns `request` to an idle client and encodes it.
    ///
    /// # Panics
    /// Panics if no client is idle.
    pub(super) fn send(
        &mut self,
        request: LoadRequest,
        due: Monotonic,
        sent: Monotonic,
        requests: &mut Requests,
    ) {
        let client = self.idle.pop().expect("the caller looked for room");
        let (key, value) = requests.texts(&request);
        match request.scan() {
            Some(count) => self.protocol.scan(self.buffers.out(), key, count),
            None => self
                .protocol
                .request(self.buffers.out(), request.op, key, value),
        }
        self.in_flight.push_back(InFlight {
            client,
            request,
            due,
            sent,
        });
    }

    /// Parses `bytes` and passes each complete reply to `answered`.
    ///
    /// # Errors
    /// Fails on a malformed or unsolicited reply, after which the connection is unusable.
    pub(super) fn receive(
        &mut self,
        bytes: &[u8],
        mut answered: impl FnMut(InFlight, ServerAnswer<'_>),
    ) -> io::Result<()> {
        let Pipeline {
            idle,
            in_flight,
            buffers,
            protocol,
            ..
        } = self;
        buffers.receive(bytes, |bytes| {
            if bytes.is_empty() {
                return Ok(None);
            }
            let oldest = in_flight.front().map(|flight| flight.request.op);
            let Some(ServerMessage { length, answer }) = protocol.read(bytes, oldest)? else {
                return Ok(None);
            };
            if let Some(answer) = answer {
                let flight = in_flight.pop_front();
                let flight = flight.expect("a protocol answers only what was asked");
                idle.push(flight.client);
                answered(flight, answer);
            }
            io::Result::Ok(Some(length))
        })?;
        Ok(())
    }

    /// Asks the server to stop working on the requests in flight.
    pub(super) fn cancel(&self, server: SocketAddr) {
        if !self.in_flight.is_empty() {
            self.protocol.cancel(self.connector.to(server));
        }
    }

    /// Resets the connection's state, and returns the requests that will not be answered.
    pub(super) fn abandon(&mut self) -> Vec<InFlight> {
        self.buffers.clear();
        self.protocol = (self.new_protocol)(&self.connector, Some(self.timeout));
        self.stage = Stage::New;
        self.connected = None;
        let lost = Vec::from(std::mem::take(&mut self.in_flight));
        self.idle.extend(lost.iter().map(|flight| flight.client));
        lost
    }
}

#[cfg(test)]
mod tests {
    use records::ErrorKind;

    use super::*;
    use crate::drivers::redis::Resp;
    use crate::pipelined::protocol::boxed;
    use crate::spec::Workload;

    fn answers(chunks: &[&[u8]]) -> (Vec<(u32, String)>, Result<(), String>) {
        let workload = Workload::default();
        let mut requests = Requests::new(&workload, 1);
        let mut pipeline = Pipeline::new(
            boxed::<Resp>,
            vec![3, 2, 1],
            &Connector::default(),
            Duration::MAX,
        );
        let at = Monotonic::from_nanos(0);
        for _ in 0..3 {
            let request = requests.next();
            pipeline.send(request, at, at, &mut requests);
        }
        let mut answers = Vec::new();
        for chunk in chunks {
            let result = pipeline.receive(chunk, |flight, answer| {
                answers.push((flight.client, format!("{answer:?}")));
            });
            if let Err(error) = result {
                return (answers, Err(error.to_string()));
            }
        }
        (answers, Ok(()))
    }

    #[test]
    fn fragmented_replies_reach_the_right_clients() {
        let wire = b"+OK\r\n-MOVED 5 127.0.0.1:7002\r\n-CLUSTERDOWN no leader\r\n";
        let answer = |client, answer: ServerAnswer<'_>| (client, format!("{answer:?}"));
        let expected = vec![
            answer(1, ServerAnswer::Done(None)),
            answer(2, ServerAnswer::Moved("127.0.0.1:7002")),
            answer(
                3,
                ServerAnswer::Refused(ErrorKind::ClusterDown, b"CLUSTERDOWN no leader"),
            ),
        ];
        for cut in 0..wire.len() {
            let (head, tail) = wire.split_at(cut);
            assert_eq!(answers(&[head, tail]), (expected.clone(), Ok(())));
        }
    }

    #[test]
    fn rejects_unsolicited_and_malformed_replies() {
        assert!(answers(&[b"+OK\r\n+OK\r\n+OK\r\n+OK\r\n"]).1.is_err());
        assert!(answers(&[b"HTTP/1.1 400\r\n"]).1.is_err());
        let refused = answers(&[
            b"+OK\r\n+OK\r\n+OK\r\n-ERR max number of ",
            b"clients reached\r\n",
        ]);
        assert_eq!(refused.1.unwrap_err(), "ERR max number of clients reached");
    }

    #[test]
    fn requests_are_written_once() {
        let mut requests = Requests::new(&Workload::default(), 1);
        let mut pipeline =
            Pipeline::new(boxed::<Resp>, vec![1], &Connector::default(), Duration::MAX);
        let at = Monotonic::from_nanos(0);
        let request = requests.next();
        pipeline.send(request, at, at, &mut requests);
        let length = pipeline.buffers.unwritten().len();
        pipeline.buffers.wrote(5);
        assert_eq!(pipeline.buffers.unwritten().len(), length - 5);
        pipeline.buffers.wrote(length - 5);
        assert!(pipeline.buffers.unwritten().is_empty());
        assert_eq!(pipeline.abandon().len(), 1);
        assert_eq!(pipeline.in_flight().len(), 0);
    }
}
