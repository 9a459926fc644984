use std::iter;

use bytes::BytesMut;

use super::wire::{put_string, take_string};

/// A list of strings.
#[derive(Clone, Copy, Debug)]
pub enum KeyList<'a> {
    /// The keys are borrowed from the arguments of a request.
    Listed(&'a [&'a [u8]]),
    /// The keys are encoded as in a log entry.
    Encoded(&'a [u8]),
}

impl<'a> KeyList<'a> {
    /// Iterates over the strings.
    pub fn iter(&self) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        let mut rest = *self;
        iter::from_fn(move || match &mut rest {
            Self::Listed(list) => list.split_off_first().copied(),
            Self::Encoded(bytes) => take_string(bytes),
        })
    }

    pub(super) fn encode(&self, entry: &mut BytesMut) {
        for key in self.iter() {
            put_string(entry, key);
        }
    }

    /// Returns the list if `bytes` consists entirely of complete strings.
    pub(super) fn checked(bytes: &'a [u8]) -> Option<Self> {
        let mut rest = bytes;
        while !rest.is_empty() {
            take_string(&mut rest)?;
        }
        Some(Self::Encoded(bytes))
    }
}

impl PartialEq for KeyList<'_> {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for KeyList<'_> {}
