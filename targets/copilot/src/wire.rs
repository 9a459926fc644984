//! The encoding of the protocol's types in messages and in the log file.

use bytes::{Buf, BufMut, Bytes, BytesMut};
pub use depfast::wire::{Wire, fields};

use crate::batch::{Batch, ClientId, GroupName};
use crate::core::{
    AcceptReply, Ballot, BriefChoice, Choice, Commit, Conflicts, ExecutedDeps, FastReply, Index,
    PerPilot, PilotRole, PrepareReport, Record, Rejection, Value, View, ViewState, Vote,
};

/// More than the fields that follow a batch in a record or a request.
const TRAILING_BYTES: usize = 128;

fields!(View: number, pilot, start);
fields!(ViewState: current, promised);
fields!(Ballot: view, round, proposer);
fields!(Value: origin, batch);
fields!(Choice: value, dep);
fields!(BriefChoice: origin, dep);
fields!(ClientId: 0);
fields!(GroupName: client, first);
fields!(Vote: value, proposed, dep);
fields!(Commit: choice, dep_seen);
fields!(PrepareReport: accepted, vote);
fields!(FastReply: dep, dep_seen);
fields!(AcceptReply: dep_seen);
fields!(Conflicts: committed, undecided, proposers);

impl Wire for ExecutedDeps {
    fn put(&self, out: &mut BytesMut) {
        Vec::from(self.0.clone()).put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        Vec::take(from).map(|deps| Self(deps.into()))
    }
}

impl Wire for Index {
    fn put(&self, out: &mut BytesMut) {
        self.0.put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        // The limit leaves room to increment any index without overflow.
        u64::take(from).filter(|index| *index < 1 << 62).map(Self)
    }
}

impl Wire for PilotRole {
    fn put(&self, out: &mut BytesMut) {
        (*self == Self::Copilot).put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let copilot = bool::take(from)?;
        Some(if copilot { Self::Copilot } else { Self::Pilot })
    }
}

impl Wire for Batch {
    fn put(&self, out: &mut BytesMut) {
        // The fields that follow would otherwise double the buffer, and copy the batch again.
        out.reserve(self.bytes().len() + TRAILING_BYTES);
        self.bytes().put(out);
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        Self::checked(<Bytes as Wire>::take(from)?)
    }
}

impl<T: Wire> Wire for PerPilot<T> {
    fn put(&self, out: &mut BytesMut) {
        for role in PilotRole::BOTH {
            self[role].put(out);
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        let (pilot, copilot) = Wire::take(from)?;
        let mut values = [Some(pilot), Some(copilot)];
        Some(Self::new(|role| {
            values[role as usize].take().expect("each role once")
        }))
    }
}

/// Appends an enum variant as its tag followed by its content.
fn put_choice(out: &mut BytesMut, tag: u8, content: &impl Wire) {
    out.put_u8(tag);
    content.put(out);
}

impl Wire for Rejection {
    fn put(&self, out: &mut BytesMut) {
        match self {
            Self::View(view) => put_choice(out, 1, view),
            Self::Promised(ballot) => put_choice(out, 2, ballot),
            Self::Committed(commit) => put_choice(out, 3, commit),
            Self::Forgotten(index) => put_choice(out, 4, index),
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        Some(match from.try_get_u8().ok()? {
            1 => Self::View(Wire::take(from)?),
            2 => Self::Promised(Wire::take(from)?),
            3 => Self::Committed(Wire::take(from)?),
            4 => Self::Forgotten(Wire::take(from)?),
            _ => return None,
        })
    }
}

impl Wire for Record {
    fn put(&self, out: &mut BytesMut) {
        match self.clone() {
            Self::Voted(role, index, vote) => put_choice(out, 1, &(role, index, vote)),
            Self::Accepted(role, index, ballot, choice) => {
                put_choice(out, 2, &(role, index, ballot, choice));
            }
            Self::Promised(role, index, ballot) => put_choice(out, 3, &(role, index, ballot)),
            Self::Committed(role, index, commit) => put_choice(out, 4, &(role, index, commit)),
            Self::ViewPromised(role, number, pilot) => put_choice(out, 5, &(role, number, pilot)),
            Self::ViewEntered(role, view) => put_choice(out, 6, &(role, view)),
            Self::Fenced(role, index, dep) => put_choice(out, 7, &(role, index, dep)),
            Self::ProposedUpTo(role, index) => put_choice(out, 8, &(role, index)),
            Self::BrieflyAccepted(role, index, ballot, brief) => {
                put_choice(out, 9, &(role, index, ballot, brief));
            }
            Self::BrieflyCommitted(role, index, brief, dep_seen) => {
                put_choice(out, 10, &(role, index, brief, dep_seen));
            }
        }
    }

    fn take(from: &mut Bytes) -> Option<Self> {
        Some(match from.try_get_u8().ok()? {
            1 => {
                let (role, index, vote) = Wire::take(from)?;
                Self::Voted(role, index, vote)
            }
            2 => {
                let (role, index, ballot, choice) = Wire::take(from)?;
                Self::Accepted(role, index, ballot, choice)
            }
            3 => {
                let (role, index, ballot) = Wire::take(from)?;
                Self::Promised(role, index, ballot)
            }
            4 => {
                let (role, index, commit) = Wire::take(from)?;
                Self::Committed(role, index, commit)
            }
            5 => {
                let (role, number, pilot) = Wire::take(from)?;
                Self::ViewPromised(role, number, pilot)
            }
            6 => {
                let (role, view) = Wire::take(from)?;
                Self::ViewEntered(role, view)
            }
            7 => {
                let (role, index, dep) = Wire::take(from)?;
                Self::Fenced(role, index, dep)
            }
            8 => {
                let (role, index) = Wire::take(from)?;
                Self::ProposedUpTo(role, index)
            }
            9 => {
                let (role, index, ballot, brief) = Wire::take(from)?;
                Self::BrieflyAccepted(role, index, ballot, brief)
            }
            10 => {
                let (role, index, brief, dep_seen) = Wire::take(from)?;
                Self::BrieflyCommitted(role, index, brief, dep_seen)
            }
            _ => return None,
        })
    }
}
