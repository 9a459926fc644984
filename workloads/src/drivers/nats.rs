//! The driver for the key-value store of NATS JetStream.
//!
//! Keys are those of the bucket `depbench`, which must exist. A write is done when the bucket's stream acknowledges it. A
//! read asks the stream's leader, because direct gets may be answered by a replica that is behind.
//!
//! NATS delivers a request to every subscriber, so it can get several replies while the leader changes. Each request therefore
//! has its own reply subject, and only the first reply counts.

mod driver;

use std::io::{self, Write as _};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use records::ErrorKind;
use serde::Deserialize;
use serde_json::{Value, json};

pub(super) use self::driver::NatsDriver;
use crate::connector::{Connector, denied};
use crate::exchange::invalid;
use crate::load::{Access, Found, is_sampled, read_value};
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

const NO_MESSAGE_FOUND: u32 = 10037;

/// The state of a connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct Nats {
    /// The prefix of the reply subjects, which is unique to the connection.
    inbox: String,
    /// The number of the latest request, which ends its reply subject. A connection has one request in flight at most.
    request: u64,
    is_open: bool,
    owes_pong: bool,
    connector: Connector,
    /// Whether the server's first `INFO`, which precedes TLS, has arrived.
    has_info: bool,
}

#[derive(Deserialize)]
struct ApiReply<'b> {
    error: Option<ApiError>,
    #[serde(borrow)]
    message: Option<StoredMessage<'b>>,
}

#[derive(Deserialize)]
struct ApiError {
    #[serde(default)]
    err_code: u32,
}

#[derive(Deserialize)]
struct StoredMessage<'b> {
    #[serde(default)]
    data: &'b str,
}

impl Nats {
    fn read_first_info(&mut self, line: &str) -> io::Result<()> {
        self.has_info = true;
        let info: Value = line.trim_start_matches("INFO").parse().unwrap_or_default();
        match (self.connector.encrypts(), info["tls_required"] == true) {
            (false, true) => Err(denied("the server requires TLS")),
            (true, false) if info["tls_available"] != true => {
                Err(denied("the server does not offer TLS"))
            }
            _ => Ok(()),
        }
    }

    fn publish(&mut self, out: &mut Vec<u8>, subject: &[&[u8]], payload: &[&[u8]]) {
        self.request += 1;
        out.extend(b"PUB ");
        subject.iter().for_each(|part| out.extend(*part));
        let length: usize = payload.iter().map(|part| part.len()).sum();
        write!(out, " {}.{} {length}\r\n", self.inbox, self.request).expect("memory takes all");
        payload.iter().for_each(|part| out.extend(*part));
        out.extend(b"\r\n");
    }
}

impl WireProtocol for Nats {
    fn has_handshake(&self) -> bool {
        true
    }

    fn new(connector: &Connector, _: Option<Duration>) -> Nats {
        Nats {
            connector: connector.clone(),
            ..Nats::default()
        }
    }

    fn request_tls(&mut self, _: &mut Vec<u8>) -> bool {
        self.has_info
    }

    fn is_open(&self) -> bool {
        self.is_open
    }

    fn greet(&mut self, out: &mut Vec<u8>) {
        self.inbox = format!("_INBOX.{:x}", rand::random::<u64>());
        let mut options = json!({"verbose": false, "headers": true, "no_responders": true});
        match self.connector.login().pair("") {
            Some(("", token)) => options["auth_token"] = token.into(),
            Some((user, password)) => {
                options["user"] = user.into();
                options["pass"] = password.into();
            }
            None => {}
        }
        out.extend(format!("CONNECT {options}\r\nSUB {}.* 1\r\nPING\r\n", self.inbox).bytes());
    }

