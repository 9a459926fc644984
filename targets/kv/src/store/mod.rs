//! The state machine.

mod apply;
mod map;
mod sessions;
mod shard;
mod snapshot;
#[cfg(test)]
mod tests;

use std::hash::BuildHasher as _;

use bytes::BytesMut;
use foldhash::quality::FixedState;
use resp::encode;

use crate::command::{Command, Op, Query, Stamp};
pub use apply::VALUE_BYTES;
use map::Map;
pub use sessions::{MAX_SESSIONS, WINDOW};
use sessions::{SessionCheck, Sessions};
pub use snapshot::{BadSnapshot, Restoring, Snapshot};

/// The keys with their values, and the clients' sessions. Equal sequences of commands give equal stores and equal
/// replies.
#[derive(Debug, Default)]
pub struct Store {
    map: Map,
    sessions: Sessions,
}

/// The effect of applying a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Applied {
    /// The command was executed.
    New,
    /// The command [had taken effect](Store::has_executed) before, and changed nothing.
    Copy,
    /// The command's session is not open, so nothing changed.
    Refused,
}

impl Store {
    /// Applies one log entry and appends the reply. A stamped command takes effect once; its duplicates get the same
    /// reply.
    ///
    /// # Panics
    ///
    /// Panics if the entry is not a command. The log is verified, so that would be a bug.
    #[inline]
    pub fn apply(&mut self, entry: &[u8], reply: &mut BytesMut) -> Applied {
        let command = Command::decode(entry).expect("only encoded commands enter the log");
        self.perform(&command, reply)
    }

    /// Prefetches the data that these entries will access, without changing the store.
    pub fn prefetch<'a>(&self, entries: impl Iterator<Item = &'a [u8]>) {
        self.map.prefetch(
            entries.filter_map(|entry| match Command::decode(entry)?.op {
                Op::Set { key, .. } => Some(key),
                _ => None,
            }),
        );
    }

    /// Applies one command, as [`Store::apply`] does.
    pub fn perform(&mut self, command: &Command<'_>, reply: &mut BytesMut) -> Applied {
        match (command.stamp, &command.op) {
            (None, op) => self.map.apply(op, reply),
            (Some(stamp), Op::Open { generation }) => {
                match self.sessions.open(stamp.session, *generation) {
                    Ok(generation) => encode::integer(reply, generation.cast_signed()),
                    Err(gone) => encode::error(reply, gone),
                }
            }
            (Some(stamp), op) => {
                return self
                    .sessions
                    .once(stamp, reply, |reply| self.map.apply(op, reply));
            }
        }
        Applied::New
    }

    /// Whether a stamped command has taken effect in a session that is still open. This turns false again when the session
    /// is closed, so only [`is_settled`](Self::is_settled) says anything about the future.
    #[inline]
    pub fn has_executed(&self, stamp: Stamp) -> bool {
        matches!(
            self.sessions.look_up(stamp),
            SessionCheck::Copy(_) | SessionCheck::Stale
        )
    }

    /// Whether a stamped command changes nothing, now and after any further commands.
    #[inline]
    pub fn is_settled(&self, stamp: Stamp) -> bool {
        stamp.generation.is_some_and(|generation| {
            generation <= self.sessions.clock
                && !matches!(self.sessions.look_up(stamp), SessionCheck::New)
        })
    }

    /// Whether the session of a stamp is open.
    pub fn has_session(&self, stamp: Stamp) -> bool {
        !matches!(self.sessions.look_up(stamp), SessionCheck::Gone)
    }

    /// Replaces [`MAX_SESSIONS`], for simulations. All replicas must use the same limit throughout the life of their logs.
    pub fn set_max_sessions(&mut self, limit: usize) {
        self.sessions.max_open = limit.max(1);
    }

    /// A hash of all keys, values and sessions, with which tests compare stores.
    pub fn digest(&self) -> u64 {
        let hasher = FixedState::default();
        let pairs = self.map.pairs().map(|pair| hasher.hash_one(pair));
        let sessions = self
            .sessions
            .open
            .iter()
            .map(|session| hasher.hash_one(session));
        pairs
            .chain(sessions)
            .fold(self.sessions.clock, u64::wrapping_add)
    }

    /// Appends the reply to a duplicate of a command that [has taken effect](Self::has_executed). This is the original
    /// reply, or an error if that is no longer kept.
    pub fn reply_to_copy(&self, stamp: Stamp, reply: &mut BytesMut) {
        self.sessions.look_up(stamp).reply(reply);
    }

    /// Executes a read-only query and appends its reply.
    pub fn query(&self, query: &Query, reply: &mut BytesMut) {
        self.map.query(query, reply);
    }

    /// Returns the length of a key's value, which is 0 if there is none.
    pub fn value_bytes(&self, key: &[u8]) -> usize {
        self.map.get(key).map_or(0, <[u8]>::len)
    }

    /// Returns the number of keys.
    pub const fn len(&self) -> usize {
        self.map.len()
    }

    /// Whether the store has no keys.
    pub const fn is_empty(&self) -> bool {
        self.map.len() == 0
    }

    /// How many sessions are open.
    pub fn sessions(&self) -> usize {
        self.sessions.len()
    }

    /// Returns a chunked snapshot of the current state. The store may change while the chunks are written. Equal stores
    /// produce equal bytes.
    pub fn snapshot(&self) -> Snapshot {
        self.snapshot_in_chunks(snapshot::CHUNK)
    }

    /// A [snapshot](Self::snapshot) whose chunks end after `bytes`, if that is less than usual.
    pub fn snapshot_in_chunks(&self, bytes: usize) -> Snapshot {
        Snapshot::new(self.sessions.clone(), self.map.clone(), bytes)
    }
}
