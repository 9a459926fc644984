//! The state machine: the store, and which commands it has executed.
//!
//! A replica need not wait for an undecided entry whose commands were all executed, and executes it whenever it is decided
//! (`core/order.rs`). Replicas therefore execute such an entry at different places, and stay equal only under this rule:
//! **a batch that was once found to change nothing never changes anything**, not even a counter.
//!
//! - A plain command stays executed, because no sender is forgotten.
//! - A command of a session counts only if it is [settled](Store::is_settled), which outlasts the session.
//! - Opening a session, or a command without a generation, is never settled. Every replica waits for it.

use bytes::BytesMut;
use kv::Store;
use kv::store::Applied;

use crate::batch::{Batch, BatchCommand, ClientId, CommandRun};
use crate::executed::ExecutedCommands;

/// The sender ID that all clients with sessions share. The store identifies their commands by their stamps.
pub const STAMPED: ClientId = ClientId(0);

/// A key-value store that executes every command once.
#[derive(Debug, Default)]
pub struct StateMachine {
    /// The data, and the commands of sessions.
    pub store: Store,
    /// The commands of plain clients.
    pub executed_commands: ExecutedCommands,
    /// How many commands were executed.
    pub applied: u64,
    /// A hash of the executed commands and their order. It is equal on replicas that have executed equally many.
    pub digest: u64,
    /// Whether [`Mutation::CountRefusedCommands`](crate::Mutation::CountRefusedCommands) is enabled.
    pub counts_refusals: bool,
}

impl StateMachine {
    /// Whether executing a group would change nothing, now and at any later time.
    pub fn is_group_executed(&self, group: &CommandRun<'_>) -> bool {
        if group.client == STAMPED {
            let mut commands = group.commands().into_iter().flatten();
            commands.all(|command| self.is_settled(&command))
        } else {
            self.executed_commands.is_group_executed(group)
        }
    }

    /// Whether executing a batch would change nothing, now and at any later time.
    pub fn is_batch_executed(&self, batch: &Batch) -> bool {
        batch.groups().all(|group| self.is_group_executed(&group))
    }

    fn is_settled(&self, command: &BatchCommand<'_>) -> bool {
        kv::Command::stamp_of(command.op).is_some_and(|stamp| {
            self.store.is_settled(stamp) && (!self.is_mutated() || self.store.has_session(stamp))
        })
    }

    const fn is_mutated(&self) -> bool {
        cfg!(feature = "mutations") && self.counts_refusals
    }

    /// Executes the new commands of a batch, and calls `executed` with each command and its result right away.
    /// Duplicates of session commands are passed too, with an empty result.
    ///
    /// An empty command changes nothing: it marks a point in the order, at which its sender reads.
    pub fn execute(
        &mut self,
        batch: &Batch,
        mut executed: impl FnMut(&Store, BatchCommand<'_>, &[u8]),
    ) {
        let (mut result, mut new) = (BytesMut::new(), Vec::new());
        for group in batch.groups() {
            let is_stamped = group.client == STAMPED;
            let plain = &self.executed_commands;
            if !is_stamped && (plain.is_group_executed(&group) || plain.is_early(&group)) {
                continue;
            }
            for mut command in group.commands().into_iter().flatten() {
                let stamp = kv::Command::stamp_of(command.op).filter(|_| is_stamped);
                command.seq = stamp.map_or(command.seq, |stamp| stamp.seq);
                if stamp.is_some_and(|stamp| self.store.has_executed(stamp)) {
                    executed(&self.store, command, &[]);
                } else {
                    new.push(command);
                }
            }
            self.store.prefetch(new.iter().map(|command| command.op));
            for command in new.drain(..) {
                if !is_stamped && !self.executed_commands.note(&command) {
                    continue;
                }
                result.clear();
                // A group may hold two copies of a session's command.
                let applied = match command.op {
                    [] => Applied::New,
                    op => self.store.apply(op, &mut result),
                };
                if applied == Applied::New || (applied == Applied::Refused && self.is_mutated()) {
                    self.count(&command);
                }
                executed(&self.store, command, &result);
            }
        }
    }

    fn count(&mut self, command: &BatchCommand<'_>) {
        self.applied += 1;
        let op = command.op.iter().rev().take(8);
        let op = op.fold(0, |sum, byte| sum << 8 | u64::from(*byte));
        let mixed = self.digest.rotate_left(5) ^ command.client.0 ^ command.seq ^ op;
        self.digest = mixed.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }
}

#[cfg(test)]
mod tests {
    use kv::{Op, SessionId, Stamp};

    use super::*;
    use crate::batch::GroupBuilder;

    #[test]
    fn skips_early_groups_only_if_they_are_ordered() {
        for (is_ordered, expected) in [(true, [0, 1, 2]), (false, [1, 0, 2])] {
            let (mut machine, mut order) = (StateMachine::default(), Vec::new());
            for seq in [1, 0, 2, 1, 2] {
                let mut group = GroupBuilder::default();
                group.push(|_| {});
                if is_ordered {
                    group.set_ordered();
                }
                let batch = Batch::checked(group.finish(ClientId(3), 0, seq)).unwrap();
                machine.execute(&batch, |_, command, _| order.push(command.seq));
            }
            assert_eq!(order, expected);
        }
    }

    #[test]
    fn copies_within_a_group_and_in_a_later_one_are_executed_once() {
        let session = SessionId(7);
        let open = (Stamp::opening(session), Op::Open { generation: None });
        let add = |seq| {
            (
                Stamp {
                    session,
                    generation: Some(1),
                    seq,
                    below: 0,
                },
                Op::Add { key: b"n", by: 1 },
            )
        };
        let mut group = GroupBuilder::default();
        for (stamp, op) in [open, add(1), add(1), add(2)] {
            let stamp = Some(stamp);
            group.push(|out| kv::Command { stamp, op }.encode(out));
        }
        let batch = Batch::checked(group.finish(STAMPED, 0, 0)).unwrap();
        let mut machine = StateMachine::default();
        let mut execute = || {
            let mut results = Vec::new();
            machine.execute(&batch, |_, _, result| results.extend_from_slice(result));
            (
                String::from_utf8(results).unwrap().replace("\r\n", " "),
                machine.applied,
            )
        };
        assert_eq!(execute(), (":1 :1 :1 :2 ".to_owned(), 3));
        // Only the opening is done again.
        assert_eq!(execute(), (":1 ".to_owned(), 4));
    }
}
