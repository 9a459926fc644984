use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use vocab::ids::Phase;
use vocab::time::TrialTime;

use super::atomic_file::{read_json, write_atomically};
use super::row_file::read_rows;
use super::text_file::{Ending, read_lines};
use super::{latency_log, rows};
use crate::convert;
use crate::error::ResultsError;
use crate::{
    CanaryReading, Gap, IntervalRow, Latency, MemberObservation, NodeSample, OpKind, Ops,
    OwnMetric, ProbeReading, SparseLatency, TrialContents, TrialEvent, TrialRecord, Validity,
    WaitGraph,
};

const TWIN_SAMPLES: &str = "twin-nodes.csv";

/// Reads the files of a trial. If the trial is incomplete, a last line without a newline is ignored, because a crash
/// may have truncated it. Errors include the path of the file.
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

    /// The content of `trial.json`.
    pub fn record(&self) -> &TrialRecord {
        &self.record
    }

    /// Reads all files of the trial, except its logs and its history.
    pub fn contents(&self) -> Result<TrialContents, ResultsError> {
        let intervals = self.intervals()?;
        let (mut latencies, mut next) = (BTreeMap::<_, SparseLatency>::new(), 0);
        self.each_latency(|phase, start, op, latency| {
            if let Some(at) = row_of(&intervals, next, phase, start, op) {
                next = at + 1;
                let own = latencies.entry((intervals[at].start, op)).or_default();
                own.merge(&SparseLatency::exact(&latency));
            }
        })?;
        Ok(convert::complete(TrialContents {
            record: self.record.clone(),
            intervals,
            latencies,
            gaps: self.gaps()?,
            events: self.events()?,
            samples: self.samples()?,
            twin_samples: self.twin_samples()?,
            probes: self.probes()?,
            canary: self.canary()?,
            observations: self.observations()?,
            own_metrics: self.own_metrics()?,
            health_checks: self.health_checks()?,
            waits: self.waits()?,
        }))
    }

    /// Reads the intervals of the load from `intervals.csv`, in chronological order.
    pub fn intervals(&self) -> Result<Vec<IntervalRow>, ResultsError> {
        let path = self.path.join("intervals.csv");
        let intervals = read_rows(&path, self.ending(), rows::read_interval)?;
        if intervals.is_empty() && self.record.validity() == Validity::Valid {
            let problem = "the trial is valid, but this file is missing or has no rows; restore it, or remove the directory of the trial";
            return Err(ResultsError::malformed(&path, None, &problem));
        }
        Ok(intervals)
    }

    /// Reads the gaps in the service from `gaps.csv`, if the load could observe them.
    pub fn gaps(&self) -> Result<Option<Vec<Gap>>, ResultsError> {
        let path = self.path.join("gaps.csv");
        let read = || read_rows(&path, self.ending(), rows::read_gap);
        path.exists().then(read).transpose()
    }

    /// Reads the events from `events.csv`, in the order in which they became known.
    pub fn events(&self) -> Result<Vec<TrialEvent>, ResultsError> {
        read_rows(
            &self.path.join("events.csv"),
            self.ending(),
            rows::read_event,
        )
    }

    /// Reads the samples of nodes and processes from `nodes.csv`.
    pub fn samples(&self) -> Result<Vec<NodeSample>, ResultsError> {
        read_rows(
            &self.path.join("nodes.csv"),
            self.ending(),
            rows::read_sample,
        )
    }

    /// Reads `twin-nodes.csv`, which has the samples of the trial that ran at the same time on a twin cluster, if any.
    pub fn twin_samples(&self) -> Result<Vec<NodeSample>, ResultsError> {
        read_rows(
            &self.path.join(TWIN_SAMPLES),
            self.ending(),
            rows::read_sample,
        )
    }

    /// Copies the samples of two twin trials into each other's directories, so that a twin's work is not counted as interference.
    ///
    /// # Errors
    /// Fails if a file cannot be copied.
    pub fn join_twins([first, second]: [&Path; 2]) -> Result<(), ResultsError> {
        for (from, to) in [(first, second), (second, first)] {
            let (from, to) = (from.join("nodes.csv"), to.join(TWIN_SAMPLES));
            if from.exists() {
                let samples = std::fs::read(&from).map_err(ResultsError::read(&from))?;
                write_atomically(&to, &samples)?;
            }
        }
        Ok(())
    }

    /// Reads the measurements of the faults' probes from `probes.csv`.
    pub fn probes(&self) -> Result<Vec<ProbeReading>, ResultsError> {
        read_rows(
            &self.path.join("probes.csv"),
            self.ending(),
            rows::read_probe,
        )
    }

    /// Reads the servers' flush times and CPU waits from `canary.csv`. Trials without faults have none.
    pub fn canary(&self) -> Result<Vec<CanaryReading>, ResultsError> {
        let path = self.path.join("canary.csv");
        read_rows(&path, self.ending(), rows::read_canary)
    }

    /// Reads the observed activity of the members from `members.jsonl`. Trials without faults have none.
    pub fn observations(&self) -> Result<Vec<MemberObservation>, ResultsError> {
        let path = self.path.join("members.jsonl");
        let text = read_lines(&path, self.ending())?;
        let all: Result<_, _> = serde_json::Deserializer::from_slice(&text)
            .into_iter()
            .collect();
        all.map_err(|error| ResultsError::malformed(&path, None, &error))
    }

    /// Reads the members' own metrics from `own-metrics.csv`, if the target has `metrics`.
    pub fn own_metrics(&self) -> Result<Vec<OwnMetric>, ResultsError> {
        read_rows(
            &self.path.join("own-metrics.csv"),
            self.ending(),
            rows::read_own_metric,
        )
    }

    /// Reads the times at which health checks succeeded. The result is empty if the trial had none.
    pub fn health_checks(&self) -> Result<Vec<(TrialTime, OpKind)>, ResultsError> {
        let path = self.path.join("health-checks.csv");
        read_rows(&path, self.ending(), rows::read_health_check)
    }

    /// Reads the slowness propagation graph from `waits.json`, if the target reports what its members wait for.
    pub fn waits(&self) -> Result<Option<WaitGraph>, ResultsError> {
        let path = self.path.join("waits.json");
        path.exists().then(|| read_json(&path)).transpose()
    }

    /// Calls `take` for each interval in `latency.hlog` in chronological order, with its phase, start (to the
    /// millisecond), operation and distribution.
    pub fn each_latency(
        &self,
        take: impl FnMut(Phase, TrialTime, Ops, Latency),
    ) -> Result<(), ResultsError> {
        latency_log::read(&self.path.join("latency.hlog"), self.ending(), take)
    }

    fn ending(&self) -> Ending {
        if self.record.is_complete() {
            Ending::Whole
        } else {
            Ending::MayBeTorn
        }
    }
}

/// Finds the row that matches a line of `latency.hlog`. The search starts at `next`, because both files have the same
/// order unless `intervals.csv` was edited.
fn row_of(
    rows: &[IntervalRow],
    next: usize,
    phase: Phase,
    start: TrialTime,
    op: Ops,
) -> Option<usize> {
    let is_match = |row: &IntervalRow| {
        let apart = row.start.nanos().max(0).abs_diff(start.nanos());
        row.phase == phase && row.op == op && apart <= 1_000_000
    };
    let mut places = (next..rows.len()).chain(0..next.min(rows.len()));
    places.find(|at| is_match(&rows[*at]))
}
