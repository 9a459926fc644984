//! Version 1.0 of the handshake, which has users. Each of its messages is JSON that ends with a null byte.

use std::io;

use serde_json::{Value, json};

use crate::connector::{Connector, SCRAM_MECHANISM, Scram};
use crate::exchange::invalid;

const VERSION: u32 = 0x34c2_bdc3;

#[derive(Debug, Clone)]
pub(super) struct RethinkdbLogin {
    connector: Connector,
    scram: Scram,
    /// The encoded message that the server waits for.
    pub(super) owed: Vec<u8>,
}

impl RethinkdbLogin {
    pub(super) fn start(connector: &Connector) -> Option<RethinkdbLogin> {
        let (user, _) = connector.login().pair("admin")?;
        let (scram, first) = Scram::start(connector, user);
        let first = json!({
            "protocol_version": 0,
            "authentication_method": SCRAM_MECHANISM,
            "authentication": String::from_utf8_lossy(&first),
        });
        let owed = [&VERSION.to_le_bytes(), format!("{first}\0").as_bytes()].concat();
        Some(RethinkdbLogin {
            connector: connector.clone(),
            scram,
            owed,
        })
    }

    /// Takes a message of the server, and returns whether the login is complete.
    pub(super) fn read(&mut self, bytes: &[u8]) -> io::Result<bool> {
        let message: Value = serde_json::from_slice(bytes).unwrap_or_default();
        if message["success"] != true {
            return Err(
                match (message["error_code"].as_u64(), message["error"].as_str()) {
                    // These are the codes of authentication.
                    (Some(10..=20), Some(text)) => self.connector.refusal(text),
                    _ => invalid(String::from_utf8_lossy(bytes)),
                },
            );
        }
        // The first message only names the server's versions.
        let Some(challenge) = message["authentication"].as_str() else {
            return Ok(false);
        };
        let Some(response) = self.scram.step(challenge.as_bytes())? else {
            return Ok(true);
        };
        let response = json!({"authentication": String::from_utf8_lossy(&response)});
        self.owed = format!("{response}\0").into_bytes();
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::connector::{Credentials, Denial};

    #[test]
    fn answers_the_challenge_and_names_a_wrong_password() {
        let mut credentials = Credentials::default();
        credentials.login.password = Some("wrong".to_owned());
        let mut login = RethinkdbLogin::start(&credentials.into()).unwrap();
        let first: Value = serde_json::from_slice(&login.owed[4..login.owed.len() - 1]).unwrap();
        let first = first["authentication"].as_str().unwrap();
        let nonce = first.strip_prefix("n,,n=admin,").unwrap();
        let challenge =
            json!({"success": true, "authentication": format!("{nonce}x,s=c2FsdA==,i=1")});
        assert!(!login.read(br#"{"success":true}"#).unwrap());
        assert!(!login.read(challenge.to_string().as_bytes()).unwrap());
        assert!(login.owed.starts_with(br#"{"authentication":"c=biws,r="#));
        let refused = login.read(br#"{"success":false,"error":"Wrong password","error_code":12}"#);
        assert!(Denial::find(&refused.unwrap_err()).is_some());
    }
}
