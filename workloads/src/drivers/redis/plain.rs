use std::io;
use std::time::Duration;

use records::ErrorKind;
use resp::{ErrorReply, Reply, encode, parse_reply, scan_reply};

use super::reply_text;
use crate::connector::Connector;
use crate::exchange::{invalid, unsolicited};
use crate::load::{Access, read_value};
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

/// The limit in bytes is well above a workload's longest value. Every connection buffers a reply until it is complete.
const MAX_REPLY_BYTES: usize = 4 << 20;

/// `SET` and `GET`.
#[derive(Debug, Default)]
pub(crate) struct Resp {
    /// The credentials, until the server has accepted them.
    login: Option<Connector>,
}

impl WireProtocol for Resp {
    fn has_handshake(&self) -> bool {
        false
    }

    fn new(connector: &Connector, _: Option<Duration>) -> Resp {
        let login = connector.login().pair("").map(|_| connector.clone());
        Resp { login }
    }

    fn is_open(&self) -> bool {
        self.login.is_none()
    }

    fn greet(&mut self, out: &mut Vec<u8>) {
        match self
            .login
            .as_ref()
            .and_then(|connector| connector.login().pair(""))
        {
            // Servers before Redis 6 have no users.
            Some(("", password)) => encode::command(out, [b"AUTH", password.as_bytes()]),
            Some((user, password)) => {
                encode::command(out, [b"AUTH", user.as_bytes(), password.as_bytes()]);
            }
            None => {}
        }
    }

    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]) {
        match op {
            Access::Write => encode::command(out, [b"SET", key, value]),
            Access::Read => encode::command(out, [b"GET", key]),
        }
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>> {
        let Some(scanned) = scan_reply(bytes).map_err(invalid)? else {
            return if bytes.len() > MAX_REPLY_BYTES {
                Err(invalid(
                    "the server sends a reply of more than 4 MiB, which is longer than any value of a load",
                ))
            } else {
                Ok(None)
            };
        };
        let Some(op) = oldest else {
            return match (
                self.login.take(),
                scanned.error.map(String::from_utf8_lossy),
            ) {
                (Some(_), None) => Ok(Some(ServerMessage::other(scanned.length))),
                // Other errors, such as one about too many clients, do not concern the login.
                (Some(connector), Some(text)) if text.contains("password") => {
                    Err(connector.refusal(text))
                }
                _ => Err(unsolicited_reply(bytes)),
            };
        };
        let answer = match scanned.error {
            None => ServerAnswer::Done(match op {
                Access::Write => None,
                Access::Read => match parse_reply(bytes).map_err(invalid)? {
                    Some((Reply::Bulk(value), _)) => Some(read_value(value)),
                    _ => None,
                },
            }),
            Some(text) => match ErrorReply::read(text) {
                ErrorReply::Moved { address, .. } => ServerAnswer::Moved(address),
                ErrorReply::ClusterDown => ServerAnswer::Refused(ErrorKind::ClusterDown, text),
                ErrorReply::Other(_) => ServerAnswer::Refused(kind(text), text),
            },
        };
        Ok(Some(ServerMessage {
            length: scanned.length,
            answer: Some(answer),
        }))
    }
}

/// Returns the error for an unsolicited reply. Redis sends one when it rejects a connection, for example in protected mode.
fn unsolicited_reply(bytes: &[u8]) -> io::Error {
    match parse_reply(bytes) {
        Ok(Some((error @ Reply::Error(_), _))) => invalid(reply_text(&error)),
        _ => unsolicited(),
    }
}

fn kind(error: &[u8]) -> ErrorKind {
    let word = error.split(|byte| *byte == b' ').next().unwrap_or_default();
    match word {
        b"OOM" | b"BUSY" | b"TRYAGAIN" => ErrorKind::Overload,
        _ => ErrorKind::Server,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_an_oversized_reply() {
        let mut reply = b"$500000000\r\n".to_vec();
        reply.resize(MAX_REPLY_BYTES, b'x');
        assert!(matches!(
            Resp::default().read(&reply, Some(Access::Read)),
            Ok(None)
        ));
        reply.push(b'x');
        let refused = Resp::default().read(&reply, Some(Access::Read));
        assert!(refused.is_err_and(|error| error.to_string().contains("4 MiB")));
    }
}
