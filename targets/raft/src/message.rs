//! The messages between replicas. Every message begins with its sender's term. Batches of entries follow an
//! [`AppendRequest`] in the format in which they are stored.

use std::time::Duration;

use bytes::{Buf, BufMut, Bytes, BytesMut};
use depfast::wire::{Wire, fields};

use crate::storage::SnapshotMeta;
use crate::types::{LogIndex, Term};

/// The version of the messages and entries, which all members must share. Raise it whenever they change.
pub(crate) const VERSION: u32 = 4;

/// The number of the call that carries a [`VoteRequest`].
pub const VOTE: u8 = 1;
/// The number of the call that carries an [`AppendRequest`].
pub const APPEND: u8 = 2;
/// The number of the call that carries a [`TimeoutNow`].
pub const TIMEOUT_NOW: u8 = 3;
/// The number of the call that carries a [`SnapshotRequest`].
pub const SNAPSHOT: u8 = 4;
/// The number of the calls with which a follower shows how fast it would be as the leader.
pub const REHEARSE: u8 = 7;

/// The kind of a vote request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElectionKind {
    /// A pre-vote, which asks whether the vote would be granted and changes no state.
    Pre,
    /// A binding request for a vote, as opposed to a pre-vote.
    Real,
    /// A request during a leadership transfer, which is granted even by a voter that still hears the leader.
    Transfer,
}

/// A candidate asks for a vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoteRequest {
    /// The term to be elected for.
    pub term: Term,
    /// Whether this is a pre-vote, a regular election or a transfer.
    pub ballot: ElectionKind,
    /// The end of the candidate's log.
    pub last_index: LogIndex,
    /// The term of the candidate's last entry.
    pub last_term: Term,
}

/// The answer to a [`VoteRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoteReply {
    /// The voter's term, from which a candidate learns that it is out of date.
    pub term: Term,
    /// Whether the vote is granted.
    pub granted: bool,
}

/// A leader asks a follower to take over: to stand for election at once. There is no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimeoutNow {
    /// The sender's term, by which the receiver recognizes a deposed leader.
    pub term: Term,
}

/// A leader's request to append entries. Without entries, it is a heartbeat.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppendRequest {
    /// The sender's term, by which the receiver recognizes a deposed leader.
    pub term: Term,
    /// The position before the entries that follow.
    pub previous: LogIndex,
    /// The term of the entry at `previous`.
    pub previous_term: Term,
    /// The leader's commit index.
    pub commit: LogIndex,
    /// The leader's latest round; an answer shows that it still led when that round began.
    pub round: u64,
    /// For how long the follower should promise not to vote, if the leader uses leases.
    pub lease: Option<Duration>,
}

/// The answer to an [`AppendRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AppendReply {
    /// The follower's term. The leader steps down if it is later than its own.
    pub term: Term,
    /// The round of the request.
    pub round: u64,
    /// How far the follower's log matches, or where the leader must resume.
    pub held: FollowerLog,
    /// Whether the follower's disk is full.
    pub full: bool,
    /// For how long the follower promises not to vote.
    pub promise: Duration,
}

/// The state of a follower's log relative to the leader's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowerLog {
    /// The log matches and is durable up to this index.
    UpTo(LogIndex),
    /// The log lacks the entry before those that were sent, so the leader should resume from this index.
    LacksFrom(LogIndex),
}

/// A leader sends the next part of its snapshot; the bytes of a chunk follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SnapshotRequest {
    /// The sender's term, by which the receiver recognizes a deposed leader.
    pub term: Term,
    /// Identifies the snapshot, so that chunks of different snapshots are never mixed.
    pub meta: SnapshotMeta,
    /// The offset of the part in the snapshot.
    pub offset: u64,
    /// Whether the message carries a chunk or ends the transfer.
    pub part: Part,
}

/// A part of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    /// A chunk of the snapshot follows the request.
    Chunk,
    /// All chunks have been sent.
    End,
}

/// The answer to a [`SnapshotRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotReply {
    /// The follower's term. The leader steps down if it is later than its own.
    pub term: Term,
    /// The part of the snapshot that the follower still needs.
    pub expects: SnapshotGap,
}

/// The part of a snapshot that a follower still needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SnapshotGap {
    /// The follower needs the part at this offset. Zero stands for the first part, whatever its offset.
    From(u64),
    /// The follower holds, and has applied, everything that the snapshot covers.
    Nothing,
}

fields!(VoteRequest: term, ballot, last_index, last_term);
fields!(VoteReply: term, granted);
fields!(TimeoutNow: term);
fields!(SnapshotReply: term, expects);

pub(crate) fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

