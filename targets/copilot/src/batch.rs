//! The encoding of commands as groups and batches.
//!
//! A group is a run of commands of one client: `client u64 | acked u64 | first u64 | count u32`, then each command with
//! its length before it (`u32`, little endian). It is built once, where the client is connected, and goes unchanged
//! through both logs, so that every copy of a command is identical. Commands of sessions share one group, whoever sent
//! them: their stamps tell them apart, and `first` only [names](GroupName) the group. A batch is some groups one after the other.
//!
//! The top bit of `acked` marks an [ordered](CommandRun::is_ordered) group.

use std::collections::VecDeque;
use std::fmt;

use bytes::{BufMut, Bytes, BytesMut};

/// The sender of a command: either a client's session, or a replica that forwards the commands of plain clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ClientId(pub u64);

/// Identifies a group, all of whose copies are identical.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct GroupName {
    /// The sender.
    pub client: ClientId,
    /// The sequence number of the first command.
    pub first: u64,
}

/// A client's command, with the client's acknowledgement of earlier replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BatchCommand<'a> {
    /// The sender, which together with a sequence number identifies a command.
    pub client: ClientId,
    /// The sequence number, which the client increments for each command.
    pub seq: u64,
    /// The client has the answers to everything below this number and will not repeat it.
    pub acked: u64,
    /// The encoded store command, which is empty for a read.
    pub op: &'a [u8],
}

/// Commands that are proposed together as one entry.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Batch(Bytes);

const HEAD: usize = 28;
const ORDERED: u64 = 1 << 63;

impl Batch {
    /// Validates bytes from a peer or from the disk. Returns `None` if they are not a batch.
    pub fn checked(bytes: Bytes) -> Option<Self> {
        let mut groups = CommandRuns { rest: &bytes };
        let whole = groups.by_ref().all(|group| group.commands().is_some());
        (whole && groups.rest.is_empty() && !bytes.is_empty()).then_some(Self(bytes))
    }

    /// A batch without commands.
    pub const fn empty() -> Self {
        Self(Bytes::from_static(&[0; HEAD]))
    }

    /// The bytes to send or store.
    pub const fn bytes(&self) -> &Bytes {
        &self.0
    }

    /// Iterates over the groups in order.
    pub fn groups(&self) -> CommandRuns<'_> {
        CommandRuns { rest: &self.0 }
    }

    /// Iterates over the commands in order.
    pub fn commands(&self) -> impl Iterator<Item = BatchCommand<'_>> {
        self.groups().filter_map(CommandRun::commands).flatten()
    }
}

impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list()
            .entries(
                self.commands()
                    .map(|command| (command.client.0, command.seq)),
            )
            .finish()
    }
}

/// The groups of a batch.
#[derive(Clone, Debug)]
pub struct CommandRuns<'a> {
    rest: &'a [u8],
}

/// A run of commands of one client.
#[derive(Clone, Copy, Debug)]
pub struct CommandRun<'a> {
    /// The sender, which together with a sequence number identifies a command.
    pub client: ClientId,
    /// The client has the replies to all commands below this sequence number.
    pub acked: u64,
    /// Whether the group may be executed only after all earlier commands of its sender.
    pub is_ordered: bool,
    /// The sequence number of the first command.
    pub first: u64,
    /// The number of commands, which are numbered consecutively from `first`.
    pub count: u32,
    /// The encoded group, including its header.
    pub bytes: &'a [u8],
}

impl<'a> Iterator for CommandRuns<'a> {
    type Item = CommandRun<'a>;

