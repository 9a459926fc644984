//! The messages of libPaxos 3. Each is a MessagePack array of unsigned numbers, of which the first is its type. Some end with
//! a value.

use std::io;

use crate::exchange::invalid;

const ACCEPTED: u32 = 3;
const CLIENT_VALUE: u8 = 8;

/// The largest value of a workload fits, with its key.
const MAX_VALUE: u32 = 2 << 20;

/// An acceptor's announcement that it has accepted a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Vote {
    pub(super) acceptor: u32,
    pub(super) instance: u32,
    pub(super) ballot: u32,
    /// The start of the value, which identifies its write.
    pub(super) tag: u64,
}

/// Encodes the message that asks a proposer to have a write chosen.
pub(super) fn submission(tag: u64, key: &[u8], value: &[u8]) -> Vec<u8> {
    let size = (size_of_val(&tag) + key.len() + value.len()) as u32;
    let head: &[u8] = &[0x92, CLIENT_VALUE, 0xc6];
    [head, &size.to_be_bytes(), &tag.to_be_bytes(), key, value].concat()
}

/// Parses the message at the start of `bytes`, if it is complete. Returns its length, and its vote if it is one.
pub(super) fn parse(bytes: &[u8]) -> io::Result<Option<(usize, Option<Vote>)>> {
    let foreign = || invalid("a message that libPaxos 3 does not send");
    let (mut numbers, mut value, mut rest) = ([0; 6], &bytes[..0], bytes);
    let count = match rest.split_off_first() {
        Some(array @ 0x91..=0x96) => usize::from(array & 0x0f),
        Some(_) => return Err(foreign()),
        None => return Ok(None),
    };
    for number in &mut numbers[..count] {
        let (small, width, is_value): (u8, usize, bool) = match rest.split_off_first() {
            Some(small @ 0..=0x7f) => (*small, 0, false),
            Some(marker @ 0xcc..=0xce) => (0, 1 << (marker - 0xcc), false),
            Some(marker @ 0xc4..=0xc6) => (0, 1 << (marker - 0xc4), true),
            Some(_) => return Err(foreign()),
            None => return Ok(None),
        };
        let Some(digits) = rest.split_off(..width) else {
            return Ok(None);
        };
        *number = digits
            .iter()
            .fold(u32::from(small), |high, low| high << 8 | u32::from(*low));
        if is_value {
            value = match rest.split_off(..*number as usize) {
                Some(value) => value,
                None if *number > MAX_VALUE => return Err(foreign()),
                None => return Ok(None),
            };
        }
    }
    let [kind, acceptor, instance, ballot, ..] = numbers;
    let tag = value.first_chunk().filter(|_| kind == ACCEPTED);
    let vote = tag.map(|tag| Vote {
        acceptor,
        instance,
        ballot,
        tag: u64::from_be_bytes(*tag),
    });
    Ok(Some((bytes.len() - rest.len(), vote)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pipelined::testing::damaged;

    #[test]
    fn parses_whole_votes_and_skips_other_messages() {
        let bytes = b"\x96\x03\x02\xce\0\x01\0\0\xcc\x82\xcc\x82\xc4\x09\0\0\0\0\0\0\0\x07k";
        let vote = Vote {
            acceptor: 2,
            instance: 65536,
            ballot: 130,
            tag: 7,
        };
        assert_eq!(parse(bytes).unwrap(), Some((bytes.len(), Some(vote))));
        assert!((0..bytes.len()).all(|cut| parse(&bytes[..cut]).unwrap().is_none()));
        for copy in damaged(bytes) {
            if let Ok(Some((length, _))) = parse(&copy) {
                assert!((1..=copy.len()).contains(&length));
            }
        }
        assert_eq!(parse(b"\x93\x07\x01\0\x96").unwrap(), Some((4, None)));
        assert_eq!(parse(&submission(7, b"k", b"v")).unwrap(), Some((17, None)));
        assert!(parse(b"HTTP/1.1").is_err());
    }
}
