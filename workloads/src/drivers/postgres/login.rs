//! The start of a connection: the request for TLS, and the methods `password`, `md5` and `scram-sha-256`.

use std::io;

use md5::{Digest as _, Md5};

use super::messages;
use crate::connector::{Connector, SCRAM_MECHANISM, Scram, denied};
use crate::exchange::invalid;

// The kinds of requests for authentication.
const CLEARTEXT: u8 = 3;
const MD5: u8 = 5;
const SASL: u8 = 10;
const SASL_CONTINUE: u8 = 11;
const SASL_FINAL: u8 = 12;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum TlsRequest {
    #[default]
    Unsent,
    Sent,
    Accepted,
}

#[derive(Debug, Clone, Default)]
pub(super) struct PostgresLogin {
    connector: Connector,
    tls: TlsRequest,
    scram: Option<Scram>,
    /// The encoded response that the server waits for.
    pub(super) owed: Vec<u8>,
}

impl PostgresLogin {
    pub(super) fn new(connector: &Connector) -> PostgresLogin {
        PostgresLogin {
            connector: connector.clone(),
            ..PostgresLogin::default()
        }
    }

    fn user(&self) -> &str {
        self.connector.login().user.as_deref().unwrap_or("depbench")
    }

    pub(super) fn request_tls(&mut self, out: &mut Vec<u8>) -> bool {
        if self.tls == TlsRequest::Unsent {
            self.tls = TlsRequest::Sent;
            messages::tls_request(out);
        }
        self.tls == TlsRequest::Accepted
    }

    /// Returns whether `bytes` are the answer to the request for TLS.
    pub(super) fn read_tls_answer(&mut self, bytes: &[u8]) -> io::Result<bool> {
        match bytes {
            _ if self.tls != TlsRequest::Sent => Ok(false),
            b"S" => {
                self.tls = TlsRequest::Accepted;
                Ok(true)
            }
            b"N" => Err(denied("the server does not offer TLS")),
            _ => Err(invalid(
                "the server did not answer the request for TLS as PostgreSQL does",
            )),
        }
    }

    pub(super) fn greet(&self, out: &mut Vec<u8>) {
        let database = self.connector.login().database.as_deref();
        messages::startup(out, self.user(), database.unwrap_or(self.user()));
    }

    pub(super) fn answer(&mut self, challenge: &[u8]) -> io::Result<()> {
        let user = self.user();
        let Some(password) = &self.connector.login().password else {
            return Err(denied(format!(
                "the server asks for a password for `{user}`"
            )));
        };
        match (challenge, self.scram.clone()) {
            ([0, 0, 0, CLEARTEXT], None) => {
                messages::password(&mut self.owed, &[password.as_bytes(), b"\0"]);
            }
            ([0, 0, 0, MD5, salt @ ..], None) => {
                let stored = format!("{:x}", Md5::digest(format!("{password}{user}")));
                let salted = Md5::digest([stored.as_bytes(), salt].concat());
                messages::password(&mut self.owed, &[format!("md5{salted:x}\0").as_bytes()]);
            }
            ([0, 0, 0, SASL, ..], None) => {
                let (scram, first) = Scram::start(&self.connector, user);
                let length = (first.len() as u32).to_be_bytes();
                messages::password(
                    &mut self.owed,
                    &[SCRAM_MECHANISM.as_bytes(), b"\0", &length, &first],
                );
                self.scram = Some(scram);
            }
            ([0, 0, 0, SASL_CONTINUE | SASL_FINAL, message @ ..], Some(scram)) => {
                match scram.step(message)? {
                    Some(response) => messages::password(&mut self.owed, &[&response]),
                    None => self.scram = None,
                }
            }
            _ => {
                return Err(denied(
                    "the server asks for another login than `password`, `md5` or `scram-sha-256`",
                ));
            }
        }
        Ok(())
    }

    /// Classifies an error that no request has caused.
    pub(super) fn failure(&self, state: &[u8], text: &[u8]) -> io::Error {
        let text = String::from_utf8_lossy(text);
        match state {
            // The authorization is invalid, the database does not exist, or the user may not connect to it.
            [b'2', b'8', ..] | b"3D000" | b"42501" => self.connector.refusal(text),
            _ => invalid(text),
        }
    }
}
