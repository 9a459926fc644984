use std::path::{Path, PathBuf};

use vocab::ids::Phase;
use vocab::time::TrialTime;

use super::atomic_file::{read_json, write_atomically};
use super::row_file::read_rows;
use super::text_file::{Ending, read_lines};
use super::{latency_log, rows};
use crate::error::ResultsError;
use crate::record::{
    CanaryReading, IntervalRow, Latency, MemberObservation, NodeSample, Ops, OwnMetric,
    ProbeReading, RequestSlice, TrialEvent, TrialRecord, Validity, WaitGraph, WindowRecord,
};

const TWIN_SAMPLES: &str = "twin-nodes.csv";

/// The files of a trial that was begun. If it is incomplete, a last line without a line end is left out, because a crash may
/// have cut it off. An error names the file that cannot be read.
#[derive(Debug, Clone)]
pub struct TrialDir {
    path: PathBuf,
    record: TrialRecord,
}

impl TrialDir {
    pub(super) fn new(path: PathBuf, record: TrialRecord) -> TrialDir {
        TrialDir { path, record }
    }

    /// The directory that holds the trial's files.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// What `trial.json` holds.
    pub fn record(&self) -> &TrialRecord {
        &self.record
    }

    /// The intervals of load, in the order of time: `intervals.csv`.
    pub fn intervals(&self) -> Result<Vec<IntervalRow>, ResultsError> {
        let path = self.path.join("intervals.csv");
        let intervals = read_rows(&path, self.ending(), rows::read_interval)?;
        if intervals.is_empty() && self.record.validity() == Validity::Valid {
            let problem = "the trial is valid, but this file is missing or has no rows; restore it, or remove the directory of the trial";
            return Err(ResultsError::malformed(&path, None, &problem));
        }
        Ok(intervals)
    }

    /// The events in the order in which they became known: `events.csv`.
    pub fn events(&self) -> Result<Vec<TrialEvent>, ResultsError> {
        read_rows(
            &self.path.join("events.csv"),
            self.ending(),
            rows::read_event,
        )
    }

    /// The samples of nodes and processes: `nodes.csv`.
    pub fn samples(&self) -> Result<Vec<NodeSample>, ResultsError> {
        read_rows(
            &self.path.join("nodes.csv"),
            self.ending(),
            rows::read_sample,
        )
    }

    /// The same of the trial that ran beside it on a twin cluster, if one did: `twin-nodes.csv`.
    pub fn twin_samples(&self) -> Result<Vec<NodeSample>, ResultsError> {
        read_rows(
            &self.path.join(TWIN_SAMPLES),
            self.ending(),
            rows::read_sample,
        )
    }

    /// Gives each of two trials that ran side by side the samples of the other, whose work is no interference.
    ///
    /// # Errors
    /// When a file cannot be copied.
    pub fn join_twins([one, other]: [&Path; 2]) -> Result<(), ResultsError> {
        for (from, to) in [(one, other), (other, one)] {
            let (from, to) = (from.join("nodes.csv"), to.join(TWIN_SAMPLES));
            if from.exists() {
                let samples = std::fs::read(&from).map_err(ResultsError::read(&from))?;
                write_atomically(&to, &samples)?;
            }
        }
        Ok(())
    }

    /// The readings of the faults' probes: `probes.csv`.
    pub fn probes(&self) -> Result<Vec<ProbeReading>, ResultsError> {
        read_rows(
            &self.path.join("probes.csv"),
            self.ending(),
            rows::read_probe,
        )
    }

    /// What the disks and CPUs of the servers could give: `canary.csv`. Trials without faults have none.
    pub fn canary(&self) -> Result<Vec<CanaryReading>, ResultsError> {
        let path = self.path.join("canary.csv");
        read_rows(&path, self.ending(), rows::read_canary)
    }

    /// What the members did: `members.jsonl`. Trials without faults have none.
    pub fn observations(&self) -> Result<Vec<MemberObservation>, ResultsError> {
        let path = self.path.join("members.jsonl");
        let text = read_lines(&path, self.ending())?;
        let all: Result<_, _> = serde_json::Deserializer::from_slice(&text)
            .into_iter()
            .collect();
        all.map_err(|error| ResultsError::malformed(&path, None, &error))
    }

    /// What the members reported of themselves, if the target has `metrics`: `own-metrics.csv`.
    pub fn own_metrics(&self) -> Result<Vec<OwnMetric>, ResultsError> {
        read_rows(
            &self.path.join("own-metrics.csv"),
            self.ending(),
            rows::read_own_metric,
        )
    }

    /// The windows of a paired fault phase in the order of time, if the trial has a `windows.csv`.
    pub fn windows(&self) -> Result<Option<Vec<WindowRecord>>, ResultsError> {
        let path = self.path.join("windows.csv");
        path.exists()
            .then(|| read_rows(&path, self.ending(), rows::read_window))
            .transpose()
    }

    /// The requests of those windows and of the baseline; empty if the trial has no `window-requests.csv`.
    pub fn window_requests(&self) -> Result<Vec<RequestSlice>, ResultsError> {
        let path = self.path.join("window-requests.csv");
        read_rows(&path, self.ending(), rows::read_slice)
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
        latency_log::read(&self.path.join("latency.hlog"), self.ending(), take)
    }

    fn ending(&self) -> Ending {
        match self.record.is_complete() {
            true => Ending::Whole,
            false => Ending::MayBeTorn,
        }
    }
}