    fn next(&mut self) -> Option<CommandRun<'a>> {
        let whole = self.rest;
        let (client, rest) = whole.split_first_chunk()?;
        let (acked, rest) = rest.split_first_chunk()?;
        let (first, rest) = rest.split_first_chunk()?;
        let (count, mut rest) = rest.split_first_chunk()?;
        let count = u32::from_le_bytes(*count);
        for _ in 0..count {
            let (length, tail) = rest.split_first_chunk()?;
            rest = tail.get(u32::from_le_bytes(*length) as usize..)?;
        }
        self.rest = rest;
        Some(CommandRun {
            client: ClientId(u64::from_le_bytes(*client)),
            acked: u64::from_le_bytes(*acked) & !ORDERED,
            is_ordered: u64::from_le_bytes(*acked) & ORDERED != 0,
            first: u64::from_le_bytes(*first),
            count,
            bytes: &whole[..whole.len() - rest.len()],
        })
    }
}

impl<'a> CommandRun<'a> {
    /// Identifies the group.
    pub const fn name(&self) -> GroupName {
        GroupName {
            client: self.client,
            first: self.first,
        }
    }

    /// Iterates over the commands in order. Returns `None` if their sequence numbers are invalid.
    pub fn commands(self) -> Option<impl Iterator<Item = BatchCommand<'a>>> {
        self.first.checked_add(u64::from(self.count))?;
        let mut rest = &self.bytes[HEAD..];
        let commands = (self.first..).map_while(move |seq| {
            let (length, tail) = rest.split_first_chunk()?;
            let (op, tail) = tail.split_at_checked(u32::from_le_bytes(*length) as usize)?;
            rest = tail;
            Some(BatchCommand {
                client: self.client,
                seq,
                acked: self.acked,
                op,
            })
        });
        Some(commands)
    }
}

/// Collects groups of commands into batches.
#[derive(Debug, Default)]
pub struct BatchBuilder {
    groups: VecDeque<Bytes>,
    bytes: usize,
    commands: u64,
}

/// Reads a group that is known to be whole.
fn group_of(bytes: &[u8]) -> CommandRun<'_> {
    let group = CommandRuns { rest: bytes }.next();
    group.expect("only whole groups are collected")
}

impl BatchBuilder {
    /// Appends a group of one command.
    pub fn push(&mut self, command: BatchCommand<'_>) {
        let mut group = GroupBuilder::default();
        group.push(|op| op.put_slice(command.op));
        let group = group.finish(command.client, command.acked, command.seq);
        self.extend(&group);
    }

    /// Appends groups that are already encoded.
    pub fn extend(&mut self, groups: &Bytes) {
        for group in (CommandRuns { rest: groups }) {
            self.commands += u64::from(group.count);
            self.bytes += group.bytes.len();
            self.groups.push_back(groups.slice_ref(group.bytes));
        }
    }

    /// The number of commands that are not taken yet.
    pub const fn commands(&self) -> u64 {
        self.commands
    }

    /// The size of the groups that are not taken yet.
    pub const fn bytes(&self) -> usize {
        self.bytes
    }

