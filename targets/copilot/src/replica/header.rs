//! The header of a snapshot and of a compacted log file: the state of a replica without its store.
//!
//! All replicas make the same changes in the same order, each at the same entry (`machine.rs`). So a replica has all changes
//! of another one exactly if it has executed the entry of that one's last change. This decides whether it needs the store of
//! a snapshot. Counts of commands cannot, because they may differ between converted checkpoints.

use kv::Store;

use super::state::CopilotState;
use crate::core::{Acceptor, ExecutedDeps, Index, PerPilot, PilotRole, ViewState};
use crate::executed::ExecutedCommands;
use crate::machine::StateMachine;
use crate::wire::fields;

/// How far each log must be executed to include the last change of a state machine.
#[derive(Clone, Debug, Default)]
pub(crate) struct LastChange(PerPilot<Index>);

fields!(LastChange: 0);

impl LastChange {
    pub(super) fn at(role: PilotRole, index: Index) -> Self {
        let mut positions = PerPilot::default();
        positions[role] = index;
        Self(positions)
    }

    fn is_within(&self, executed: &PerPilot<Index>) -> bool {
        PilotRole::BOTH
            .into_iter()
            .all(|role| self.0[role] <= executed[role])
    }
}

/// Precedes the chunks of the store.
#[derive(Clone, Debug)]
pub(crate) struct SnapshotHeader {
    pub(crate) views: PerPilot<ViewState>,
    pub(crate) executed: PerPilot<Index>,
    pub(crate) greatest_dep: Index,
    executed_commands: ExecutedCommands,
    applied: u64,
    digest: u64,
    pub(crate) last_change: LastChange,
    pub(crate) executed_deps: PerPilot<ExecutedDeps>,
}

fields!(SnapshotHeader: views, executed, greatest_dep, executed_commands, applied, digest, last_change, executed_deps);

impl SnapshotHeader {
    pub(crate) fn of(state: &CopilotState) -> Self {
        Self::new(&state.core, &state.machine, &state.last_change)
    }

    pub(super) fn new(core: &Acceptor, machine: &StateMachine, last_change: &LastChange) -> Self {
        Self {
            views: PerPilot::new(|role| *core.view_state(role)),
            executed: PerPilot::new(|role| core.log(role).executed()),
            greatest_dep: core.greatest_dep(),
            executed_commands: machine.executed_commands.clone(),
            applied: machine.applied,
            digest: machine.digest,
            last_change: last_change.clone(),
            executed_deps: core.executed_deps().clone(),
        }
    }

    /// The header with which a rebuilt group begins. Its store counts as the first entries, so that a later replacement gets it
    /// in a snapshot.
    pub(super) fn first(core: &Acceptor) -> Self {
        Self {
            views: PerPilot::new(|role| *core.view_state(role)),
            executed: PerPilot::new(|_| Index(1)),
            greatest_dep: Index(1),
            executed_commands: ExecutedCommands::default(),
            applied: 1,
            digest: 0,
            last_change: LastChange::at(PilotRole::Pilot, Index(1)),
            executed_deps: PerPilot::default(),
        }
    }

    /// Whether the store of this header has changes that the store of `other` lacks.
    pub(crate) fn is_ahead_of(&self, other: &Self) -> bool {
        // Each can seem to be ahead only if one has not changed since a converted checkpoint. Then the counts are all there is.
        !self.last_change.is_within(&other.executed)
            && (other.last_change.is_within(&self.executed) || self.applied > other.applied)
    }

    /// The machine, given its store.
    pub(crate) fn machine(&self, store: Store) -> StateMachine {
        StateMachine {
            store,
            executed_commands: self.executed_commands.clone(),
            applied: self.applied,
            digest: self.digest,
            counts_refusals: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::core::ReplicaId;

    /// A header that may have made its last change at any of its entries.
    fn converted((pilots, copilots): (u64, u64), applied: u64) -> SnapshotHeader {
        let executed = PerPilot::new(|role| Index([pilots, copilots][role as usize]));
        let core = Acceptor::new(ReplicaId(1), &[1, 2, 3].map(ReplicaId), false);
        SnapshotHeader {
            last_change: LastChange(executed.clone()),
            executed,
            applied,
            ..SnapshotHeader::first(&core)
        }
    }

    #[test]
    fn drifted_counts_do_not_decide_which_store_is_ahead() {
        let (behind, ahead) = (converted((5, 5), 900), converted((9, 5), 20));
        assert!(ahead.is_ahead_of(&behind) && !behind.is_ahead_of(&ahead));

        let crossed = SnapshotHeader {
            last_change: LastChange::at(PilotRole::Pilot, Index(5)),
            ..converted((5, 8), 900)
        };
        assert!(ahead.is_ahead_of(&crossed) && !crossed.is_ahead_of(&ahead));
    }
}
