//! The header of a snapshot and of a compacted log file: the state of a replica without its store.

use kv::Store;

use super::state::CopilotState;
use crate::core::{Index, PerPilot, ViewState};
use crate::executed::ExecutedCommands;
use crate::machine::StateMachine;
use crate::wire::fields;

/// Precedes the chunks of the store.
#[derive(Clone, Debug)]
pub(crate) struct SnapshotHeader {
    pub(crate) views: PerPilot<ViewState>,
    pub(crate) executed: PerPilot<Index>,
    pub(crate) greatest_dep: Index,
    executed_commands: ExecutedCommands,
    pub(crate) applied: u64,
    digest: u64,
}

fields!(SnapshotHeader: views, executed, greatest_dep, executed_commands, applied, digest);

impl SnapshotHeader {
    pub(crate) fn of(state: &CopilotState) -> Self {
        let CopilotState { core, machine, .. } = state;
        Self {
            views: PerPilot::new(|role| *core.view_state(role)),
            executed: PerPilot::new(|role| core.log(role).executed()),
            greatest_dep: core.greatest_dep(),
            executed_commands: machine.executed_commands.clone(),
            applied: machine.applied,
            digest: machine.digest,
        }
    }

    /// The machine, given its store.
    pub(crate) fn machine(&self, store: Store) -> StateMachine {
        StateMachine {
            store,
            executed_commands: self.executed_commands.clone(),
            applied: self.applied,
            digest: self.digest,
        }
    }
}
