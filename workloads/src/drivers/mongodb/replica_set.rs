use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;

use vocab::ids::Role;

use super::bson::Bson::{Array, Bool, Doc, Int, Text};
use super::bson::{Bson, Document};
use super::{encode, failure, first_reply};
use crate::connector::{Destination, denied};
use crate::exchange::Exchange;

/// The name of the replica sets that are formed here.
pub const SET_NAME: &str = "depbench";

/// A replica set in which all secondaries copy from the primary: in a chain, a slow one would slow those behind it.
#[derive(Debug, Clone, Copy)]
pub struct ReplicaSet<'a> {
    /// The addresses of the members.
    pub members: &'a [SocketAddr],
    /// Whether a majority syncs a write to its journal before it is acknowledged.
    pub journaled: bool,
    /// How long a secondary waits for the primary before it stands for election.
    pub election_timeout: Duration,
}

impl ReplicaSet<'_> {
    /// Initiates the replica set, with the first member as its primary. The caller must apply a timeout.
    ///
    /// # Errors
    /// Fails if that member does not answer, or refuses.
    pub async fn initiate(self) -> io::Result<()> {
        let hosts: Vec<String> = self.members.iter().map(ToString::to_string).collect();
        let members = (0..).zip(&hosts);
        let members: Vec<_> = members
            .map(|(id, host)| [("_id", Int(id)), ("host", Text(host.as_bytes()))])
            .collect();
        let members: Vec<_> = members.iter().map(|member| Doc(member)).collect();
        let settings = [
            ("chainingAllowed", Bool(false)),
            (
                "electionTimeoutMillis",
                Int(self.election_timeout.as_millis() as i32),
            ),
        ];
        let configuration = [
            ("_id", Text(SET_NAME.as_bytes())),
            ("members", Array(&members)),
            ("writeConcernMajorityJournalDefault", Bool(self.journaled)),
            ("settings", Doc(&settings)),
        ];
        let first = self.members[0];
        administer(
            first.into(),
            ("replSetInitiate", Doc(&configuration)),
            |_| Ok(()),
        )
        .await?;
        // Stepping up avoids the wait for the first election. It is rejected until the other members have the configuration.
        while administer(first.into(), ("replSetStepUp", Int(1)), |_| Ok(()))
            .await
            .is_err()
        {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
        Ok(())
    }
}

/// Asks a member for its role, and for its term if it is the primary. The caller must apply a timeout.
///
/// # Errors
/// Fails if it does not answer as MongoDB does.
pub async fn role_and_term(server: Destination) -> io::Result<(Option<Role>, Option<u64>)> {
    let read = |reply: Document<'_>| {
        let role = match (
            reply.number("isWritablePrimary")?,
            reply.number("secondary")?,
        ) {
            (Some(1), _) => Some(Role::Leader),
            (_, Some(1)) => Some(Role::Follower),
            _ if reply.number("arbiterOnly")? == Some(1) => "arbiter".parse().ok(),
            _ => None,
        };
        // The election's id ends with the term (`OID::initFromTermNumber` in MongoDB's source).
        let term = reply.object_id("electionId")?.and_then(<[u8]>::last_chunk);
        Ok((role, term.copied().map(u64::from_be_bytes)))
    };
    administer(server, ("hello", Int(1)), read).await
}

/// Asks a member which member it considers the primary of its replica set. The caller must apply a timeout.
///
/// # Errors
/// Fails if it does not answer as MongoDB does.
pub async fn known_primary(server: Destination) -> io::Result<Option<String>> {
    let read = |reply: Document<'_>| {
        let primary = reply.text("primary")?;
        Ok(primary.map(|primary| String::from_utf8_lossy(primary).into_owned()))
    };
    administer(server, ("hello", Int(1)), read).await
}

/// It does not log in: `hello` needs no user, and none exists before a set is formed.
async fn administer<T>(
    server: Destination,
    command: (&str, Bson<'_>),
    read: impl Fn(Document<'_>) -> io::Result<T>,
) -> io::Result<T> {
    let mut request = Vec::new();
    encode(&mut request, &[command, ("$db", Text(b"admin"))]);
    let parse = |bytes: &[u8]| {
        let Some((reply, length)) = first_reply(bytes)? else {
            return Ok(None);
        };
        match failure(reply)? {
            Some((_, text)) => Err(io::Error::other(String::from_utf8_lossy(text))),
            None => Ok(Some((read(reply)?, length))),
        }
    };
    let encrypts = server.connector.encrypts();
    let answer = Exchange::connect(server).await?.ask(&request, parse).await;
    answer.map_err(|error| match error.kind() {
// MongoDB checks a client's certificate only after the handshake, and sends no alert.
ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset | ErrorKind::BrokenPipe if encrypts => denied("the server closed the connection after the TLS handshake, as it does if it requires a client certificate that it trusts"),
_ => error,
})
}
