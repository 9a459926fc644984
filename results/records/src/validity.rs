//! Whether the numbers of a trial count. Code decides by the cause; the reason is for people, and may quote a server's log.

use std::fmt;

use serde::{Deserialize, Serialize};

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

/// The stored form of a validity, which accepts the files of all versions.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
enum StoredValidity {
    Valid,
    Invalid {
        cause: Option<InvalidCause>,
        reason: String,
    },
}

impl From<StoredValidity> for Validity {
    fn from(stored: StoredValidity) -> Validity {
        match stored {
            StoredValidity::Valid => Validity::Valid,
            StoredValidity::Invalid { cause, reason } => {
                Validity::invalid(cause.unwrap_or_else(|| legacy_cause(&reason)), reason)
            }
        }
    }
}

/// The first words of the reasons on which earlier versions based decisions. `*` is the name of a fault or a node. These describe
/// stored files, so they must not follow changes to today's messages.
const LEGACY_OPENINGS: [(&str, InvalidCause); 3] = [
    ("not possible here:", InvalidCause::Impossible),
    ("* on * the fault had no effect:", InvalidCause::NoEffect),
    (
        "fault * the trial was ended early, because on * the fault had no effect:",
        InvalidCause::NoEffect,
    ),
];

/// Only the opening is examined, because depbench wrote that itself. Anything later may be quoted from a server.
fn legacy_cause(reason: &str) -> InvalidCause {
    let known = LEGACY_OPENINGS.into_iter().find(|(opening, _)| {
        let mut words = reason.split(' ');
        opening.split(' ').all(|expected| {
            words
                .next()
                .is_some_and(|word| expected == "*" || expected == word)
        })
    });
    known.map_or(InvalidCause::Unknown, |(_, cause)| cause)
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn old_reasons_are_classified_by_their_opening_and_never_by_a_quotation() {
        let read =
            |reason: &str| from_value::<Validity>(json!({"invalid": {"reason": reason}})).unwrap();
        for (reason, cause) in [
            ("not possible here: no etcd", InvalidCause::Impossible),
            (
                "slow on s2: the fault had no effect: it was idle",
                InvalidCause::NoEffect,
            ),
            (
                "fault slow: the trial was ended early, because on s2 the fault had no effect: it was idle",
                InvalidCause::NoEffect,
            ),
            ("slow on s2", InvalidCause::Unknown),
        ] {
            assert_eq!(read(reason), Validity::invalid(cause, reason));
            for opening in [
                "the load failed: ",
                "node s1: ",
                "x on s1 ended by itself; ",
                "its output:\n",
            ] {
                assert_eq!(
                    read(&format!("{opening}{reason}")).cause(),
                    Some(InvalidCause::Unknown)
                );
            }
        }
    }

    #[test]
    fn a_stored_cause_is_kept_whatever_the_reason_says() {
        for cause in InvalidCause::ALL {
            let validity = Validity::invalid(cause, "not possible here: no etcd");
            assert_eq!(from_value::<Validity>(json!(validity)).unwrap(), validity);
        }
    }
}
