use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use resp::{Reply, encode, parse_reply};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The command with which a supervisor is asked for an [`Enrolment`]; its argument is the number of ids.
pub const ENROL: &str = "ENROL";

/// Copilot's replicas know clients by ids below this. A command with a higher one crashes every replica that executes it.
pub const MAX_CLIENT_IDS: u32 = 100;

/// How long the supervisor may take to answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The protocol that the replicas run.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Protocol {
    /// Two pilots order every command, so that no single slow replica slows the group.
    #[default]
    Copilot,
    /// The second pilot orders a command only when the first one does not do so in time.
    LatentCopilot,
    /// Every replica orders the commands of its clients.
    Epaxos,
    /// One leader.
    MultiPaxos,
    /// The replicas order commands in turn. Reads are ordered as well, but answered without their value.
    Mencius,
}

impl Protocol {
    /// Whether clients send each command to two pilots.
    pub fn has_pilots(self) -> bool {
        matches!(self, Protocol::Copilot | Protocol::LatentCopilot)
    }

    /// Whether every replica takes commands.
    pub fn is_leaderless(self) -> bool {
        matches!(self, Protocol::Epaxos | Protocol::Mencius)
    }
}

/// The description of a replica group for a load worker. The first replica's supervisor provides it as JSON.
///
/// The supervisor allocates each id only once, because replies go to the connection that used an id first, for as long as the
/// replicas live.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enrolment {
    /// The replication protocol that the servers run.
    pub protocol: Protocol,
    /// The client addresses of the replicas, ordered by replica id.
    pub replicas: Vec<SocketAddr>,
    /// The client ids that are reserved for this worker.
    pub clients: Vec<u32>,
}

impl Enrolment {
    /// Requests `count` ids from a supervisor, and blocks until it responds.
    pub(super) fn request(supervisor: SocketAddr, count: usize) -> io::Result<Enrolment> {
        let mut stream = TcpStream::connect_timeout(&supervisor, TIMEOUT)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let mut request = Vec::new();
        encode::command(
            &mut request,
            [ENROL.as_bytes(), count.to_string().as_bytes()],
        );
        stream.write_all(&request)?;
        let (mut answer, mut buffer) = (Vec::new(), [0; 4096]);
        loop {
            match parse_reply(&answer).map_err(io::Error::other)? {
                Some((Reply::Bulk(text), _)) => return Ok(serde_json::from_slice(text)?),
                Some((Reply::Error(text), _)) => {
                    return Err(io::Error::other(String::from_utf8_lossy(text).into_owned()));
                }
                Some((other, _)) => {
                    return Err(io::Error::other(format!(
                        "answered {}",
                        crate::drivers::redis::reply_text(&other)
                    )));
                }
                None => {}
            }
            match vocab::io::uninterrupted(|| stream.read(&mut buffer))? {
                0 => return Err(io::ErrorKind::UnexpectedEof.into()),
                count => answer.extend_from_slice(&buffer[..count]),
            }
        }
    }
}
