use bytes::{Bytes, BytesMut};

use super::KeyList;
use super::wire::{put_string, take_string, take_u64};

const SET: u8 = 1;
const DEL: u8 = 2;
const SET_SOME: u8 = 3;
const SET_MANY: u8 = 4;
const ADD: u8 = 5;
const APPEND: u8 = 6;
const TAKE: u8 = 7;
const CLEAR: u8 = 8;
const OPEN: u8 = 9;
const ASK: u8 = 16;

/// An operation on the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Op<'a> {
    /// Sets `key` to `value`.
    Set {
        /// The key to create or overwrite.
        key: &'a [u8],
        /// The bytes to store under the key.
        value: &'a [u8],
    },
    /// Sets `key` to `value` if a condition holds.
    SetIf {
        /// The key to create or overwrite.
        key: &'a [u8],
        /// The bytes to store under the key.
        value: &'a [u8],
        /// The value is stored only if this condition holds.
        condition: SetCondition,
        /// Selects the reply that the client receives for setting a value.
        answer: SetReply,
    },
    /// Sets several keys at once.
    SetMany {
        /// The keys and their values, alternating.
        pairs: KeyList<'a>,
        /// The values are stored only if this condition holds for every key.
        condition: SetCondition,
    },
    /// Removes keys, and replies with the number that existed.
    Del(KeyList<'a>),
    /// Removes a key, and replies with its value.
    Take(&'a [u8]),
    /// Adds to the integer at `key`, and replies with the sum. A missing key counts as 0.
    Add {
        /// The key whose value is treated as a decimal integer.
        key: &'a [u8],
        /// The increment, which is negative for a decrement.
        by: i64,
    },
    /// Appends to a value, and replies with the new length.
    Append {
        /// The key whose value is extended.
        key: &'a [u8],
        /// The bytes to add at the end of the current value.
        value: &'a [u8],
    },
    /// Removes all keys.
    Clear,
    /// Opens the stamp's session unless it is already open, and replies with its generation.
    Open {
        /// If this is set, no session is opened, and the existing one must have this generation.
        generation: Option<u64>,
    },
    /// Executes a query at its position in the order of the writes.
    Ask(Query),
}

/// The condition under which a value is stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SetCondition {
    /// The value is stored whether or not the key exists.
    #[default]
    Always,
    /// The value is stored only if the key does not exist.
    Absent,
    /// The value is stored only if the key exists.
    Present,
}

/// Selects the reply that the client receives for setting a value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum SetReply {
    /// `OK`, or nil if the condition did not hold.
    #[default]
    Done,
    /// 1, or 0 if the condition did not hold.
    Count,
    /// The previous value, or nil if there was none.
    Old,
}

/// A read-only operation on the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Query {
    /// The value of a key.
    Get(Bytes),
    /// The values of keys.
    GetMany(Vec<Bytes>),
    /// How many of these keys exist.
    Exists(Vec<Bytes>),
    /// The length of the value of a key, 0 if there is none.
    Length(Bytes),
    /// How many keys there are.
    Count,
}

impl<'a> Op<'a> {
    /// The keys whose values the reply contains.
    pub(crate) fn returned_keys(&self) -> impl Iterator<Item = &[u8]> {
        let (one, many): (Option<&[u8]>, &[Bytes]) = match self {
            Self::Take(key)
            | Self::SetIf {
                key,
                answer: SetReply::Old,
                ..
            } => (Some(key), &[]),
            Self::Ask(Query::Get(key)) => (Some(key), &[]),
            Self::Ask(Query::GetMany(keys)) => (None, keys),
            _ => (None, &[]),
        };
        one.into_iter().chain(many.iter().map(|key| &key[..]))
    }

    pub(super) const fn kind(&self) -> u8 {
        match self {
            Self::Set { .. } => SET,
            Self::SetIf { .. } => SET_SOME,
            Self::SetMany { .. } => SET_MANY,
            Self::Del(_) => DEL,
            Self::Take(_) => TAKE,
            Self::Add { .. } => ADD,
            Self::Append { .. } => APPEND,
            Self::Clear => CLEAR,
            Self::Open { .. } => OPEN,
            Self::Ask(query) => query.kind(),
        }
    }

