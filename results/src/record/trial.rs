use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};
use vocab::ids::{FaultName, NodeName, Phase, TrialId};
use vocab::time::{Monotonic, TrialTime, Wall};
use vocab::units::Span;

use super::{InvalidCause, Validity};
use crate::stopping::StoppingRule;

/// What a cell sets differently from the file: field path and value, in the order of the sweep.
pub type Parameters = serde_json::Map<String, serde_json::Value>;

/// When a phase was planned to be, relative to the start of load.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PhaseSpan {
    /// The phase that this stretch of time belongs to.
    pub phase: Phase,
    /// When it starts.
    pub start: TrialTime,
    /// How long it is.
    pub length: Span,
}

impl PhaseSpan {
    /// When it ends.
    pub fn end(self) -> TrialTime {
        let length = i64::try_from(self.length.duration().as_nanos()).unwrap_or(i64::MAX);
        TrialTime::from_nanos(self.start.nanos().saturating_add(length))
    }

    /// Phases one after the other from the start of load; those of no length are left out.
    pub fn in_turn(lengths: impl IntoIterator<Item = (Phase, Span)>) -> Vec<PhaseSpan> {
        let mut start = TrialTime::default();
        let mut spans = Vec::new();
        for (phase, length) in lengths {
            if length > Span::ZERO {
                let span = PhaseSpan {
                    phase,
                    start,
                    length,
                };
                start = span.end();
                spans.push(span);
            }
        }
        spans
    }
}

/// What is known of a trial before it starts.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TrialSetup {
    /// Its cell and number.
    pub id: TrialId,
    /// The place of its cell in the experiment, from 0: the order of tables and figures.
    pub cell_index: u32,
    /// The name of the system under test.
    pub target: String,
    /// What its cell sets.
    pub parameters: Parameters,
    /// The seed of this trial's randomness.
    pub seed: u64,
    /// The phases, in order.
    pub phases: Vec<PhaseSpan>,
    /// The rule by which the measurement of its cell may stop early. Intervals must allow for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stopping: Option<StoppingRule>,
}

/// The end of a member that nobody asked for, after a fault was injected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Crash {
    /// Where the member ran.
    pub node: NodeName,
    /// How it ended: its exit code or signal, or that it ran out of memory.
    pub cause: String,
    /// The line of its output that tells why, such as the message of a panic. Without such a line, it is the cause.
    pub last_words: String,
}

/// An exit of a member's process that the experiment allows as a reaction to a fault.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AllowedExit {
    /// Where the member ran.
    pub node: NodeName,
    /// When the process ended.
    pub at: TrialTime,
    /// Whether the system's own supervisor started it again.
    pub restarted: bool,
    /// How it ended.
    pub cause: String,
    /// The line of its output that tells why, if there is one.
    pub last_words: Option<String>,
}

/// The moment at which load started, by both clocks of the controller's machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LoadStart {
    /// The wall-clock time, which is only a label and never used to measure.
    #[serde(with = "crate::wall_text")]
    pub wall: Wall,
    /// Zero of the trial's time.
    pub monotonic: Monotonic,
}

/// How far a trial got.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum TrialState {
    /// It is running, or its run died: `--resume` runs it again.
    Incomplete,
    /// It ran to its end.
    Complete {
        /// Whether its numbers may be used.
        validity: Validity,
        /// When it ended.
        #[serde(with = "crate::wall_text")]
        ended: Wall,
    },
}

/// What `trial.json` holds.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TrialRecord {
    /// What was known before the trial started.
    pub setup: TrialSetup,
    /// When the trial began.
    #[serde(with = "crate::wall_text")]
    pub began: Wall,
    /// When load started, once it has.
    pub load: Option<LoadStart>,
    /// The most requests that can be under way at once, if depbench's own clients make the load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub clients: Option<u32>,
    /// How long those clients wait for an answer. Earlier versions did not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<Span>,
    /// The receiver of each fault that is on a single link. The events of such a fault name the sender.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub links: BTreeMap<FaultName, NodeName>,
    /// The phases for which faults were planned. Earlier versions did not store them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub fault_phases: BTreeSet<Phase>,
    /// Whether its fault took each follower in turn.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub takes_turns: bool,
    /// When the leader last reported its term, if it ever did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub term_seen: Option<TrialTime>,
    /// What its recorded operations say of the target, if there were any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub history: Option<HistoryVerdict>,
    /// The first member that ended by itself after a fault was injected. The numbers of such a trial are not valid, but the
    /// crash is a result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crash: Option<Crash>,
    /// The exits and restarts that its faults allow. They leave the trial valid.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub allowed_exits: Vec<AllowedExit>,
    /// Whether a member had child processes whose crash would not have been noticed.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub unwatched_children: bool,
    /// Why each earlier attempt at this trial was given up: its cluster broke before the fault.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub earlier_attempts: Vec<String>,
    /// How far it got.
    pub state: TrialState,
}

impl TrialRecord {
    /// Whether the numbers may be used, and if not why; an incomplete trial's may not.
    pub fn validity(&self) -> Validity {
        match &self.state {
            TrialState::Complete { validity, .. } => validity.clone(),
            TrialState::Incomplete => Validity::Invalid {
                cause: InvalidCause::Incomplete,
                reason: "incomplete: the trial did not run to its end".to_owned(),
            },
        }
    }

    /// Why the trial is invalid, if it is.
    pub fn invalid_cause(&self) -> Option<InvalidCause> {
        match &self.state {
            TrialState::Complete { validity, .. } => validity.cause(),
            TrialState::Incomplete => Some(InvalidCause::Incomplete),
        }
    }

    /// How often the trial was begun, this time included.
    pub fn attempts(&self) -> usize {
        self.earlier_attempts.len() + 1
    }

    /// `valid`, `crashed` or `invalid`.
    pub fn outcome(&self) -> &'static str {
        match (self.validity(), &self.crash) {
            (Validity::Valid, _) => "valid",
            (_, Some(_)) => "crashed",
            (_, None) => "invalid",
        }
    }

    /// Whether the trial ran to its end.
    pub fn is_complete(&self) -> bool {
        matches!(self.state, TrialState::Complete { .. })
    }
}

/// What the recorded operations of a trial say of the target: could they have taken effect one after the other, each
/// between its call and its answer?
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum HistoryVerdict {
    /// The recorded operations are linearizable.
    Linearizable {
        /// How many operations were looked at.
        operations: u64,
    },
    /// They could not: the target has lost or made up something.
    Violated {
        /// The key whose operations have no valid order.
        key: u64,
        /// The smallest part of its history found that nothing explains, an operation a line.
        operations: Vec<String>,
        /// What went wrong in plain words, if it is a stale read, or a lost or corrupt value.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        summary: Option<String>,
    },
    /// It is undecided: the check gave up, or it could not have failed.
    Unknown {
        /// Why the check reached no result.
        reason: String,
    },
}

impl fmt::Display for HistoryVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            HistoryVerdict::Linearizable { operations } => {
                write!(f, "linearizable ({operations} operations)")
            }
            HistoryVerdict::Violated {
                key, operations, ..
            } => {
                write!(
                    f,
                    "not linearizable: no order explains, on key {key}: {}",
                    operations.join("; ")
                )
            }
            HistoryVerdict::Unknown { reason } => write!(f, "undecided: {reason}"),
        }
    }
}
