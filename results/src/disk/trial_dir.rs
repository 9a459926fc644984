use std::path::{Path, PathBuf};

use vocab::ids::Phase;
use vocab::time::TrialTime;

use super::atomic_file::read_json;
use super::row_file::read_rows;
use super::{latency_log, rows};
use crate::error::ResultsError;
use crate::record::{
    IntervalRow, Latency, NodeSample, Ops, ProbeReading, TrialEvent, TrialRecord, WaitGraph,
};

/// The files of a trial that was begun. A last line that a crash cut off is left out; an error names the file that cannot
/// be read.
#[derive(Debug, Clone)]
pub struct TrialDir {
    path: PathBuf,
    record: TrialRecord,
}

impl TrialDir {
    pub(super) fn new(path: PathBuf, record: TrialRecord) -> TrialDir {
        TrialDir { path, record }
    }

    /// The directory.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// What `trial.json` holds.
    pub fn record(&self) -> &TrialRecord {
        &self.record
    }

    /// The intervals of load, in the order of time: `intervals.csv`.
    pub fn intervals(&self) -> Result<Vec<IntervalRow>, ResultsError> {
        read_rows(&self.path.join("intervals.csv"), rows::read_interval)
    }

    /// The events in the order in which they became known: `events.csv`.
    pub fn events(&self) -> Result<Vec<TrialEvent>, ResultsError> {
        read_rows(&self.path.join("events.csv"), rows::read_event)
    }

    /// The samples of nodes and processes: `nodes.csv`.
    pub fn samples(&self) -> Result<Vec<NodeSample>, ResultsError> {
        read_rows(&self.path.join("nodes.csv"), rows::read_sample)
    }

    /// The readings of the faults' probes: `probes.csv`.
    pub fn probes(&self) -> Result<Vec<ProbeReading>, ResultsError> {
        read_rows(&self.path.join("probes.csv"), rows::read_probe)
    }

    /// The slowness propagation graph, if the target reports for which members its members wait: `waits.json`.
    pub fn waits(&self) -> Result<Option<WaitGraph>, ResultsError> {
        let path = self.path.join("waits.json");
        path.exists().then(|| read_json(&path)).transpose()
    }

    /// Hands every interval's latencies in `latency.hlog` to `take`, in the order of time: its phase, start (to the
    /// millisecond), operation and distribution.
    pub fn each_latency(
        &self,
        take: impl FnMut(Phase, TrialTime, Ops, Latency),
    ) -> Result<(), ResultsError> {
        latency_log::read(&self.path.join("latency.hlog"), take)
    }
}
