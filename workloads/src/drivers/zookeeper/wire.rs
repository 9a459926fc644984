//! Jute, ZooKeeper's wire format. Integers are big-endian, and strings, byte arrays and whole messages have a length prefix.

use std::io;

use crate::exchange::invalid;

/// The maximum length of a message in bytes. A value is at most 1 MiB long.
const MAX_MESSAGE: usize = 4 << 20;

/// A protocol error. Either the server speaks another protocol, or the client or the server has a bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum MalformedJute {
    #[error("a message of {0} bytes is not valid in ZooKeeper's protocol")]
    Length(i32),
    #[error("a message ends too early")]
    Short,
    #[error("received the answer to request {found}, expected the answer to {expected}")]
    Order { expected: i32, found: i32 },
    #[error("an answer that matches no request")]
    Unasked,
    #[error("the server opened no session")]
    NoSession,
    #[error("the server refused the login, because it does not accept the scheme `digest`")]
    NoDigest,
}

impl From<MalformedJute> for io::Error {
    fn from(malformed: MalformedJute) -> io::Error {
        invalid(malformed)
    }
}

/// Appends a message, whose content `write` appends.
pub(super) fn message(out: &mut Vec<u8>, write: impl FnOnce(&mut Vec<u8>)) {
    let start = out.len();
    int(out, 0);
    write(out);
    let length = (out.len() - start - 4) as u32;
    out[start..start + 4].copy_from_slice(&length.to_be_bytes());
}

pub(super) fn int(out: &mut Vec<u8>, number: i32) {
    out.extend(number.to_be_bytes());
}

pub(super) fn long(out: &mut Vec<u8>, number: i64) {
    out.extend(number.to_be_bytes());
}

/// Appends a length-prefixed byte array or string.
pub(super) fn bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    int(out, bytes.len() as i32);
    out.extend(bytes);
}

/// The content of the message at the front of `bytes`, and its length on the wire; `None` when it is not complete.
pub(super) fn first_message(
    bytes: &[u8],
) -> Result<Option<(JuteReader<'_>, usize)>, MalformedJute> {
    let Some((length, rest)) = bytes.split_first_chunk() else {
        return Ok(None);
    };
    let length = i32::from_be_bytes(*length);
    let size = usize::try_from(length).ok();
    let size = size.filter(|size| *size <= MAX_MESSAGE);
    let size = size.ok_or(MalformedJute::Length(length))?;
    Ok(rest
        .get(..size)
        .map(|content| (JuteReader(content), 4 + size)))
}

/// A cursor over the unread part of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct JuteReader<'b>(&'b [u8]);

impl<'b> JuteReader<'b> {
    pub(super) fn int(&mut self) -> Result<i32, MalformedJute> {
        self.take().map(i32::from_be_bytes)
    }

    pub(super) fn long(&mut self) -> Result<i64, MalformedJute> {
        self.take().map(i64::from_be_bytes)
    }

    pub(super) fn bool(&mut self) -> Result<bool, MalformedJute> {
        self.take().map(|[byte]| byte != 0)
    }

    /// Reads a length-prefixed byte array or string. A negative length means null, which is returned as an empty slice.
    pub(super) fn bytes(&mut self) -> Result<&'b [u8], MalformedJute> {
        let length = usize::try_from(self.int()?).unwrap_or(0);
        let (bytes, rest) = self
            .0
            .split_at_checked(length)
            .ok_or(MalformedJute::Short)?;
        self.0 = rest;
        Ok(bytes)
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], MalformedJute> {
        let (bytes, rest) = self.0.split_first_chunk().ok_or(MalformedJute::Short)?;
        self.0 = rest;
        Ok(*bytes)
    }
}

/// Decodes a hexadecimal string.
#[cfg(test)]
pub(super) fn hex(text: &str) -> Vec<u8> {
    let digits = text.as_bytes().chunks(2);
    let byte = |two| u8::from_str_radix(std::str::from_utf8(two).ok()?, 16).ok();
    digits.map(|two| byte(two).unwrap()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_round_trips_once_it_is_complete() {
        let mut out = Vec::new();
        message(&mut out, |out| {
            int(out, -110);
            long(out, 1 << 40);
            bytes(out, b"/a");
        });
        assert_eq!(out[..4], [0, 0, 0, 18]);
        for cut in 0..out.len() {
            assert_eq!(first_message(&out[..cut]), Ok(None));
        }
        out.push(7);
        let (mut content, length) = first_message(&out).unwrap().unwrap();
        assert_eq!(length, out.len() - 1);
        assert_eq!(content.int(), Ok(-110));
        assert_eq!(content.long(), Ok(1 << 40));
        assert_eq!(content.bytes(), Ok(&b"/a"[..]));
        assert_eq!(content.bool(), Err(MalformedJute::Short));
    }

    #[test]
    fn rejects_other_protocols() {
        let http = first_message(b"HTTP/1.1 400 Bad Request");
        assert_eq!(http, Err(MalformedJute::Length(0x4854_5450)));
        assert_eq!(first_message(&[0xff; 4]), Err(MalformedJute::Length(-1)));
    }
}
