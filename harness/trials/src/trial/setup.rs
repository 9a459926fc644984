//! Proves the set-up before the load, as probes prove a fault. A wrong description gives plausible numbers about something else.

mod adapter;
mod client;
mod ledger;
mod majority;
mod pause;
mod quorums;
mod read_back;
mod service;

use std::fmt;

use clusters::Cluster;
use experiment::Cell;

use super::deploy::Deployment;

pub(super) use ledger::{LedgerClients, ReadBack};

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
    /// The claim holds, and the text gives the evidence.
    Shown(String),
    /// The experiment does not depend on the claim, for this reason.
    NotNeeded(&'static str),
    /// The claim could not be tested, for this reason.
    Lacking(String),
}

impl Proof {
    /// Returns a warning if the claim could not be tested.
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
