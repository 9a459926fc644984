//! The driver for the map service that comes with S-Paxos. All numbers are big-endian.
//!
//! The service has a single command, which stores an integer under an integer key. It ignores the bytes after those two, but
//! S-Paxos replicates them, so the whole value is sent.

mod driver;

use std::hash::{DefaultHasher, Hasher as _};
use std::io;
use std::time::Duration;

use records::ErrorKind;

pub(super) use self::driver::SPaxosDriver;
use crate::connector::Connector;
use crate::exchange::{invalid, unsolicited};
use crate::load::Access;
use crate::pipelined::{ServerAnswer, ServerMessage, WireProtocol};

const ASK_FOR_ID: u8 = b'T';
const REQUEST: u32 = 0;
const OK: u32 = 0;

/// The size of a key and of a stored value.
const INTEGER: usize = 8;

/// A reply holds an integer or one sentence, so a longer one comes from another protocol.
const MAX_REPLY: usize = 4096;

/// The state of a connection.
#[derive(Debug, Clone, Default)]
pub(crate) struct SPaxos {
    /// The ID that the replica has given to this client.
    client: Option<[u8; 8]>,
    /// The number of the latest request.
    sequence: u32,
}

impl SPaxos {
    fn request_id(&self) -> [u8; 12] {
        let mut id = [0; 12];
        id[..8].copy_from_slice(&self.client.unwrap_or_default());
        id[8..].copy_from_slice(&self.sequence.to_be_bytes());
        id
    }
}

impl WireProtocol for SPaxos {
    fn new(_: &Connector, _: Option<Duration>) -> SPaxos {
        SPaxos::default()
    }

    fn has_handshake(&self) -> bool {
        true
    }

    fn is_open(&self) -> bool {
        self.client.is_some()
    }

    fn greet(&mut self, out: &mut Vec<u8>) {
        out.push(ASK_FOR_ID);
    }

    fn request(&mut self, out: &mut Vec<u8>, _: Access, key: &[u8], value: &[u8]) {
        self.sequence += 1;
        let mut hashed_key = DefaultHasher::new();
        hashed_key.write(key);
        let (id, command) = (self.request_id(), INTEGER + value.len().max(INTEGER));
        out.extend(REQUEST.to_be_bytes());
        out.extend(((id.len() + size_of::<u32>() + command) as u32).to_be_bytes());
        out.extend(id);
        out.extend((command as u32).to_be_bytes());
        let end = out.len() + command;
        out.extend(hashed_key.finish().to_be_bytes());
        out.extend(value);
        out.resize(end, 0);
    }

    fn read<'b>(
        &mut self,
        bytes: &'b [u8],
        oldest: Option<Access>,
    ) -> io::Result<Option<ServerMessage<'b>>> {
        let Some((head, rest)) = bytes.split_first_chunk::<8>() else {
            return Ok(None);
        };
        if self.client.is_none() {
            self.client = Some(*head);
            return Ok(Some(ServerMessage::other(head.len())));
        }
        oldest.ok_or_else(unsolicited)?;
        let (words, _) = head.as_chunks::<4>();
        let [status, size] = [words[0], words[1]].map(u32::from_be_bytes);
        if size as usize > MAX_REPLY {
            return Err(invalid(format!("a reply of {size} bytes")));
        }
        let Some(body) = rest.get(..size as usize) else {
            return Ok(None);
        };
        let answer = match status {
            OK if body.starts_with(&self.request_id()) => ServerAnswer::Done(None),
            OK => return Err(invalid("a reply to another request")),
            _ => ServerAnswer::Refused(ErrorKind::Server, body),
        };
        Ok(Some(ServerMessage::answer(head.len() + body.len(), answer)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pipelined::testing::answer;

    fn after_writing(value: &[u8]) -> (SPaxos, Vec<u8>) {
        let (mut state, mut out) = (SPaxos::default(), Vec::new());
        state.read(b"client-7", None).unwrap();
        state.request(&mut out, Access::Write, b"key", value);
        (state, out)
    }

    #[test]
    fn a_value_is_sent_whole_and_fills_at_least_an_integer() {
        let (_, short) = after_writing(b"abc");
        assert_eq!(
            short[..24],
            *b"\0\0\0\0\0\0\0\x20client-7\0\0\0\x01\0\0\0\x10"
        );
        assert_eq!(short[32..], *b"abc\0\0\0\0\0");
        let (_, long) = after_writing(&[1; 100]);
        assert_eq!((long[7], long[23], long.len()), (124, 108, 132));
    }

    #[test]
    fn only_its_own_reply_acknowledges_a_write() {
        let (mut state, mut out) = after_writing(b"");
        let done = b"\0\0\0\0\0\0\0\x18client-7\0\0\0\x01\0\0\0\x08previous";
        assert_eq!(
            answer(&state, done, Access::Write),
            Some(ServerAnswer::Done(None))
        );
        assert_eq!(
            answer(&state, b"\0\0\0\x01\0\0\0\x03old", Access::Write),
            Some(ServerAnswer::Refused(ErrorKind::Server, b"old"))
        );
        state.request(&mut out, Access::Write, b"key", b"");
        assert!(state.read(done, Some(Access::Write)).is_err());
    }
}
