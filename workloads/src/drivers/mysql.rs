//! The driver for the MySQL protocol: TiDB, MariaDB, MySQL.
//!
//! A key is a row of the table `kv`, which is created before the load. Each request is one statement and its own
//! transaction.

mod driver;
mod login;

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use records::ErrorKind;

pub(super) use self::driver::MysqlDriver;
use self::login::MysqlLogin;
use crate::connector::{Connector, Destination};
use crate::error::LoadError;
use crate::exchange::{Blocking, Exchange, invalid, set_length, unsolicited};
use crate::load::{Access, read_value};
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

/// How long it may take to create the table.
const CREATE_TIMEOUT: Duration = Duration::from_secs(20);

const COM_QUERY: u8 = 3;
const OK: u8 = 0;
/// During login, this packet requests another authentication method.
const EOF: u8 = 0xfe;
const ERROR: u8 = 0xff;

/// The state of a connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct Mysql {
    login: MysqlLogin,
    is_open: bool,
    /// The quoted name of the database, which may not exist at the time of the login.
    database: String,
}

impl WireProtocol for Mysql {
    fn has_handshake(&self) -> bool {
        true
    }

    fn new(connector: &Connector, _: Option<Duration>) -> Mysql {
        let database = connector.login().database.as_deref().unwrap_or("depbench");
        Mysql {
            login: MysqlLogin::new(connector),
            is_open: false,
            database: format!("`{}`", database.replace('`', "``")),
        }
    }

    fn request_tls(&mut self, out: &mut Vec<u8>) -> bool {
        self.login.request_tls(out)
    }

    fn is_open(&self) -> bool {
        self.is_open
    }

    fn respond(&mut self, out: &mut Vec<u8>) {
        self.login.respond(out);
    }

    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]) {
        packet(out, 0, |out| {
            out.push(COM_QUERY);
            match op {
                Access::Write => {
                    out.extend(b"INSERT INTO ");
                    out.extend(self.database.as_bytes());
                    out.extend(b".kv VALUES(");
                    quote(out, key);
                    out.push(b',');
                    quote(out, value);
                    out.extend(b") ON DUPLICATE KEY UPDATE v=VALUES(v)");
                }
                Access::Read => {
                    out.extend(b"SELECT v FROM ");
                    out.extend(self.database.as_bytes());
                    out.extend(b".kv WHERE k=");
                    quote(out, key);
                }
            }
        });
    }

    fn scan(&mut self, out: &mut Vec<u8>, key: &[u8], count: u32) {
        packet(out, 0, |out| {
            out.push(COM_QUERY);
            out.extend(b"SELECT v FROM ");
            out.extend(self.database.as_bytes());
            out.extend(b".kv WHERE k>=");
            quote(out, key);
            out.extend(format!(" ORDER BY k LIMIT {count}").bytes());
        });
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>> {
        let mut rest = bytes;
        if self.is_open() {
            let answer = result(&mut rest);
            match (oldest, answer) {
                // A server says why it closes an idle connection.
                (None, Some(ServerAnswer::Refused(_, text))) => {
                    return Err(invalid(String::from_utf8_lossy(text)));
                }
                (None, Some(_)) => return Err(unsolicited()),
                _ => {}
            }
            return Ok(answer.map(|answer| ServerMessage::answer(bytes.len() - rest.len(), answer)));
        }
        let Some(payload) = next_packet(&mut rest) else {
            return Ok(None);
        };
        self.is_open = self.login.read(payload)?;
        Ok(Some(ServerMessage::other(bytes.len() - rest.len())))
    }
}

/// Creates the table if it does not exist, trying each server in turn.
pub(crate) fn create_table(servers: &[SocketAddr], connector: &Connector) -> Result<(), LoadError> {
    let blocking = Blocking::new()?;
    let mut failures = Vec::new();
    for server in servers {
        match blocking.within(CREATE_TIMEOUT, create_table_at(connector.to(*server))) {
            Ok(()) => return Ok(()),
            Err(error) => failures.push(format!("{server}: {error}")),
        }
    }
    Err(LoadError::Unprepared(format!(
        "cannot create the table `kv`: {}",
        failures.join("; ")
    )))
}

async fn create_table_at(server: Destination) -> io::Result<()> {
    let (mut exchange, Mysql { database, .. }) = Exchange::open::<Mysql>(server).await?;
    for statement in [
        format!("CREATE DATABASE IF NOT EXISTS {database}"),
        format!(
            "CREATE TABLE IF NOT EXISTS {database}.kv (k VARBINARY(32) PRIMARY KEY, v MEDIUMBLOB NOT NULL)"
        ),
    ] {
        let mut request = Vec::new();
        packet(&mut request, 0, |out| {
            out.push(COM_QUERY);
            out.extend(statement.as_bytes());
        });
        let parse = |bytes: &[u8]| {
            let mut rest = bytes;
            match result(&mut rest) {
                Some(ServerAnswer::Refused(_, text)) => {
                    Err(io::Error::other(String::from_utf8_lossy(text)))
                }
                done => Ok(done.map(|_| ((), bytes.len() - rest.len()))),
            }
        };
        exchange.ask(&request, parse).await?;
    }
    Ok(())
}

