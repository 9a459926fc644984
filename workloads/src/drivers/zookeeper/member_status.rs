use std::io;

use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::connector::{Destination, Stream};

/// The limit in bytes. A real response has a few hundred.
const MAX_ANSWER: u64 = 1 << 16;

/// The status that a member reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MemberStatus {
    /// The member's role, or `None` during an election, when it serves no clients.
    pub mode: Option<ServerMode>,
    /// The leader epoch, if the member reports it.
    pub epoch: Option<u64>,
}

/// The role of a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServerMode {
    /// The member orders the writes.
    Leader,
    /// The member votes on writes.
    Follower,
    /// The member learns of writes without voting.
    Observer,
    /// The server is not part of an ensemble.
    Standalone,
}

impl MemberStatus {
    /// Whether the member orders the writes.
    pub fn is_leader(&self) -> bool {
        matches!(self.mode, Some(ServerMode::Leader | ServerMode::Standalone))
    }
}

/// Asks the member that serves clients at `server` with the four-letter word `srvr`, which its settings must allow. It answers
/// for itself, without asking the others. The caller must apply a timeout.
///
/// # Errors
/// Fails if the member cannot be queried. An unexpected response is reported as [`io::ErrorKind::InvalidData`].
pub async fn member_status(server: Destination) -> io::Result<MemberStatus> {
    let mut stream = Stream::open(&server, None).await?;
    stream.write_all(b"srvr").await?;
    stream.flush().await?;
    let mut answer = String::new();
    stream.take(MAX_ANSWER).read_to_string(&mut answer).await?;
    if answer.is_empty() {
        let closed = "the connection was closed without an answer";
        return Err(io::Error::new(io::ErrorKind::UnexpectedEof, closed));
    }
    parse(&answer)
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, answer.trim().to_owned()))
}

fn parse(answer: &str) -> Option<MemberStatus> {
    if answer.contains("not currently serving requests") {
        return Some(MemberStatus {
            mode: None,
            epoch: None,
        });
    }
    let field = |name| answer.lines().find_map(|line| line.strip_prefix(name));
    let mode = match field("Mode: ")?.trim() {
        "leader" => ServerMode::Leader,
        "follower" => ServerMode::Follower,
        "observer" => ServerMode::Observer,
        "standalone" => ServerMode::Standalone,
        _ => return None,
    };
    // Transactions are numbered from 0 under each leader, whose number is in the upper half.
    let last = field("Zxid: 0x").and_then(|digits| u64::from_str_radix(digits.trim(), 16).ok());
    Some(MemberStatus {
        mode: Some(mode),
        epoch: last.map(|last| last >> 32),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_mode_and_epoch() {
        let status = |mode, epoch| Some(MemberStatus { mode, epoch });
        let leads = "Zookeeper version: 3.8.0, built on 2024-12-29 17:54 UTC\nLatency min/avg/max: 0/0.0/0\nReceived: \
                     1\nSent: 0\nConnections: 1\nOutstanding: 0\nZxid: 0x300000007\nMode: leader\nNode count: 5\n";
        assert_eq!(parse(leads), status(Some(ServerMode::Leader), Some(3)));
        let follows = leads.replace("leader", "follower");
        assert_eq!(parse(&follows), status(Some(ServerMode::Follower), Some(3)));
        let elects = "This ZooKeeper instance is not currently serving requests\n";
        assert_eq!(parse(elects), status(None, None));
        let refuses = "srvr is not executed because it is not in the whitelist.\n";
        assert_eq!(parse(refuses), None);
    }
}
