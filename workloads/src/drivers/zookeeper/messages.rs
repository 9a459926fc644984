//! Encodes the ZooKeeper requests that the driver uses, and decodes their replies.

use std::time::Duration;

use records::ErrorKind;

use super::wire::{JuteReader, MalformedJute, bytes, int, long, message};

/// The parent of all keys.
pub(super) const PARENT: &[u8] = b"/depbench";

/// The reserved request numbers of messages that arrive out of order: logins, pings and notifications.
pub(super) const LOGIN: i32 = -4;
pub(super) const PING: i32 = -2;
pub(super) const NOTIFICATION: i32 = -1;

/// The error codes that the driver handles specially.
pub(super) const NO_NODE: i32 = -101;
pub(super) const NODE_EXISTS: i32 = -110;

const CREATE: i32 = 1;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const SYNC: i32 = 9;
const PING_TYPE: i32 = 11;
const MULTI: i32 = 14;
const AUTH: i32 = 100;

/// The type that terminates the requests of a `multi`, and that marks an error among its results.
const NO_TYPE: i32 = -1;

/// The header of every reply after the handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ReplyHeader {
    /// The number of the request.
    pub(super) number: i32,
    /// The error code, or 0 on success.
    pub(super) error: i32,
}

/// Asks for a new session, which the server ends when it hears nothing for `timeout`.
pub(super) fn connect(out: &mut Vec<u8>, timeout: Duration) {
    message(out, |out| {
        int(out, 0); // version of the protocol
        long(out, 0); // the last transaction that was seen
        int(out, timeout.as_millis() as i32);
        long(out, 0); // no session to resume
        bytes(out, &[0; 16]); // no session password
        out.push(0); // do not accept a read-only member
    });
}

/// Parses the reply to [`connect`] and returns the negotiated session timeout.
pub(super) fn session_timeout(mut content: JuteReader<'_>) -> Result<Duration, MalformedJute> {
    content.int()?;
    let timeout = content.int()?;
    let session = content.long()?;
    content.bytes()?;
    if session == 0 || timeout <= 0 {
        return Err(MalformedJute::NoSession);
    }
    Ok(Duration::from_millis(timeout.unsigned_abs().into()))
}

pub(super) fn reply_header(content: &mut JuteReader<'_>) -> Result<ReplyHeader, MalformedJute> {
    let number = content.int()?;
    content.long()?; // the last transaction
    Ok(ReplyHeader {
        number,
        error: content.int()?,
    })
}

/// Adds an identity to the session. The server accepts any password, and compares it only with the ACLs of znodes.
pub(super) fn digest_login(out: &mut Vec<u8>, user: &str, password: &str) {
    message(out, |out| {
        header(out, LOGIN, AUTH);
        int(out, 0); // an unused type
        bytes(out, b"digest");
        bytes(out, format!("{user}:{password}").as_bytes());
    });
}

pub(super) fn ping(out: &mut Vec<u8>) {
    message(out, |out| header(out, PING, PING_TYPE));
}

/// Makes the next read of this session see all that was written before.
pub(super) fn sync(out: &mut Vec<u8>, number: i32) {
    message(out, |out| {
        header(out, number, SYNC);
        bytes(out, PARENT);
    });
}

pub(super) fn get_data(out: &mut Vec<u8>, number: i32, key: &[u8]) {
    message(out, |out| {
        header(out, number, GET_DATA);
        path(out, key);
        out.push(0); // no watch
    });
}

pub(super) fn set_data(out: &mut Vec<u8>, number: i32, key: &[u8], value: &[u8]) {
    message(out, |out| {
        header(out, number, SET_DATA);
        path(out, key);
        bytes(out, value);
        int(out, -1); // any version
    });
}

/// Creates the parent of all keys.
pub(super) fn create_parent(out: &mut Vec<u8>, number: i32) {
    message(out, |out| {
        header(out, number, CREATE);
        bytes(out, PARENT);
        new_znode(out);
    });
}

/// Creates all `keys` at once, or none if one of them exists.
pub(super) fn create_all(out: &mut Vec<u8>, number: i32, keys: impl Iterator<Item = String>) {
    message(out, |out| {
        header(out, number, MULTI);
        for key in keys {
            part(out, CREATE, false);
            path(out, key.as_bytes());
            new_znode(out);
        }
        part(out, NO_TYPE, true);
    });
}

/// Parses the value in the reply to [`get_data`]. Returns `None` for a znode that has not been written since its creation.
pub(super) fn found(mut content: JuteReader<'_>) -> Result<Option<&[u8]>, MalformedJute> {
    let value = content.bytes()?;
    Ok(Some(value).filter(|value| !value.is_empty()))
}

