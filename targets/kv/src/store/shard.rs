//! Some of the keys with their values, which a snapshot shares without a copy.
//!
//! One batch of writes touches most shards. If each was copied for that, the first batch after a snapshot would copy most of
//! the store, and the replica would pause for as long. So the writes to a shared shard go into a small table of their own,
//! which is merged when the snapshot has passed.

use std::hash::BuildHasher as _;
use std::rc::Rc;

use foldhash::fast::RandomState;
use hashbrown::HashTable;

/// A clone is a snapshot.
#[derive(Clone, Debug, Default)]
pub(super) struct Shard {
    base: Rc<Table>,
    /// The keys that were written or removed while `base` was shared.
    changes: Option<Rc<Table>>,
}

#[derive(Clone, Debug, Default)]
struct Table {
    pairs: HashTable<KeyAndValue>,
    /// Its seed is random, so that a client cannot choose keys that collide.
    hasher: RandomState,
}

/// A key, followed by its value. Cache misses dominate the cost of an update, so they share an allocation.
#[derive(Clone, Debug)]
struct KeyAndValue {
    key_length: u32,
    /// Whether this is a change that removes the key.
    is_removal: bool,
    bytes: Box<[u8]>,
}

impl Shard {
    pub(super) fn get(&self, key: &[u8]) -> Option<&[u8]> {
        match self.change_of(key) {
            Some(change) => (!change.is_removal).then(|| change.value()),
            None => self.base.get(key).map(KeyAndValue::value),
        }
    }

    /// Sets a key's value, and returns whether the key is new.
    pub(super) fn set(&mut self, key: &[u8], value: &[u8]) -> bool {
        if let Some(base) = self.unshared() {
            return base.set(key, value);
        }
        let is_new = self.get(key).is_none();
        Rc::make_mut(self.changes.get_or_insert_default()).set(key, value);
        is_new
    }

    /// Removes a key, and returns whether it was there.
    pub(super) fn remove(&mut self, key: &[u8]) -> bool {
        if self.get(key).is_none() {
            return false;
        }
        match self.unshared() {
            Some(base) => base.remove(key),
            None => Rc::make_mut(self.changes.get_or_insert_default()).replace(KeyAndValue {
                is_removal: true,
                ..KeyAndValue::new(key, b"")
            }),
        }
        true
    }

    /// The keys with their values, in no order.
    pub(super) fn pairs(&self) -> impl Iterator<Item = (&[u8], &[u8])> {
        let unchanged =
            (self.base.pairs.iter()).filter(|pair| self.change_of(pair.key()).is_none());
        let changes = self.changes.iter().flat_map(|changes| &changes.pairs);
        let pairs = unchanged.chain(changes.filter(|change| !change.is_removal));
        pairs.map(|pair| (pair.key(), pair.value()))
    }

    /// Whether it has neither keys nor changes. An empty table is never left shared, so it has no changes.
    pub(super) fn is_unused(&self) -> bool {
        self.base.pairs.is_empty()
    }

    /// The first step of a prefetch.
    pub(super) fn hash(&self, key: &[u8]) -> u64 {
        self.base.hasher.hash_one(key)
    }

    /// The second step of a prefetch: the bytes of the pair that most likely has this hash.
    pub(super) fn candidate(&self, hash: u64) -> Option<&[u8]> {
        Some(&self.base.pairs.iter_hash(hash).next()?.bytes)
    }

    fn change_of(&self, key: &[u8]) -> Option<&KeyAndValue> {
        self.changes.as_ref()?.get(key)
    }

    /// Returns the table with all changes merged into it, unless that would take a copy of its keys.
    fn unshared(&mut self) -> Option<&mut Table> {
        if Rc::strong_count(&self.base) > 1 && !self.base.pairs.is_empty() {
            return None;
        }
        let base = Rc::make_mut(&mut self.base);
        if let Some(changes) = self.changes.take() {
            for change in Rc::unwrap_or_clone(changes).pairs {
                if change.is_removal {
                    base.remove(change.key());
                } else {
                    base.replace(change);
                }
            }
        }
        Some(base)
    }
}

