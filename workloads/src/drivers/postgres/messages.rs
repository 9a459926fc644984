//! The few messages of PostgreSQL's protocol, version 3.0, that the driver needs.

use std::io;

use crate::exchange::invalid;

/// A longer message is assumed to belong to another protocol. A workload's values are at most 1 MiB long.
const MAX_MESSAGE_BYTES: usize = 4 << 20;

/// The messages that a server sends until it is ready for the next query.
#[derive(Debug, Default)]
pub(super) struct Reply<'b> {
    /// The length on the wire, in bytes.
    pub(super) length: usize,
    /// The only column of the last row.
    pub(super) value: Option<&'b [u8]>,
    /// The SQLSTATE and the text of an error.
    pub(super) error: Option<(&'b [u8], &'b [u8])>,
    /// A request for authentication, which ends a reply.
    pub(super) challenge: Option<&'b [u8]>,
    /// The cancellation key, which is part of the reply to a login.
    pub(super) backend_key: Option<BackendKey>,
}

/// The process ID and the secret with which the queries of a session can be cancelled.
pub(super) type BackendKey = [u8; 8];

pub(super) fn cancel_request(out: &mut Vec<u8>, key: BackendKey) {
    const CANCEL_REQUEST_CODE: u32 = 80_877_102;
    message(out, b"", &[&CANCEL_REQUEST_CODE.to_be_bytes(), &key]);
}

pub(super) fn tls_request(out: &mut Vec<u8>) {
    const SSL_REQUEST_CODE: u32 = 80_877_103;
    message(out, b"", &[&SSL_REQUEST_CODE.to_be_bytes()]);
}

pub(super) fn startup(out: &mut Vec<u8>, user: &str, database: &str) {
    let fields = format!("user\0{user}\0database\0{database}\0\0");
    message(out, b"", &[b"\0\x03\0\0", fields.as_bytes()]);
}

/// Encodes the response to any request for authentication.
pub(super) fn password(out: &mut Vec<u8>, parts: &[&[u8]]) {
    message(out, b"p", parts);
}

pub(super) fn query(out: &mut Vec<u8>, sql: &str) {
    message(out, b"Q", &[sql.as_bytes(), b"\0"]);
}

/// Prepares a statement, and leaves the types of its parameters to the server.
pub(super) fn prepare(out: &mut Vec<u8>, name: u8, sql: &str) {
    // Close any statement of this name that an earlier, failed attempt has left behind.
    message(out, b"C", &[&[b'S', name, 0]]);
    message(out, b"P", &[&[name, 0], sql.as_bytes(), &[0; 3]]);
}

/// Executes a prepared statement and commits. Parameters and results are in binary, so nothing is quoted.
pub(super) fn execute(out: &mut Vec<u8>, name: u8, first: &[u8], second: Option<&[u8]>) {
    const ALL_BINARY: &[u8] = &[0, 1, 0, 1];
    let length = |parameter: &[u8]| (parameter.len() as u32).to_be_bytes();
    let statement = &[0, name, 0];
    match second {
        None => message(
            out,
            b"B",
            &[
                statement,
                ALL_BINARY,
                &[0, 1],
                &length(first),
                first,
                ALL_BINARY,
            ],
        ),
        Some(second) => message(
            out,
            b"B",
            &[
                statement,
                ALL_BINARY,
                &[0, 2],
                &length(first),
                first,
                &length(second),
                second,
                ALL_BINARY,
            ],
        ),
    }
    message(out, b"E", &[&[0; 5]]);
    message(out, b"S", &[]);
}

fn message(out: &mut Vec<u8>, tag: &[u8], parts: &[&[u8]]) {
    let length: usize = parts.iter().map(|part| part.len()).sum();
    out.extend(tag);
    out.extend((length as u32 + 4).to_be_bytes());
    parts.iter().for_each(|part| out.extend(*part));
}

/// The reply at the front of `bytes`, once it is complete. A fatal error ends it too, as the server then closes the connection.
pub(super) fn reply(bytes: &[u8]) -> io::Result<Option<Reply<'_>>> {
    let mut reply = Reply::default();
    while let Some((&[tag, ref length @ ..], rest)) = bytes[reply.length..].split_first_chunk::<5>()
    {
        let length = u32::from_be_bytes(*length) as usize;
        if !(4..=MAX_MESSAGE_BYTES).contains(&length) {
            return Err(invalid(
                "the server does not speak the protocol of PostgreSQL",
            ));
        }
        let Some(body) = rest.get(..length - 4) else {
            break;
        };
        reply.length += 1 + length;
        let field = |name| {
            body.split(|byte| *byte == 0)
                .find_map(|field| field.strip_prefix(&[name]))
                .unwrap_or_default()
        };
        match tag {
            b'Z' => return Ok(Some(reply)),
            b'R' if body != [0; 4] => {
                reply.challenge = Some(body);
                return Ok(Some(reply));
            }
            // Skip the number of columns and the length of the first column.
            b'D' => reply.value = body.get(6..),
            b'K' => reply.backend_key = body.try_into().ok(),
            b'E' => {
                reply.error = Some((field(b'C'), field(b'M')));
                if matches!(field(b'V'), b"FATAL" | b"PANIC") {
                    return Ok(Some(reply));
                }
            }
            // A commit whose wait for the standbys was cancelled ends with only a warning.
            b'N' if field(b'V') == b"WARNING" && field(b'R') == b"SyncRepWaitForLSN" => {
                reply.error = Some((field(b'C'), field(b'M')));
            }
            _ => {}
        }
    }
    Ok(None)
}