    #[inline]
    pub(super) fn encode(&self, entry: &mut BytesMut) {
        match self {
            Self::Set { key, value } | Self::Append { key, value } => {
                put_string(entry, key);
                entry.extend_from_slice(value);
            }
            Self::SetIf {
                key,
                value,
                condition,
                answer,
            } => {
                entry.extend_from_slice(&[*condition as u8, *answer as u8]);
                put_string(entry, key);
                entry.extend_from_slice(value);
            }
            Self::SetMany { pairs, condition } => {
                entry.extend_from_slice(&[*condition as u8]);
                pairs.encode(entry);
            }
            Self::Del(keys) => keys.encode(entry),
            Self::Take(key) => entry.extend_from_slice(key),
            Self::Add { key, by } => {
                entry.extend_from_slice(&by.to_le_bytes());
                entry.extend_from_slice(key);
            }
            Self::Clear => {}
            Self::Open { generation } => {
                if let Some(generation) = generation {
                    entry.extend_from_slice(&generation.to_le_bytes());
                }
            }
            Self::Ask(query) => query.encode(entry),
        }
    }

    #[inline]
    pub(super) fn decode(kind: u8, mut rest: &'a [u8]) -> Option<Self> {
        Some(match kind {
            SET => Self::Set {
                key: take_string(&mut rest)?,
                value: rest,
            },
            APPEND => Self::Append {
                key: take_string(&mut rest)?,
                value: rest,
            },
            SET_SOME => Self::SetIf {
                condition: SetCondition::take(&mut rest)?,
                answer: SetReply::take(&mut rest)?,
                key: take_string(&mut rest)?,
                value: rest,
            },
            SET_MANY => {
                let condition = SetCondition::take(&mut rest)?;
                let pairs = KeyList::checked(rest)?;
                let is_even = pairs.iter().count() % 2 == 0;
                is_even.then_some(Self::SetMany { pairs, condition })?
            }
            DEL => Self::Del(KeyList::checked(rest)?),
            TAKE => Self::Take(rest),
            ADD => Self::Add {
                by: take_u64(&mut rest)?.cast_signed(),
                key: rest,
            },
            CLEAR if rest.is_empty() => Self::Clear,
            OPEN if rest.is_empty() => Self::Open { generation: None },
            OPEN => {
                let generation = Some(take_u64(&mut rest)?);
                rest.is_empty().then_some(Self::Open { generation })?
            }
            kind => Self::Ask(Query::decode(kind, rest)?),
        })
    }
}

impl SetCondition {
    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let known = [Self::Always, Self::Absent, Self::Present];
        known.get(usize::from(*bytes.split_off_first()?)).copied()
    }

    /// Whether the condition holds, given whether the key exists.
    pub(crate) const fn holds(self, there: bool) -> bool {
        match self {
            Self::Always => true,
            Self::Absent => !there,
            Self::Present => there,
        }
    }
}

impl SetReply {
    fn take(bytes: &mut &[u8]) -> Option<Self> {
        let known = [Self::Done, Self::Count, Self::Old];
        known.get(usize::from(*bytes.split_off_first()?)).copied()
    }
}

impl Query {
    const fn kind(&self) -> u8 {
        ASK + match self {
            Self::Get(_) => 0,
            Self::GetMany(_) => 1,
            Self::Exists(_) => 2,
            Self::Length(_) => 3,
            Self::Count => 4,
        }
    }

    fn encode(&self, entry: &mut BytesMut) {
        match self {
            Self::Get(key) | Self::Length(key) => entry.extend_from_slice(key),
            Self::GetMany(keys) | Self::Exists(keys) => {
                for key in keys {
                    put_string(entry, key);
                }
            }
            Self::Count => {}
        }
    }

    fn decode(kind: u8, rest: &[u8]) -> Option<Self> {
        let keys = || {
            let keys = KeyList::checked(rest)?;
            Some(keys.iter().map(Bytes::copy_from_slice).collect())
        };
        Some(match kind.checked_sub(ASK)? {
            0 => Self::Get(Bytes::copy_from_slice(rest)),
            1 => Self::GetMany(keys()?),
            2 => Self::Exists(keys()?),
            3 => Self::Length(Bytes::copy_from_slice(rest)),
            4 if rest.is_empty() => Self::Count,
            _ => return None,
        })
    }
}
