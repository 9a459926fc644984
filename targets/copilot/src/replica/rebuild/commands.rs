//! Executes batches although entries before them may be missing.
//!
//! A running replica skips a command whose predecessors it lacks, or whose sender has moved on, because the command comes again or
//! has come before. Here neither may be true, and the command may have been acknowledged. So each one that has not taken effect is
//! executed exactly once, and those of one sender keep their order as far as the batches show it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::BytesMut;
use kv::store::Applied;
use kv::{Command, Op, SessionId, Stamp, Store};

use crate::batch::{Batch, ClientId};
use crate::machine::{STAMPED, StateMachine};

/// The commands that have not taken effect yet.
#[derive(Default)]
pub(super) struct Pending<'a> {
    plain: BTreeMap<(ClientId, u64), &'a [u8]>,
    stamped: BTreeSet<(SessionId, Option<u64>, u64)>,
}

const fn identify(stamp: Stamp) -> (SessionId, Option<u64>, u64) {
    (stamp.session, stamp.generation, stamp.seq)
}

impl<'a> Pending<'a> {
    /// Collects the commands of these batches that the machine has not executed.
    pub(super) fn new(machine: &StateMachine, batches: &[&'a Batch]) -> Self {
        let (mut pending, store) = (Self::default(), &machine.store);
        for command in batches.iter().flat_map(|batch| batch.commands()) {
            let (sender, seq) = (command.client, command.seq);
            if sender == STAMPED {
                let is_new =
                    |stamp: &Stamp| !store.has_executed(*stamp) && !store.is_settled(*stamp);
                let stamp = Command::stamp_of(command.op).filter(is_new);
                pending.stamped.extend(stamp.map(identify));
            } else if !command.op.is_empty() && !machine.executed_commands.is_executed(sender, seq)
            {
                pending.plain.insert((sender, seq), command.op);
            }
        }
        pending
    }

    /// How many are left.
    pub(super) fn count(&self) -> usize {
        self.plain.len() + self.stamped.len()
    }

    /// Executes those that are in these batches, or are known to precede one that is.
    pub(super) fn execute(&mut self, batches: &[&Batch], store: &mut Store) {
        for group in batches.iter().flat_map(|batch| batch.groups()) {
            for command in group.commands().into_iter().flatten() {
                let (sender, reply) = (command.client, &mut BytesMut::new());
                if sender != STAMPED {
                    let earlier = if group.is_ordered {
                        command.seq
                    } else {
                        command.acked.min(command.seq)
                    };
                    let before = (sender, 0)..(sender, earlier);
                    for (_, op) in self.plain.extract_if(before, |_, _| true) {
                        store.apply(op, reply);
                    }
                    if let Some(op) = self.plain.remove(&(sender, command.seq)) {
                        store.apply(op, reply);
                    }
                } else if let Some(command) = Command::decode(command.op) {
                    let is_opening = matches!(command.op, Op::Open { .. });
                    let is_due = is_opening
                        || command
                            .stamp
                            .is_none_or(|stamp| self.stamped.remove(&identify(stamp)));
                    // The command that opened its session may be among the missing ones.
                    if is_due && store.perform(&command, reply) != Applied::New {
                        store.perform(&Command::plain(command.op), reply);
                    }
                }
            }
        }
    }
}
