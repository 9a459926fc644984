//! Replies as clients read them.

use std::str;

use crate::Malformed;
use crate::line::{self, Parsed};

/// The longest line of a reply (a status or an error).
const MAX_LINE_BYTES: usize = 64 << 10;

/// The maximum length of a value in a reply, which is the same as in Redis.
const MAX_BULK_BYTES: usize = 512 << 20;

/// The maximum number of elements in a reply, in all of its arrays together: enough to list each slot of a cluster with
/// its members.
const MAX_ARRAY_ELEMENTS: usize = 1 << 18;

/// The longest reply that is an array. Without a limit, a client would keep whatever a broken server sends.
const MAX_ARRAY_BYTES: usize = 64 << 20;

const MAX_DEPTH: usize = 16;

/// A server's reply, which borrows from the input buffer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Reply<'b> {
    /// A status such as `OK`.
    Simple(&'b [u8]),
    /// An error, with its kind in front: `ERR …`, `MOVED …`; [`ErrorReply::read`] classifies it.
    Error(&'b [u8]),
    /// A signed integer, such as `:42`.
    Integer(i64),
    /// A binary-safe string that is preceded by its length.
    Bulk(&'b [u8]),
    /// The null reply, which is returned for a missing key, for example.
    Nil,
    /// A sequence of replies, which may be nested.
    Array(Vec<Reply<'b>>),
}

/// Parses the reply at the start of `input`. Returns it with its length in bytes, or `None` if it is incomplete.
///
/// # Errors
///
/// Fails if the input is not the start of a valid reply.
pub fn parse_reply(input: &[u8]) -> Result<Option<(Reply<'_>, usize)>, Malformed> {
    // An array is measured first, so that nothing is built for one that is too long.
    if input.starts_with(b"*") {
        extent(input)?;
    }
    parse_at(input, 0, MAX_DEPTH)
}

fn parse_at(input: &[u8], at: usize, depth: usize) -> Parsed<Reply<'_>> {
    let Some(kind) = input.get(at) else {
        return Ok(None);
    };
    let text = || line::text(input, at + 1, MAX_LINE_BYTES);
    let reply = match kind {
        b'+' => text()?.map(|(text, end)| (Reply::Simple(text), end)),
        b'-' => text()?.map(|(text, end)| (Reply::Error(text), end)),
        b':' => {
            let number = line::number(input, at + 1, Malformed::Integer)?;
            number.map(|(value, end)| (Reply::Integer(value), end))
        }
        b'$' => bulk(input, at)?.map(|(value, end)| (value.map_or(Reply::Nil, Reply::Bulk), end)),
        b'*' => parse_array(input, at, depth)?,
        other => return Err(Malformed::ReplyType(*other)),
    };
    Ok(reply)
}

fn parse_array(input: &[u8], at: usize, depth: usize) -> Parsed<Reply<'_>> {
    let Some((count, mut at)) = line::number(input, at + 1, Malformed::ArrayLength)? else {
        return Ok(None);
    };
    if count < 0 {
        return Ok(Some((Reply::Nil, at)));
    }
    let depth = depth.checked_sub(1).ok_or(Malformed::Depth)?;
    let mut elements = Vec::new();
    for _ in 0..count {
        let Some((element, end)) = parse_at(input, at, depth)? else {
            return Ok(None);
        };
        elements.push(element);
        at = end;
    }
    Ok(Some((Reply::Array(elements), at)))
}

/// Parses the bulk string at `at`. The value of a null string is `None`.
fn bulk(input: &[u8], at: usize) -> Parsed<Option<&[u8]>> {
    let Some((length, start)) = line::number(input, at + 1, Malformed::BulkLength)? else {
        return Ok(None);
    };
    let Ok(length) = usize::try_from(length) else {
        return Ok(Some((None, start)));
    };
    if length > MAX_BULK_BYTES {
        return Err(Malformed::BulkLength);
    }
    let end = start + length;
    match input.get(end..end + 2) {
        None => Ok(None),
        Some(b"\r\n") => Ok(Some((Some(&input[start..end]), end + 2))),
        Some(_) => Err(Malformed::Terminator),
    }
}

/// Where a reply ends, and whether it is an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Scanned<'b> {
    /// The length of the reply in bytes. The next reply starts there.
    pub length: usize,
    /// The text of an error reply, without its `-`; [`ErrorReply::read`] classifies it.
    pub error: Option<&'b [u8]>,
}

