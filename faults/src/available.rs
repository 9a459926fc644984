//! Decides whether a machine can inject a fault, by looking for the first backend whose requirements it meets.

use std::borrow::Cow;
use std::fmt;

use node::facts::{Capability, Facts};
use vocab::units::Share;

use crate::backend::{Backend, Site, Topology};
use crate::kinds::{CpuQuota, DiskContention, DiskThroughput, FaultType, ProcessPause};

/// Whether a fault can be injected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Availability {
    /// The fault can be injected.
    Yes {
        /// The best backend that is available.
        backend: Backend,
        /// A caveat for interpreting the results.
        note: Option<String>,
    },
    /// No backend can inject the fault here.
    No {
        /// The missing requirement, and how to meet it.
        reason: String,
        /// The most similar fault that is available.
        nearest: Option<String>,
    },
}

impl fmt::Display for Availability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Availability::Yes { backend, note } => {
                write!(f, "{backend}")?;
                note.iter().try_for_each(|note| write!(f, "; {note}"))
            }
            Availability::No { reason, nearest } => {
                write!(f, "not possible: {reason}")?;
                let mut nearest = nearest.iter();
                nearest.try_for_each(|nearest| write!(f, "; nearest: {nearest}"))
            }
        }
    }
}

/// A backend that was considered for a fault.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    /// The backend that was considered.
    pub backend: Backend,
    /// The reason why the backend is unavailable or does not support the parameters, or `None` if it is usable.
    pub obstacle: Option<String>,
    /// A caveat for interpreting the results.
    pub note: Option<String>,
}

/// Evaluates every backend of `kind` for the given machine and topology, in order of preference.
pub fn candidates(kind: &FaultType, facts: &Facts, topology: Topology) -> Vec<Candidate> {
    let parameters = kind.parameters();
    let candidate = |backend: &Backend| Candidate {
        backend: *backend,
        obstacle: parameters.obstacle(*backend, facts, topology),
        note: parameters.note(*backend, facts, topology),
    };
    kind.about().backends.iter().map(candidate).collect()
}

/// Returns whether the given machine and topology support `kind`. The backend is the first of the [`candidates`] that
/// has no obstacle.
pub fn available(kind: &FaultType, facts: &Facts, topology: Topology) -> Availability {
    let mut obstacles: Vec<String> = Vec::new();
    for candidate in candidates(kind, facts, topology) {
        match candidate.obstacle {
            None => {
                return Availability::Yes {
                    backend: candidate.backend,
                    note: candidate.note,
                };
            }
            Some(obstacle) if obstacles.contains(&obstacle) => {}
            Some(obstacle) => obstacles.push(obstacle),
        }
    }
    Availability::No {
        reason: obstacles.join("; "),
        nearest: nearest(kind, facts, topology),
    }
}

/// The capabilities that are open to a fault, depending on [`Flow::is_shared`](crate::Flow::is_shared).
///
/// Only delay lines add up in any number. A packet passes at most two qdiscs, one of which may be the user's own.
pub fn usable(facts: &Facts, is_shared: bool) -> Cow<'_, Facts> {
    let mut facts = Cow::Borrowed(facts);
    if is_shared {
        let reason = "a qdisc cannot share its packets with another fault";
        facts.to_mut().netem = Capability::No(reason.to_owned());
        facts.to_mut().tbf = Capability::No(reason.to_owned());
    }
    facts
}

/// The most similar fault that this machine can inject.
fn nearest(kind: &FaultType, facts: &Facts, topology: Topology) -> Option<String> {
    let pause = "process.pause {for: …, period: …}, which delays the server instead of its packets";
    let instead = kind.is_network_related().then(|| pause.to_owned());
    let is_possible = |other: &FaultType| {
        candidates(other, facts, topology)
            .iter()
            .any(|candidate| candidate.obstacle.is_none())
    };
    std::iter::successors(substitute(kind), substitute)
        .find(is_possible)
        .map(|other| other.to_string())
        .or(instead)
}

/// Returns the most similar fault of another type, whether or not it is available.
fn substitute(kind: &FaultType) -> Option<FaultType> {
    match kind {
        FaultType::CpuContention(contention) => {
            // This is the share that the competing program would leave to the server.
            let share = Share::from_fraction(1.0 / (1.0 + contention.weight.ratio()))?;
            Some(CpuQuota::of_usage(share).into())
        }
        FaultType::DiskLatency(_) => {
            let rate = "128KB/s".parse().ok()?;
            Some(DiskThroughput { rate }.into())
        }
        // A competing writer needs no cgroups.
        FaultType::DiskThroughput(_) | FaultType::DiskIops(_) => {
            Some(DiskContention::default().into())
        }
        FaultType::DiskStall(_) => ProcessPause::NAME.parse().ok(),
        _ => None,
    }
}

impl FaultType {
    /// Where this fault is injected on a machine with these capabilities.
    pub fn site(&self, facts: &Facts, topology: Topology) -> Site {
        match available(self, facts, topology) {
            Availability::Yes { backend, .. } if topology == Topology::Hub => backend.site,
            Availability::Yes { .. } | Availability::No { .. } => Site::Node,
        }
    }
}
