//! The points of bars, curves, lines and distributions.

use vocab::ids::Phase;

use super::subject::{Categories, Grid, Subject, pooled};
use super::{Metric, PanelKind, PanelSpec};
use crate::error::ResultsError;
use crate::record::{Latency, Ops};
use crate::stats::{MedianRange, Quantiles, TrialData};

const NO_FAULT: &str = "no fault";

/// Numbers that are drawn between two axes.
#[derive(Debug, Clone, PartialEq)]
pub struct Chart {
    /// The names of groups of bars, or of places along a line.
    pub places: Vec<String>,
    /// In the order of their colours.
    pub series: Vec<Series>,
}

/// What has one colour.
#[derive(Debug, Clone, PartialEq)]
pub struct Series {
    /// In the legend.
    pub name: String,
    /// Of bars and lines one for each place; instead of a missing one, the reason.
    pub marks: Vec<Result<Mark, String>>,
}

/// A bar or a point.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Mark {
    /// The number of its place, or a value.
    pub x: f64,
    /// The value and its spread.
    pub y: MedianRange,
}

impl Chart {
    /// `absent` is said of what has no subject.
    pub(super) fn of(
        panel: &PanelSpec,
        names: &Categories,
        grid: &Grid<'_>,
        absent: &str,
    ) -> Result<Chart, ResultsError> {
        let mut series = Vec::new();
        series.extend(baseline(panel, names, grid)?);
        for name in &names.series {
            let mut marks = Vec::new();
            for (index, place) in names.places.iter().enumerate() {
                match (panel.draw, grid.all(name, place)) {
                    (_, []) => marks.push(Err(absent.to_owned())),
                    (PanelKind::Curves, all) => marks.extend(
                        all.iter()
                            .map(|one| point(panel, one).ok_or_else(|| one.gap())),
                    ),
                    (PanelKind::Cdf, [one, ..]) => marks = distribution(&[one], one.phase())?,
                    (_, [one, ..]) => marks.push(
                        height(panel, one)
                            .map(|y| Mark { x: index as f64, y })
                            .ok_or_else(|| one.gap()),
                    ),
                }
            }
            series.push(Series {
                name: name.clone(),
                marks,
            });
        }
        Ok(Chart {
            places: names.places.clone(),
            series,
        })
    }
}

/// The baselines of all faults of a place together, if faults are what the series differ in.
fn baseline(
    panel: &PanelSpec,
    names: &Categories,
    grid: &Grid<'_>,
) -> Result<Option<Series>, ResultsError> {
    let is_fault = |label: &String| label == "fault" || label.starts_with("faults");
    if panel.relative || panel.draw == PanelKind::Curves || !panel.series.iter().all(is_fault) {
        return Ok(None);
    }
    let (mut marks, mut has_faults) = (Vec::new(), false);
    for (index, place) in names.places.iter().enumerate() {
        let subjects: Vec<_> = names
            .series
            .iter()
            .filter_map(|series| grid.one(series, place))
            .collect();
        has_faults |= subjects.iter().any(|one| one.phase() == Phase::Fault);
        if panel.draw == PanelKind::Cdf {
            marks = distribution(&subjects, Phase::Baseline)?;
        } else {
            let mark =
                pooled(&subjects, &panel.y, Phase::Baseline).map(|y| Mark { x: index as f64, y });
            marks.push(mark.ok_or_else(|| gap(&subjects)));
        }
    }
    Ok(has_faults.then(|| Series {
        name: NO_FAULT.to_owned(),
        marks,
    }))
}

fn gap(subjects: &[&Subject<'_>]) -> String {
    subjects
        .first()
        .map_or_else(|| "not measured".to_owned(), |one| one.gap())
}

fn height(panel: &PanelSpec, subject: &Subject<'_>) -> Option<MedianRange> {
    if !panel.relative {
        return subject.value(&panel.y);
    }
    let ratio = subject.to_baseline(&panel.y)?;
    Some(MedianRange {
        median: ratio.estimate,
        min: ratio.range.0,
        max: ratio.range.1,
        count: ratio.count,
    })
}

fn point(panel: &PanelSpec, subject: &Subject<'_>) -> Option<Mark> {
    Some(Mark {
        x: subject.value(&panel.x)?.median,
        y: subject.value(&panel.y)?,
    })
}

/// Every percentile of all requests; of published data, those that are known.
fn distribution(
    subjects: &[&Subject<'_>],
    phase: Phase,
) -> Result<Vec<Result<Mark, String>>, ResultsError> {
    let (mut served, mut not_served) = (Latency::new(), 0);
    for (trial, dir) in subjects.iter().flat_map(|subject| subject.trials()) {
        if let Some(summary) = trial
            .phase(phase, Ops::All)
            .filter(|one| one.comparable && one.of_all.is_some())
        {
            served.merge(&TrialData::load(dir)?.phase_latency(phase));
            not_served += summary.not_served;
        }
    }
    let mark = |x, share| {
        Some(Ok(Mark {
            x,
            y: MedianRange::of([share])?,
        }))
    };
    let marks: Vec<_> = if served.is_empty() {
        let known = [(Metric::P50, 0.5), (Metric::P99, 0.99)].into_iter();
        known
            .filter_map(|(metric, share)| mark(pooled(subjects, &metric, phase)?.median, share))
            .collect()
    } else {
        let shares = (1..100).map(|percent| f64::from(percent) / 100.0);
        shares
            .filter_map(|share| mark(Quantiles::one(&served, not_served, share), share))
            .collect()
    };
    Ok(if marks.is_empty() {
        vec![Err(gap(subjects))]
    } else {
        marks
    })
}
