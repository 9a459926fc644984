//! The source of a bar or a point: either a cell of the run, or a row of published data.

use std::borrow::Cow;
use std::collections::BTreeMap;

use vocab::ids::{Phase, TrialId};
use vocab::units::Span;

use super::Metric;
use super::labels::label_text;
use super::published::PublishedRow;
use crate::disk::TrialDir;
use crate::record::{InvalidCause, Ops, Parameters};
use crate::stats::{
    CellAnalysis, Crashes, Looks, MedianRange, Ratio, Starvation, TrialAnalysis, TrialValues, looks,
};

/// More series could not be distinguished in a panel.
pub(super) const MAX_SERIES: usize = 14;
pub(super) const MAX_PLACES: usize = 24;

pub(super) struct Subject<'a> {
    pub(super) labels: Parameters,
    pub(super) origin: Origin<'a>,
}

pub(super) enum Origin<'a> {
    /// A cell of the run, with its valid trials and their files.
    Cell(&'a CellAnalysis, Vec<(&'a TrialAnalysis, &'a TrialDir)>),
    /// A cell in which no trial was started.
    Planned,
    Published(&'a PublishedRow),
}

impl<'a> Subject<'a> {
    /// Creates the subject for a cell, with those of its trials' files that `dirs` has.
    pub(super) fn of_cell(
        cell: &'a CellAnalysis,
        dirs: &BTreeMap<&TrialId, &'a TrialDir>,
    ) -> Subject<'a> {
        let mut labels = cell.parameters.clone();
        labels.insert("target".to_owned(), cell.target.clone().into());
        let trials = cell
            .representative_trials()
            .filter_map(|trial| Some((trial, *dirs.get(&trial.record.setup.id)?)));
        Subject {
            labels,
            origin: Origin::Cell(cell, trials.collect()),
        }
    }

    pub(super) fn cell(&self) -> Option<&'a CellAnalysis> {
        match self.origin {
            Origin::Cell(cell, _) => Some(cell),
            Origin::Planned | Origin::Published(_) => None,
        }
    }

    pub(super) fn valid_trials(&self) -> impl Iterator<Item = &'a TrialAnalysis> {
        self.cell()
            .into_iter()
            .flat_map(CellAnalysis::representative_trials)
    }

    pub(super) fn crashes(&self) -> Option<Crashes> {
        self.cell()?.crashes()
    }

    /// Returns the starvation of the first valid trial that ran on a starved machine.
    pub(super) fn starvation(&self) -> Option<&'a Starvation> {
        self.valid_trials()
            .find_map(|trial| trial.starvation.as_ref())
    }

    /// Returns the shortest time for which any valid trial held the faults.
    pub(super) fn fault_length(&self) -> Span {
        let lengths = self.valid_trials().map(|trial| match trial.windows {
            Some(_) => trial.longest_window,
            None => trial
                .phase(Phase::Fault, Ops::All)
                .map(|phase| phase.covered),
        });
        lengths.min().flatten().unwrap_or(Span::ZERO)
    }

    pub(super) fn is_impossible(&self) -> bool {
        self.invalid_cause() == Some(InvalidCause::Impossible)
    }

    /// The cause that belongs to [`Subject::gap`], if all trials are invalid and none has crashed.
    pub(super) fn invalid_cause(&self) -> Option<InvalidCause> {
        let has_no_result =
            |cell: &&CellAnalysis| cell.valid_trials().next().is_none() && cell.crashes().is_none();
        self.cell()
            .filter(has_no_result)?
            .trials
            .last()?
            .record
            .invalid_cause()
    }

    /// Returns the labels except `apart_from` as text, so that subjects with the same labels have equal keys.
    pub(super) fn key(&self, apart_from: Option<&String>) -> BTreeMap<String, String> {
        let others = self
            .labels
            .iter()
            .filter(|(label, _)| Some(*label) != apart_from);
        others
            .map(|(label, value)| (label.clone(), label_text(value)))
            .collect()
    }

    /// The phase that is drawn.
    pub(super) fn phase(&self) -> Phase {
        let has_fault = match &self.origin {
            Origin::Cell(cell, _) => {
                let mut planned = cell
                    .trials
                    .iter()
                    .flat_map(|trial| &trial.record.setup.phases);
                planned.any(|span| span.phase == Phase::Fault)
            }
            Origin::Planned => false,
            Origin::Published(row) => row
                .values
                .keys()
                .any(|column| column.starts_with("baseline_")),
        };
        if has_fault {
            Phase::Fault
        } else {
            Phase::Baseline
        }
    }

    pub(super) fn trials(&self) -> &[(&TrialAnalysis, &TrialDir)] {
        match &self.origin {
            Origin::Cell(_, trials) => trials,
            Origin::Planned | Origin::Published(_) => &[],
        }
    }

    pub(super) fn values(&self, metric: &Metric, phase: Phase) -> TrialValues {
        match self.cell() {
            Some(cell) => cell.trial_values(metric, phase),
            None => TrialValues::from_iter(
                self.published(metric, phase, "")
                    .map(|value| (1, (value, 0.0))),
            ),
        }
    }

    fn published(&self, metric: &Metric, phase: Phase, suffix: &str) -> Option<f64> {
        let Origin::Published(row) = &self.origin else {
            return None;
        };
        let prefix = if phase == self.phase() {
            ""
        } else {
            "baseline_"
        };
        row.values
            .get(&format!("{prefix}{metric}{suffix}"))
            .copied()
    }

    /// The value of a metric in the phase that is drawn.
    pub(super) fn value(&self, metric: &Metric) -> Option<MedianRange> {
        pooled(&[self], metric, self.phase())
    }

    /// The ratio of the value with the fault to the value without it.
    pub(super) fn to_baseline(&self, metric: &Metric) -> Option<Ratio> {
        if let Origin::Cell(cell, _) = self.origin {
            return cell
                .ratio(metric, Phase::Fault)
                .filter(|_| cell.crashes().is_none());
        }
        let [fault, baseline] =
            [Phase::Fault, Phase::Baseline].map(|phase| self.values(metric, phase));
        Ratio::by_block(&fault, &baseline, metric, Looks::Once)
            .filter(|_| self.phase() == Phase::Fault)
    }

    /// Returns the standard deviation of a published ratio to the baseline, whose two values come from separate runs.
    pub(super) fn ratio_deviation(&self, metric: &Metric) -> Option<f64> {
        let relative = |phase| {
            Some(self.published(metric, phase, "_sd")? / self.published(metric, phase, "")?)
        };
        Some(
            self.to_baseline(metric)?.estimate
                * relative(Phase::Fault)?.hypot(relative(Phase::Baseline)?),
        )
    }

    /// Returns the ratio to `other`. Trials are paired by block, within which their order is random.
    pub(super) fn to(&self, other: &Subject<'_>, metric: &Metric) -> Option<Ratio> {
        self.to_values(&other.values(metric, other.phase()), other.served(), metric)
    }

    fn to_values(
        &self,
        references: &TrialValues,
        their_requests: u64,
        metric: &Metric,
    ) -> Option<Ratio> {
        let values = self.values(metric, self.phase());
        let ratio = Ratio::by_block(&values, references, metric, looks(self.valid_trials()))?;
        Some(ratio.based_on([self.served(), their_requests], metric))
    }

    /// The successful requests of the phase that is drawn. A published value is taken to rest on enough of them.
    fn served(&self) -> u64 {
        let phase = self.cell().and_then(|cell| cell.phase(self.phase()));
        phase.map_or(u64::MAX, |phase| phase.n)
    }

    /// Returns the ratio to a value that is interpolated linearly between `ends`, at the fraction `part`.
    pub(super) fn to_line(
        &self,
        ends: [&Subject<'_>; 2],
        part: f64,
        metric: &Metric,
    ) -> Option<Ratio> {
        let [first, last] = ends.map(|end| end.values(metric, end.phase()));
        let line = first.into_iter().filter_map(|(number, (start, noise))| {
            let (end, more_noise) = *last.get(&number)?;
            Some((
                number,
                (start + part * (end - start), noise.max(more_noise)),
            ))
        });
        self.to_values(
            &line.collect(),
            ends[0].served().min(ends[1].served()),
            metric,
        )
    }

    /// Why a value is missing.
    pub(super) fn gap(&self) -> String {
        if let Some(crashes) = self.crashes() {
            return format!("{crashes}: {}", crashes.last_words);
        }
        match &self.origin {
            Origin::Cell(cell, _) if cell.valid_trials().next().is_none() => {
                cell.invalid().pop().unwrap_or_default().1
            }
            Origin::Planned => "not measured".to_owned(),
            Origin::Cell(..) => "not known".to_owned(),
            Origin::Published(_) => "not published".to_owned(),
        }
    }

    /// Joins the values of `labels` into a name. A number is followed by its label, as in `etcd, 3 replicas`.
    pub(super) fn name(&self, labels: &[String]) -> String {
        let parts = labels.iter().filter_map(|label| {
            let (value, field) = (
                label_text(self.labels.get(label)?),
                label.rsplit('.').next()?,
            );
            Some(match value.as_str() {
                "true" | "false" => format!("{field} {value}"),
                _ if value.parse::<f64>().is_ok() => format!("{value} {field}"),
                _ => value,
            })
        });
        parts.collect::<Vec<_>>().join(", ")
    }
}

