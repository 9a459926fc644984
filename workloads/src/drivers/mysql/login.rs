//! The start of a connection: the request for TLS, and the plugins `mysql_native_password` and `caching_sha2_password`.

use std::io;

use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA256, digest};

use super::{EOF, ERROR, OK, packet, without_state};
use crate::connector::{Connector, denied};
use crate::exchange::invalid;

/// `LONG_PASSWORD`, `PROTOCOL_41`, `TRANSACTIONS`, `SECURE_CONNECTION`, `PLUGIN_AUTH`.
const CAPABILITIES: u32 = 0x0008_a201;
const CLIENT_SSL: u16 = 0x0800;
const PROTOCOL_VERSION: u8 = 10;

const NATIVE: &[u8] = b"mysql_native_password";
const CACHING_SHA2: &[u8] = b"caching_sha2_password";
const NONCE_BYTES: usize = 20;

// The answers of `caching_sha2_password` to a scrambled password.
const IS_CACHED: &[u8] = &[1, 3];
const IS_NOT_CACHED: &[u8] = &[1, 4];

/// Access is denied (1044, 1045, 1698), the host or the plugin is not allowed, the password has expired, the account is locked
/// (3118, 4151), or TLS is required.
const REFUSALS: [u16; 9] = [1044, 1045, 1698, 1130, 1251, 1862, 3118, 4151, 3159];

#[derive(Debug, Clone, Default)]
pub(super) struct MysqlLogin {
    connector: Connector,
    is_greeted: bool,
    /// The number of the next packet, in either direction.
    sequence: u8,
    /// The payload that the server waits for.
    owed: Option<Vec<u8>>,
}

impl MysqlLogin {
    pub(super) fn new(connector: &Connector) -> MysqlLogin {
        MysqlLogin {
            connector: connector.clone(),
            ..MysqlLogin::default()
        }
    }

    pub(super) fn request_tls(&mut self, out: &mut Vec<u8>) -> bool {
        if self.is_greeted {
            self.send(out, &self.header());
        }
        self.is_greeted
    }

    pub(super) fn respond(&mut self, out: &mut Vec<u8>) {
        if let Some(payload) = self.owed.take() {
            self.send(out, &payload);
        }
    }

    /// Takes a packet of the server, and returns whether the login is complete.
    pub(super) fn read(&mut self, payload: &[u8]) -> io::Result<bool> {
        self.sequence = self.sequence.wrapping_add(1);
        self.owed = match payload {
            [ERROR, low, high, text @ ..] => {
                let text = String::from_utf8_lossy(without_state(text));
                let is_refusal = REFUSALS.contains(&u16::from_le_bytes([*low, *high]));
                return Err(if is_refusal {
                    self.connector.refusal(text)
                } else {
                    invalid(text)
                });
            }
            [PROTOCOL_VERSION, greeting @ ..] if !self.is_greeted => {
                Some(self.answer_greeting(greeting)?)
            }
            _ if !self.is_greeted || self.owed.is_some() => return Err(malformed()),
            [OK, ..] => return Ok(true),
            [EOF, request @ ..] => {
                let (plugin, nonce) = split_text(request);
                Some(self.scramble(plugin, nonce.get(..NONCE_BYTES).unwrap_or(nonce))?)
            }
            // A cached password is refused too: a restart empties the cache, and the member would then seem to stay down.
            IS_CACHED | IS_NOT_CACHED if !self.connector.encrypts() => return Err(needs_tls()),
            IS_CACHED => None,
            IS_NOT_CACHED => Some([self.password(), b"\0"].concat()),
            _ => return Err(malformed()),
        };
        self.is_greeted = true;
        Ok(false)
    }

    fn answer_greeting(&self, greeting: &[u8]) -> io::Result<Vec<u8>> {
        // The nonce has two parts, with the server's capabilities and its status between them.
        let (_version, fields) = split_text(greeting);
        let (fields, rest) = fields.split_first_chunk::<44>().ok_or_else(malformed)?;
        let nonce = [&fields[4..12], &fields[31..43]].concat();
        if self.connector.encrypts()
            && u16::from_le_bytes([fields[13], fields[14]]) & CLIENT_SSL == 0
        {
            return Err(denied("the server does not offer TLS"));
        }
        let plugin = if rest.starts_with(CACHING_SHA2) {
            CACHING_SHA2
        } else {
            NATIVE
        };
        let user = self.connector.login().user.as_deref().unwrap_or("depbench");
        let proof = self.scramble(plugin, &nonce)?;
        Ok([
            &self.header(),
            user.as_bytes(),
            &[0, proof.len() as u8],
            &proof,
            plugin,
            b"\0",
        ]
        .concat())
    }

    /// The start of a login, which by itself is the request for TLS.
    fn header(&self) -> Vec<u8> {
        let tls = if self.connector.encrypts() {
            CLIENT_SSL
        } else {
            0
        };
        let mut header = Vec::from((CAPABILITIES | u32::from(tls)).to_le_bytes());
        // These are the maximum packet size, the character set utf8mb4, and the reserved bytes.
        header.extend((1u32 << 24).to_le_bytes());
        header.push(45);
        header.extend([0; 23]);
        header
    }

    fn password(&self) -> &[u8] {
        let password = self.connector.login().password.as_deref();
        password.unwrap_or_default().as_bytes()
    }

    fn scramble(&self, plugin: &[u8], nonce: &[u8]) -> io::Result<Vec<u8>> {
        let (algorithm, before, after) = match plugin {
            _ if self.password().is_empty() => return Ok(Vec::new()),
            NATIVE => (&SHA1_FOR_LEGACY_USE_ONLY, nonce, &[][..]),
            CACHING_SHA2 => (&SHA256, &[][..], nonce),
            other => {
                let other = String::from_utf8_lossy(other);
                // MySQL picks a plugin at random for a user who does not exist.
                return Err(denied(format!(
                    "the user is unknown, or has the unsupported plugin `{other:.64}`"
                )));
            }
        };
        let once = digest(algorithm, self.password());
        let twice = digest(algorithm, once.as_ref());
        let mask = digest(algorithm, &[before, twice.as_ref(), after].concat());
        let pairs = once.as_ref().iter().zip(mask.as_ref());
        Ok(pairs.map(|(byte, mask)| byte ^ mask).collect())
    }

    fn send(&mut self, out: &mut Vec<u8>, payload: &[u8]) {
        packet(out, self.sequence, |out| out.extend(payload));
        self.sequence = self.sequence.wrapping_add(1);
    }
}

/// Splits off a text that ends with a null byte.
fn split_text(bytes: &[u8]) -> (&[u8], &[u8]) {
    let mut parts = bytes.splitn(2, |byte| *byte == 0);
    (
        parts.next().unwrap_or_default(),
        parts.next().unwrap_or_default(),
    )
}

fn malformed() -> io::Error {
    invalid("the server did not send a MySQL handshake")
}

fn needs_tls() -> io::Error {
    denied(
        "the user's plugin `caching_sha2_password` needs TLS; the certificate that MySQL creates will do if it is not verified",
    )
}
