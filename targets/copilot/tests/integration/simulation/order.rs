//! Computes the order of execution from the decisions alone, independently of the replicas' incremental algorithm.

use std::collections::{BTreeMap, BTreeSet};

use depfast_copilot::Mutation;
use depfast_copilot::batch::{BatchBuilder, BatchCommand, ClientId, CommandRun};
use depfast_copilot::core::{Choice, Index, PerPilot, PilotRole};
use depfast_copilot::machine::{STAMPED, StateMachine};
use kv::{Op, SessionId};

use super::cluster::Setup;

pub(crate) type Decisions = PerPilot<BTreeMap<Index, Choice>>;

/// The unique identifier of a command.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Name {
    Plain(ClientId, u64),
    Session(SessionId, u64),
}

/// Commands in the order in which they take effect.
pub(crate) struct Order {
    named: BTreeSet<Name>,
    machine: StateMachine,
    /// The expected digest of a replica, indexed by the number of commands that it has executed.
    digests: Vec<u64>,
    /// The index up to which all decisions of each log are known.
    known: PerPilot<Index>,
}

impl Order {
    /// The pilot's entry `i` comes before the copilot's `k` exactly if `i <= D(k)`, the greatest dependency of the copilot's
    /// entries up to `k`.
    ///
    /// All that was `executed` is in the order, as far as its decisions are known.
    pub(crate) fn of(
        setup: &Setup,
        decisions: &Decisions,
        executed: &PerPilot<Index>,
    ) -> Result<Self, String> {
        let logs = PerPilot::new(|role| from_beginning(&decisions[role]));
        let mut order = Self {
            named: BTreeSet::new(),
            machine: StateMachine::default(),
            digests: vec![StateMachine::default().digest],
            known: PerPilot::new(|role| Index(logs[role].len() as u64)),
        };
        order.machine.store.set_max_sessions(setup.sizes.sessions);
        // The mistake has to show as a difference between replicas, not as one between them and this machine.
        order.machine.counts_refusals = setup.mutation == Some(Mutation::CountRefusedCommands);
        let mut pilots = logs[PilotRole::Pilot].iter();
        let mut reach = Index::ZERO;
        let has_all_of_pilot = executed[PilotRole::Pilot] <= order.known[PilotRole::Pilot];
        for (index, choice) in (1..).map(Index).zip(&logs[PilotRole::Copilot]) {
            for _ in reach.until(choice.dep) {
                match pilots.next() {
                    Some(entry) => order.execute(entry)?,
                    // The entry was executed without waiting for the missing ones, so they must change nothing.
                    None if has_all_of_pilot && index <= executed[PilotRole::Copilot] => break,
                    None => return Ok(order),
                }
            }
            reach = reach.max(choice.dep);
            order.execute(choice)?;
        }
        if order.known[PilotRole::Copilot] >= executed[PilotRole::Copilot] {
            // Any of these entries that was executed anywhere comes before the copilot's next entry.
            for entry in pilots {
                order.execute(entry)?;
            }
        }
        Ok(order)
    }

    fn execute(&mut self, choice: &Choice) -> Result<(), String> {
        let Some(value) = &choice.value else {
            return Ok(());
        };
        for group in value.batch.groups() {
            let is_missing = |seq| !self.named.contains(&Name::Plain(group.client, seq));
            if !group.is_ordered || !(group.acked..group.first).any(is_missing) {
                self.execute_group(group)?;
            }
        }
        Ok(())
    }

    fn execute_group(&mut self, group: CommandRun<'_>) -> Result<(), String> {
        for command in group.commands().unwrap() {
            let is_admissible = self.is_admissible(&command);
            let is_due = is_admissible && name(&command).is_none_or(|name| self.named.insert(name));
            let mut alone = BatchBuilder::default();
            alone.push(command);
            self.machine.execute(&alone.take(usize::MAX), |_, _, _| {});
            let took_effect = self.machine.applied == self.digests.len() as u64;
            if took_effect {
                self.digests.push(self.machine.digest);
            }
            if is_due && !took_effect {
                return Err(format!("order: {command:?} counts as executed before"));
            }
            if took_effect && !is_due && !self.machine.counts_refusals {
                return Err(format!(
                    "order: {command:?} is executed twice or without its session"
                ));
            }
        }
        Ok(())
    }

    /// Whether the session of a command is open, if it needs one.
    fn is_admissible(&self, command: &BatchCommand<'_>) -> bool {
        match name(command) {
            Some(Name::Session(..)) => self
                .machine
                .store
                .has_session(kv::Command::stamp_of(command.op).unwrap()),
            _ => true,
        }
    }

    /// I5: every digest that a replica ever had is that of a prefix of this order, if all that was `executed` is known.
    /// Returns how many were compared.
    pub(crate) fn check(
        &self,
        digests: &BTreeMap<u64, u64>,
        executed: &PerPilot<Index>,
    ) -> Result<u64, String> {
        let is_whole = PilotRole::BOTH
            .into_iter()
            .all(|role| executed[role] <= self.known[role]);
        let mut compared = 0;
        for (count, digest) in digests {
            let right = usize::try_from(*count).ok();
            match right.and_then(|count| self.digests.get(count)) {
                Some(right) if right == digest => compared += 1,
                None if !is_whole => {}
                _ => {
                    return Err(format!(
                        "order: not what was executed as the first {count} commands"
                    ));
                }
            }
        }
        Ok(compared)
    }
}

/// Returns the decisions up to the first gap.
fn from_beginning(decisions: &BTreeMap<Index, Choice>) -> Vec<&Choice> {
    let mut next = Index::ZERO;
    let known = decisions.iter().take_while(|(index, _)| {
        next = next.next();
        **index == next
    });
    known.map(|(_, choice)| choice).collect()
}

/// Returns a command's identifier. A command that opens a session has none, because it is executed and answered every
/// time.
fn name(command: &BatchCommand<'_>) -> Option<Name> {
    if command.client != STAMPED {
        return Some(Name::Plain(command.client, command.seq));
    }
    let stamped = kv::Command::decode(command.op)?;
    let stamp = stamped.stamp?;
    let opens = matches!(stamped.op, Op::Open { .. });
    (!opens).then_some(Name::Session(stamp.session, stamp.seq))
}