/// Finds the end of the reply at the start of `input`, without parsing its values. Returns `None` if it is incomplete.
/// An error inside an array is not reported.
///
/// # Errors
///
/// Fails if the input is not the start of a valid reply.
pub fn scan_reply(input: &[u8]) -> Result<Option<Scanned<'_>>, Malformed> {
    let plain = |length| {
        Some(Scanned {
            length,
            error: None,
        })
    };
    match input.first() {
        None => Ok(None),
        Some(b'+') if input.starts_with(b"+OK\r\n") => Ok(plain(5)),
        Some(b'-') => Ok(
            line::text(input, 1, MAX_LINE_BYTES)?.map(|(text, length)| Scanned {
                length,
                error: Some(text),
            }),
        ),
        Some(_) => Ok(extent(input)?.and_then(plain)),
    }
}

fn extent(input: &[u8]) -> Result<Option<usize>, Malformed> {
    let length = walk(input)?;
    if input.starts_with(b"*") && length.unwrap_or(input.len()) > MAX_ARRAY_BYTES {
        Err(Malformed::ArrayLength)
    } else {
        Ok(length)
    }
}

/// Steps over a reply and all that is inside of it, and returns where it ends.
fn walk(input: &[u8]) -> Result<Option<usize>, Malformed> {
    let mut at = 0;
    let mut missing = 1_usize;
    let mut allowed = MAX_ARRAY_ELEMENTS;
    while missing > 0 {
        missing -= 1;
        let Some(kind) = input.get(at) else {
            return Ok(None);
        };
        let step = match kind {
            b'+' | b'-' => line::text(input, at + 1, MAX_LINE_BYTES)?.map(|(_, end)| end),
            b':' => line::number(input, at + 1, Malformed::Integer)?.map(|(_, end)| end),
            b'$' => bulk(input, at)?.map(|(_, end)| end),
            b'*' => match line::number(input, at + 1, Malformed::ArrayLength)? {
                Some((count, end)) => {
                    let count = usize::try_from(count).unwrap_or(0);
                    allowed = allowed.checked_sub(count).ok_or(Malformed::ArrayLength)?;
                    missing += count;
                    Some(end)
                }
                None => None,
            },
            other => return Err(Malformed::ReplyType(*other)),
        };
        let Some(end) = step else {
            return Ok(None);
        };
        at = end;
    }
    Ok(Some(at))
}

/// A classified error reply, which borrows from the error's text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ErrorReply<'b> {
    /// Another member serves this key; `address` is `host:port`.
    Moved {
        /// The hash slot of the key.
        slot: u16,
        /// The address to redirect to, as the server wrote it.
        address: &'b str,
    },
    /// The cluster cannot serve writes now (no leader).
    ClusterDown,
    /// Anything else.
    Other(&'b [u8]),
}

impl<'b> ErrorReply<'b> {
    /// Reads the text of an error reply (without its `-`).
    pub fn read(text: &'b [u8]) -> ErrorReply<'b> {
        Self::read_moved(text).unwrap_or_else(|| {
            if text == b"CLUSTERDOWN" || text.starts_with(b"CLUSTERDOWN ") {
                ErrorReply::ClusterDown
            } else {
                ErrorReply::Other(text)
            }
        })
    }

    fn read_moved(text: &'b [u8]) -> Option<ErrorReply<'b>> {
        let mut words = str::from_utf8(text.strip_prefix(b"MOVED ")?)
            .ok()?
            .split_ascii_whitespace();
        let slot = words.next()?.parse().ok()?;
        let address = words.next()?;
        Some(ErrorReply::Moved { slot, address })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_error_replies() {
        assert_eq!(
            ErrorReply::read(b"MOVED 3999 127.0.0.1:6381"),
            ErrorReply::Moved {
                slot: 3999,
                address: "127.0.0.1:6381"
            }
        );
        assert_eq!(
            ErrorReply::read(b"CLUSTERDOWN no leader"),
            ErrorReply::ClusterDown
        );
        for text in ["ERR x", "MOVED", "MOVED x y", "MOVED 1", "CLUSTERDOWNED"] {
            assert_eq!(
                ErrorReply::read(text.as_bytes()),
                ErrorReply::Other(text.as_bytes())
            );
        }
    }

    #[test]
    fn rejects_oversized_arrays() {
        let mut long = b"*2\r\n$100000000\r\n".to_vec();
        assert_eq!(scan_reply(&long), Ok(None));
        long.resize(MAX_ARRAY_BYTES + 1, b'x');
        for endless in [&b"*2000000000\r\n"[..], b"*200000\r\n*200000\r\n", &long] {
            assert_eq!(scan_reply(endless), Err(Malformed::ArrayLength));
            assert_eq!(parse_reply(endless), Err(Malformed::ArrayLength));
        }
        let most = format!(
            "*{MAX_ARRAY_ELEMENTS}\r\n{}",
            ":1\r\n".repeat(MAX_ARRAY_ELEMENTS)
        );
        let (_, length) = parse_reply(most.as_bytes()).unwrap().unwrap();
        assert_eq!(length, most.len());
    }
}
