//! Proves the set-up before the load, as probes prove a fault. A wrong description gives plausible numbers about something else.

mod adapter;
mod client;
mod majority;
mod read_back;

use std::fmt;

use super::deploy::Deployment;
use crate::cluster::Cluster;
use crate::experiment::Cell;

/// A target that is ready, and has no load yet.
#[derive(Clone, Copy)]
pub(super) struct Setup<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) cell: &'a Cell,
    pub(super) deployment: &'a Deployment,
}

/// The outcome of a test that has not refuted its claim. A refutation is a [`super::TrialError`].
#[derive(Debug)]
pub(super) struct Proof {
    claim: &'static str,
    evidence: Evidence,
}

#[derive(Debug)]
enum Evidence {
    /// What shows that the claim is true.
    Shown(String),
    /// Why the experiment does not depend on it.
    NotNeeded(&'static str),
    /// Why it could not be tested.
    Lacking(String),
}

impl Proof {
    /// What a reader of the results must be told.
    pub(super) fn warning(&self) -> Option<String> {
        matches!(self.evidence, Evidence::Lacking(_)).then(|| self.to_string())
    }
}

impl fmt::Display for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let claim = self.claim;
        match &self.evidence {
            Evidence::Shown(how) => write!(f, "{claim}: {how}"),
            Evidence::NotNeeded(why) => {
                write!(f, "it was not tested whether {claim}, because {why}")
            }
            Evidence::Lacking(why) => write!(f, "it is undecided whether {claim}, because {why}"),
        }
    }
}
