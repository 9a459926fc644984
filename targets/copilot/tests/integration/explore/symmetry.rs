//! Symmetry reduction: states that differ only in the IDs of followers are equivalent.

use std::hash::{DefaultHasher, Hash, Hasher};

use super::{Scope, World};
use depfast_copilot::core::*;

/// The number of replicas with a role. They have the lowest IDs.
const PILOTS: u32 = 2;

impl World {
    /// Returns a hash that is equal for states that differ only in the IDs of followers or in irrelevant details.
    pub(super) fn fingerprint(&self, scope: &Scope) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.hash_shared(scope, &mut hasher);
        let mut replicas: Vec<_> = self.ids().map(|id| self.state(id, scope)).collect();
        replicas.sort_unstable();
        replicas.hash(&mut hasher);
        hasher.finish()
    }

    /// Returns a replica's ID, which is the same for all followers, and the hash of its relevant state.
    pub(super) fn state(&self, id: ReplicaId, scope: &Scope) -> (u32, u64) {
        let mut hasher = DefaultHasher::new();
        self.hash_replica(&self.replicas[id.0 as usize], scope, &mut hasher);
        (id.0.min(PILOTS), hasher.finish())
    }
}
