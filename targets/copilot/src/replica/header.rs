//! The header of a snapshot and of a compacted log file: the state of a replica without its store.
//!
//! All replicas make the same changes in the same order, each at the same entry (`machine.rs`). So a replica has all changes
//! of another one exactly if it has executed the entry of that one's last change. This decides whether it needs the store of
//! a snapshot. Counts of commands cannot, because they may differ between checkpoints of version 0.2.0 and earlier.

use bytes::{Bytes, BytesMut};
use kv::Store;

use super::state::CopilotState;
use crate::core::{Acceptor, ExecutedDeps, Index, PerPilot, PilotRole, ViewState};
use crate::executed::ExecutedCommands;
use crate::machine::StateMachine;
use crate::wire::{Wire, fields};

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
    /// These are written only if there are any, so the format with the default fast quorum does not have them.
    pub(crate) executed_deps: PerPilot<ExecutedDeps>,
}

impl Wire for SnapshotHeader {
    fn put(&self, out: &mut BytesMut) {
        self.views.put(out);
        self.executed.put(out);
        self.greatest_dep.put(out);
        self.executed_commands.put(out);
        (self.applied, self.digest).put(out);
        self.last_change.put(out);
        if self.executed_deps != PerPilot::default() {
            self.executed_deps.put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let (views, executed, greatest_dep, executed_commands) = Wire::take(from)?;
        let (applied, digest) = Wire::take(from)?;
        // An older checkpoint ends here, and any entry that it has executed may be its last change.
        let last_change = if from.is_empty() {
            LastChange(PerPilot::clone(&executed))
        } else {
            Wire::take(from)?
        };
        let executed_deps = if from.is_empty() {
            PerPilot::default()
        } else {
            Wire::take(from)?
        };
        Some(Self {
            views,
            executed,
            greatest_dep,
            executed_commands,
            applied,
            digest,
            last_change,
            executed_deps,
        })
    }
}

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
        // Each can seem to be ahead only if one has not changed since an older checkpoint. Then the counts are all there is.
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

    /// Reads a header in the format of version 0.2.0.
    fn released(executed: (u64, u64), applied: u64) -> SnapshotHeader {
        let views = PerPilot::new(|_| ViewState::first(ReplicaId(1)));
        let logs = (views, executed, Index::ZERO);
        SnapshotHeader::decode((logs, ExecutedCommands::default(), applied, 0_u64).encode())
            .unwrap()
    }

    #[test]
    fn drifted_counts_do_not_decide_which_store_is_ahead() {
        let (behind, ahead) = (released((5, 5), 900), released((9, 5), 20));
        assert!(ahead.is_ahead_of(&behind) && !behind.is_ahead_of(&ahead));

        let crossed = SnapshotHeader {
            last_change: LastChange::at(PilotRole::Pilot, Index(5)),
            ..released((5, 8), 900)
        };
        let crossed = SnapshotHeader::decode(crossed.encode()).unwrap();
        assert!(ahead.is_ahead_of(&crossed) && !crossed.is_ahead_of(&ahead));
    }
}
