//! Remembers which undecided entries hold only commands that were executed already.
//!
//! An entry need not wait for such *null* entries of the other log (`core/order.rs`). A distant pilot has a round trip's worth of them
//! undecided at any time, and checking all their commands again for every new entry would cost the healthy pilot much of its CPU time.
//!
//! This changes no decision. A batch that is executed stays so, also when a snapshot replaces the state machine, and an answer is
//! reused only for the very same bytes.

use std::cell::RefCell;
use std::collections::BTreeMap;

use crate::batch::Batch;
use crate::core::{Acceptor, Index, PerPilot, PilotRole};
use crate::machine::StateMachine;

/// The batches that were found to be executed, by their entries.
#[derive(Default)]
pub(super) struct NullEntries(RefCell<PerPilot<BTreeMap<Index, Batch>>>);

impl NullEntries {
    /// Returns the next entry to execute, if there is one now.
    pub(super) fn next_ready(
        &self,
        core: &Acceptor,
        machine: &StateMachine,
    ) -> Option<(PilotRole, Index)> {
        for role in PilotRole::BOTH {
            let known = &mut self.0.borrow_mut()[role];
            while let Some(entry) = known
                .first_entry()
                .filter(|entry| *entry.key() <= core.log(role).executed())
            {
                entry.remove();
            }
        }
        core.next_ready(|role, index, batch| {
            self.is_null((role, index), batch, || machine.is_batch_executed(batch))
        })
    }

    fn is_null(
        &self,
        (role, index): (PilotRole, Index),
        batch: &Batch,
        check: impl FnOnce() -> bool,
    ) -> bool {
        let known = &mut self.0.borrow_mut()[role];
        // The stored batch keeps its bytes alive, so no other batch can have their address.
        if known
            .get(&index)
            .is_some_and(|same| std::ptr::eq(&raw const **same.bytes(), &raw const **batch.bytes()))
        {
            return true;
        }
        let is_null = check();
        if is_null {
            known.insert(index, batch.clone());
        }
        is_null
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::batch::{BatchBuilder, BatchCommand, ClientId};

    fn batch(seq: u64) -> Batch {
        let mut builder = BatchBuilder::default();
        builder.push(BatchCommand {
            client: ClientId(1),
            seq,
            acked: 0,
            op: &[],
        });
        builder.take(usize::MAX)
    }

    #[test]
    fn only_a_positive_answer_about_the_same_batch_is_reused() {
        let (entries, place, first) = (
            NullEntries::default(),
            (PilotRole::Pilot, Index(7)),
            batch(1),
        );
        assert!(!entries.is_null(place, &first, || false));
        assert!(entries.is_null(place, &first, || true));
        assert!(entries.is_null(place, &first, || panic!("it is checked again")));
        // A later view may propose another batch at the same index.
        assert!(!entries.is_null(place, &batch(2), || false));
    }
}
