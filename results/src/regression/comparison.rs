use vocab::ids::CellId;

use super::welch::{interval, log_moments};
use super::{MetricSamples, RunMetrics};
use crate::assertion::Assertion;
use crate::figure::Metric;
use crate::sheet::Sheet;
use crate::stats::{BoundVerdict, MedianRange};
use crate::string_enum::string_enum;

/// A run B against a run A.
#[derive(Debug, Clone, PartialEq)]
pub struct RunComparison {
    /// Which runs, in words.
    pub title: String,
    /// What differs between them besides the numbers.
    pub notes: Vec<String>,
    /// Every metric of every cell of A.
    pub metrics: Vec<MetricChange>,
}

/// One metric of one cell in both runs.
#[derive(Debug, Clone, PartialEq)]
pub struct MetricChange {
    /// The cell.
    pub cell: CellId,
    /// The metric.
    pub name: String,
    /// In A and in B, with their unit.
    pub values: [String; 2],
    /// B / A.
    pub ratio: Option<f64>,
    /// Its 95 % interval.
    pub interval: Option<(f64, f64)>,
    /// The ratios between which a difference does not count.
    pub tolerated: (f64, f64),
    /// What follows from them.
    pub verdict: MetricVerdict,
}

string_enum! {
    /// What a metric of B is against that of A.
    pub enum MetricVerdict {
        /// All of the interval is on the bad side of the tolerance.
        Worse = "worse",
        /// All of it is on the good side of the tolerance.
        Better = "better",
        /// None of it is on the bad side.
        NoWorse = "no worse",
        /// A part of it is.
        CannotTell = "cannot tell",
        /// Too few trials had quiet machines.
        NotQuiet = "not quiet",
        /// A run has fewer than two valid trials.
        TooFew = "too few trials",
    }
}

impl MetricVerdict {
    /// Of the assertion that B is no worse.
    pub fn judgement(self) -> BoundVerdict {
        match self {
            MetricVerdict::Worse => BoundVerdict::Outside,
            MetricVerdict::Better | MetricVerdict::NoWorse => BoundVerdict::Inside,
            _ => BoundVerdict::Inconclusive,
        }
    }
}

impl RunComparison {
    /// `tolerance` is the share by which a metric may be worse: otherwise 5 % of throughput and 10 % of latency.
    pub fn of(a: &RunMetrics, b: &RunMetrics, tolerance: Option<f64>) -> RunComparison {
        let b = &b.named_as(a);
        let obstacles = a
            .incompatibilities(b)
            .into_iter()
            .map(|obstacle| format!("not comparable: {obstacle}"));
        let mut notes: Vec<_> = obstacles.chain(a.changes(b)).collect();
        let new = b
            .cells
            .iter()
            .filter(|cell| a.cell(&cell.id).is_none_or(|cell| cell.metrics.is_empty()));
        notes
            .extend(new.map(|cell| format!("{} is left out: A has no valid trial of it", cell.id)));
        let mut metrics = Vec::new();
        for cell in &a.cells {
            let later = b.cell(&cell.id).map_or(&[][..], |cell| &cell.metrics);
            for before in &cell.metrics {
                let after = later.iter().find(|after| after.name() == before.name());
                metrics.push(MetricChange::of(&cell.id, before, after, tolerance));
            }
        }
        RunComparison {
            title: format!(
                "{} (B) against {} (A)",
                b.environment.run, a.environment.run
            ),
            notes,
            metrics,
        }
    }

    /// That no metric is worse.
    pub fn assertions(&self) -> Vec<Assertion> {
        if self.metrics.is_empty() {
            let [cell, name, found] =
                ["run", "there are metrics to compare", "A has none"].map(str::to_owned);
            return vec![Assertion {
                cell,
                name,
                found,
                verdict: BoundVerdict::Inconclusive,
            }];
        }
        let assertion = |one: &MetricChange| Assertion {
            cell: one.cell.to_string(),
            name: format!("{} is no worse", one.name),
            found: format!("{}: {}", one.verdict, one.show_ratio()),
            verdict: one.verdict.judgement(),
        };
        self.metrics.iter().map(assertion).collect()
    }