    /// Iterates over the groups that are not taken yet.
    pub fn groups(&self) -> impl Iterator<Item = CommandRun<'_>> {
        self.groups.iter().map(|bytes| group_of(bytes))
    }

    /// Whether nothing was gathered.
    pub fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Discards groups from the front for as long as they are obsolete.
    pub fn skip(&mut self, is_obsolete: impl Fn(&CommandRun<'_>) -> bool) {
        while self.pop_if(&is_obsolete).is_some() {}
    }

    fn pop_if(&mut self, is_wanted: impl FnOnce(&CommandRun<'_>) -> bool) -> Option<Bytes> {
        let first = Some(group_of(self.groups.front()?)).filter(is_wanted)?;
        self.commands -= u64::from(first.count);
        self.bytes -= first.bytes.len();
        self.groups.pop_front()
    }

    /// Removes and returns a batch of the first groups, of at most `limit` bytes. A first group that is longer is
    /// returned alone.
    pub fn take(&mut self, limit: usize) -> Batch {
        self.take_needed(limit, |_| false).unwrap_or(Batch::empty())
    }

    /// Like [`take`](Self::take), but discards the obsolete groups. Returns `None` if there are no others.
    pub fn take_needed(
        &mut self,
        limit: usize,
        is_obsolete: impl Fn(&CommandRun<'_>) -> bool,
    ) -> Option<Batch> {
        let (mut taken, mut bytes) = (Vec::new(), 0);
        let mut is_needed = false;
        while let Some(group) = self.pop_if(|group| {
            is_needed = !is_obsolete(group);
            !is_needed || bytes == 0 || bytes + group.bytes.len() <= limit
        }) {
            if is_needed {
                bytes += group.len();
                taken.push(group);
            }
        }
        match taken.len() {
            0 | 1 => taken.pop().map(Batch),
            _ => Some(Batch(taken.concat().into())),
        }
    }
}

/// Collects commands into a group.
#[derive(Debug)]
pub struct GroupBuilder {
    bytes: BytesMut,
    count: u32,
    is_ordered: bool,
}

impl Default for GroupBuilder {
    fn default() -> Self {
        let mut bytes = BytesMut::with_capacity(256);
        bytes.put_bytes(0, HEAD);
        Self {
            bytes,
            count: 0,
            is_ordered: false,
        }
    }
}

impl GroupBuilder {
    /// Appends a command, whose bytes `write` produces.
    pub fn push(&mut self, write: impl FnOnce(&mut BytesMut)) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(&[0; 4]);
        write(&mut self.bytes);
        let length = u32::try_from(self.bytes.len() - start - 4)
            .expect("commands are bounded far below 4 GiB");
        self.bytes[start..start + 4].copy_from_slice(&length.to_le_bytes());
        self.count += 1;
    }

    /// Makes the group wait for all earlier commands of its sender.
    pub const fn set_ordered(&mut self) {
        self.is_ordered = true;
    }

    /// How many commands there are.
    pub const fn count(&self) -> u32 {
        self.count
    }

    /// Returns the encoded size in bytes, including the header.
    pub fn size(&self) -> usize {
        self.bytes.len()
    }

    /// Returns the encoded group, with the given sender, acknowledgement and first sequence number.
    pub fn finish(mut self, client: ClientId, acked: u64, first: u64) -> Bytes {
        let mut head = &mut self.bytes[..HEAD];
        head.put_u64_le(client.0);
        head.put_u64_le(if self.is_ordered {
            acked | ORDERED
        } else {
            acked
        });
        head.put_u64_le(first);
        head.put_u32_le(self.count);
        self.bytes.freeze()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn commands_round_trip(ops: Vec<(u64, u32, Vec<u8>)>) {
            let mut builder = BatchBuilder::default();
            for (client, seq, op) in &ops {
                builder.push(BatchCommand { client: ClientId(*client), seq: (*seq).into(), acked: 3, op });
            }
            if !ops.is_empty() {
                let batch = Batch::checked(builder.take(usize::MAX).bytes().clone()).unwrap();
                let found: Vec<_> = batch.commands().map(|c| (c.client.0, c.seq as u32, c.op.to_vec())).collect();
                prop_assert_eq!(found, ops);
            }
        }

        #[test]
        fn a_long_queue_is_proposed_in_order_and_in_parts(lengths in prop::collection::vec(0usize..200, 1..40)) {
            let mut builder = BatchBuilder::default();
            for (seq, length) in (0..).zip(&lengths) {
                builder.push(BatchCommand { client: ClientId(1), seq, acked: 0, op: &vec![7; *length] });
            }
            let mut found = Vec::new();
            while !builder.is_empty() {
                let part = Batch::checked(builder.take(300).bytes().clone()).unwrap();
                prop_assert!(part.bytes().len() <= 300 || part.groups().count() == 1);
                found.extend(part.commands().map(|command| (command.seq, command.op.len())));
            }
            prop_assert_eq!(found, (0..).zip(lengths).collect::<Vec<_>>());
        }

        #[test]
        fn any_bytes_are_read_without_panic(bytes: Vec<u8>) {
            if let Some(batch) = Batch::checked(bytes.into()) {
                let _whatever = batch.commands().count();
            }
        }
    }
}
