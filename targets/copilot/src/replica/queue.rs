//! The commands that wait at a pilot, and how overload reaches the clients.
//!
//! A pilot proposes only while its undecided entries fit into [a window](crate::config::Sizes::window_bytes) and its own disk keeps
//! up. Entries are decided by a quorum, so the window moves at the quorum's speed, whatever one slow peer does. Commands wait
//! here meanwhile. Their requests stay unanswered, and the replicas that took them stop reading further ones.
//!
//! The queue of a slow pilot fills with commands that the other pilot has ordered. They are discarded once they are executed, which
//! is safe because such a group never changes anything again (`machine.rs`).

use std::collections::BTreeSet;

use bytes::Bytes;

use super::Copilot;
use super::state::CopilotState;
use crate::batch::{Batch, GroupName};
use crate::core::{Entry, Log, PilotRole, View};

/// The maximum number of a pilot's undecided entries. This is half a second's worth, and more than a slow pilot has.
const MAX_UNDECIDED_ENTRIES: u64 = 1 << 10;

impl Copilot {
    /// Queues the commands of another replica's clients.
    pub(crate) fn on_submit(&self, group: Bytes) {
        let Some(batch) = Batch::checked(group) else {
            return;
        };
        let mut state = self.state.borrow_mut();
        for role in PilotRole::BOTH {
            self.enqueue(&mut state, role, batch.bytes());
        }
    }

    /// Queues commands to be proposed, if this replica is a pilot. A full queue drops them, and their sender finds that out.
    pub(super) fn enqueue(&self, state: &mut CopilotState, role: PilotRole, groups: &Bytes) {
        let Some(pilot) = &mut state.pilots[role] else {
            return;
        };
        let queue = &mut pilot.queue;
        if queue.bytes() >= self.sizes.batch_bytes.min(self.sizes.queued_bytes) {
            queue.skip(|group| state.machine.is_group_executed(group));
        }
        if queue.is_empty() {
            pilot.queued_since = self.env.now();
            self.work[role].set(());
        } else if queue.bytes() >= self.sizes.queued_bytes {
            return self.env.mark("commands that a full pilot drops");
        }
        queue.extend(groups);
    }

    /// Proposes the unexecuted groups of a batch whose entry became a no-op.
    pub(crate) fn propose_again(&self, state: &mut CopilotState, role: PilotRole, lost: &Batch) {
        for group in lost.groups() {
            if !state.machine.is_group_executed(&group) {
                self.enqueue(state, role, &lost.bytes().slice_ref(group.bytes));
            }
        }
    }

    /// Waits until a pilot may propose another entry, or has lost its role.
    pub(super) async fn wait_for_room(&self, role: PilotRole, view: View) {
        let is_over = |(): &()| self.serves(role) != Some(view) || self.has_room(role);
        while !is_over(&()) {
            // Only decisions are signalled. The other causes are rare, and last long.
            let room = self.progressed.wait("room for a proposal", is_over);
            let _either_way = self
                .env
                .within("full window", self.timing.heartbeat, room)
                .await;
        }
    }

    fn has_room(&self, role: PilotRole) -> bool {
        let state = self.state.borrow();
        let log = state.core.log(role);
        !self.is_backlogged()
            && !state.is_overfull
            && log.known().0.saturating_sub(log.committed().0) < MAX_UNDECIDED_ENTRIES
            && undecided_bytes(log) < self.sizes.window_bytes
    }
}

impl CopilotState {
    /// Those of `groups` that are not executed, and that this replica will not order unless it gets them again. Returns `None` if it
    /// is not the pilot of the role.
    pub(super) fn lacking(&self, role: PilotRole, groups: &[GroupName]) -> Option<Vec<GroupName>> {
        let (pilot, log) = (self.pilots[role].as_ref()?, self.core.log(role));
        let entries = log.executed().until(log.known());
        let values = entries.filter_map(|index| match log.get(index)? {
            Entry {
                commit: Some(commit),
                ..
            } => commit.choice.value.as_ref(),
            Entry { vote, .. } => vote.as_ref().map(|vote| &vote.value),
        });
        let mut lacking = BTreeSet::from_iter(groups.iter().copied());
        for held in values
            .flat_map(|value| value.batch.groups())
            .chain(pilot.queue.groups())
        {
            lacking.remove(&held.name());
        }
        let executed = &self.machine.executed_commands;
        lacking.retain(|group| !executed.is_executed(group.client, group.first));
        Some(Vec::from_iter(lacking))
    }
}

/// The size of the proposals in a log that are not decided.
pub(super) fn undecided_bytes(log: &Log) -> usize {
    let undecided = log.open().filter(|entry| entry.commit.is_none());
    let votes = undecided.filter_map(|entry| entry.vote.as_ref());
    votes.map(|vote| vote.value.batch.bytes().len()).sum()
}
