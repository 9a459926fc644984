//! The RethinkDB driver, and the queries that create its table and ask who is the primary.
//!
//! A key is the `id` of a document in `depbench.kv`, which must exist. Writes are inserts that replace, reads have the mode
//! `majority`. Every server passes both on to the primary.

mod driver;
mod login;
mod table;

use std::io;
use std::time::Duration;

use records::ErrorKind;
use serde::Deserialize;
use serde_json::Value;

pub(super) use self::driver::RethinkdbDriver;
use self::login::RethinkdbLogin;
pub use self::table::{create_table, member_role};
use crate::connector::Connector;
use crate::exchange::{invalid, length_at, set_length, unsolicited};
use crate::load::{Access, read_value};
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

/// Without a login, the handshake selects version 0.4, an empty key, and queries in JSON.
const GREETING: [u32; 3] = [0x400c_2d20, 0, 0x7e69_70c7];

/// The size of the header, which holds a token and a length. The token is always 0, because only one query is in flight.
const HEADER: usize = 12;

/// The lowest response type that is an error.
const FIRST_ERROR: u32 = 16;

/// The error of an operation that found no primary, or no table.
const OP_FAILED: u32 = 4_100_000;

/// The state of a connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct RethinkdbProtocol {
    is_open: bool,
    login: Option<RethinkdbLogin>,
}

#[derive(Deserialize)]
struct ReqlResponse {
    #[serde(rename = "t")]
    kind: u32,
    #[serde(rename = "e")]
    error: Option<u32>,
    #[serde(rename = "r")]
    results: Value,
}

impl WireProtocol for RethinkdbProtocol {
    fn has_handshake(&self) -> bool {
        true
    }

    fn new(connector: &Connector, _: Option<Duration>) -> RethinkdbProtocol {
        RethinkdbProtocol {
            is_open: false,
            login: RethinkdbLogin::start(connector),
        }
    }

    fn is_open(&self) -> bool {
        self.is_open
    }

    fn greet(&mut self, out: &mut Vec<u8>) {
        if self.login.is_none() {
            out.extend(GREETING.into_iter().flat_map(u32::to_le_bytes));
        }
    }

    fn respond(&mut self, out: &mut Vec<u8>) {
        if let Some(login) = &mut self.login {
            out.append(&mut login.owed);
        }
    }

    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]) {
        encode(out, |out| match op {
            // r.db("depbench").table("kv").insert({id, v}, {conflict: "replace"})
            Access::Write => {
                out.extend(br#"[1,[56,[[15,[[14,["depbench"]],"kv"]],{"id":"#);
                quote(out, key);
                out.extend(br#","v":"#);
                quote(out, value);
                out.extend(br#"}],{"conflict":"replace"}],{}]"#);
            }
            // r.db("depbench").table("kv", {read_mode: "majority"}).get(id)
            Access::Read => {
                out.extend(br#"[1,[16,[[15,[[14,["depbench"]],"kv"],{"read_mode":"majority"}],"#);
                quote(out, key);
                out.extend(b"]],{}]");
            }
        });
    }

    fn scan(&mut self, out: &mut Vec<u8>, key: &[u8], count: u32) {
        // table.between(id, r.maxval).order_by({index: "id"}).limit(count).coerce_to("array")
        encode(out, |out| {
            out.extend(br#"[1,[51,[[71,[[41,[[182,[[15,[[14,["depbench"]],"kv"],{"read_mode":"majority"}],"#);
            quote(out, key);
            out.extend(
                format!(r#",[181,[]]]]],{{"index":"id"}}],{count}]],"array"]],{{}}]"#).bytes(),
            );
        });
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>> {
        if !self.is_open {
            let Some(end) = bytes.iter().position(|byte| *byte == 0) else {
                return Ok(None);
            };
            self.is_open = match (&mut self.login, &bytes[..end]) {
                (Some(login), message) => login.read(message)?,
                (None, b"SUCCESS") => true,
                (None, refusal) => return Err(invalid(String::from_utf8_lossy(refusal))),
            };
            return Ok(Some(ServerMessage::other(end + 1)));
        }
        oldest.ok_or_else(unsolicited)?;
        let Some((response, length)) = first_response(bytes)? else {
            return Ok(None);
        };
        let (result, text) = (&response.results[0], &bytes[HEADER..length]);
        let answer = if response.error == Some(OP_FAILED) {
            ServerAnswer::Refused(ErrorKind::ClusterDown, text)
        } else if response.kind >= FIRST_ERROR || result.get("first_error").is_some() {
            ServerAnswer::Refused(ErrorKind::Server, text)
        } else {
            ServerAnswer::Done(
                result["v"]
                    .as_str()
                    .map(|value| read_value(value.as_bytes())),
            )
        };
        Ok(Some(ServerMessage::answer(length, answer)))
    }
}

fn encode(out: &mut Vec<u8>, query: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    out.extend([0; HEADER]);
    query(out);
    set_length(out, start + 8, start + HEADER);
}

fn quote(out: &mut Vec<u8>, text: &[u8]) {
    serde_json::to_writer(out, &String::from_utf8_lossy(text)).expect("memory takes all");
}

/// The response at the front of `bytes` and its length, once it is complete.
fn first_response(bytes: &[u8]) -> io::Result<Option<(ReqlResponse, usize)>> {
    let Some(body) = length_at(bytes, 8)?.and_then(|length| bytes.get(HEADER..HEADER + length))
    else {
        return Ok(None);
    };
    Ok(Some((
        serde_json::from_slice(body).map_err(invalid)?,
        HEADER + body.len(),
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Found;
    use crate::pipelined::testing::answer;

    #[test]
    fn classifies_responses() {
        for (body, expected) in [
            (r#"{"t":1,"r":[{"errors":0,"replaced":1}]}"#, Ok(None)),
            (r#"{"t":1,"r":[null]}"#, Ok(None)),
            (
                r#"{"t":1,"r":[{"id":"k","v":"00000000000000ff"}]}"#,
                Ok(Some(Found::Write(255))),
            ),
            (
                r#"{"t":1,"r":[{"errors":1,"first_error":"no"}]}"#,
                Err(ErrorKind::Server),
            ),
            (
                r#"{"t":18,"e":4200000,"r":["lost contact"]}"#,
                Err(ErrorKind::Server),
            ),
            (
                r#"{"t":18,"e":4100000,"r":["no primary"]}"#,
                Err(ErrorKind::ClusterDown),
            ),
        ] {
            let mut bytes = Vec::new();
            encode(&mut bytes, |out| out.extend(body.bytes()));
            let expected = expected.map_or_else(
                |kind| ServerAnswer::Refused(kind, body.as_bytes()),
                ServerAnswer::Done,
            );
            assert_eq!(
                answer(
                    &RethinkdbProtocol {
                        is_open: true,
                        login: None
                    },
                    &bytes,
                    Access::Read
                ),
                Some(expected)
            );
        }
    }
}