/// Pools the trials of several subjects. The range of a published value is one standard deviation to either side.
pub(super) fn pooled(
    subjects: &[&Subject<'_>],
    metric: &Metric,
    phase: Phase,
) -> Option<MedianRange> {
    let values = subjects
        .iter()
        .flat_map(|subject| subject.values(metric, phase).into_values());
    let mut range = MedianRange::of(values.map(|(value, _)| value))?;
    if let Some(deviation) = subjects[0].published(metric, phase, "_sd") {
        (range.min, range.max) = (range.median - deviation, range.median + deviation);
    }
    Some(range)
}

/// Leaves the starved trials out of a cell, unless it has no others to draw.
pub(super) fn without_starved_trials(cell: &CellAnalysis) -> Cow<'_, CellAnalysis> {
    let (starved, others): (Vec<_>, Vec<_>) = cell
        .trials
        .iter()
        .partition(|trial| trial.is_valid() && trial.starvation.is_some());
    match starved.first() {
        Some(first) if cell.crashes().is_none() && others.iter().any(|trial| trial.is_valid()) => {
            Cow::Owned(CellAnalysis::new(
                &first.record.setup,
                others.into_iter().cloned().collect(),
            ))
        }
        _ => Cow::Borrowed(cell),
    }
}

/// The subjects of a panel by their series and their place.
pub(super) struct Grid<'a>(BTreeMap<(String, String), Vec<&'a Subject<'a>>>);

