//! The samples on one side of a comparison.

use std::collections::BTreeMap;

use records::Ops;
use serde_json::Value;
use vocab::ids::Phase;

use super::Comparison;
use crate::cell::{CellEvidence, looks};
use crate::crashes::Crashes;
use crate::metric::Metric;
use crate::ratio::Looks;
use crate::stored::{CellMetrics, MetricSamples};
use crate::trial::TrialAnalysis;

/// A selection of samples.
#[derive(Debug, Clone, Copy)]
pub enum Selection<'a> {
    /// A phase in the valid trials of a cell.
    Phase(&'a CellEvidence, Phase),
    /// The point at a fraction of the straight line between a phase of two cells.
    Line([&'a CellEvidence; 2], Phase, f64),
    /// A phase of a cell as `metrics.json` keeps it.
    Stored {
        /// The numbers of the cell.
        cell: &'a CellMetrics,
        /// The selected phase.
        phase: Phase,
        /// Whether the ratios to the baseline are selected instead of the values.
        relative: bool,
    },
}

/// Returns the value of a metric in a trial.
pub(crate) fn value(trial: &TrialAnalysis, phase: Phase, metric: &Metric, ops: Ops) -> Option<f64> {
    match metric {
        Metric::Trace(label) => trial.traced_ms.get(label).copied(),
        Metric::Recovery => trial
            .comparable(phase, Ops::All)
            .and(trial.effects.recovery.milliseconds())
            .filter(|_| phase == Phase::Recovery),
        Metric::Outage | Metric::Max => Some(trial.worst(metric, phase)?.seen),
        _ if phase == Phase::Baseline => trial.comparable(phase, ops)?.value(metric),
        _ => trial.compared(phase, ops)?.value(metric),
    }
}

impl<'a> Selection<'a> {
    pub(super) fn phase(self) -> Phase {
        let (Selection::Phase(_, phase)
        | Selection::Line(_, phase, _)
        | Selection::Stored { phase, .. }) = self;
        phase
    }

    fn cells(&self) -> &[&'a CellEvidence] {
        match self {
            Selection::Phase(cell, _) => std::slice::from_ref(cell),
            Selection::Line(ends, ..) => ends,
            Selection::Stored { .. } => &[],
        }
    }

    pub(super) fn side(self) -> Option<&'a Value> {
        self.cells().first()?.parameters.get(Comparison::SIDE)
    }

    pub(super) fn is_sequential(self) -> bool {
        matches!(self, Selection::Stored { cell, .. } if cell.sequential)
            || self
                .cells()
                .iter()
                .any(|cell| looks(&cell.trials) != Looks::Once)
    }

    /// A crash comes after the baseline, so it says nothing against that.
    pub(super) fn crashes(self) -> Option<Crashes> {
        match self {
            _ if self.phase() <= Phase::Baseline => None,
            Selection::Stored { cell, .. } => cell.crashes.clone(),
            _ => self.cells().iter().find_map(|cell| cell.crashes()),
        }
    }

    pub(super) fn stored(self, metric: &Metric, ops: Ops) -> Option<&'a MetricSamples> {
        let Selection::Stored {
            cell,
            phase,
            relative,
        } = self
        else {
            return None;
        };
        let mut all = cell.metrics.iter().chain(&cell.by_kind);
        all.find(|samples| {
            (&samples.of, samples.ops(), samples.phase, samples.relative)
                == (metric, ops, phase, relative)
        })
    }

    /// Maps the number of each valid trial to its value and the share of its time that other work disturbed.
    pub(super) fn trials(self, metric: &Metric, ops: Ops) -> BTreeMap<u32, Option<(f64, f64)>> {
        match self {
            Selection::Phase(cell, phase) => {
                BTreeMap::from_iter(cell.valid_trials().map(|trial| {
                    let value = value(trial, phase, metric, ops);
                    (
                        trial.record.setup.id.number,
                        value.map(|value| (value, trial.interference.noise(phase))),
                    )
                }))
            }
            Selection::Line(ends, phase, part) => {
                let [first, last] =
                    ends.map(|end| Selection::Phase(end, phase).trials(metric, ops));
                BTreeMap::from_iter(first.into_iter().filter_map(|(number, start)| {
                    let ends = start.zip(*last.get(&number)?);
                    Some((
                        number,
                        ends.map(|(start, end)| {
                            (start.0 + part * (end.0 - start.0), start.1.max(end.1))
                        }),
                    ))
                }))
            }
            Selection::Stored { .. } => BTreeMap::new(),
        }
    }

    /// Counts the successful requests.
    pub(super) fn requests(self, metric: &Metric, ops: Ops) -> u64 {
        if let (Selection::Stored { cell, .. }, Some(samples)) = (self, self.stored(metric, ops)) {
            return cell.requests(samples);
        }
        let phases = self.cells().iter().flat_map(|cell| &cell.phases);
        let selected = phases.filter(|summary| (summary.phase, summary.ops) == (self.phase(), ops));
        selected.map(|summary| summary.n).min().unwrap_or(0)
    }

    /// Returns the requests that were not served and those that were in each trial, if all trials report them.
    pub(super) fn not_served(self, ops: Ops) -> Option<Vec<(u64, u64)>> {
        let trials = self.cells().first()?.valid_trials();
        let summaries = trials.filter_map(|trial| trial.phase(self.phase(), ops));
        summaries
            .map(|summary| {
                (summary.comparable && summary.errors.is_some())
                    .then_some((summary.not_served, summary.n))
            })
            .collect()
    }
}
