//! The login by `saslStart` and `saslContinue`.

use std::io;

use super::bson::Bson::{Binary, Bool, Doc, Int, Text};
use super::bson::Document;
use super::{encode, failure};
use crate::connector::{Connector, SCRAM_MECHANISM, Scram};
use crate::exchange::invalid;

/// `BadValue`, `UserNotFound`, `AuthenticationFailed`, `MechanismUnavailable`.
const REFUSALS: [i64; 4] = [2, 11, 18, 334];

#[derive(Debug, Clone)]
pub(super) struct MongodbLogin {
    connector: Connector,
    /// This is `None` once the server has given its proof.
    scram: Option<Scram>,
    /// The encoded command that the server waits for.
    pub(super) owed: Vec<u8>,
}

impl MongodbLogin {
    pub(super) fn start(connector: &Connector) -> Option<MongodbLogin> {
        let (user, _) = connector.login().pair("depbench")?;
        let (scram, first) = Scram::start(connector, user);
        let mut owed = Vec::new();
        encode(
            &mut owed,
            &[
                ("saslStart", Int(1)),
                ("mechanism", Text(SCRAM_MECHANISM.as_bytes())),
                ("payload", Binary(&first)),
                ("options", Doc(&[("skipEmptyExchange", Bool(true))])),
                ("$db", Text(database_of_user(connector))),
            ],
        );
        Some(MongodbLogin {
            connector: connector.clone(),
            scram: Some(scram),
            owed,
        })
    }

    /// Takes a reply of the server, and returns whether the login is complete.
    pub(super) fn read(&mut self, reply: Document<'_>) -> io::Result<bool> {
        if let Some((code, text)) = failure(reply)? {
            let text = String::from_utf8_lossy(text);
            return Err(if REFUSALS.contains(&code) {
                self.connector.refusal(text)
            } else {
                invalid(text)
            });
        }
        let response = match &self.scram {
            Some(scram) => scram.step(reply.binary("payload")?.unwrap_or_default())?,
            None => None,
        };
        if response.is_none() {
            self.scram = None;
            // A server that ignores `skipEmptyExchange` waits for one more message.
            if reply.number("done")? == Some(1) {
                return Ok(true);
            }
        }
        let conversation = reply.number("conversationId")?.unwrap_or_default();
        encode(
            &mut self.owed,
            &[
                ("saslContinue", Int(1)),
                ("conversationId", Int(conversation as i32)),
                ("payload", Binary(&response.unwrap_or_default())),
                ("$db", Text(database_of_user(&self.connector))),
            ],
        );
        Ok(false)
    }
}

/// As in MongoDB's URLs, a user belongs to the named database, or else to `admin`.
fn database_of_user(connector: &Connector) -> &[u8] {
    let database = connector.login().database.as_deref();
    database.unwrap_or("admin").as_bytes()
}
