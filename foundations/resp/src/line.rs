//! Lines and the numbers in them.

use crate::Malformed;

/// No number that fits into 64 bits needs a longer line.
const MAX_NUMBER_LINE_BYTES: usize = 32;

/// A parsed value and the position after it, or `None` if the input is incomplete.
pub(crate) type Parsed<T> = Result<Option<(T, usize)>, Malformed>;

/// Reads the number that starts at `from` and ends with CR LF. Returns the error `wrong` if it is not a number.
#[inline]
pub(crate) fn number(input: &[u8], from: usize, wrong: Malformed) -> Parsed<i64> {
    if let Some((value, length)) = short(&input[from..]) {
        return Ok(Some((value, from + length)));
    }
    long(input, from, wrong)
}

#[inline(never)]
fn long(input: &[u8], from: usize, wrong: Malformed) -> Parsed<i64> {
    let Some((digits, end)) = text(input, from, MAX_NUMBER_LINE_BYTES).map_err(|_| wrong)? else {
        return Ok(None);
    };
    Ok(Some((integer(digits).ok_or(wrong)?, end)))
}

/// The fast path for numbers of one or two digits, which nearly all are. Returns the number and the length of its line.
#[inline]
fn short(input: &[u8]) -> Option<(i64, usize)> {
    let digit = |byte: u8| i64::from(byte - b'0');
    match *input {
        [a @ b'0'..=b'9', b'\r', b'\n', ..] => Some((digit(a), 3)),
        [a @ b'0'..=b'9', b @ b'0'..=b'9', b'\r', b'\n', ..] => Some((10 * digit(a) + digit(b), 4)),
        _ => None,
    }
}

/// Reads the text that starts at `from` and ends with CR LF within `limit` bytes.
pub(crate) fn text(input: &[u8], from: usize, limit: usize) -> Parsed<&[u8]> {
    let rest = &input[from..];
    let window = &rest[..rest.len().min(limit)];
    match window.iter().position(|byte| *byte == b'\n') {
        Some(end) => {
            let line = rest[..end].strip_suffix(b"\r").ok_or(Malformed::Line)?;
            Ok(Some((line, from + end + 1)))
        }
        None if rest.len() >= limit => Err(Malformed::Line),
        None => Ok(None),
    }
}

/// Parses a decimal number that fits in 64 bits.
fn integer(digits: &[u8]) -> Option<i64> {
    let digits = std::str::from_utf8(digits).ok()?;
    // Unlike the protocol, the standard library accepts a plus sign.
    digits.parse().ok().filter(|_| !digits.starts_with('+'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn integers_have_64_bits() {
        assert_eq!(integer(b"-9223372036854775808"), Some(i64::MIN));
        assert_eq!(integer(b"9223372036854775807"), Some(i64::MAX));
        for text in ["", "-", "9223372036854775808", "+1", "1 ", "0x1"] {
            assert_eq!(integer(text.as_bytes()), None, "{text}");
        }
    }

    #[test]
    fn rejects_an_overlong_unterminated_number() {
        let wrong = Malformed::BulkLength;
        assert_eq!(number(b"$12", 1, wrong), Ok(None));
        assert_eq!(number(b"$12\r\n", 1, wrong), Ok(Some((12, 5))));
        assert_eq!(number(b"$7\r\n", 1, wrong), Ok(Some((7, 4))));
        assert_eq!(number(b"$-1\r\n", 1, wrong), Ok(Some((-1, 5))));
        assert_eq!(number(b"$123\r\n", 1, wrong), Ok(Some((123, 6))));
        assert_eq!(number(b"$1\r", 1, wrong), Ok(None));
        assert_eq!(number(b"$12\n", 1, wrong), Err(wrong));
        assert_eq!(number(&[b'1'; 40], 1, wrong), Err(wrong));
    }
}