    /// The verdict, and how many metrics have each.
    pub fn sentence(&self) -> String {
        let counts = MetricVerdict::ALL.into_iter().filter_map(|verdict| {
            let count = self
                .metrics
                .iter()
                .filter(|one| one.verdict == verdict)
                .count();
            (count > 0).then(|| format!("; {verdict}: {count}"))
        });
        let outcome = Assertion::overall(&self.assertions()).outcome();
        format!(
            "{outcome} (metrics: {}{})",
            self.metrics.len(),
            counts.collect::<String>()
        )
    }

    /// A row for each metric.
    pub fn sheet(&self) -> Sheet {
        let mut sheet = Sheet::new([
            "cell",
            "metric",
            "A",
            "B",
            "B / A [95 % interval]",
            "verdict",
        ]);
        for one in &self.metrics {
            sheet.push([
                one.cell.as_str(),
                &one.name,
                &one.values[0],
                &one.values[1],
                &one.show_ratio(),
                one.verdict.as_str(),
            ]);
        }
        sheet
    }
}

impl MetricChange {
    fn of(
        cell: &CellId,
        before: &MetricSamples,
        after: Option<&MetricSamples>,
        tolerance: Option<f64>,
    ) -> MetricChange {
        let both = |values: fn(&MetricSamples) -> Vec<f64>| {
            [values(before), after.map(values).unwrap_or_default()]
        };
        let (quiet, all) = (
            both(MetricSamples::quiet_values),
            both(MetricSamples::all_values),
        );
        let enough = |both: &[Vec<f64>; 2]| both.iter().all(|values| values.len() > 1);
        let interval =
            interval(&quiet[0], &quiet[1]).or_else(|| extremes(&quiet).filter(|_| enough(&quiet)));
        let more_is_better = before.of == Metric::Throughput;
        let least = match more_is_better {
            true => 1.0 - tolerance.unwrap_or(0.05),
            false => 1.0 / (1.0 + tolerance.unwrap_or(0.1)),
        };
        let gain = interval.map(|(low, high)| {
            if more_is_better {
                (low, high)
            } else {
                (1.0 / high, 1.0 / low)
            }
        });
        let verdict = match gain {
            Some((_, high)) if high < least => MetricVerdict::Worse,
            Some((low, _)) if low > 1.0 / least => MetricVerdict::Better,
            Some((low, _)) if low >= least => MetricVerdict::NoWorse,
            _ if enough(&quiet) => MetricVerdict::CannotTell,
            _ if enough(&all) => MetricVerdict::NotQuiet,
            _ => MetricVerdict::TooFew,
        };
        let centres = if enough(&quiet) { quiet } else { all }.map(centre);
        let show = |value: Option<f64>| match value {
            Some(ratio) if before.relative && ratio.is_finite() => format!("{ratio:.2}x"),
            Some(value) => before.of.show(value),
            None => "no valid trial".to_owned(),
        };
        MetricChange {
            cell: cell.clone(),
            name: before.name(),
            values: centres.map(show),
            ratio: centres[0]
                .zip(centres[1])
                .map(|(a, b)| b / a)
                .filter(|ratio| !ratio.is_nan()),
            interval,
            tolerated: (least, 1.0 / least),
            verdict,
        }
    }

    /// `0.95x [0.93, 0.97]`.
    pub fn show_ratio(&self) -> String {
        let interval = self
            .interval
            .map(|(low, high)| format!(" [{low:.2}, {high:.2}]"))
            .unwrap_or_default();
        self.ratio.map_or("–".to_owned(), |ratio| {
            format!("{ratio:.2}x{interval}").replace("inf", "∞")
        })
    }
}

/// The geometric mean, or the median of values that have none.
fn centre(values: Vec<f64>) -> Option<f64> {
    log_moments(&values)
        .map(|(mean, _)| mean.exp())
        .or(MedianRange::of(values).map(|range| range.median))
}

/// An outage has no logarithm. Then the smallest and the largest ratio of any two trials stand for the interval.
fn extremes([before, after]: &[Vec<f64>; 2]) -> Option<(f64, f64)> {
    let (before, after) = (
        MedianRange::of(before.clone())?,
        MedianRange::of(after.clone())?,
    );
    let ratio = |after: f64, before: f64| if after == before { 1.0 } else { after / before };
    Some((ratio(after.min, before.max), ratio(after.max, before.min)))
}
