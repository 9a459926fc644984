//! Tracks which commands of plain clients were executed, so that none is executed twice.
//!
//! Every command normally comes through both logs, and more often when its sender repeats it. This state depends only
//! on the commands that were executed and on their order, so it is the same on all replicas. (Commands of sessions are
//! known to the store by their stamps.)
//!
//! A sender's groups can be lost or overtake each other, but a Redis client relies on the order of its pipeline. A group with
//! a request that follows an unanswered one of the same connection is therefore marked as ordered. It is skipped unless all
//! earlier commands of its sender were executed, and the sender repeats it. A skipped group does not count as executed, so no
//! replica eliminates a dependency on it, and all skip it at the same place in the order.

use std::collections::{BTreeMap, VecDeque};

use bytes::{Bytes, BytesMut};

use crate::batch::{BatchCommand, ClientId, CommandRun};
use crate::wire::Wire;

/// The maximum spread of the sequence numbers that a sender has in flight. Commands that are further behind the latest
/// one count as executed.
pub const WINDOW: u64 = 1 << 16;

/// The commands of one sender.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Sender {
    /// All commands below this sequence number are executed.
    low: u64,
    executed: VecDeque<bool>,
}

/// The commands of all senders.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ExecutedCommands(BTreeMap<ClientId, Sender>);

impl Sender {
    fn is_executed(&self, seq: u64) -> bool {
        match seq.checked_sub(self.low).map(usize::try_from) {
            None => true,
            Some(Ok(place)) => self.executed.get(place).copied().unwrap_or(false),
            Some(Err(_)) => false,
        }
    }

    fn forget_below(&mut self, low: u64) {
        while self.low < low {
            if self.executed.pop_front().is_none() {
                self.low = low;
                return;
            }
            self.low += 1;
        }
    }

    fn note(&mut self, seq: u64) {
        let Some(place) = seq.checked_sub(self.low) else {
            return;
        };
        let place = usize::try_from(place).expect("the window is small");
        if self.executed.len() <= place {
            self.executed.resize(place + 1, false);
        }
        self.executed[place] = true;
        // Each ordered group would otherwise look through all commands before it, of which overload leaves thousands.
        while self.executed.pop_front_if(|is_done| *is_done).is_some() {
            self.low += 1;
        }
    }
}

impl ExecutedCommands {
    /// Whether a command was executed.
    pub fn is_executed(&self, client: ClientId, seq: u64) -> bool {
        let sender = self.0.get(&client);
        sender.is_some_and(|sender| sender.is_executed(seq))
    }

    /// Whether all commands of a group were executed.
    pub fn is_group_executed(&self, group: &CommandRun<'_>) -> bool {
        let Some(sender) = self.0.get(&group.client) else {
            return group.count == 0;
        };
        let mut numbers = group.first..group.first.saturating_add(group.count.into());
        numbers.all(|seq| sender.is_executed(seq))
    }

    /// Whether an ordered group has overtaken an earlier one of its sender.
    pub fn is_early(&self, group: &CommandRun<'_>) -> bool {
        group.is_ordered
            && self.0.get(&group.client).map_or(group.first > 0, |sender| {
                (sender.low..group.first).any(|seq| !sender.is_executed(seq))
            })
    }

    /// Marks a command as executed. Returns false, and changes nothing, if it already was.
    pub fn note(&mut self, command: &BatchCommand<'_>) -> bool {
        let sender = self.0.entry(command.client).or_default();
        if sender.is_executed(command.seq) {
            return false;
        }
        let window = command.seq.saturating_sub(WINDOW - 1);
        sender.forget_below(command.acked.min(command.seq).max(window));
        sender.note(command.seq);
        true
    }
}

impl Wire for ExecutedCommands {
    fn put(&self, out: &mut BytesMut) {
        let senders: Vec<_> = self.0.iter().collect();
        (senders.len() as u64).put(out);
        for (client, sender) in senders {
            (client.0, sender.low).put(out);
            let executed: Vec<bool> = sender.executed.iter().copied().collect();
            executed.put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let count = u64::take(from)?;
        let sender = |_| {
            let (client, low) = Wire::take(from)?;
            let executed = Vec::<bool>::take(from)?.into();
            Some((ClientId(client), Sender { low, executed }))
        };
        (0..count).map(sender).collect::<Option<_>>().map(Self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENT: ClientId = ClientId(7);

    fn command(seq: u64, acked: u64) -> BatchCommand<'static> {
        BatchCommand {
            client: CLIENT,
            seq,
            acked,
            op: b"",
        }
    }

    #[test]
    fn commands_may_come_in_any_order_but_each_once() {
        let mut seen = ExecutedCommands::default();
        seen.note(&command(3, 0));
        assert!(seen.is_executed(CLIENT, 3) && !seen.is_executed(CLIENT, 2));
        assert!(seen.note(&command(2, 0)) && !seen.note(&command(2, 0)));
        assert!(seen.is_executed(CLIENT, 2) && !seen.is_executed(CLIENT, 4));
        assert!(!seen.is_executed(ClientId(8), 3));
    }

    #[test]
    fn forgotten_commands_are_not_executed_again() {
        let mut seen = ExecutedCommands::default();
        for seq in 0..10 {
            seen.note(&command(seq, 0));
        }
        seen.note(&command(10, 8));
        assert!(seen.is_executed(CLIENT, 7));
        seen.note(&command(WINDOW + 100, 0));
        assert!(seen.is_executed(CLIENT, 99) && !seen.is_executed(CLIENT, 101));
        assert_eq!(ExecutedCommands::decode(seen.encode()), Some(seen));
    }
}
