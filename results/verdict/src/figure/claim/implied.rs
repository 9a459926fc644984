//! The claim that a panel implies in a figure without `claims`: that it has the shape of the published data, or of its `claim`.
//!
//! Machines differ, so only ratios within a panel are compared, and with a wide margin. This module chooses the cells and the
//! bounds, and [`ClaimJudge`] judges them as it does for any other claim.

use evidence::{Metric, Ratio};
use records::{Parameters, ResultsError};
use vocab::units::Factor;

use super::grade::is_between;
use super::{ClaimComparison, ClaimJudge, ClaimResult, ClaimSpec, ClaimVerdict, Observation};
use crate::bound::BoundVerdict;
use crate::figure::subject::{Categories, Grid, Origin, Subject};
use crate::figure::{ClaimScope, PanelKind, PanelSpec, waits};

/// The default factor by which a ratio of throughputs may differ from the published one. A narrower margin would judge the
/// machine rather than the system.
const THROUGHPUT_MARGIN: f64 = 1.25;

/// The default factor for a mean or a median, which queues make more sensitive to the machine.
const LATENCY_MARGIN: f64 = 1.5;

/// The default factor for the other metrics, which depend on few requests and so vary most.
const TAIL_MARGIN: f64 = 2.0;

/// The ratio that is compared. A subject is `None` if the panel lacks it.
#[derive(Clone, Copy)]
enum Quotient<'a> {
    /// A subject over its baseline. The size of the ratio must agree.
    Effect(Option<&'a Subject<'a>>),
    /// One subject over another. Only the direction must agree, if the published ratio has a clear one.
    Growth(Option<&'a Subject<'a>>, Option<&'a Subject<'a>>),
}

impl Quotient<'_> {
    fn ratio(self, metric: &Metric) -> Option<Ratio> {
        match self {
            Quotient::Effect(subject) => subject?.to_baseline(metric),
            Quotient::Growth(subject, reference) => {
                let reference =
                    Some(reference?.value(metric)?.median).filter(|value| value.is_normal())?;
                Some(Ratio::single(subject?.value(metric)?.median / reference))
            }
        }
    }

    fn range(self, metric: &Metric) -> Option<(f64, f64)> {
        Some(self.ratio(metric)?.range)
    }
}

/// Derives the claim of one panel.
pub(in crate::figure) struct ImpliedClaim<'a> {
    panel: &'a PanelSpec,
    names: Categories,
    ours: Grid<'a>,
    published: Grid<'a>,
}

impl<'a> ImpliedClaim<'a> {
    /// Judges the panel with this letter by the subjects that it selects; `None` if it has nothing to compare.
    pub(in crate::figure) fn result(
        letter: char,
        panel: &'a PanelSpec,
        ours: &[&'a Subject<'a>],
        theirs: &[&'a Subject<'a>],
    ) -> Result<Option<ClaimResult>, ResultsError> {
        let implied = ImpliedClaim {
            panel,
            names: Categories::new(&[ours, theirs].concat(), &panel.series, &panel.by),
            ours: Grid::new(ours, &panel.series, &panel.by),
            published: Grid::new(theirs, &panel.series, &panel.by),
        };
        let mut claim = ClaimSpec {
            says: panel.claim.as_ref().map_or_else(
                || format!("Panel ({letter}) has the published shape."),
                |claim| claim.says.clone(),
            ),
            ..ClaimSpec::default()
        };
        let comparisons = match panel.draw {
            _ if !implied.names.fit_in_a_panel() => Vec::new(),
            PanelKind::Bars => implied.effects(&panel.y),
            PanelKind::Cdf => {
                [implied.effects(&Metric::P50), implied.effects(&Metric::P99)].concat()
            }
            PanelKind::Lines => implied.growth(&panel.y),
            PanelKind::Table => panel
                .columns
                .iter()
                .flat_map(|metric| implied.growth(metric))
                .collect(),
            PanelKind::Curves => implied.curves(),
            PanelKind::Faults => {
                claim.shows = Some(Observation::Proof);
                ours.iter()
                    .map(|cell| judge(&claim).of_cell(cell))
                    .collect::<Result<_, _>>()?
            }
            PanelKind::Waits if theirs.is_empty() => Vec::new(),
            PanelKind::Waits => {
                claim.shows = Some(Observation::Quorums);
                let (verdict, found) = waits::compare(
                    &waits::measured(panel.clients_at_leader, ours)?,
                    &waits::published(theirs),
                );
                vec![ClaimComparison {
                    case: "all groups".to_owned(),
                    verdict: verdict.into(),
                    found,
                    ..judge(&claim).open(&[&unmeasured()])
                }]
            }
        };
        Ok((!comparisons.is_empty()).then_some(ClaimResult {
            claim,
            comparisons,
            beside: Vec::new(),
        }))
    }

    fn claimed(&self) -> Option<(f64, f64)> {
        let claim = self.panel.claim.as_ref()?;
        Some((claim.at_least.ratio(), claim.at_most.ratio()))
    }

