use std::collections::BTreeMap;

use vocab::ids::{CellId, Phase};

use super::cell::CellAnalysis;
use super::cpu_usage::BaselineCpu;
use super::diagnosis::Diagnosis;
use super::effects::Effects;
use super::interference::Interference;
use super::locality::Locality;
use super::paired::{Reading, WindowChoice, WindowPair};
use super::phase::{PhaseSummary, summarise};
use super::resource_loss::ResourceLoss;
use super::trial_data::TrialData;
use crate::candidate::CandidateComparison;
use crate::disk::RunDir;
use crate::environment::Environment;
use crate::error::ResultsError;
use crate::expect::{Absence, Expectation};
use crate::figure::FigureData;
use crate::record::{Ops, TrialRecord, Validity, WaitGraph};
use crate::search::Search;

/// All statistics of a run.
#[derive(Debug, Clone, PartialEq)]
pub struct Analysis {
    /// The cells in the order of the experiment.
    pub cells: Vec<CellAnalysis>,
    /// Each candidate against its reference, if the experiment compares two sides.
    pub comparisons: Vec<CandidateComparison>,
    /// The searches that came before the trials.
    pub searches: Vec<Search>,
    /// Limitations of the machines that affect all numbers of the run, in words.
    pub limitations: Vec<String>,
    /// The figures that the experiment describes.
    pub figures: Vec<FigureData>,
    /// The faults of each cell in each phase, in words that can follow "With". It is empty if the experiment is not known.
    pub faults: BTreeMap<(CellId, Phase), String>,
    /// Cells with the same number ran under the same conditions, and may be compared. A cell without one is not compared.
    pub conditions: BTreeMap<CellId, usize>,
    /// How many trials the experiment has, if it is known.
    pub planned: Option<usize>,
}

/// The statistics of one trial.
#[derive(Debug, Clone, PartialEq)]
pub struct TrialAnalysis {
    /// The content of `trial.json`.
    pub record: TrialRecord,
    /// A summary for each phase and kind of operation.
    pub phases: Vec<PhaseSummary>,
    /// Which windows give the answer, if the fault phase is paired.
    pub windows: Option<WindowChoice>,
    /// The pairs of those windows.
    pub pairs: Vec<WindowPair>,
    /// The result of the windows for each metric.
    pub readings: Vec<Reading>,
    /// The results of a fault that is applied to each follower in turn, the worst first.
    pub turns: Vec<super::Turn>,
    /// The effects of the fault on the service.
    pub effects: Effects,
    /// The CPU usage of the members and the load generators in the baseline.
    pub cpu: BaselineCpu,
    /// The resources that the faults took from their members.
    pub losses: Vec<ResourceLoss>,
    /// Interference from other work on the machines.
    pub interference: Interference,
    /// The machine that lost most CPU time to its hypervisor, if any was starved.
    pub starvation: Option<super::Starvation>,
    /// The longest measured window with the faults, if the fault phase is paired.
    pub longest_window: Option<vocab::units::Span>,
    /// The flush times and CPU waits of the healthy nodes, with and without the faults.
    pub locality: Locality,
    /// The evidence for causes and symptoms.
    pub diagnosis: Diagnosis,
    /// How long the load took to reach the throughput that it had at the end of the baseline.
    pub warmed_up_after: Option<vocab::units::Span>,
    /// The patterns of the files that were synced under a delay of the disk, the most frequent first.
    pub synced_files: Vec<String>,
    /// The mean duration of the members' traced waits by label, in milliseconds.
    pub traced_ms: BTreeMap<String, f64>,
}

impl Analysis {
    /// Analyses the files of a run, loading one trial at a time.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn of(run: &RunDir) -> Result<Analysis, ResultsError> {
        Analysis::continued(run, None)
    }

    /// Like [`Analysis::of`], but reuses the complete trials of an `earlier` analysis of the same run.
    ///
    /// # Errors
    /// Fails if a file cannot be read.
    pub fn continued(run: &RunDir, earlier: Option<Analysis>) -> Result<Analysis, ResultsError> {
        let earlier = earlier.into_iter().flat_map(|earlier| earlier.cells);
        let key = |record: &TrialRecord| (record.setup.id.clone(), record.began.unix_nanos());
        let mut known: BTreeMap<_, _> = earlier
            .flat_map(|cell| cell.trials)
            .filter(|trial| trial.record.is_complete())
            .map(|trial| (key(&trial.record), trial))
            .collect();
        let mut cells: Vec<Vec<TrialAnalysis>> = Vec::new();
        for dir in run.trials()? {
            let trial = match known.remove(&key(dir.record())) {
                Some(trial) => trial,
                None => TrialAnalysis::of(&TrialData::load(&dir)?, run.environment()),
            };
            match cells.last_mut() {
                Some(cell) if cell[0].record.setup.id.cell == trial.record.setup.id.cell => {
                    cell.push(trial);
                }
                _ => cells.push(vec![trial]),
            }
        }
        let cells = cells.into_iter().filter_map(|trials| {
            let setup = trials.first()?.record.setup.clone();
            Some(CellAnalysis::new(&setup, trials))
        });
        Ok(Analysis {
            cells: cells.collect(),
            comparisons: Vec::new(),
            searches: Search::all_of(run)?,
            limitations: run.environment().limitations.clone(),
            figures: Vec::new(),
            faults: BTreeMap::new(),
            conditions: BTreeMap::new(),
            planned: None,
        })
    }

    /// Judges each expectation in every cell to which it applies.
    pub fn expect(&mut self, expectations: &[Expectation]) {
        for cell in &mut self.cells {
            let judged = expectations
                .iter()
                .filter_map(|expectation| expectation.judge(cell));
            cell.expectations = judged.collect();
        }
    }

    /// Judges the `never` expectations in every cell.
    pub fn expect_absences(&mut self, absences: &[Absence]) {
        for cell in &mut self.cells {
            cell.absences = absences
                .iter()
                .filter_map(|absence| absence.judge(cell))
                .collect();
        }
    }
}

impl TrialAnalysis {
    /// Analyses one trial of a run that was made in this environment.
    pub(crate) fn of(trial: &TrialData, environment: &Environment) -> TrialAnalysis {
        let phases = summarise(trial);
        let interference = Interference::of(trial, environment);
        TrialAnalysis {
            record: trial.record.clone(),
            effects: Effects::of(trial, &phases),
            windows: trial.windows,
            pairs: trial.pairs.clone(),
            readings: trial.readings.clone(),
            turns: trial.turns.clone(),
            cpu: BaselineCpu::of(trial),
            losses: ResourceLoss::all(&trial.probes),
            diagnosis: Diagnosis::of(trial, &phases, &interference),
            interference,
            starvation: super::Starvation::of(trial, environment),
            longest_window: trial.longest_window,
            locality: Locality::of(trial),
            warmed_up_after: super::warmup::length(&trial.slots),
            synced_files: Vec::from_iter(
                trial.probes.iter().filter_map(|reading| {
                    Some(reading.probe.strip_prefix("syncs_of:")?.to_owned())
                }),
            ),
            traced_ms: trial
                .waits
                .as_ref()
                .map(WaitGraph::means_ms)
                .unwrap_or_default(),
            phases,
        }
    }

    /// Whether the trial's measurements may be used.
    pub fn is_valid(&self) -> bool {
        self.record.validity() == Validity::Valid
    }

    /// Returns the clients' results in a phase.
    pub fn phase(&self, phase: Phase, ops: Ops) -> Option<&PhaseSummary> {
        self.phases
            .iter()
            .find(|summary| summary.phase == phase && summary.ops == ops)
    }
}
