//! A load that is searched for instead of given.

use std::fmt;
use std::num::NonZeroU32;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems};
use vocab::units::{Rate, Share, Span};

use super::MAX_CLIENTS;
use super::{Arrivals, Mode, Workload};

/// The load that is searched for, before the trials and without faults.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum LoadGoal {
    /// The highest rate whose p99 is at most this.
    P99(Span),
    /// The highest rate whose p99 is at most twice the lowest of any rate.
    NoQueue {},
    /// The highest rate at which the leader uses at most this share of its CPU.
    LeaderCpu(Share),
    /// The fewest clients with which the leader's CPU is within 5 % of its maximum.
    MaxCpu {
        /// The most clients that are tried.
        #[serde(default = "default_up_to")]
        up_to: NonZeroU32,
    },
    /// The fewest clients with which throughput is within 5 % of its maximum.
    MaxThroughput {
        /// The most clients that are tried.
        #[serde(default = "default_up_to")]
        up_to: NonZeroU32,
    },
}

fn default_up_to() -> NonZeroU32 {
    NonZeroU32::new(1024).expect("1024 is not zero")
}

impl LoadGoal {
    /// Returns the maximum number of clients to try, or `None` if the search is for a rate.
    pub fn max_clients(self) -> Option<NonZeroU32> {
        match self {
            LoadGoal::MaxCpu { up_to } | LoadGoal::MaxThroughput { up_to } => Some(up_to),
            LoadGoal::P99(_) | LoadGoal::NoQueue {} | LoadGoal::LeaderCpu(_) => None,
        }
    }
}

impl fmt::Display for LoadGoal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LoadGoal::P99(bound) => write!(f, "highest rate with a p99 of at most {bound}"),
            LoadGoal::NoQueue {} => f.write_str("highest rate without a queue"),
            LoadGoal::LeaderCpu(share) => {
                write!(f, "highest rate with at most {share} of the leader's CPU")
            }
            LoadGoal::MaxCpu { .. } => {
                f.write_str("fewest clients with the leader's CPU at its maximum")
            }
            LoadGoal::MaxThroughput { .. } => {
                f.write_str("fewest clients with the highest throughput")
            }
        }
    }
}

/// The load of the trials: a share of what was found, such as `70%`, or a rate for all systems, such as `2000/s`.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
#[schemars(with = "String")]
pub enum LoadLevel {
    /// A share of the load that the search found.
    Share(Share),
    /// A fixed rate, regardless of what the search found.
    Rate(Rate),
}

impl TryFrom<String> for LoadLevel {
    type Error = String;

    fn try_from(text: String) -> Result<LoadLevel, String> {
        let share = text
            .trim_end_matches(" of that")
            .parse()
            .ok()
            .filter(|share: &Share| share.fraction() > 0.0);
        let level = share
            .map(LoadLevel::Share)
            .or_else(|| text.parse().ok().map(LoadLevel::Rate));
        level.ok_or_else(|| {
            format!("`{text}` is neither a share above 0% and up to 100% nor a rate such as 2000/s")
        })
    }
}

impl From<LoadLevel> for String {
    fn from(level: LoadLevel) -> String {
        match level {
            LoadLevel::Share(share) => share.to_string(),
            LoadLevel::Rate(rate) => rate.to_string(),
        }
    }
}

impl Workload {
    /// Whether a rate, given or found, decides when requests are sent.
    pub fn is_open(&self) -> bool {
        match self.find {
            Some(goal) => {
                goal.max_clients().is_none() || matches!(self.load, Some(LoadLevel::Rate(_)))
            }
            None => self.mode != Mode::Closed {},
        }
    }

    /// A copy of this workload in an open loop at this rate, without a search.
    #[must_use]
    pub fn at_rate(&self, rate: Rate) -> Workload {
        let arrivals = match self.mode {
            Mode::Open { arrivals, .. } => arrivals,
            Mode::Closed {} => Arrivals::default(),
        };
        Workload {
            mode: Mode::Open { rate, arrivals },
            ..self.with_clients(self.clients)
        }
    }

    /// A copy of this workload in a closed loop of this many clients, without a search.
    #[must_use]
    pub fn with_clients(&self, clients: NonZeroU32) -> Workload {
        let connections = self.connections.min(clients);
        Workload {
            clients,
            connections,
            mode: Mode::Closed {},
            find: None,
            load: None,
            ..self.clone()
        }
    }

    /// Returns the maximum number of clients at any time, including during a search.
    pub fn max_clients(&self) -> NonZeroU32 {
        self.find
            .and_then(LoadGoal::max_clients)
            .unwrap_or(self.clients)
    }
}

pub(super) fn check(workload: &Workload, at: &FieldPath, problems: &mut Problems) {
    match workload.find.map(LoadGoal::max_clients) {
        None if workload.load.is_some() => problems.add_with_help(
            at.key("load"),
            "`load` can only be used with `find`",
            "add `find: {p99: 10ms}`, or leave out `load`",
        ),
        Some(Some(most)) if most.get() > MAX_CLIENTS => problems.add(
            at.key("find"),
            format!("{most} clients exceed the limit of {MAX_CLIENTS}"),
        ),
        Some(Some(_)) if workload.mode != (Mode::Closed {}) => {
            problems.add_with_help(
                at.key("mode"),
                "a search for the number of clients requires a closed loop",
                "leave out `mode`",
            );
        }
        _ => {}
    }
}