impl<'a> Grid<'a> {
    pub(super) fn new(subjects: &[&'a Subject<'a>], series: &[String], by: &[String]) -> Grid<'a> {
        let mut grid = BTreeMap::<_, Vec<_>>::new();
        for subject in subjects {
            grid.entry((subject.name(series), subject.name(by)))
                .or_default()
                .push(*subject);
        }
        Grid(grid)
    }

    pub(super) fn all(&self, series: &str, place: &str) -> &[&'a Subject<'a>] {
        self.0
            .get(&(series.to_owned(), place.to_owned()))
            .map_or(&[], Vec::as_slice)
    }

    pub(super) fn one(&self, series: &str, place: &str) -> Option<&'a Subject<'a>> {
        self.all(series, place).first().copied()
    }
}

/// The series and places of a panel: those of the run and the published ones, so that both are arranged alike.
pub(super) struct Categories {
    pub(super) series: Vec<String>,
    pub(super) places: Vec<String>,
}

impl Categories {
    pub(super) fn fit_in_a_panel(&self) -> bool {
        self.series.len() <= MAX_SERIES && self.places.len() <= MAX_PLACES
    }

    pub(super) fn new(subjects: &[&Subject<'_>], series: &[String], by: &[String]) -> Categories {
        let names = |labels| {
            let mut seen = std::collections::BTreeSet::new();
            let names = subjects.iter().map(|subject| subject.name(labels));
            names.filter(|name| seen.insert(name.clone())).collect()
        };
        Categories {
            series: names(series),
            places: names(by),
        }
    }
}
