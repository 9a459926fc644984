//! Executes batches although entries before them may be missing.
//!
//! A running replica skips a command whose predecessors it lacks, or whose sender has moved on, because the command comes again or
//! has come before. Here neither may be true, and the command may have been acknowledged. So each one that has not taken effect is
//! executed exactly once, and those of one sender keep their order as far as the batches show it.

use std::collections::{BTreeMap, BTreeSet};

use bytes::BytesMut;
use kv::store::Applied;
use kv::{Command, Op, Stamp, Store};

use crate::batch::Batch;
use crate::machine::{STAMPED, StateMachine};

/// Returns the store after these batches.
pub(super) fn execute(machine: StateMachine, batches: &[&Batch]) -> Store {
    let StateMachine {
        mut store,
        executed_commands,
        ..
    } = machine;
    let identify = |stamp: Stamp| (stamp.session, stamp.generation, stamp.seq);
    let (mut plain, mut stamped) = (BTreeMap::new(), BTreeSet::new());
    for command in batches.iter().flat_map(|batch| batch.commands()) {
        if command.client == STAMPED {
            let stamp = Command::stamp_of(command.op);
            stamped.extend(
                stamp
                    .filter(|stamp| !store.has_executed(*stamp) && !store.is_settled(*stamp))
                    .map(identify),
            );
        } else if !command.op.is_empty()
            && !executed_commands.is_executed(command.client, command.seq)
        {
            plain.insert((command.client, command.seq), command.op);
        }
    }
    for group in batches.iter().flat_map(|batch| batch.groups()) {
        for command in group.commands().into_iter().flatten() {
            let (sender, reply) = (command.client, &mut BytesMut::new());
            if sender != STAMPED {
                let earlier = if group.is_ordered {
                    command.seq
                } else {
                    command.acked.min(command.seq)
                };
                for (_, op) in plain.extract_if((sender, 0)..(sender, earlier), |_, _| true) {
                    store.apply(op, reply);
                }
                if let Some(op) = plain.remove(&(sender, command.seq)) {
                    store.apply(op, reply);
                }
            } else if let Some(command) = Command::decode(command.op) {
                let is_opening = matches!(command.op, Op::Open { .. });
                let is_due = is_opening
                    || command
                        .stamp
                        .is_none_or(|stamp| stamped.remove(&identify(stamp)));
                // The command that opened its session may be among the missing ones.
                if is_due && store.perform(&command, reply) != Applied::New {
                    store.perform(&Command::plain(command.op), reply);
                }
            }
        }
    }
    store
}