impl Wire for AppendRequest {
    fn put(&self, out: &mut BytesMut) {
        (self.term, self.previous, self.previous_term).put(out);
        (self.commit, self.round, self.lease.map(nanos)).put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let (term, previous, previous_term) = Wire::take(from)?;
        let (commit, round, lease): (_, _, Option<u64>) = Wire::take(from)?;
        Some(Self {
            term,
            previous,
            previous_term,
            commit,
            round,
            lease: lease.map(Duration::from_nanos),
        })
    }
}

impl Wire for AppendReply {
    fn put(&self, out: &mut BytesMut) {
        (self.term, self.round, self.held, self.full).put(out);
        nanos(self.promise).put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let (term, round, held, full) = Wire::take(from)?;
        Some(Self {
            term,
            round,
            held,
            full,
            promise: Duration::from_nanos(Wire::take(from)?),
        })
    }
}

impl Wire for ElectionKind {
    fn put(&self, out: &mut BytesMut) {
        out.put_u8(match self {
            Self::Pre => 0,
            Self::Real => 1,
            Self::Transfer => 2,
        });
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        match from.try_get_u8().ok()? {
            0 => Some(Self::Pre),
            1 => Some(Self::Real),
            2 => Some(Self::Transfer),
            _ => None,
        }
    }
}

impl Wire for FollowerLog {
    fn put(&self, out: &mut BytesMut) {
        match self {
            Self::LacksFrom(index) => (false, *index).put(out),
            Self::UpTo(index) => (true, *index).put(out),
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let (holds, index) = Wire::take(from)?;
        let held = if holds { Self::UpTo } else { Self::LacksFrom };
        Some(held(index))
    }
}

impl Wire for SnapshotGap {
    fn put(&self, out: &mut BytesMut) {
        match self {
            Self::From(offset) => (false, *offset).put(out),
            Self::Nothing => (true, 0_u64).put(out),
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let (is_nothing, offset) = Wire::take(from)?;
        Some(if is_nothing {
            Self::Nothing
        } else {
            Self::From(offset)
        })
    }
}

impl Wire for SnapshotRequest {
    fn put(&self, out: &mut BytesMut) {
        let SnapshotMeta {
            index,
            term,
            configuration,
        } = self.meta.clone();
        (self.term, index, term, self.offset).put(out);
        (self.part == Part::End, configuration).put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let (sender_term, index, term, offset) = Wire::take(from)?;
        let (is_end, configuration) = Wire::take(from)?;
        Some(Self {
            term: sender_term,
            meta: SnapshotMeta {
                index,
                term,
                configuration,
            },
            offset,
            part: if is_end { Part::End } else { Part::Chunk },
        })
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use super::*;

    /// Checks that a message round-trips, and that decoding leaves the following bytes.
    fn expect_read<M: Wire + PartialEq + Debug>(message: M) {
        let mut bytes = Bytes::from([&message.encode()[..], b"rest"].concat());
        assert_eq!(M::take(&mut bytes), Some(message));
        assert_eq!(bytes, "rest");
        assert_eq!(M::take(&mut bytes), None);
    }

    #[test]
    fn messages_round_trip() {
        let (term, round, full) = (Term(1), 2, true);
        for ballot in [
            ElectionKind::Pre,
            ElectionKind::Real,
            ElectionKind::Transfer,
        ] {
            expect_read(VoteRequest {
                term,
                ballot,
                last_index: LogIndex(3),
                last_term: Term(4),
            });
        }
        expect_read(VoteReply {
            term,
            granted: true,
        });
        expect_read(TimeoutNow { term });
        for lease in [None, Some(Duration::from_millis(500))] {
            expect_read(AppendRequest {
                term,
                previous: LogIndex(6),
                previous_term: Term(7),
                commit: LogIndex(8),
                round,
                lease,
            });
        }
        for held in [
            FollowerLog::UpTo(LogIndex(9)),
            FollowerLog::LacksFrom(LogIndex(10)),
        ] {
            for promise in [Duration::ZERO, Duration::from_millis(500)] {
                expect_read(AppendReply {
                    term,
                    round,
                    held,
                    full,
                    promise,
                });
            }
        }
        for part in [Part::Chunk, Part::End] {
            let meta = SnapshotMeta {
                index: LogIndex(11),
                term: Term(12),
                configuration: Bytes::from_static(b"group"),
            };
            expect_read(SnapshotRequest {
                term,
                meta,
                offset: 13,
                part,
            });
        }
        for expects in [SnapshotGap::From(14), SnapshotGap::Nothing] {
            expect_read(SnapshotReply { term, expects });
        }
    }
}
