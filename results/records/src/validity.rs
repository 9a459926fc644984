//! Whether the numbers of a trial count. Code decides by the cause; the reason is for people, and may quote a server's log.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::convert::StoredValidity;
use crate::string_enum;

string_enum! {
    /// Why a trial is invalid. If several things went wrong, it is the one that the reason names first.
    pub enum InvalidCause {
        /// The trial did not run to its end.
        Incomplete = "incomplete",
        /// The cluster lacks a program or a fault, so the trial was skipped.
        Impossible = "impossible",
        /// The members did not start, did not get ready, or are not the system that was described.
        SetupFailed = "setup-failed",
        /// A member ended by itself.
        MemberEnded = "member-ended",
        /// A disk or a store was full.
        OutOfSpace = "out-of-space",
        /// The system did not serve its clients, or a member did not answer, while no fault was active.
        Unhealthy = "unhealthy",
        /// The load generator failed.
        LoadFailed = "load-failed",
        /// A load worker ended without reporting why, as when it is killed.
        WorkerDied = "worker-died",
        /// A node or its agent failed.
        NodeFailed = "node-failed",
        /// A fault could not be placed, injected, probed, held or fully cleared.
        FaultFailed = "fault-failed",
        /// A fault was not active at the time for which it was planned.
        FaultLate = "fault-late",
        /// The probes show that a fault changed nothing.
        NoEffect = "no-effect",
        /// The probes show another effect or severity than was requested.
        WrongEffect = "wrong-effect",
        /// An earlier version stored only the reason.
        Unknown = "unknown",
    }
}

string_enum! {
    /// How a trial ended, in one word.
    pub enum TrialOutcome {
        /// The trial's measurements may be used.
        Valid = "valid",
        /// A member crashed. That is a result, although the measurements must not be used.
        Crashed = "crashed",
        /// The measurements must not be used for another reason.
        Invalid = "invalid",
    }
}

/// Whether a trial's numbers may be used.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", from = "StoredValidity")]
pub enum Validity {
    /// The trial's measurements may be used.
    Valid,
    /// The measurements must not be used. The trial is listed with its reason, but is never averaged or drawn.
    Invalid {
        /// The kind of problem.
        cause: InvalidCause,
        /// The problem in words.
        reason: String,
    },
}

impl Validity {
    /// Creates the validity of an invalid trial.
    pub fn invalid(cause: InvalidCause, reason: impl Into<String>) -> Validity {
        let reason = reason.into();
        Validity::Invalid { cause, reason }
    }

    /// The kind of problem, if the trial is invalid.
    pub fn cause(&self) -> Option<InvalidCause> {
        match self {
            Validity::Valid => None,
            Validity::Invalid { cause, .. } => Some(*cause),
        }
    }

    /// The problem in words, if the trial is invalid.
    pub fn reason(&self) -> Option<&str> {
        match self {
            Validity::Valid => None,
            Validity::Invalid { reason, .. } => Some(reason),
        }
    }
}

impl fmt::Display for Validity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Validity::Valid => f.write_str("valid"),
            Validity::Invalid { reason, .. } => write!(f, "invalid: {reason}"),
        }
    }
}
