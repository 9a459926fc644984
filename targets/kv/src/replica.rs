//! The interface between a replication protocol and the front end.

use std::fmt;

use depfast::NodeId;

use crate::command::{Command, Query};
use crate::front::Ticket;
use crate::server::MemberEndpoints;

/// A member of a replicated store.
///
/// Every ticket is answered exactly once, now or later, by [`Ticket::answer`] or [`Ticket::refuse`]. The front end limits the
/// unanswered requests ([`ClientLimits`](crate::ClientLimits)), so a replica takes all that it is given.
pub trait Replica {
    /// Orders a write, or a read of a session. Its ticket is answered when it is durable on a quorum and applied.
    fn write(&self, command: Command<'_>, ticket: Ticket);

    /// Answers a read, which sees every write that was answered before.
    fn read(&self, query: Query, ticket: Ticket);

    /// The length of a key's value in this replica's store, which is 0 if there is none. It serves to estimate replies.
    fn value_bytes(&self, key: &[u8]) -> usize;

    /// The replica's role and progress.
    fn status(&self) -> ReplicaStatus;

    /// Whether the stamps of its commands name the generation of their session. Without it, a reopened session would execute
    /// a retry again, so only a deliberate violation turns this off.
    fn needs_generations(&self) -> bool {
        true
    }

    /// Whether its disk has room for more writes.
    fn has_disk_space(&self) -> bool {
        true
    }

    /// Changes the members of the group (`DF.MEMBER ADD|REMOVE`). Its ticket is answered with `OK` when the change is
    /// committed. That may take long, because a new member has to catch up first.
    fn change_members(&self, change: MemberChange, ticket: Ticket) {
        let _unused = change;
        ticket.refuse(Refusal::Rejected("this system cannot change its members"));
    }

    /// The members as this replica knows them, by id (`DF.MEMBER LIST`).
    fn members(&self) -> Vec<MemberInfo> {
        Vec::new()
    }

    /// Transfers leadership (`DF.TRANSFER`) to a member, or to the most up-to-date one. Its ticket is answered with `OK` when
    /// the transfer has started.
    fn transfer(&self, to: Option<NodeId>, ticket: Ticket) {
        let _unused = to;
        ticket.refuse(Refusal::Rejected("this system cannot transfer leadership"));
    }

    /// The pilot and the copilot, as far as they are known, in a protocol that has them.
    fn pilots(&self) -> [Option<NodeId>; 2] {
        [None; 2]
    }

    /// The protocol's counters since the replica started, by their names in `INFO`.
    fn counters(&self) -> Vec<(&'static str, u64)> {
        Vec::new()
    }
}

/// A change of the group, by one member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// Adds a member, which must already be running with `--join`.
    Add(NodeId, MemberEndpoints),
    /// Removes a member, or cancels its addition.
    Remove(NodeId),
}

/// One member of the group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberInfo {
    /// The number that identifies the replica within its group.
    pub id: NodeId,
    /// The address for peers, as `host:port`.
    pub peer: String,
    /// The address for clients, as `host:port`.
    pub client: String,
    /// Whether the member counts in quorums. Otherwise it is a learner.
    pub voter: bool,
}

/// The role of a replica in its group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaRole {
    /// The replica orders all writes of the group.
    Leader,
    /// The replica stores entries that others propose.
    Follower,
    /// The replica is asking for votes to become the leader.
    Candidate,
    /// The replica is catching up, and does not vote yet.
    Learner,
    /// The replica orders writes, together with a copilot.
    Pilot,
    /// The replica orders writes, together with a pilot.
    Copilot,
}

impl fmt::Display for ReplicaRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Learner => "learner",
            Self::Pilot => "pilot",
            Self::Copilot => "copilot",
        })
    }
}

/// The state of a replica at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// The number that identifies the replica within its group.
    pub id: NodeId,
    /// The role that the replica currently believes it has.
    pub role: ReplicaRole,
    /// The leader, if the replica knows one.
    pub leader: Option<NodeId>,
    /// The current term, view or ballot.
    pub term: u64,
    /// The highest log index that is known to be committed.
    pub commit: u64,
    /// The highest log index that has been applied.
    pub applied: u64,
    /// The index of the last log entry.
    pub last: u64,
    /// The number of keys in the store.
    pub keys: usize,
}

impl fmt::Display for ReplicaStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            id,
            role,
            term,
            commit,
            applied,
            last,
            ..
        } = self;
        write!(
            f,
            "{id} {role} term={term} applied={applied}/{commit}/{last}"
        )?;
        self.leader
            .map_or(Ok(()), |leader| write!(f, " leader={leader}"))
    }
}

/// Why a request is not served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// Another member is the leader, or no leader is known. The request had no effect here.
    NotLeader(Option<NodeId>),
    /// The leader is too new, or about to leave. The request had no effect.
    Busy,
    /// Leadership was lost meanwhile: the request may or may not have taken effect, or may still.
    Unknown,
    /// The disk is full, so writes are refused until there is space, but reads are served. The request had no effect.
    NoSpace,
    /// This member's disk is full, and another member may still take the request. It had no effect.
    NoLocalSpace,
    /// The request was rejected for the given reason, and had no effect.
    Rejected(&'static str),
}
