//! The MongoDB driver, and the commands that form a replica set and ask its members.
//!
//! A key is the `_id` of a document in the collection `kv`. Writes are upserts with the write concern `majority`, reads have the
//! read concern `linearizable`. Only the primary takes either.

mod bson;
mod driver;
mod login;
mod replica_set;

use std::io;
use std::time::Duration;

use records::ErrorKind;

use self::bson::Bson::{Array, Bool, Doc, Int, Text};
use self::bson::{Document, DocumentBuilder};
pub(super) use self::driver::MongodbDriver;
use self::login::MongodbLogin;
pub use self::replica_set::{ReplicaSet, SET_NAME, known_primary, role_and_term};
use crate::connector::Connector;
use crate::exchange::{invalid, length_at, set_length, unsolicited};
use crate::load::{Access, read_value};
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

const OP_MSG: [u8; 4] = 2013u32.to_le_bytes();

/// The size of the header, which holds the length, two ids, the opcode, the flags and the kind of the only section.
const HEADER: usize = 21;

/// `NotWritablePrimary`, `NotPrimaryNoSecondaryOk`, `NotPrimaryOrSecondary`.
const NOT_PRIMARY: [i64; 3] = [10107, 13435, 13436];

/// The server times out this much later than the client, so that the client records a timeout as it does with other systems.
const GRACE: Duration = Duration::from_millis(100);

/// The state of a connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct MongodbProtocol {
    /// The server-side timeout of a request, or 0 for none. Without a majority, abandoned requests would pile up in the primary.
    limit_ms: i32,
    database: String,
    /// The login, until it is complete.
    login: Option<MongodbLogin>,
}

impl WireProtocol for MongodbProtocol {
    fn has_handshake(&self) -> bool {
        false
    }

    fn new(connector: &Connector, timeout: Option<Duration>) -> Self {
        let database = connector.login().database.as_deref();
        MongodbProtocol {
            limit_ms: timeout.map_or(0, |timeout| (timeout + GRACE).as_millis() as i32),
            database: database.unwrap_or("depbench").to_owned(),
            login: MongodbLogin::start(connector),
        }
    }

    fn is_open(&self) -> bool {
        self.login.is_none()
    }

    fn respond(&mut self, out: &mut Vec<u8>) {
        if let Some(login) = &mut self.login {
            out.append(&mut login.owed);
        }
    }

    fn request(&mut self, out: &mut Vec<u8>, op: Access, key: &[u8], value: &[u8]) {
        let (filter, database) = (
            [("_id", Text(key))],
            ("$db", Text(self.database.as_bytes())),
        );
        match op {
            Access::Write => {
                let content = [("v", Text(value))];
                let update = [
                    ("q", Doc(&filter)),
                    ("u", Doc(&content)),
                    ("upsert", Bool(true)),
                ];
                encode(
                    out,
                    &[
                        ("update", Text(b"kv")),
                        ("updates", Array(&[Doc(&update)])),
                        (
                            "writeConcern",
                            Doc(&[("w", Text(b"majority")), ("wtimeout", Int(self.limit_ms))]),
                        ),
                        database,
                    ],
                );
            }
            Access::Read => encode(
                out,
                &[
                    ("find", Text(b"kv")),
                    ("filter", Doc(&filter)),
                    ("maxTimeMS", Int(self.limit_ms)),
                    ("limit", Int(1)),
                    ("readConcern", Doc(&[("level", Text(b"linearizable"))])),
                    database,
                ],
            ),
        }
    }

