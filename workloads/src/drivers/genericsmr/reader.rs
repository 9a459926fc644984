use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use super::connection::REGISTRATION_DELAY;
use super::enrolment::Enrolment;
use super::messages::{self, ProposeReply};
use crate::driver::KeyReader;
use crate::load::{Found, LoadRequest};

/// Limits each attempt, so that one unresponsive replica cannot use up the whole timeout.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads one value at a time, and switches to the next replica after a failure.
#[derive(Debug)]
pub(crate) struct SmrReader<'s> {
    supervisors: &'s [SocketAddr],
    /// The connections are opened on the first read, because most loads read nothing back.
    replicas: Option<Replicas>,
}

/// A client with one request at a time.
#[derive(Debug)]
struct Replicas {
    client: u32,
    replicas: Vec<ReaderConnection>,
    /// The index of the replica to ask.
    at: usize,
    op: i32,
}

#[derive(Debug)]
struct ReaderConnection {
    server: SocketAddr,
    stream: TcpStream,
    /// The start of a reply whose end has not arrived.
    received: Vec<u8>,
}

impl<'s> SmrReader<'s> {
    pub(crate) fn new(supervisors: &'s [SocketAddr]) -> SmrReader<'s> {
        SmrReader {
            supervisors,
            replicas: None,
        }
    }
}

impl KeyReader for SmrReader<'_> {
    fn server(&mut self) -> SocketAddr {
        self.replicas
            .as_ref()
            .map_or(self.supervisors[0], |all| all.replicas[all.at].server)
    }

    fn read_one(&mut self, key: &[u8], limit: Duration) -> Result<Option<Found>, String> {
        let number = std::str::from_utf8(key).ok();
        let number = number.and_then(|key| key.strip_prefix("key:")?.parse().ok());
        let key = number.ok_or("not a key of a load")?;
        let replicas = match &mut self.replicas {
            Some(replicas) => replicas,
            none => none.insert(Replicas::connect(self.supervisors[0])?),
        };
        Ok(replicas
            .read(key, limit.min(ATTEMPT_TIMEOUT))?
            .map(Found::Write))
    }
}

impl Replicas {
    fn connect(supervisor: SocketAddr) -> Result<Replicas, String> {
        let enrolment = Enrolment::request(supervisor, 1);
        let enrolment = enrolment.map_err(|error| format!("{supervisor}: {error}"))?;
        let client = enrolment.clients.first().copied().unwrap_or_default();
        let connect = |server: SocketAddr| {
            let mut registration = Vec::new();
            messages::register(&mut registration, client);
            let mut stream = TcpStream::connect_timeout(&server, ATTEMPT_TIMEOUT)?;
            stream.write_all(&registration)?;
            Ok(ReaderConnection {
                server,
                stream,
                received: Vec::new(),
            })
        };
        let replicas = enrolment
            .replicas
            .into_iter()
            .map(|server| connect(server).map_err(|error: io::Error| format!("{server}: {error}")));
        let replicas = replicas.collect::<Result<Vec<_>, _>>()?;
        std::thread::sleep(REGISTRATION_DELAY);
        Ok(Replicas {
            client,
            replicas,
            at: 0,
            op: 0,
        })
    }

    /// Reads from the current replica, and switches to the next one after a failure.
    fn read(&mut self, key: u64, limit: Duration) -> Result<Option<u64>, String> {
        self.op += 1;
        let request = LoadRequest::of(records::OpKind::Read, key, 0);
        let mut out = Vec::new();
        messages::propose(&mut out, self.client, self.op, &request);
        let all = self.replicas.len();
        let replica = &mut self.replicas[self.at];
        let answer = replica.ask(&out, self.op, limit);
        answer.map_err(|error| {
            self.at = (self.at + 1) % all;
            format!("{}: {error}", replica.server)
        })
    }
}

impl ReaderConnection {
    /// Sends a read and waits for its reply, skipping the replies to earlier reads.
    fn ask(&mut self, request: &[u8], op: i32, limit: Duration) -> io::Result<Option<u64>> {
        let give_up = Instant::now() + limit;
        self.stream.write_all(request)?;
        let mut buffer = [0; 256];
        loop {
            while let Some((reply, length)) = ProposeReply::parse(&self.received)? {
                self.received.drain(..length);
                if !reply.ok {
                    return Err(io::Error::other("is not the leader"));
                }
                if reply.op == op {
                    return Ok(reply.found);
                }
            }
            let left = give_up.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(io::ErrorKind::TimedOut.into());
            }
            self.stream.set_read_timeout(Some(left))?;
            match vocab::io::uninterrupted(|| self.stream.read(&mut buffer))? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => self.received.extend_from_slice(&buffer[..count]),
            }
        }
    }
}
