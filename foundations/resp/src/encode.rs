//! Appends messages to a buffer (`Vec<u8>`, `bytes::BytesMut`).

use bytes::BufMut;

use crate::RespVersion;

/// Appends a request, which is an array of bulk strings.
pub fn command<const N: usize>(out: &mut impl BufMut, args: [&[u8]; N]) {
    array(out, N);
    for arg in args {
        bulk(out, arg);
    }
}

/// Appends a simple string reply. `text` must not contain a line break.
pub fn simple(out: &mut impl BufMut, text: &str) {
    line(out, b'+', text);
}

/// Appends an error reply. `text` starts with its upper-case kind (`ERR …`, `MOVED …`). Line breaks become blanks.
pub fn error(out: &mut impl BufMut, text: &str) {
    out.put_u8(b'-');
    for part in text.split_inclusive(['\r', '\n']) {
        match part.strip_suffix(['\r', '\n']) {
            Some(part) => {
                out.put_slice(part.as_bytes());
                out.put_u8(b' ');
            }
            None => out.put_slice(part.as_bytes()),
        }
    }
    out.put_slice(b"\r\n");
}

/// Appends an integer reply, such as `:42`.
pub fn integer(out: &mut impl BufMut, value: i64) {
    out.put_u8(b':');
    number(out, value);
}

/// Appends a binary-safe bulk string, as a reply or as an argument of a request.
pub fn bulk(out: &mut impl BufMut, value: &[u8]) {
    match u8::try_from(value.len()) {
        // Most lengths are short, and one append of a known size is much faster than three.
        Ok(n @ 0..10) => out.put_slice(&[b'$', b'0' + n, b'\r', b'\n']),
        Ok(n @ 10..100) => out.put_slice(&[b'$', b'0' + n / 10, b'0' + n % 10, b'\r', b'\n']),
        _ => {
            out.put_u8(b'$');
            number(out, value.len() as i64);
        }
    }
    out.put_slice(value);
    out.put_slice(b"\r\n");
}

/// Appends the null reply.
pub fn nil(out: &mut impl BufMut) {
    out.put_slice(b"$-1\r\n");
}

/// Appends the header of an array. The caller appends its `elements` messages.
pub fn array(out: &mut impl BufMut, elements: usize) {
    out.put_u8(b'*');
    number(out, elements as i64);
}

/// Appends the header of a map. The caller appends its `pairs` pairs of messages. In RESP2, a map is an array with
/// twice as many elements.
pub fn map(out: &mut impl BufMut, pairs: usize, protocol: RespVersion) {
    match protocol {
        RespVersion::V2 => array(out, 2 * pairs),
        RespVersion::V3 => {
            out.put_u8(b'%');
            number(out, pairs as i64);
        }
    }
}

fn line(out: &mut impl BufMut, kind: u8, text: &str) {
    debug_assert!(!text.contains(['\r', '\n']), "one line: {text:?}");
    out.put_u8(kind);
    out.put_slice(text.as_bytes());
    out.put_slice(b"\r\n");
}

fn number(out: &mut impl BufMut, value: i64) {
    out.put_slice(itoa::Buffer::new().format(value).as_bytes());
    out.put_slice(b"\r\n");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodes_messages_as_the_protocol_specifies() {
        let mut out = Vec::new();
        simple(&mut out, "OK");
        error(&mut out, "ERR two\r\nlines");
        integer(&mut out, i64::MIN);
        integer(&mut out, 0);
        bulk(&mut out, b"a\r\nb");
        nil(&mut out);
        array(&mut out, 0);
        assert_eq!(
            String::from_utf8(out).unwrap(),
            "+OK\r\n-ERR two  lines\r\n:-9223372036854775808\r\n:0\r\n$4\r\na\r\nb\r\n$-1\r\n*0\r\n"
        );
    }

    #[test]
    fn bulk_strings_have_a_length_prefix() {
        for length in 0..300 {
            let (mut out, value) = (Vec::new(), "x".repeat(length));
            bulk(&mut out, value.as_bytes());
            assert_eq!(out, format!("${length}\r\n{value}\r\n").as_bytes());
        }
    }

    #[test]
    fn a_command_is_an_array_of_bulk_strings() {
        let mut out = Vec::new();
        command(&mut out, [b"SET", b"k", b""]);
        assert_eq!(out, b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$0\r\n\r\n");
    }
}
