//! Keys and values, in shards.
//!
//! A fixed hash selects a key's shard, so that equal stores produce equal snapshots on all replicas.

use std::hash::BuildHasher as _;
use std::hint::black_box;

use foldhash::fast::FixedState;

use super::shard::Shard;

/// The number of shards. Growing a table, and sorting it for a snapshot, take one shard at a time, which means about a thousand
/// keys in a store of a million.
const SHARDS: usize = 1024;

/// The fixed hasher that selects a key's shard.
const SHARD_HASHER: FixedState = FixedState::with_seed(0);

#[derive(Clone, Debug)]
pub(super) struct Map {
    shards: Vec<Shard>,
    len: usize,
}

impl Default for Map {
    fn default() -> Self {
        Self {
            shards: vec![Shard::default(); SHARDS],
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
        let shards = Vec::from_iter(keys.map(|key| (&self.shards[place(key)], key)));
        let hashed = Vec::from_iter(
            shards
                .into_iter()
                .map(|(shard, key)| (shard, shard.hash(key))),
        );
        let pairs = Vec::from_iter(
            hashed
                .into_iter()
                .filter_map(|(shard, hash)| shard.candidate(hash)),
        );
        let ends = |pair: &[u8]| Some(pair.first()? ^ pair.last()?);
        black_box(pairs.into_iter().filter_map(ends).fold(0, u8::wrapping_add));
    }

    pub(super) fn set(&mut self, key: &[u8], value: &[u8]) {
        self.len += usize::from(self.shards[place(key)].set(key, value));
    }

    /// Removes a key; returns whether it was there.
    pub(super) fn remove(&mut self, key: &[u8]) -> bool {
        let found = self.shards[place(key)].remove(key);
        self.len -= usize::from(found);
        found
    }

    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// The keys with their values, in no order.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let used = self.shards.iter().filter(|shard| !shard.is_unused());
        used.flat_map(Shard::pairs)
    }

    pub(super) fn into_shards(self) -> impl Iterator<Item = Shard> {
        self.shards.into_iter().filter(|shard| !shard.is_unused())
    }
}

/// The shard of a key.
#[inline]
fn place(key: &[u8]) -> usize {
    (SHARD_HASHER.hash_one(key) >> 32) as usize % SHARDS
}
