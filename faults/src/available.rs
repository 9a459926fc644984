//! Whether a machine can carry a fault out: every means there is, what each lacks, and the first that lacks nothing.

use std::fmt;

use node::facts::Facts;

use crate::backend::{Backend, Site, Topology};
use crate::kinds::FaultType;

/// Whether a fault can be injected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Availability {
    /// The fault can be injected.
    Yes {
        /// The best backend that is available.
        backend: Backend,
        /// What must be known when the results are read.
        note: Option<String>,
    },
    /// No backend can inject the fault here.
    No {
        /// What is missing, and how to get it.
        reason: String,
        /// The fault that comes nearest and is possible.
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

/// A means of carrying a fault out.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Candidate {
    /// The backend that was considered.
    pub backend: Backend,
    /// What it lacks here, or why it is no means to what was asked for; `None` if it can be had.
    pub obstacle: Option<String>,
    /// What must be known when the results are read.
    pub note: Option<String>,
}

/// Every means of carrying `kind` out on a machine with these means, joined to the others like this; the best first.
pub fn candidates(kind: &FaultType, facts: &Facts, topology: Topology) -> Vec<Candidate> {
    let parameters = kind.parameters();
    let candidate = |backend: &Backend| Candidate {
        backend: *backend,
        obstacle: parameters.obstacle(*backend, facts, topology),
        note: parameters.note(*backend, facts, topology),
    };
    kind.about().backends.iter().map(candidate).collect()
}

/// Whether a machine with these means, joined to the others like this, can carry `kind` out, and how: by the first of the
/// [`candidates`] that has no obstacle.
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

/// The most similar fault that this machine can inject.
fn nearest(kind: &FaultType, facts: &Facts, topology: Topology) -> Option<String> {
    let pause = "process.pause {for: …, period: …}, which delays the server instead of its packets";
    let instead = kind.is_of_the_network().then(|| pause.to_owned());
    let is_possible = |other: &FaultType| {
        candidates(other, facts, topology)
            .iter()
            .any(|candidate| candidate.obstacle.is_none())
    };
    std::iter::successors(kind.parameters().nearest(), |other| {
        other.parameters().nearest()
    })
    .find(is_possible)
    .map(|other| other.to_string())
    .or(instead)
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
