//! Whether a panel has the published shape, in a figure without claims. Machines differ, so only ratios within a panel are compared.

use super::subject::{Categories, Grid, Subject};
use super::{ClaimScope, Metric, PanelKind, PanelSpec};
use crate::stats::{Bound, BoundVerdict, Ratio};

/// One property of a panel, here and as published.
#[derive(Debug, Clone, PartialEq)]
pub struct ShapeCheck {
    /// The series that it is about, if any.
    pub series: String,
    /// What is compared.
    pub what: String,
    /// The measured value as text, or why it is missing.
    pub ours: String,
    /// The published value, as text.
    pub published: String,
    /// Ours divided by the published one, or by the nearest value of a published range.
    pub difference: Option<Ratio>,
    /// Inside if both agree.
    pub verdict: BoundVerdict,
}

/// What must agree.
#[derive(Clone, Copy, PartialEq)]
enum Agreement {
    /// The size of the ratio must agree.
    Size,
    /// Its side of 1, if it is clearly on one.
    Direction,
}

/// Compares the subjects of one panel.
pub(super) struct ShapeJudge<'a> {
    pub(super) panel: &'a PanelSpec,
    pub(super) names: &'a Categories,
    pub(super) ours: &'a Grid<'a>,
    pub(super) published: &'a Grid<'a>,
}

