//! SCRAM-SHA-256, the login of PostgreSQL, MongoDB and RethinkDB.

use std::collections::BTreeMap;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex, PoisonError};
use std::{fmt, io};

use ring::pbkdf2::{PBKDF2_HMAC_SHA256, derive};
use rsasl::callback::{Context, Request, SessionCallback, SessionData};
use rsasl::mechanisms::scram::SCRAM_SHA256;
use rsasl::mechanisms::scram::properties::{Iterations, Salt, SaltedPassword};
use rsasl::prelude::{Registry, SASLClient, SASLConfig, Session, SessionError};
use rsasl::property::AuthId;

use super::{Connector, denied};

pub(crate) const SCRAM_MECHANISM: &str = "SCRAM-SHA-256";

/// Servers ask for some thousands. No timeout can interrupt the derivation, which takes about a second at this limit.
const MAX_ITERATIONS: u32 = 2_000_000;

/// The keys by their salt and iterations. Deriving one takes milliseconds, in which all clients of the thread would wait.
pub(super) type DerivedKeys = Mutex<BTreeMap<(Vec<u8>, NonZeroU32), [u8; 32]>>;

/// The client's side of one login. Clones continue the same login.
#[derive(Clone)]
pub(crate) struct Scram(Arc<Mutex<Session>>);

impl Scram {
    /// Also returns the client's first message.
    pub(crate) fn start(connector: &Connector, user: &str) -> (Scram, Vec<u8>) {
        let account = Account {
            connector: connector.clone(),
            user: user.to_owned(),
        };
        let session = SASLConfig::builder()
            .with_registry(Registry::with_mechanisms(std::slice::from_ref(
                &SCRAM_SHA256,
            )))
            .with_callback(account)
            .and_then(|config| SASLClient::new(config).start_suggested(&[SCRAM_SHA256.mechanism]));
        let mut session = session.expect("the mechanism is registered");
        let mut first = Vec::new();
        // Only an impossible name fails here, and the server then refuses the empty message.
        let _refused = session.step(None, &mut first);
        (Scram(Arc::new(Mutex::new(session))), first)
    }

    /// Returns the response to a message of the server, or `None` once the server has proved that it knows the password.
    pub(crate) fn step(&self, message: &[u8]) -> io::Result<Option<Vec<u8>>> {
        let mut session = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let mut response = Vec::new();
        match session.step(Some(message), &mut response) {
            Ok(state) => Ok(state.is_running().then_some(response)),
            Err(error) => Err(denied(format!("the login by SCRAM failed: {error}"))),
        }
    }
}

impl fmt::Debug for Scram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(SCRAM_MECHANISM)
    }
}

struct Account {
    connector: Connector,
    user: String,
}

impl Account {
    fn key(&self, salt: &[u8], iterations: NonZeroU32) -> [u8; 32] {
        let keys = self.connector.0.scram_keys.lock();
        let mut keys = keys.unwrap_or_else(PoisonError::into_inner);
        *keys.entry((salt.to_vec(), iterations)).or_insert_with(|| {
            let password = self
                .connector
                .login()
                .password
                .as_deref()
                .unwrap_or_default();
            // PostgreSQL takes a password as it is if it cannot be normalised.
            let password = stringprep::saslprep(password).unwrap_or(password.into());
            let mut key = [0; 32];
            derive(
                PBKDF2_HMAC_SHA256,
                iterations,
                salt,
                password.as_bytes(),
                &mut key,
            );
            key
        })
    }
}

impl SessionCallback for Account {
    fn callback(
        &self,
        _: &SessionData,
        context: &Context<'_>,
        request: &mut Request<'_>,
    ) -> Result<(), SessionError> {
        request.satisfy::<AuthId>(&self.user)?;
        if let Some(salt) = context.get_ref::<Salt>()
            && let Some(iterations @ ..=MAX_ITERATIONS) = context.get_ref::<Iterations>().copied()
            && let Some(iterations) = NonZeroU32::new(iterations)
        {
            request.satisfy::<SaltedPassword>(&self.key(salt, iterations))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logins_share_a_key_and_check_the_proof_of_the_server() {
        let connector = Connector::default();
        for (iterations, is_answered) in [(2, true), (2, true), (MAX_ITERATIONS + 1, false)] {
            let (scram, first) = Scram::start(&connector, "me");
            let nonce = str::from_utf8(&first)
                .unwrap()
                .strip_prefix("n,,n=me,")
                .unwrap();
            let response = scram.step(format!("{nonce}x,s=c2FsdA==,i={iterations}").as_bytes());
            assert_eq!(response.is_ok(), is_answered);
            assert!(!is_answered || scram.step(b"v=c2FsdA==").is_err());
        }
        assert_eq!(connector.0.scram_keys.lock().unwrap().len(), 1);
    }
}
