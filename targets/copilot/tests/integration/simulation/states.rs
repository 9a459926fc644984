//! Replicas that have executed the same entries, or made as many changes, have the same state, sessions included.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use depfast_copilot::ReplicaId;
use depfast_copilot::core::{Acceptor, Index, PilotRole};
use depfast_copilot::machine::StateMachine;

/// The digests of the states that were seen so far.
#[derive(Default)]
pub(crate) struct States {
    by_position: BTreeMap<[Index; 2], u64>,
    by_count: BTreeMap<u64, u64>,
    /// Where each start of a replica was compared last.
    compared: BTreeMap<(ReplicaId, usize), [Index; 2]>,
}

impl States {
    pub(crate) fn check(
        &mut self,
        id: ReplicaId,
        life: usize,
        core: &Acceptor,
        machine: &StateMachine,
    ) -> Result<(), String> {
        let position = PilotRole::BOTH.map(|role| core.log(role).executed());
        if self.compared.insert((id, life), position) == Some(position) {
            return Ok(());
        }
        let (mut hasher, count) = (DefaultHasher::new(), machine.applied);
        (machine.store.digest(), &machine.executed_commands, count).hash(&mut hasher);
        let digest = hasher.finish();
        if *self.by_position.entry(position).or_insert(digest) != digest {
            return Err(format!(
                "{id} has another state after the entries up to {position:?}"
            ));
        }
        if *self.by_count.entry(count).or_insert(digest) != digest {
            return Err(format!("{id} has another state after {count} commands"));
        }
        Ok(())
    }
}