impl ShapeJudge<'_> {
    pub(super) fn checks(&self) -> Vec<ShapeCheck> {
        let panel = self.panel;
        match panel.draw {
            PanelKind::Bars => self.effects(&panel.y),
            PanelKind::Cdf => [self.effects(&Metric::P50), self.effects(&Metric::P99)].concat(),
            PanelKind::Lines => self.growth(&panel.y),
            PanelKind::Table => panel
                .columns
                .iter()
                .flat_map(|metric| self.growth(metric))
                .collect(),
            PanelKind::Curves => self.curves(),
            PanelKind::Faults | PanelKind::Waits => Vec::new(),
        }
    }

    fn claimed(&self) -> Option<(f64, f64)> {
        self.panel
            .claim
            .as_ref()
            .map(|claim| (claim.at_least.ratio(), claim.at_most.ratio()))
    }

    /// What each fault does to a metric.
    fn effects(&self, metric: &Metric) -> Vec<ShapeCheck> {
        let mut checks = Vec::new();
        let only_worst = self
            .panel
            .claim
            .as_ref()
            .is_some_and(|claim| claim.of == Some(ClaimScope::Worst));
        for place in &self.names.places {
            let ratio =
                |grid: &Grid<'_>, series: &str| grid.one(series, place)?.to_baseline(metric);
            let harm = |series: &str| {
                ratio(self.ours, series).map_or(-1.0, |ratio| match metric.more_is_better() {
                    true => 1.0 / ratio.estimate,
                    false => ratio.estimate,
                })
            };
            let all = || self.names.series.iter();
            let worst = all()
                .filter(|_| only_worst)
                .max_by(|one, other| harm(one).total_cmp(&harm(other)));
            for series in all().filter(|series| worst.is_none_or(|worst| worst == *series)) {
                let published = ratio(self.published, series)
                    .map(|ratio| ratio.range)
                    .or(self.claimed());
                let ours = ratio(self.ours, series);
                let name = match (worst, ours) {
                    (Some(_), Some(_)) => format!("worst fault ({series})"),
                    (Some(_), None) => "worst fault".to_owned(),
                    (None, _) => series.clone(),
                };
                let what = format!(
                    "{}: {metric} / baseline",
                    [place.as_str(), &name].join(", ").trim_matches([',', ' '])
                );
                let Some(published) = published else { continue };
                let mut check =
                    self.check((series, what), metric, ours, published, Agreement::Size);
                // A fault that is missing may be the worst.
                if only_worst && all().any(|series| ratio(self.ours, series).is_none()) {
                    check.verdict = BoundVerdict::Undecided;
                }
                let subject = self.ours.one(series, place);
                if let Some(crashes) = subject.and_then(Subject::crashes) {
                    (check.ours, check.verdict) = (crashes.to_string(), BoundVerdict::Outside);
                }
                checks.push(check);
            }
        }
        checks
    }

    /// From the first place to the last. A series that was not published is held against the range of those that were.
    fn growth(&self, metric: &Metric) -> Vec<ShapeCheck> {
        let [first, .., last] = self.names.places.as_slice() else {
            return Vec::new();
        };
        let ratio = |grid: &Grid<'_>, series: &str| {
            grid.one(series, last)?.to(grid.one(series, first)?, metric)
        };
        let all = self.names.series.iter();
        let others = all
            .clone()
            .filter_map(|series| Some(ratio(self.published, series)?.range));
        let others = others.reduce(|one, other| (one.0.min(other.0), one.1.max(other.1)));
        let is_known = |one: &Subject<'_>| {
            one.trials().is_empty() || one.value(metric).is_some_and(|value| value.median > 0.0)
        };
        let measured = all.filter(|series| self.ours.one(series, first).is_some_and(is_known));
        measured
            .filter_map(|series| {
                let published = ratio(self.published, series)
                    .map(|ratio| ratio.range)
                    .or(self.claimed())
                    .or(others)?;
                let what = format!("{series}: {metric}, {last} / {first}");
                Some(self.check(
                    (series, what),
                    metric,
                    ratio(self.ours, series),
                    published,
                    Agreement::Direction,
                ))
            })
            .collect()
    }

    /// How each curve rises, and how far it reaches against the first one.
    fn curves(&self) -> Vec<ShapeCheck> {
        let (x, y) = (&self.panel.x, &self.panel.y);
        let mut checks = Vec::new();
        let mut add =
            |what: (&str, String), metric: &Metric, ratio: &dyn Fn(&Grid<'_>) -> Option<Ratio>| {
                let check = |published: Ratio| {
                    self.check(
                        what,
                        metric,
                        ratio(self.ours),
                        published.range,
                        Agreement::Direction,
                    )
                };
                checks.extend(ratio(self.published).map(check));
            };
        for series in &self.names.series {
            add(
                (series, format!("{series}: {y}, last / first point")),
                y,
                &|grid| match grid.all(series, "") {
                    [first, .., last] => last.to(first, y),
                    _ => None,
                },
            );
            let first = &self.names.series[0];
            if series != first {
                add(
                    (series, format!("peak {x}: {series} / {first}")),
                    x,
                    &|grid| peak(grid, series, x)?.to(peak(grid, first, x)?, x),
                );
            }
        }
        checks
    }

    fn check(
        &self,
        (series, what): (&str, String),
        metric: &Metric,
        ours: Option<Ratio>,
        (low, high): (f64, f64),
        agreement: Agreement,
    ) -> ShapeCheck {
        let within = match (self.panel.within, metric) {
            (Some(within), _) => within.ratio(),
            (None, Metric::Throughput) => 1.25,
            (None, Metric::Mean | Metric::P50 | Metric::Trace(_)) => 1.5,
            (None, _) => 2.0,
        };
        let (least, most) = match agreement {
            Agreement::Direction if low > within => (1.0, f64::INFINITY),
            Agreement::Direction if high < 1.0 / within => (0.0, 1.0),
            _ => (low / within, high * within),
        };
        let bounds = [Bound::AtLeast(least), Bound::AtMost(most)];
        ShapeCheck {
            series: series.to_owned(),
            what,
            ours: match ours {
                Some(ratio) if bounds.iter().any(|bound| bound.is_vetoed(ratio)) => {
                    format!("{}, not quiet", ratio.show(2))
                }
                Some(ratio) => ratio.show(2),
                None => "not measured".to_owned(),
            },
            published: if low == high {
                format!("{low:.2}x")
            } else {
                format!("{low:.2}x to {high:.2}x")
            },
            difference: ours
                .filter(|_| low > 0.0)
                .map(|ratio| divided(ratio, ratio.estimate.max(low).min(high))),
            verdict: BoundVerdict::of_all(bounds.map(|bound| bound.judge(ours))),
        }
    }
}

fn peak<'a>(grid: &Grid<'a>, series: &str, metric: &Metric) -> Option<&'a Subject<'a>> {
    let values = grid
        .all(series, "")
        .iter()
        .filter_map(|one| Some((*one, one.value(metric)?.median)));
    Some(values.max_by(|one, other| one.1.total_cmp(&other.1))?.0)
}

fn divided(ratio: Ratio, by: f64) -> Ratio {
    let ends = |(low, high): (f64, f64)| (low / by, high / by);
    Ratio {
        estimate: ratio.estimate / by,
        interval: ratio.interval.map(ends),
        range: ends(ratio.range),
        unbiased: ratio.unbiased.map(ends),
        held: ratio.held.map(|held| ends((held, held)).0),
        ..ratio
    }
}