    /// Compares what each fault does to a metric.
    fn effects(&self, metric: &Metric) -> Vec<ClaimComparison> {
        let only_worst =
            self.panel.claim.as_ref().and_then(|claim| claim.of) == Some(ClaimScope::Worst);
        let mut comparisons = Vec::new();
        for place in &self.names.places {
            let effect = |grid: &Grid<'a>, series: &str| Quotient::Effect(grid.one(series, place));
            // A fault without a ratio may be the worst.
            let harm = |series: &str| match effect(&self.ours, series).ratio(metric) {
                Some(ratio) if metric.more_is_better() => -ratio.estimate,
                Some(ratio) => ratio.estimate,
                None => f64::INFINITY,
            };
            let all = || self.names.series.iter();
            let worst = all().max_by(|a, b| harm(a).total_cmp(&harm(b)));
            for series in all().filter(|series| !only_worst || worst == Some(*series)) {
                let name = format!("{place}, {series}");
                let case = format!("{}: {metric} / baseline", name.trim_matches([',', ' ']));
                let published = effect(&self.published, series)
                    .range(metric)
                    .or(self.claimed());
                comparisons.extend(self.compare(
                    &case,
                    metric,
                    effect(&self.ours, series),
                    published,
                ));
            }
        }
        comparisons
    }

    /// Compares the last place with the first. An unpublished series is compared with the range of the published ones.
    fn growth(&self, metric: &Metric) -> Vec<ClaimComparison> {
        let [first, .., last] = self.names.places.as_slice() else {
            return Vec::new();
        };
        let growth = |grid: &Grid<'a>, series: &str| {
            Quotient::Growth(grid.one(series, last), grid.one(series, first))
        };
        let published = |series: &String| growth(&self.published, series).range(metric);
        let all = || self.names.series.iter();
        let others = all()
            .filter_map(published)
            .reduce(|a, b| (a.0.min(b.0), a.1.max(b.1)));
        let has_metric = |cell: &Subject<'_>| {
            cell.trials().is_empty() || cell.value(metric).is_some_and(|value| value.median > 0.0)
        };
        all()
            .filter(|series| self.ours.one(series, first).is_some_and(has_metric))
            .filter_map(|series| {
                let case = format!("{series}: {metric}, {last} / {first}");
                self.compare(
                    &case,
                    metric,
                    growth(&self.ours, series),
                    published(series).or(self.claimed()).or(others),
                )
            })
            .collect()
    }

    /// Compares how much each curve rises, and its peak relative to that of the first curve.
    fn curves(&self) -> Vec<ClaimComparison> {
        let (x, y) = (&self.panel.x, &self.panel.y);
        let mut comparisons = Vec::new();
        for series in &self.names.series {
            let rise = |grid: &Grid<'a>| match grid.all(series, "") {
                [first, .., last] => Quotient::Growth(Some(*last), Some(*first)),
                _ => Quotient::Growth(None, None),
            };
            let case = format!("{series}: {y}, last / first point");
            comparisons.extend(self.compare(
                &case,
                y,
                rise(&self.ours),
                rise(&self.published).range(y),
            ));
            let first = &self.names.series[0];
            if series != first {
                let reach =
                    |grid: &Grid<'a>| Quotient::Growth(peak(grid, series, x), peak(grid, first, x));
                let case = format!("peak {x}: {series} / {first}");
                comparisons.extend(self.compare(
                    &case,
                    x,
                    reach(&self.ours),
                    reach(&self.published).range(x),
                ));
            }
        }
        comparisons
    }

    /// Turns a published range into the bounds of a claim, and has them judged.
    fn compare(
        &self,
        case: &str,
        metric: &Metric,
        ours: Quotient<'_>,
        published: Option<(f64, f64)>,
    ) -> Option<ClaimComparison> {
        let (low, high) = published?;
        let within = match (self.panel.within, metric) {
            (Some(within), _) => within.ratio(),
            (None, Metric::Throughput) => THROUGHPUT_MARGIN,
            (None, Metric::Mean | Metric::P50 | Metric::Trace(_)) => LATENCY_MARGIN,
            (None, _) => TAIL_MARGIN,
        };
        let (at_least, at_most) = match ours {
            Quotient::Growth(..) if low > within => (Factor::rounded(1.0), None),
            Quotient::Growth(..) if high < 1.0 / within => (None, Factor::rounded(1.0)),
            _ => (
                Some(Factor::rounded(low / within)?),
                Factor::rounded(high * within),
            ),
        };
        let claim = ClaimSpec {
            of: metric.clone(),
            at_least,
            at_most,
            ..ClaimSpec::default()
        };
        let missing = &unmeasured();
        let cells = match ours {
            Quotient::Effect(cell) => vec![cell.unwrap_or(missing)],
            Quotient::Growth(cell, reference) => {
                vec![cell.unwrap_or(missing), reference.unwrap_or(missing)]
            }
        };
        let comparison = judge(&claim).bounded(
            &cells,
            cells[0].comparison(cells.get(1).copied()),
            (low == high).then_some(low),
        );
        Some(ClaimComparison {
            case: case.trim_start_matches(": ").to_owned(),
            // The bounds of this claim already include the margin.
            verdict: match comparison.verdict.agreement() {
                BoundVerdict::Inside if is_between(comparison.ratio, (low, high)) => {
                    ClaimVerdict::Holds
                }
                BoundVerdict::Inside => ClaimVerdict::WithinMargin,
                _ => comparison.verdict,
            },
            ..comparison
        })
    }
}

/// Creates a judge for cells that are already chosen.
fn judge(claim: &ClaimSpec) -> ClaimJudge<'_> {
    ClaimJudge {
        claim,
        ours: &[],
        published: &[],
    }
}

fn unmeasured() -> Subject<'static> {
    Subject {
        labels: Parameters::new(),
        origin: Origin::Planned,
    }
}

fn peak<'a>(grid: &Grid<'a>, series: &str, metric: &Metric) -> Option<&'a Subject<'a>> {
    let values = grid
        .all(series, "")
        .iter()
        .filter_map(|subject| Some((*subject, subject.value(metric)?.median)));
    Some(values.max_by(|a, b| a.1.total_cmp(&b.1))?.0)
}
