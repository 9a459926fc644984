//! The points of bars, curves, lines and distributions.

use evidence::{Crashes, Metric, Quantiles, TrialData};
use records::{Latency, Ops, ResultsError};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;

use super::subject::{Categories, Grid, Subject};
use super::{ClaimSpec, PanelKind, PanelSpec};

/// Numbers that are drawn between two axes.
#[derive(Debug, Clone, PartialEq)]
pub struct Chart {
    /// The names of groups of bars, or of places along a line.
    pub places: Vec<String>,
    /// The series, in the order of their colours.
    pub series: Vec<Series>,
}

/// The data that are drawn in one colour.
#[derive(Debug, Clone, PartialEq)]
pub struct Series {
    /// The name shown in the legend.
    pub name: String,
    /// The marks, or the reason for each missing one. Bars and lines have one entry for each place.
    pub marks: Vec<Result<Mark, Gap>>,
    /// The marks of the same cells without their faults, unless one series has them for all.
    pub reference: Vec<Result<Mark, Gap>>,
}

impl Series {
    /// The name of the values without a fault.
    pub const NO_FAULT: &str = "no fault";
}

/// The placeholder for a missing mark.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Gap {
    /// Why there is no value.
    pub reason: String,
    /// The crashes, if any. A crash is a result, and is not shown as missing data.
    pub crashes: Option<Crashes>,
}

impl Gap {
    fn of(subject: &Subject<'_>) -> Gap {
        Gap {
            reason: subject.gap(),
            crashes: subject.crashes(),
        }
    }

    fn because(reason: &str) -> Gap {
        Gap {
            reason: reason.to_owned(),
            crashes: None,
        }
    }

    /// Returns the text shown in the chart, such as `missing` or `crashed, 3 of 3`.
    pub fn label(&self) -> String {
        self.crashes
            .as_ref()
            .map_or_else(|| "missing".to_owned(), Crashes::to_string)
    }
}

/// A bar or a point.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Mark {
    /// The index of the mark's place, or its value on a numeric axis.
    pub x: f64,
    /// The value and its spread. For a ratio, the spread is the 95 % interval.
    pub y: MedianRange,
    /// The published bound, if it is a ratio that a claim is about.
    pub claimed: Option<f64>,
}

impl Chart {
    /// Builds the chart of a panel. `absent` is the reason shown for places that have no subject.
    pub(super) fn of(
        panel: &PanelSpec,
        names: &Categories,
        grid: &Grid<'_>,
        claims: &[ClaimSpec],
        absent: &str,
    ) -> Result<Chart, ResultsError> {
        let mut series = Vec::new();
        for name in &names.series {
            let mut marks = Vec::new();
            for (index, place) in names.places.iter().enumerate() {
                match (panel.draw, grid.all(name, place)) {
                    (_, []) => marks.push(Err(Gap::because(absent))),
                    (PanelKind::Curves, all) => marks.extend(
                        all.iter()
                            .map(|subject| point(panel, subject).ok_or_else(|| Gap::of(subject))),
                    ),
                    (PanelKind::Cdf, [subject, ..]) => {
                        marks = distribution(subject, subject.phase())?;
                    }
                    (_, [subject, ..]) => marks.push(
                        height(panel, subject)
                            .map(|y| Mark {
                                x: index as f64,
                                y,
                                claimed: claimed(panel, claims, subject),
                            })
                            .ok_or_else(|| Gap::of(subject)),
                    ),
                }
            }
            series.push(Series {
                name: name.clone(),
                marks,
                reference: reference(panel, names, grid, name)?,
            });
        }
        // The baseline comes last, so that each fault keeps its colour in panels without a baseline.
        // Cells that were measured at different times have different baselines, and pooling those would draw other ratios than were judged.
        let mut references = Vec::from_iter(
            series
                .iter()
                .map(|series| &series.reference)
                .filter(|marks| marks.iter().any(Result::is_ok)),
        );
        references.dedup();
        if let [shared] = references[..] {
            let marks = shared.clone();
            series
                .iter_mut()
                .for_each(|series| series.reference.clear());
            series.push(Series {
                name: Series::NO_FAULT.to_owned(),
                marks,
                reference: Vec::new(),
            });
        }
        Ok(Chart {
            places: names.places.clone(),
            series,
        })
    }
}