/// The longest value, even if all of it is escaped, fits into one packet.
fn packet(out: &mut Vec<u8>, sequence: u8, payload: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.extend([0; 4]);
    payload(out);
    set_length(out, start, start + 4);
    out[start + 3] = sequence;
}

fn quote(out: &mut Vec<u8>, text: &[u8]) {
    out.push(b'\'');
    for byte in text {
        if matches!(byte, b'\'' | b'\\') {
            out.push(*byte);
        }
        out.push(*byte);
    }
    out.push(b'\'');
}

fn next_packet<'b>(rest: &mut &'b [u8]) -> Option<&'b [u8]> {
    let (&[low, middle, high, _], after) = rest.split_first_chunk()?;
    let (payload, after) =
        after.split_at_checked(u32::from_le_bytes([low, middle, high, 0]) as usize)?;
    *rest = after;
    Some(payload)
}

/// The result of a statement, once it is complete: one packet, or columns and rows that each end with `EOF`.
fn result<'b>(rest: &mut &'b [u8]) -> Option<ServerAnswer<'b>> {
    let (mut in_rows, mut found) = (false, None);
    loop {
        match (next_packet(rest)?, in_rows) {
            ([ERROR, low, high, text @ ..], _) => {
                let kind = error_kind(u16::from_le_bytes([*low, *high]));
                return Some(ServerAnswer::Refused(kind, without_state(text)));
            }
            ([OK, ..], false) | ([EOF, ..], true) => return Some(ServerAnswer::Done(found)),
            ([EOF, ..], false) => in_rows = true,
            // The value follows a length prefix of three, two or one bytes.
            ([0xfd, _, _, _, value @ ..] | [0xfc, _, _, value @ ..] | [_, value @ ..], true) => {
                found = Some(read_value(value));
            }
            _ => {}
        }
    }
}

fn error_kind(code: u16) -> ErrorKind {
    match code {
        // A Galera member is outside its primary component, or a TiDB region has no leader.
        1047 | 9005 => ErrorKind::ClusterDown,
        // TiKV is busy.
        9003 => ErrorKind::Overload,
        _ => ErrorKind::Server,
    }
}

/// The text of an error without the SQL state in front.
fn without_state(text: &[u8]) -> &[u8] {
    match text {
        [b'#', _, _, _, _, _, text @ ..] | text => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Found;
    use crate::pipelined::testing::answer;

    fn packets(payloads: &[&[u8]]) -> Vec<u8> {
        let mut out = Vec::new();
        for payload in payloads {
            packet(&mut out, 0, |out| out.extend(*payload));
        }
        out
    }

    #[test]
    fn results_are_read_to_their_end() {
        let (count, column, end) = (b"\x01", b"\x03def", b"\xfe\0\0\x02\0");
        let long = [&b"\xfc\x00\x01000000000000000a"[..], &[b'x'; 240]].concat();
        let cases: [(&[&[u8]], _); 5] = [
            (&[b"\0\x01\0\x02\0\0\0"], ServerAnswer::Done(None)),
            (&[count, column, end, end], ServerAnswer::Done(None)),
            (
                &[count, column, end, b"\x1000000000000000ff", end],
                ServerAnswer::Done(Some(Found::Write(255))),
            ),
            (
                &[count, column, end, &long, end],
                ServerAnswer::Done(Some(Found::Write(10))),
            ),
            (
                &[count, column, end, b"\xff\x17\x04#08S01alone"],
                ServerAnswer::Refused(ErrorKind::ClusterDown, b"alone"),
            ),
        ];
        for (payloads, expected) in cases {
            assert_eq!(
                answer(
                    &Mysql {
                        is_open: true,
                        ..Mysql::default()
                    },
                    &packets(payloads),
                    Access::Read
                ),
                Some(expected)
            );
        }
    }

    #[test]
    fn a_refused_login_says_why() {
        let error = Mysql::default()
            .read(&packets(&[b"\xff\x15\x04#28000denied"]), None)
            .unwrap_err();
        assert_eq!(
            error.to_string(),
            "the server refused the login without a password: denied"
        );
    }

    #[test]
    fn escapes_quotes_and_backslashes() {
        let mut out = Vec::new();
        quote(&mut out, br"a'\");
        assert_eq!(out, br"'a''\\'");
    }
}
