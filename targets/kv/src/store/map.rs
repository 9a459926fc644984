//! Keys and values, in shards that a snapshot shares until they change.
//!
//! Cache misses dominate the cost of an update, so a key is stored next to its value. A key is hashed twice. A fixed hash
//! selects its shard, so that equal stores produce equal snapshots on all replicas. A randomly seeded hash selects its
//! position in the shard, so that a client cannot choose keys that collide.

use std::hash::BuildHasher as _;
use std::hint::black_box;
use std::rc::Rc;

use foldhash::fast::{FixedState, RandomState};
use hashbrown::HashTable;

/// The number of shards. A write copies its shard if a snapshot still shares it, which means about a thousand keys in a
/// store of a million.
const SHARDS: usize = 1024;

/// The fixed hasher that selects a key's shard.
const SHARD_HASHER: FixedState = FixedState::with_seed(0);

#[derive(Clone, Debug)]
pub(super) struct Map {
    shards: Vec<Rc<Shard>>,
    len: usize,
}

/// Some of the keys, with their values.
#[derive(Clone, Debug, Default)]
pub(super) struct Shard {
    pairs: HashTable<KeyAndValue>,
    hasher: RandomState,
}

/// A key, followed by its value.
#[derive(Clone, Debug)]
struct KeyAndValue {
    key_length: usize,
    bytes: Box<[u8]>,
}

impl Default for Map {
    fn default() -> Self {
        Self {
            shards: vec![Rc::default(); SHARDS],
            len: 0,
        }
    }
}

impl Map {
    pub(super) const fn len(&self) -> usize {
        self.len
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<&[u8]> {
        self.shards[place(key)].get(key)
    }

    /// Prefetches the entries of these keys into the CPU cache.
    ///
    /// A look-up waits for memory several times in a row. Here each of its steps is taken for many keys before the next one, so
    /// that their waits overlap.
    pub(super) fn prefetch<'a>(&self, keys: impl Iterator<Item = &'a [u8]>) {
        let shards = Vec::from_iter(keys.map(|key| (&*self.shards[place(key)], key)));
        let hashed = Vec::from_iter(
            shards
                .into_iter()
                .map(|(shard, key)| (shard, shard.hasher.hash_one(key))),
        );
        let pairs = Vec::from_iter(
            hashed
                .into_iter()
                .filter_map(|(shard, hash)| shard.pairs.iter_hash(hash).next()),
        );
        let ends = |pair: &KeyAndValue| Some(pair.bytes.first()? ^ pair.bytes.last()?);
        black_box(pairs.into_iter().filter_map(ends).fold(0, u8::wrapping_add));
    }

    /// Sets a key's value. A value of the same length is overwritten in place.
    pub(super) fn set(&mut self, key: &[u8], value: &[u8]) {
        let Shard { pairs, hasher } = Rc::make_mut(&mut self.shards[place(key)]);
        let hash = hasher.hash_one(key);
        match pairs.find_mut(hash, |pair| pair.key() == key) {
            Some(pair) => pair.set(value),
            None => {
                let rehash = |pair: &KeyAndValue| hasher.hash_one(pair.key());
                pairs.insert_unique(hash, KeyAndValue::new(key, value), rehash);
                self.len += 1;
            }
        }
    }

    /// Removes a key; returns whether it was there.
    pub(super) fn remove(&mut self, key: &[u8]) -> bool {
        let shard = &mut self.shards[place(key)];
        // The key is looked up first, so that removing a missing key does not copy the shard.
        let found = shard.get(key).is_some();
        if found {
            let Shard { pairs, hasher } = Rc::make_mut(shard);
            let hash = hasher.hash_one(key);
            if let Ok(entry) = pairs.find_entry(hash, |pair| pair.key() == key) {
                entry.remove();
            }
            self.len -= 1;
        }
        found
    }

    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// The keys with their values, in no order.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let used = self.shards.iter().filter(|shard| !shard.pairs.is_empty());
        used.flat_map(|shard| &shard.pairs)
            .map(|pair| (pair.key(), pair.value()))
    }

    pub(super) fn into_shards(self) -> impl Iterator<Item = Rc<Shard>> {
        self.shards.into_iter()
    }
}

impl Shard {
    /// The value of a key of this shard.
    pub(super) fn get(&self, key: &[u8]) -> Option<&[u8]> {
        let hash = self.hasher.hash_one(key);
        let found = self.pairs.find(hash, |pair| pair.key() == key);
        found.map(KeyAndValue::value)
    }

    /// The keys, in no order.
    pub(super) fn keys(&self) -> impl Iterator<Item = &[u8]> {
        self.pairs.iter().map(KeyAndValue::key)
    }
}

impl KeyAndValue {
    fn new(key: &[u8], value: &[u8]) -> Self {
        Self {
            key_length: key.len(),
            bytes: [key, value].concat().into(),
        }
    }

    fn key(&self) -> &[u8] {
        &self.bytes[..self.key_length]
    }

    fn value(&self) -> &[u8] {
        &self.bytes[self.key_length..]
    }

    fn set(&mut self, value: &[u8]) {
        let old = &mut self.bytes[self.key_length..];
        if old.len() == value.len() {
            old.copy_from_slice(value);
        } else {
            *self = Self::new(self.key(), value);
        }
    }
}

/// The shard of a key.
#[inline]
fn place(key: &[u8]) -> usize {
    (SHARD_HASHER.hash_one(key) >> 32) as usize % SHARDS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn positions_within_a_shard_differ_between_stores() {
        let hashes = || {
            let hasher = Shard::default().hasher;
            (0..4u64)
                .map(|key| hasher.hash_one(key))
                .collect::<Vec<_>>()
        };
        assert_ne!(hashes(), hashes());
    }
}