impl Table {
    fn get(&self, key: &[u8]) -> Option<&KeyAndValue> {
        let hash = self.hasher.hash_one(key);
        self.pairs.find(hash, |pair| pair.key() == key)
    }

    /// Sets a key's value, and returns whether the key is new. A value of the same length is overwritten in place.
    fn set(&mut self, key: &[u8], value: &[u8]) -> bool {
        let hash = self.hasher.hash_one(key);
        let Some(pair) = self.pairs.find_mut(hash, |pair| pair.key() == key) else {
            self.insert(hash, KeyAndValue::new(key, value));
            return true;
        };
        if pair.value().len() == value.len() && !pair.is_removal {
            pair.bytes[key.len()..].copy_from_slice(value);
        } else {
            *pair = KeyAndValue::new(key, value);
        }
        false
    }

    fn replace(&mut self, new: KeyAndValue) {
        let hash = self.hasher.hash_one(new.key());
        match self.pairs.find_mut(hash, |pair| pair.key() == new.key()) {
            Some(pair) => *pair = new,
            None => self.insert(hash, new),
        }
    }

    fn insert(&mut self, hash: u64, new: KeyAndValue) {
        let rehash = |pair: &KeyAndValue| self.hasher.hash_one(pair.key());
        self.pairs.insert_unique(hash, new, rehash);
    }

    fn remove(&mut self, key: &[u8]) {
        let hash = self.hasher.hash_one(key);
        if let Ok(entry) = self.pairs.find_entry(hash, |pair| pair.key() == key) {
            entry.remove();
        }
    }
}

impl KeyAndValue {
    fn new(key: &[u8], value: &[u8]) -> Self {
        Self {
            key_length: u32::try_from(key.len()).expect("a log entry is shorter than 4 GiB"),
            is_removal: false,
            bytes: [key, value].concat().into(),
        }
    }

    fn key(&self) -> &[u8] {
        &self.bytes[..self.key_length as usize]
    }

    fn value(&self) -> &[u8] {
        &self.bytes[self.key_length as usize..]
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    #[test]
    fn positions_within_a_shard_differ_between_stores() {
        let hashes = || {
            let shard = Shard::default();
            Vec::from_iter((0..4).map(|key| shard.hash(&[key])))
        };
        assert_ne!(hashes(), hashes());
    }

    #[test]
    fn a_write_during_a_snapshot_copies_no_other_value() {
        let mut shard = Shard::default();
        shard.set(b"other", b"value");
        let snapshot = shard.clone();
        shard.set(b"key", b"value");
        let place = |shard: &Shard| shard.get(b"other").unwrap().as_ptr();
        assert_eq!(place(&shard), place(&snapshot));
        drop(snapshot);
        shard.set(b"key", b"later");
        assert!(shard.changes.is_none());
    }

    proptest! {
        #[test]
        fn a_shard_and_its_snapshots_behave_like_separate_maps(
            steps in proptest::collection::vec((0..8_u8, 0..4_u8, 0..3_usize), 0..80),
        ) {
            let (mut shard, mut model) = (Shard::default(), BTreeMap::new());
            let mut snapshots = Vec::new();
            for (step, (kind, key, length)) in (0..).zip(steps) {
                let (key, value) = (vec![key], vec![step; length]);
                match kind {
                    0 => snapshots.push((shard.clone(), model.clone())),
                    1 | 2 if length < snapshots.len() => drop(snapshots.remove(length)),
                    3 | 4 => prop_assert_eq!(shard.remove(&key), model.remove(&key).is_some()),
                    _ => prop_assert_eq!(shard.set(&key, &value), model.insert(key, value).is_none()),
                }
                let earlier = snapshots.iter().map(|(shard, model)| (shard, model));
                for (shard, model) in earlier.chain([(&shard, &model)]) {
                    let mut pairs = Vec::from_iter(shard.pairs());
                    pairs.sort_unstable();
                    prop_assert_eq!(pairs, Vec::from_iter(model.iter().map(|(key, value)| (&key[..], &value[..]))));
                    for key in 0..4 {
                        prop_assert_eq!(shard.get(&[key]), model.get(&vec![key]).map(Vec::as_slice));
                    }
                }
            }
        }
    }
}
