use super::SourceSpan;
use crate::diagnostic::Diagnostic;

/// The replacement for bytes that cannot be decoded.
const UNKNOWN: char = char::REPLACEMENT_CHARACTER;

/// Decodes a file in any encoding that YAML allows, and strips its byte order mark.
///
/// # Errors
/// Returns the text as far as it can be decoded, and the position of the error.
pub(crate) fn decode(bytes: Vec<u8>) -> Result<String, (String, Diagnostic)> {
    // Without a byte order mark, the first character is ASCII, so the positions of its zero bytes identify the encoding
    // (YAML 1.2, section 5.2).
    let (name, (mut text, mut wrong)) = match bytes.as_slice() {
        [0, 0, 0xfe, 0xff, ..] | [0, 0, 0, _, ..] => ("UTF-32", utf32(&bytes, u32::from_be_bytes)),
        [0xff, 0xfe, 0, 0, ..] | [_, 0, 0, 0, ..] => ("UTF-32", utf32(&bytes, u32::from_le_bytes)),
        [0xfe, 0xff, ..] | [0, _, ..] => ("UTF-16", utf16(&bytes, u16::from_be_bytes)),
        [0xff, 0xfe, ..] | [_, 0, ..] => ("UTF-16", utf16(&bytes, u16::from_le_bytes)),
        _ => ("UTF-8", utf8(bytes)),
    };
    if text.starts_with('\u{feff}') {
        text.drain(..'\u{feff}'.len_utf8());
        wrong = wrong.map(|at| at - '\u{feff}'.len_utf8());
    }
    match wrong {
        None => Ok(text),
        Some(at) => {
            let span = SourceSpan { start: at, end: at };
            let problem = Diagnostic::new(span, format!("this byte is not {name} text"));
            Err((text, problem.help("save the file as UTF-8")))
        }
    }
}

fn utf8(bytes: Vec<u8>) -> (String, Option<usize>) {
    match String::from_utf8(bytes) {
        Ok(text) => (text, None),
        Err(error) => {
            let text = String::from_utf8_lossy(error.as_bytes()).into_owned();
            (text, Some(error.utf8_error().valid_up_to()))
        }
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> (String, Option<usize>) {
    let (units, rest) = bytes.as_chunks();
    let chars = char::decode_utf16(units.iter().copied().map(unit)).map(Result::ok);
    collect(chars, rest)
}

fn utf32(bytes: &[u8], unit: fn([u8; 4]) -> u32) -> (String, Option<usize>) {
    let (units, rest) = bytes.as_chunks();
    collect(units.iter().copied().map(unit).map(char::from_u32), rest)
}

/// Collects the characters, and returns the offset of the first invalid one.
fn collect(chars: impl Iterator<Item = Option<char>>, rest: &[u8]) -> (String, Option<usize>) {
    let (mut text, mut wrong) = (String::new(), None);
    let cut_off = (!rest.is_empty()).then_some(None);
    for char in chars.chain(cut_off) {
        if char.is_none() {
            wrong.get_or_insert(text.len());
        }
        text.push(char.unwrap_or(UNKNOWN));
    }
    (text, wrong)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "name: ä€😀\r\n";

    /// The text in every encoding, each without and with a byte order mark.
    fn encoded(text: &str) -> Vec<Vec<u8>> {
        let each = [text.to_owned(), format!("\u{feff}{text}")];
        let each = each.iter().flat_map(|text| {
            let utf16 = || text.encode_utf16();
            let utf32 = || text.chars().map(u32::from);
            [
                text.clone().into_bytes(),
                utf16().flat_map(u16::to_le_bytes).collect(),
                utf16().flat_map(u16::to_be_bytes).collect(),
                utf32().flat_map(u32::to_le_bytes).collect(),
                utf32().flat_map(u32::to_be_bytes).collect(),
            ]
        });
        each.collect()
    }

    #[test]
    fn every_encoding_gives_the_same_text() {
        for bytes in encoded(TEXT) {
            assert_eq!(decode(bytes.clone()).unwrap(), TEXT, "{bytes:x?}");
        }
    }

    #[test]
    fn reports_the_position_of_invalid_text() {
        for (bytes, message) in [
            (&b"ab\xe4c"[..], "this byte is not UTF-8 text"),
            (b"\xff\xfea\0b\0\0\xd8c\0", "this byte is not UTF-16 text"),
            (b"a\0b\0c", "this byte is not UTF-16 text"),
            (b"a\0\0\0b\0\0\0\0\0\x11\0", "this byte is not UTF-32 text"),
        ] {
            let (text, problem) = decode(bytes.to_vec()).unwrap_err();
            assert!(text.starts_with("ab\u{fffd}"), "{text}");
            assert_eq!((problem.message.as_str(), problem.span.start), (message, 2));
        }
    }
}
