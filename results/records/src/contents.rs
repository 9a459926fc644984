//! All that was recorded in a trial, in memory.

use std::collections::BTreeMap;

use vocab::time::TrialTime;

use crate::{
    CanaryReading, Gap, Interval, IntervalRow, MemberObservation, NodeSample, OpKind, Ops,
    OwnMetric, ProbeReading, SparseLatency, TrialEvent, TrialRecord, WaitGraph,
};

/// The contents of a trial's files. A simulation makes them directly, and [`crate::TrialDir::contents`] reads them.
#[derive(Debug, Clone)]
pub struct TrialContents {
    /// The settings and the outcome.
    pub record: TrialRecord,
    /// The intervals of the load, in the order of time.
    pub intervals: Vec<IntervalRow>,
    /// The latencies of each interval that has a distribution, by its start and its kind of operation.
    pub latencies: BTreeMap<(TrialTime, Ops), SparseLatency>,
    /// The gaps in the service, if the load could observe them.
    pub gaps: Option<Vec<Gap>>,
    /// The events, in the order in which they became known.
    pub events: Vec<TrialEvent>,
    /// The samples of nodes and processes.
    pub samples: Vec<NodeSample>,
    /// The samples of the trial that ran at the same time on a twin cluster, if any.
    pub twin_samples: Vec<NodeSample>,
    /// The readings of the faults' probes.
    pub probes: Vec<ProbeReading>,
    /// The flush times and CPU waits of the servers.
    pub canary: Vec<CanaryReading>,
    /// The observed activity of the members.
    pub observations: Vec<MemberObservation>,
    /// The metrics that the members reported about themselves.
    pub own_metrics: Vec<OwnMetric>,
    /// The times at which health checks succeeded.
    pub health_checks: Vec<(TrialTime, OpKind)>,
    /// Which members have waited for which, if the target reports that.
    pub waits: Option<WaitGraph>,
}

impl TrialContents {
    /// Creates the contents of a trial that has recorded nothing yet.
    pub fn new(record: TrialRecord) -> TrialContents {
        TrialContents {
            record,
            intervals: Vec::new(),
            latencies: BTreeMap::new(),
            gaps: None,
            events: Vec::new(),
            samples: Vec::new(),
            twin_samples: Vec::new(),
            probes: Vec::new(),
            canary: Vec::new(),
            observations: Vec::new(),
            own_metrics: Vec::new(),
            health_checks: Vec::new(),
            waits: None,
        }
    }

    /// Adds an interval of the load.
    pub fn add(&mut self, interval: &Interval) {
        let latency = SparseLatency::exact(&interval.latency);
        self.latencies
            .insert((interval.start, interval.op), latency);
        self.intervals.push(interval.row());
    }
}