    fn respond(&mut self, out: &mut Vec<u8>) {
        if std::mem::take(&mut self.owes_pong) {
            out.extend(b"PONG\r\n");
        }
    }

    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]) {
        match op {
            Access::Write => self.publish(out, &[b"$KV.depbench.", key], &[value]),
            Access::Read => self.publish(
                out,
                &[b"$JS.API.STREAM.MSG.GET.KV_depbench"],
                &[br#"{"last_by_subj":"$KV.depbench."#, key, br#""}"#],
            ),
        }
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>> {
        let Some(end) = bytes.iter().position(|byte| *byte == b'\n') else {
            return Ok(None);
        };
        let (line, start) = (
            std::str::from_utf8(&bytes[..end]).map_err(invalid)?,
            end + 1,
        );
        let mut words = line.split_ascii_whitespace();
        match words.next() {
            Some("INFO") if !self.has_info => self.read_first_info(line)?,
            Some("-ERR") if line.contains("Authorization Violation") => {
                return Err(self.connector.refusal("Authorization Violation"));
            }
            Some("INFO" | "+OK") => {}
            Some("PING") => self.owes_pong = true,
            Some("PONG") => self.is_open = true,
            Some(verb @ ("MSG" | "HMSG")) => {
                let request = words
                    .next()
                    .and_then(|subject| subject.rsplit_once('.')?.1.parse().ok());
                let size: u32 = words
                    .next_back()
                    .unwrap_or_default()
                    .parse()
                    .map_err(invalid)?;
                let length = start + size as usize + 2;
                let Some(payload) = bytes.get(start..length) else {
                    return Ok(None);
                };
                if oldest.is_none() || request != Some(self.request) {
                    return Ok(Some(ServerMessage::other(length)));
                }
                let answer = match verb {
                    "MSG" => read_reply(payload.trim_ascii_end())?,
                    // Only a status has headers.
                    _ => ServerAnswer::Refused(
                        ErrorKind::ClusterDown,
                        b"no responders: the bucket `depbench` has no leader, or does not exist",
                    ),
                };
                return Ok(Some(ServerMessage::answer(length, answer)));
            }
            _ => {
                return Err(invalid(format!(
                    "the server said `{:.200}`",
                    line.trim_end()
                )));
            }
        }
        Ok(Some(ServerMessage::other(start)))
    }
}

fn read_reply(payload: &[u8]) -> io::Result<ServerAnswer<'_>> {
    let reply: ApiReply<'_> = serde_json::from_slice(payload).map_err(invalid)?;
    Ok(match (reply.error, reply.message) {
        (Some(error), _) if error.err_code != NO_MESSAGE_FOUND => {
            ServerAnswer::Refused(ErrorKind::Server, payload)
        }
        (_, None) => ServerAnswer::Done(None),
        (_, Some(StoredMessage { data })) => {
            // Decode just enough for the digits that identify the write. Only sampled values are compared whole.
            let start = STANDARD.decode(data.get(..24).unwrap_or(data));
            let found = match read_value(&start.map_err(invalid)?) {
                Found::Write(number) if !is_sampled(number) => Found::Write(number),
                _ => read_value(&STANDARD.decode(data).map_err(invalid)?),
            };
            ServerAnswer::Done(Some(found))
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pipelined::testing::answer;

    #[test]
    fn classifies_replies() {
        let full = r#"{"error":{"code":503,"err_code":10077},"stream":"KV_depbench","seq":0}"#;
        for (payload, expected) in [
            (
                r#"{"stream":"KV_depbench","seq":7}"#,
                ServerAnswer::Done(None),
            ),
            (
                r#"{"error":{"code":404,"err_code":10037}}"#,
                ServerAnswer::Done(None),
            ),
            (
                r#"{"message":{"data":"MDAwMDAwMDAwMDAwMDBmZg=="}}"#,
                ServerAnswer::Done(Some(Found::Write(255))),
            ),
            (
                full,
                ServerAnswer::Refused(ErrorKind::Server, full.as_bytes()),
            ),
        ] {
            let bytes = format!("MSG _INBOX.a.0 1 {}\r\n{payload}\r\n", payload.len());
            assert_eq!(
                answer(&Nats::default(), bytes.as_bytes(), Access::Read),
                Some(expected)
            );
        }
        let status = b"HMSG _INBOX.a.0 1 16 16\r\nNATS/1.0 503\r\n\r\n\r\n";
        let refused = answer(&Nats::default(), status, Access::Write);
        assert!(matches!(
            refused,
            Some(ServerAnswer::Refused(ErrorKind::ClusterDown, _))
        ));
    }

    #[test]
    fn a_second_reply_does_not_answer_the_next_request() {
        let mut nats = Nats::default();
        nats.greet(&mut Vec::new());
        let [to_write, to_read] = [Access::Write, Access::Read].map(|op| {
            let mut out = Vec::new();
            nats.request(&mut out, op, b"key", b"value");
            let subject = str::from_utf8(&out).unwrap().split(' ').nth(2).unwrap();
            format!("MSG {subject} 1 2\r\n{{}}\r\n").into_bytes()
        });
        assert_eq!(answer(&nats, &to_write, Access::Read), None);
        assert!(answer(&nats, &to_read, Access::Read).is_some());
        assert_eq!(nats.read(&to_read, None).unwrap().unwrap().answer, None);
    }

    #[test]
    fn a_ping_is_answered_once() {
        let (mut nats, mut out) = (Nats::default(), Vec::new());
        nats.read(b"PING\r\n", None).unwrap();
        nats.respond(&mut out);
        nats.respond(&mut out);
        assert_eq!(out, b"PONG\r\n");
    }
}
