use std::io;
use std::time::Duration;

use records::ErrorKind;

use super::cancel;
use super::login::PostgresLogin;
use super::messages::{self, BackendKey};
use crate::connector::{Connector, Destination};
use crate::exchange::unsolicited;
use crate::load::{Access, read_value};
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

const WRITE: u8 = b'w';
const READ: u8 = b'r';
const SCAN: u8 = b's';

const STATEMENTS: [(u8, &str); 3] = [
    (
        WRITE,
        "INSERT INTO kv VALUES ($1, $2) ON CONFLICT (k) DO UPDATE SET v = excluded.v",
    ),
    (READ, "SELECT v FROM kv WHERE k = $1"),
    (SCAN, "SELECT v FROM kv WHERE k >= $1 ORDER BY k LIMIT $2"),
];

/// The state of a connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct PostgresSession {
    login: PostgresLogin,
    is_open: bool,
    /// The statements go with every request until one has succeeded, because a standby may not have the table yet.
    is_prepared: bool,
    backend_key: Option<BackendKey>,
}

impl PostgresSession {
    fn prepare(&self, out: &mut Vec<u8>) {
        if !self.is_prepared {
            for (name, sql) in STATEMENTS {
                messages::prepare(out, name, sql);
            }
        }
    }
}

impl WireProtocol for PostgresSession {
    fn has_handshake(&self) -> bool {
        true
    }

    fn new(connector: &Connector, _: Option<Duration>) -> PostgresSession {
        PostgresSession {
            login: PostgresLogin::new(connector),
            is_open: false,
            is_prepared: false,
            backend_key: None,
        }
    }

    fn request_tls(&mut self, out: &mut Vec<u8>) -> bool {
        self.login.request_tls(out)
    }

    fn is_open(&self) -> bool {
        self.is_open
    }

    fn greet(&mut self, out: &mut Vec<u8>) {
        self.login.greet(out);
    }

    fn respond(&mut self, out: &mut Vec<u8>) {
        if !self.is_open {
            out.append(&mut self.login.owed);
        }
    }

    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]) {
        self.prepare(out);
        match op {
            Access::Write => messages::execute(out, WRITE, key, Some(value)),
            Access::Read => messages::execute(out, READ, key, None),
        }
    }

    fn scan(&mut self, out: &mut Vec<u8>, key: &[u8], count: u32) {
        self.prepare(out);
        messages::execute(out, SCAN, key, Some(&i64::from(count).to_be_bytes()));
    }

    fn cancel(&self, server: Destination) {
        if let Some(key) = self.backend_key {
            cancel::request(server, key);
        }
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>> {
        if !self.is_open && self.login.read_tls_answer(bytes)? {
            return Ok(Some(ServerMessage::other(bytes.len())));
        }
        let Some(reply) = messages::reply(bytes)? else {
            return Ok(None);
        };
        if let Some(challenge) = reply.challenge {
            self.login.answer(challenge)?;
            return Ok(Some(ServerMessage::other(reply.length)));
        }
        let answer = match (oldest, reply.error) {
            (None, Some((state, text))) => return Err(self.login.failure(state, text)),
            (None, None) if self.is_open => return Err(unsolicited()),
            (None, None) => {
                self.is_open = true;
                self.backend_key = reply.backend_key;
                return Ok(Some(ServerMessage::other(reply.length)));
            }
            (Some(_), Some((state, text))) => ServerAnswer::Refused(error_kind(state), text),
            (Some(_), None) => {
                self.is_prepared = true;
                ServerAnswer::Done(reply.value.map(read_value))
            }
        };
        Ok(Some(ServerMessage::answer(reply.length, answer)))
    }
}

fn error_kind(state: &[u8]) -> ErrorKind {
    match state {
        // A standby received a write, or the server is starting or shutting down.
        b"25006" | [b'5', b'7', b'P', ..] => ErrorKind::ClusterDown,
        // The class "insufficient resources".
        [b'5', b'3', ..] => ErrorKind::Overload,
        _ => ErrorKind::Server,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Found;
    use crate::pipelined::testing::answer;

    fn reply(tag: u8, body: &[u8]) -> Vec<u8> {
        [&[tag, 0, 0, 0, body.len() as u8 + 4], body, b"Z\0\0\0\x05I"].concat()
    }

    #[test]
    fn rows_errors_and_unreplicated_commits_are_told_apart() {
        let open = PostgresSession {
            is_open: true,
            is_prepared: true,
            ..PostgresSession::default()
        };
        for (bytes, expected) in [
            (
                reply(b'D', b"\0\x01\0\0\0\x10000000000000002a"),
                ServerAnswer::Done(Some(Found::Write(42))),
            ),
            (reply(b'C', b"SELECT 0\0"), ServerAnswer::Done(None)),
            (
                reply(b'E', b"VERROR\0C25006\0Mno\0\0"),
                ServerAnswer::Refused(ErrorKind::ClusterDown, b"no"),
            ),
            (
                reply(b'N', b"VWARNING\0Mno\0RSyncRepWaitForLSN\0\0"),
                ServerAnswer::Refused(ErrorKind::Server, b"no"),
            ),
        ] {
            assert_eq!(answer(&open, &bytes, Access::Read), Some(expected));
        }
    }

    #[test]
    fn a_login_that_fails_says_why() {
        let said = |bytes: &[u8]| {
            PostgresSession::default()
                .read(bytes, None)
                .unwrap_err()
                .to_string()
        };
        assert!(said(&reply(b'R', &[0, 0, 0, 10])).contains("password"));
        assert_eq!(
            said(&reply(b'E', b"VFATAL\0Mno such role\0\0")),
            "no such role"
        );
        assert!(said(b"HTTP/1.1 400").contains("does not speak"));
    }
}
