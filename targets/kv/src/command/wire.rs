//! Strings and numbers in a log entry.
//!
//! Entries are written with `extend_from_slice`: unlike the methods of `BufMut`, it is inlined from another crate.

use bytes::BytesMut;

#[inline]
pub(crate) fn put_string(out: &mut BytesMut, string: &[u8]) {
    let length = u32::try_from(string.len()).expect("strings are bounded far below 4 GiB");
    out.reserve(4 + string.len());
    out.extend_from_slice(&length.to_le_bytes());
    out.extend_from_slice(string);
}

/// Consumes a length-prefixed string. Returns `None` if it is truncated.
#[inline]
pub(crate) fn take_string<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = take_u32(bytes)?;
    bytes.split_off(..length as usize)
}

#[inline]
pub(crate) fn take_u32(bytes: &mut &[u8]) -> Option<u32> {
    take_array(bytes).map(u32::from_le_bytes)
}

#[inline]
pub(crate) fn take_u64(bytes: &mut &[u8]) -> Option<u64> {
    take_array(bytes).map(u64::from_le_bytes)
}

#[inline]
fn take_array<const N: usize>(bytes: &mut &[u8]) -> Option<[u8; N]> {
    let (array, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    Some(*array)
}

/// Appends a varint: seven bits per byte, lowest first, with the top bit set if more bytes follow.
pub(crate) fn put_varint(out: &mut BytesMut, mut number: u64) {
    while number >= 0x80 {
        out.extend_from_slice(&[number as u8 | 0x80]);
        number >>= 7;
    }
    out.extend_from_slice(&[number as u8]);
}

#[inline]
pub(crate) fn take_varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in (0..u64::BITS).step_by(7) {
        let byte = bytes.split_off_first()?;
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}