/// Parses the result of a `multi`. Returns 0, or the error code of the request that aborted it.
pub(super) fn multi_error(content: &mut JuteReader<'_>) -> Result<i32, MalformedJute> {
    loop {
        let kind = content.int()?;
        let done = content.bool()?;
        content.int()?;
        if done {
            return Ok(0);
        }
        if kind != NO_TYPE {
            content.bytes()?; // the path that was created
            continue;
        }
        // The requests before the failed one have the code 0.
        let error = content.int()?;
        if error != 0 {
            return Ok(error);
        }
    }
}

fn header(out: &mut Vec<u8>, number: i32, kind: i32) {
    int(out, number);
    int(out, kind);
}

/// Encodes the header of a request in a `multi`, or the terminator.
fn part(out: &mut Vec<u8>, kind: i32, done: bool) {
    int(out, kind);
    out.push(done.into());
    int(out, -1);
}

fn path(out: &mut Vec<u8>, key: &[u8]) {
    int(out, (PARENT.len() + 1 + key.len()) as i32);
    out.extend(PARENT);
    out.push(b'/');
    out.extend(key);
}

/// Encodes an empty, persistent znode with an open ACL.
fn new_znode(out: &mut Vec<u8>) {
    bytes(out, b"");
    int(out, 1); // one ACL entry
    int(out, 31); // all permissions
    bytes(out, b"world");
    bytes(out, b"anyone");
    int(out, 0); // neither ephemeral nor sequential
}

/// Returns the kind and the name of an error code.
pub(super) fn describe(error: i32) -> (ErrorKind, &'static str) {
    match error {
        -4 => (ErrorKind::Connection, "ConnectionLoss"),
        -5 => (ErrorKind::Server, "MarshallingError"),
        -6 => (ErrorKind::Server, "Unimplemented"),
        -7 => (ErrorKind::Timeout, "OperationTimeout"),
        -8 => (ErrorKind::Server, "BadArguments"),
        NO_NODE => (ErrorKind::Server, "NoNode"),
        -102 => (
            ErrorKind::Server,
            "NoAuth: the login is missing or wrong, or the ACL excludes it",
        ),
        NODE_EXISTS => (ErrorKind::Server, "NodeExists"),
        -112 => (ErrorKind::Connection, "SessionExpired"),
        -118 => (ErrorKind::Connection, "SessionMoved"),
        -119 => (ErrorKind::ClusterDown, "NotReadOnly"),
        -122 => (ErrorKind::Timeout, "RequestTimeout"),
        -125 => (ErrorKind::Overload, "QuotaExceeded"),
        -127 => (ErrorKind::Overload, "ThrottledOp"),
        _ => (ErrorKind::Server, "an unknown error"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drivers::zookeeper::wire::{first_message, hex};

    /// The expected bytes are requests that ZooKeeper 3.8.0 has executed.
    #[test]
    fn requests_are_written_as_zookeeper_reads_them() {
        let written = |write: &dyn Fn(&mut Vec<u8>)| {
            let mut out = Vec::new();
            write(&mut out);
            out
        };
        let opened = written(&|out| connect(out, Duration::from_secs(30)));
        let expected = "0000002d00000000000000000000000000007530000000000000000000000010";
        assert_eq!(opened, [hex(expected), vec![0; 17]].concat());

        let found = written(&|out| get_data(out, 5, b"a"));
        assert_eq!(
            found,
            hex("0000001800000005000000040000000b2f64657062656e63682f6100")
        );
        let set = written(&|out| set_data(out, 6, b"a", b"x"));
        let expected = "0000002000000006000000050000000b2f64657062656e63682f610000000178ffffffff";
        assert_eq!(set, hex(expected));

        let names = || ["a".to_owned(), "b".to_owned()].into_iter();
        let created = written(&|out| create_all(out, 3, names()));
        let new = "00000000000000010000001f00000005776f726c6400000006616e796f6e6500000000";
        let create_request =
            |name| format!("0000000100ffffffff0000000b2f64657062656e63682f{name}{new}");
        let expected = format!(
            "000000030000000e{}{}ffffffff01ffffffff",
            create_request("61"),
            create_request("62")
        );
        assert_eq!(created[4..], hex(&expected));
    }

    #[test]
    fn a_batch_fails_if_one_znode_exists() {
        for (answer, expected) in [
            (
                "00000049000000030000000000000004000000000000000100000000000000000b2f64657062656e\
                 63682f610000000100000000000000000b2f64657062656e63682f62ffffffff01ffffffff",
                0,
            ),
            (
                "0000004000000004000000000000000500000000ffffffff000000000000000000ffffffff00ffff\
                 ff92ffffff92ffffffff00fffffffefffffffeffffffff01ffffffff",
                NODE_EXISTS,
            ),
        ] {
            let answer = hex(answer);
            let (mut content, _) = first_message(&answer).unwrap().unwrap();
            let header = reply_header(&mut content).unwrap();
            assert_eq!(header.error, 0);
            assert_eq!(multi_error(&mut content), Ok(expected));
        }
    }
}
