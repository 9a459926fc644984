//! Execution of decided entries, in the one order that all replicas agree on.

use std::rc::Rc;

use super::Copilot;
use super::header::LastChange;
use super::null_entries::NullEntries;
use super::proxy::Results;
use super::state::CopilotState;

/// How many entries are executed before other coroutines run.
const MAX_ENTRIES_PER_STEP: usize = 64;

impl Copilot {
    pub(crate) async fn execute_forever(self: Rc<Self>) {
        let (mut results, null_entries) = (Results::default(), NullEntries::default());
        loop {
            self.progressed
                .wait("executable entries", |()| {
                    let state = self.state.borrow();
                    null_entries
                        .next_ready(&state.core, &state.machine)
                        .is_some()
                })
                .await;
            self.execute_some(&mut self.state.borrow_mut(), &null_entries, &mut results);
            let executed_below = self.state.borrow().proxy.low;
            self.decisions_safe().await;
            self.acknowledge(executed_below);
            results.send();
            self.progressed.set(());
            self.env.yield_now().await;
        }
    }

    fn execute_some(
        &self,
        state: &mut CopilotState,
        null_entries: &NullEntries,
        results: &mut Results,
    ) {
        let CopilotState {
            core,
            machine,
            proxy,
            decided_at,
            last_change,
            ..
        } = state;
        let mut has_loss = false;
        for _ in 0..MAX_ENTRIES_PER_STEP {
            let next = null_entries.next_ready(core, machine);
            let Some((role, index)) = next else { break };
            let value = core
                .decision(role, index)
                .and_then(|commit| commit.choice.value.as_ref());
            if let Some(value) = value {
                let applied = machine.applied;
                machine.execute(&value.batch, |store, command, result| {
                    proxy.executed(store, command, result, results);
                });
                if machine.applied > applied {
                    *last_change = LastChange::at(role, index);
                }
                has_loss |= proxy.detects_loss(&value.batch);
            }
            core.executed(role, index);
            decided_at[role].remove(&index);
        }
        if has_loss {
            self.go_back(state);
        }
    }
}