    fn scan(&mut self, out: &mut Vec<u8>, key: &[u8], count: u32) {
        encode(
            out,
            &[
                ("find", Text(b"kv")),
                ("filter", Doc(&[("_id", Doc(&[("$gte", Text(key))]))])),
                ("sort", Doc(&[("_id", Int(1))])),
                ("maxTimeMS", Int(self.limit_ms)),
                ("limit", Int(count as i32)),
                ("batchSize", Int(count as i32)),
                ("singleBatch", Bool(true)),
                // `linearizable` holds for single documents only.
                ("readConcern", Doc(&[("level", Text(b"majority"))])),
                ("$db", Text(self.database.as_bytes())),
            ],
        );
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>> {
        let Some((reply, length)) = first_reply(bytes)? else {
            return Ok(None);
        };
        if let Some(login) = &mut self.login {
            if login.read(reply)? {
                self.login = None;
            }
            return Ok(Some(ServerMessage::other(length)));
        }
        let answer = match (failure(reply)?, oldest.ok_or_else(unsolicited)?) {
            (Some((code, text)), _) if NOT_PRIMARY.contains(&code) => {
                ServerAnswer::Refused(ErrorKind::ClusterDown, text)
            }
            (Some((_, text)), _) => ServerAnswer::Refused(ErrorKind::Server, text),
            (None, Access::Write) => ServerAnswer::Done(None),
            (None, Access::Read) => match reply.at(&["cursor", "firstBatch", "0"])? {
                Some(found) => ServerAnswer::Done(found.text("v")?.map(read_value)),
                None => ServerAnswer::Done(None),
            },
        };
        Ok(Some(ServerMessage::answer(length, answer)))
    }
}

fn encode(out: &mut Vec<u8>, command: DocumentBuilder<'_>) {
    let start = out.len();
    out.extend([0; HEADER]);
    out[start + 12..start + 16].copy_from_slice(&OP_MSG);
    bson::encode(out, command);
    set_length(out, start, start);
}

/// The reply at the front of `bytes` and its length, once it is complete.
fn first_reply(bytes: &[u8]) -> io::Result<Option<(Document<'_>, usize)>> {
    let Some(message) = length_at(bytes, 0)?.and_then(|length| bytes.get(..length)) else {
        return Ok(None);
    };
    match message.split_at_checked(HEADER) {
        Some((header, body)) if header[12..16] == OP_MSG => {
            Ok(Some((Document(body), message.len())))
        }
        _ => Err(invalid("the reply is not in MongoDB's protocol")),
    }
}

/// The code and the text of the error in a reply. A write that failed, or reached no majority, still says `ok: 1`.
fn failure(reply: Document<'_>) -> io::Result<Option<(i64, &[u8])>> {
    let error = match reply.number("ok")? {
        Some(1) => (reply.at(&["writeErrors", "0"])?).or(reply.at(&["writeConcernError"])?),
        _ => Some(reply),
    };
    let Some(error) = error else {
        return Ok(None);
    };
    let text = error.text("errmsg")?.unwrap_or(b"an error without a text");
    Ok(Some((error.number("code")?.unwrap_or_default(), text)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Found;
    use crate::pipelined::testing::answer;

    #[test]
    fn any_error_in_the_reply_fails_a_write() {
        let ok = ("ok", Int(1));
        let error = Doc(&[("code", Int(64)), ("errmsg", Text(b"no"))]);
        let refused = |kind| ServerAnswer::Refused(kind, b"no");
        let cases: [(DocumentBuilder<'_>, _); 4] = [
            (&[("n", Int(1)), ok], ServerAnswer::Done(None)),
            (
                &[("writeConcernError", error), ok],
                refused(ErrorKind::Server),
            ),
            (
                &[("writeErrors", Array(&[error])), ok],
                refused(ErrorKind::Server),
            ),
            (
                &[
                    ("ok", Int(0)),
                    ("code", Int(10107)),
                    ("errmsg", Text(b"no")),
                ],
                refused(ErrorKind::ClusterDown),
            ),
        ];
        for (reply, expected) in cases {
            let mut bytes = Vec::new();
            encode(&mut bytes, reply);
            assert_eq!(
                answer(&MongodbProtocol::default(), &bytes, Access::Write),
                Some(expected)
            );
        }
        assert!(
            MongodbProtocol::default()
                .read(b"HTTP/1.1 400", Some(Access::Write))
                .is_err()
        );
    }

    #[test]
    fn a_read_finds_the_first_document() {
        let found = [Doc(&[("v", Text(b"00000000000000ff"))])];
        for (batch, value) in [(&found[..], Some(Found::Write(255))), (&[], None)] {
            let mut bytes = Vec::new();
            encode(
                &mut bytes,
                &[
                    ("cursor", Doc(&[("firstBatch", Array(batch))])),
                    ("ok", Int(1)),
                ],
            );
            assert_eq!(
                answer(&MongodbProtocol::default(), &bytes, Access::Read),
                Some(ServerAnswer::Done(value))
            );
        }
    }
}
