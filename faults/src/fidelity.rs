//! Describes how to measure one severity of a fault. Each type of fault lists its own cases.

use std::fmt;

use vocab::units::Span;

use crate::disk::latency::DelayedBy;
use crate::reading::Probe;

/// One severity of one fault.
#[derive(Debug, Clone, Copy)]
pub struct FidelityCase {
    /// The fault in the syntax of the command line.
    pub fault: &'static str,
    /// The server's workload during the measurement.
    pub work: Work,
    /// The background load on the machine during the measurement.
    pub beside: BackgroundWork,
    /// The probe that measures the severity.
    pub measure: Measure,
    /// The expected value, in the unit of the probe.
    pub asked: f64,
    /// The evidence that other load did not disturb the measurement.
    pub proof: DemandProof,
    /// A note on the inherent inaccuracy of the mechanism.
    pub note: &'static str,
    /// The minimum duration of the fault, because low rates take longer to measure.
    pub min_hold: Span,
}

/// The server's workload during a measurement. It continuously uses the resource that the fault restricts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Work {
    /// Computes on every CPU, because weights apply to each CPU separately.
    Compute,
    /// Stays idle.
    Wait,
    /// Sends packets to the client's node.
    Send,
    /// Writes past the page cache, several blocks at once.
    Write,
    /// Holds memory and touches all of it.
    Hold,
    /// Stays idle, while the probe makes the synced writes.
    Sync(DelayedBy),
}

/// The background load on the machine during the measurement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BackgroundWork {
    /// Only the node's own server runs.
    Nothing,
    /// A busy loop for each CPU.
    FullLoad,
}

impl fmt::Display for BackgroundWork {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            BackgroundWork::Nothing => "",
            BackgroundWork::FullLoad => "full CPU load",
        })
    }
}

/// How the readings of a fault become one number.
#[derive(Debug, Clone, Copy)]
pub enum Measure {
    /// The reading while the fault is active.
    During(Probe),
    /// The reading while the fault is active, minus the baseline reading.
    Gained(Probe),
    /// A share of the echoes, over many bursts.
    Echoes(Probe),
}

impl Measure {
    /// Returns the quantity that is measured.
    pub fn probe(self) -> Probe {
        match self {
            Measure::During(probe) | Measure::Gained(probe) | Measure::Echoes(probe) => probe,
        }
    }
}

/// The evidence that the server's demand reached its limit, and that the machine could have met that demand.
#[derive(Debug, Clone, Copy)]
pub enum DemandProof {
    /// No evidence is needed, because other load cannot affect the measurement.
    None,
    /// The server's own quota throttled it in nearly every period.
    Throttled,
}

impl FidelityCase {
    /// Creates a case that other load on the machine cannot affect.
    pub(crate) const fn new(
        fault: &'static str,
        work: Work,
        measure: Measure,
        asked: f64,
    ) -> FidelityCase {
        FidelityCase {
            fault,
            work,
            beside: BackgroundWork::Nothing,
            measure,
            asked,
            proof: DemandProof::None,
            note: "",
            min_hold: Span::ZERO,
        }
    }
}