/// Returns the marks of a series without its faults, if the series differ only in their faults.
fn reference(
    panel: &PanelSpec,
    names: &Categories,
    grid: &Grid<'_>,
    series: &str,
) -> Result<Vec<Result<Mark, Gap>>, ResultsError> {
    let is_fault = |label: &String| label == "fault" || label.starts_with("faults");
    if panel.relative || panel.draw == PanelKind::Curves || !panel.series.iter().all(is_fault) {
        return Ok(Vec::new());
    }
    let mut marks = Vec::new();
    for (index, place) in names.places.iter().enumerate() {
        match grid
            .one(series, place)
            .filter(|subject| subject.phase() == Phase::Fault)
        {
            Some(subject) if panel.draw == PanelKind::Cdf => {
                marks = distribution(subject, Phase::Baseline)?;
            }
            Some(subject) => {
                let mark = subject.value_in(&panel.y, Phase::Baseline).map(|y| Mark {
                    x: index as f64,
                    y,
                    claimed: None,
                });
                marks.push(mark.ok_or_else(|| Gap::of(subject)));
            }
            None => marks.push(Err(Gap::because("not measured"))),
        }
    }
    Ok(marks)
}

fn claimed(panel: &PanelSpec, claims: &[ClaimSpec], subject: &Subject<'_>) -> Option<f64> {
    let claim = claims.iter().find(|claim| {
        panel.relative && claim.of == panel.y && claim.expectation(&subject.labels).is_some()
    })?;
    Some(claim.at_least.or(claim.at_most)?.ratio())
}

fn height(panel: &PanelSpec, subject: &Subject<'_>) -> Option<MedianRange> {
    if !panel.relative {
        return subject.value(&panel.y);
    }
    let ratio = subject.to_baseline(&panel.y)?;
    let (min, max) = ratio.interval.unwrap_or(ratio.range);
    Some(MedianRange {
        median: ratio.estimate,
        min,
        max,
        count: ratio.count,
    })
}

fn point(panel: &PanelSpec, subject: &Subject<'_>) -> Option<Mark> {
    Some(Mark {
        x: subject.value(&panel.x)?.median,
        y: subject.value(&panel.y)?,
        claimed: None,
    })
}

/// Returns the latency distribution of all requests. For published data, only the known percentiles are returned.
fn distribution(
    subject: &Subject<'_>,
    phase: Phase,
) -> Result<Vec<Result<Mark, Gap>>, ResultsError> {
    let (mut served, mut not_served) = (Latency::new(), 0);
    for (trial, dir) in subject.trials() {
        if let Some(summary) = trial
            .compared(phase, Ops::All)
            .filter(|summary| summary.of_all.is_some())
        {
            served.merge(&TrialData::load(dir)?.compared_latency(phase));
            not_served += summary.not_served;
        }
    }
    let mark = |x, share| {
        Some(Ok(Mark {
            x,
            y: MedianRange::of([share])?,
            claimed: None,
        }))
    };
    let marks: Vec<_> = if served.is_empty() {
        let known = [(Metric::P50, 0.5), (Metric::P99, 0.99)].into_iter();
        known
            .filter_map(|(metric, share)| mark(subject.value_in(&metric, phase)?.median, share))
            .collect()
    } else {
        let shares = (1..100).map(|percent| f64::from(percent) / 100.0);
        shares
            .filter_map(|share| mark(Quantiles::one(&served, not_served, share), share))
            .collect()
    };
    Ok(if marks.is_empty() {
        vec![Err(Gap::of(subject))]
    } else {
        marks
    })
}
