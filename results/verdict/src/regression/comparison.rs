use std::cmp::Reverse;
use std::collections::BTreeMap;

use evidence::{CellMetrics, Comparison, Crashes, Metric, MetricSamples, Selection};
use records::{Ops, string_enum};
use sheet::Sheet;
use vocab::ids::{CellId, Phase};

use super::RunMetrics;
use crate::assertion::Assertion;
use crate::bound::{Bound, BoundVerdict};
use crate::check::Check;
use crate::judge::{Judgement, Reason};
use crate::outcome::{ComparisonOutcome, FailureComparison};

/// The comparison of a run B with a reference run A.
#[derive(Debug, Clone, PartialEq)]
pub struct RunComparison {
    /// A title that names the compared runs.
    pub title: String,
    /// Notes on how the runs differ apart from their results.
    pub notes: Vec<String>,
    /// The chosen metrics of every cell of A.
    pub metrics: Vec<MetricChange>,
    /// An assertion for each cell that crashed in B, whichever metrics were chosen.
    pub crashes: Vec<Assertion>,
    /// A comparison for each phase and kind of operation in which requests failed in B, whichever metrics were chosen.
    pub failures: Vec<(CellId, FailureComparison)>,
}

/// One metric of one cell in both runs.
#[derive(Debug, Clone, PartialEq)]
pub struct MetricChange {
    /// The cell in which the metric is compared.
    pub cell: CellId,
    /// The name of the metric, such as `fault.p99` or `fault.throughput_ratio`.
    pub name: String,
    /// The values in A and in B, with their unit.
    pub values: [String; 2],
    /// The ratio of B to A.
    pub ratio: Option<f64>,
    /// The 95 % interval of the ratio.
    pub interval: Option<(f64, f64)>,
    /// The ratios between which a difference does not count.
    pub tolerated: (f64, f64),
    /// The verdict of this comparison.
    pub outcome: ComparisonOutcome,
    /// The reason for an undecided outcome, unless the interval simply straddles the tolerance.
    pub doubt: Option<Doubt>,
}

string_enum! {
    /// Why a metric of two runs is undecided.
    pub enum Doubt {
        /// Other work disturbed one run clearly more than the other, which could explain the result.
        NotQuiet = "not quiet",
        /// A run has fewer than two valid trials.
        TooFew = "too few trials",
        /// A run has too few requests for a p99.
        TooFewRequests = "too few requests",
        /// The ratios of B are to a baseline that may flatter it.
        WeakBaseline = "weak baseline",
    }
}

/// Judges a cell that crashed in B. That is worse if it is known to have survived in A.
fn verdict_of_crash(before: Option<&CellMetrics>) -> BoundVerdict {
    if before.is_some_and(|cell| cell.crashes.is_none() && !cell.metrics.is_empty()) {
        BoundVerdict::Outside
    } else {
        BoundVerdict::Undecided
    }
}

fn comparison<'a>(
    before: &'a CellMetrics,
    after: &'a CellMetrics,
    phase: Phase,
    relative: bool,
) -> Comparison<'a> {
    let [subject, reference] = [after, before].map(|cell| Selection::Stored {
        cell,
        phase,
        relative,
    });
    Comparison::of(subject, reference)
}

/// Compares the failed requests of a cell wherever B has any.
fn compare_failures(
    before: &CellMetrics,
    after: &CellMetrics,
    tolerance: Option<f64>,
) -> Vec<(CellId, FailureComparison)> {
    let compared = after.errors.iter().filter_map(|new| {
        let found = FailureComparison::of(
            comparison(before, after, new.phase, false),
            new.phase,
            new.op,
            tolerance,
        )?;
        (found.candidate.failed > 0).then(|| (before.id.clone(), found))
    });
    compared.collect()
}

impl RunComparison {
    /// Compares the metrics with these `names`, such as `fault.mean`, or those of [`Metric::COMPARED`] if `names` is empty.
    ///
    /// `tolerance` is the share by which a metric may be worse. It defaults to 5 % for throughput and 10 % for latency.
    pub fn of(
        a: &RunMetrics,
        b: &RunMetrics,
        tolerance: Option<f64>,
        names: &[String],
    ) -> RunComparison {
        let is_wanted = |samples: &&MetricSamples| match names {
            [] => Metric::COMPARED.contains(&samples.of),
            names => names.contains(&samples.name()) || names.contains(&samples.name_for(Ops::All)),
        };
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
        for (side, run) in [("A", a), ("B", b)] {
            notes.extend(run.cells.iter().filter_map(|cell| {
                let crashes = cell.crashes.as_ref()?.with_last_words();
                Some(format!("in {side}, {} {crashes}", cell.id))
            }));
        }
        let crashes = b.cells.iter().filter_map(|cell| {
            Some(Assertion {
                found: cell.crashes.as_ref()?.with_last_words(),
                cell: cell.id.to_string(),
                name: Assertion::NO_CRASH.to_owned(),
                verdict: verdict_of_crash(a.cell(&cell.id)),
            })
        });
        let crashes = crashes.collect();
        let (mut metrics, mut failures) = (Vec::new(), Vec::new());
        for cell in &a.cells {
            let later = b.cell(&cell.id).into_iter();
            let later =
                Vec::from_iter(later.flat_map(|cell| cell.metrics.iter().chain(&cell.by_kind)));

            if let Some(after) = b.cell(&cell.id) {
                failures.extend(compare_failures(cell, after, tolerance));
                for (side, own, other) in [("A", cell, after), ("B", after, cell)] {
                    if own.errors.is_empty() && !own.metrics.is_empty() && !other.errors.is_empty()
                    {
                        notes.push(format!(
                            "the failed requests of {} are not compared: {side} does not have them",
                            cell.id
                        ));
                    }
                }
            }
            for before in cell.metrics.iter().chain(&cell.by_kind).filter(is_wanted) {
                let after = later
                    .iter()
                    .copied()
                    .find(|after| after.name() == before.name());
                // Earlier versions stored no metrics by kind of operation.
                if after.is_none() && before.op.is_some() && !names.contains(&before.name()) {
                    notes.push(format!(
                        "{} of {} is left out: B does not have it",
                        before.name(),
                        cell.id
                    ));
                    continue;
                }
                metrics.push(MetricChange::of(cell, b.cell(&cell.id), before, tolerance));
            }
        }
        RunComparison {
            title: format!(
                "{} (B) against {} (A)",
                b.environment.run, a.environment.run
            ),
            notes,
            crashes,
            failures,
            metrics,
        }
    }

    /// The assertions that no member of B crashes, and no metric is worse.
    pub fn assertions(&self) -> Vec<Assertion> {
        if self.metrics.is_empty() && self.crashes.is_empty() {
            let [cell, name, found] =
                ["run", "there are metrics to compare", "A has none"].map(str::to_owned);
            return vec![Assertion {
                cell,
                name,
                found,
                verdict: BoundVerdict::Undecided,
            }];
        }
        let assertion = |change: &MetricChange| Assertion {
            cell: change.cell.to_string(),
            name: format!("{} is no worse", change.name),
            found: format!("{}: {}", change.verdict_in_words(), change.show_ratio()),
            verdict: change.outcome.verdict(),
        };
        let crashes = self.crashes.iter().cloned();
        let failures = self.failures.iter().map(|(cell, failures)| Assertion {
            cell: cell.to_string(),
            name: format!("{} is no worse", failures.name()),
            found: format!("{}: {}", failures.result, failures.clause("")),
            verdict: failures.result.verdict(),
        });
        crashes
            .chain(self.metrics.iter().map(assertion))
            .chain(failures)
            .collect()
    }

    /// Returns the overall verdict, with the number of metrics that have each outcome.
    pub fn sentence(&self) -> String {
        let mut counts = BTreeMap::<_, usize>::new();
        for metric in &self.metrics {
            *counts
                .entry((Reverse(metric.outcome), metric.verdict_in_words()))
                .or_default() += 1;
        }
        let counts = counts
            .into_iter()
            .map(|((_, verdict), count)| format!("; {verdict}: {count}"));
        let failures = self
            .failures
            .iter()
            .map(|(_, failures)| failures.result)
            .max();
        let failures = failures.filter(|worst| worst.verdict() != BoundVerdict::Inside);
        let counts = counts.chain(failures.map(|worst| format!("; failed requests: {worst}")));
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
        for change in &self.metrics {
            sheet.push([
                change.cell.as_str(),
                &change.name,
                &change.values[0],
                &change.values[1],
                &change.show_ratio(),
                &change.verdict_in_words(),
            ]);
        }
        for (cell, failures) in &self.failures {
            sheet.push([
                cell.as_str(),
                &failures.name(),
                &failures.reference.percent(),
                &failures.candidate.percent(),
                "–",
                failures.result.as_str(),
            ]);
        }
        sheet
    }
}

/// Counts the trials that were not served in a suffix, unless the value says so itself.
fn unserved(samples: &MetricSamples) -> String {
    match (samples.unserved(), samples.count()) {
        (count, all) if count == 0 || count == all => String::new(),
        (count, all) => format!(" ({count} of {all} trials not served)"),
    }
}

impl MetricChange {
    fn of(
        cell: &CellMetrics,
        later: Option<&CellMetrics>,
        before: &MetricSamples,
        tolerance: Option<f64>,
    ) -> MetricChange {
        let (metric, ops) = (&before.of, before.ops());
        let comparison = later.map(|later| comparison(cell, later, before.phase, before.relative));
        let (outcome, judgement) = comparison.map_or(
            (ComparisonOutcome::Undecided, Judgement::OPEN),
            |comparison| ComparisonOutcome::judge(comparison, metric, ops, tolerance),
        );
        let [crashes, _] = comparison.map(Comparison::crashes).unwrap_or_default();
        let no_worse = Bound::no_worse(&before.of, tolerance);
        let least = match no_worse {
            Bound::AtLeast(least) => least,
            Bound::AtMost(most) => 1.0 / most,
        };
        let centres = [
            before.centre(),
            comparison
                .filter(|_| crashes.is_none())
                .and_then(|comparison| comparison.values(metric, ops)[0]),
        ];
        let show = |value: Option<f64>| match value {
            Some(ratio) if before.relative && ratio.is_finite() => format!("{ratio:.2}x"),
            Some(value) => before.of.show(value),
            None => "no valid trial".to_owned(),
        };
        let mut stored = later
            .into_iter()
            .flat_map(|later| later.metrics.iter().chain(&later.by_kind));
        let after = stored.find(|after| after.name() == before.name());
        MetricChange {
            cell: cell.id.clone(),
            name: before.name(),
            values: [
                show(centres[0]) + &unserved(before),
                crashes.as_ref().map_or(
                    show(centres[1]) + &after.map(unserved).unwrap_or_default(),
                    Crashes::to_string,
                ),
            ],
            ratio: centres[0]
                .zip(centres[1])
                .map(|(a, b)| b / a)
                .filter(|ratio| !ratio.is_nan()),
            interval: judgement
                .ratio
                .filter(|_| crashes.is_none())
                .and_then(|ratio| ratio.interval),
            tolerated: (least, 1.0 / least),
            // The machine may have changed between two runs, so they are never said to be within the tolerance of each other.
            outcome: outcome.max(ComparisonOutcome::NoWorse),
            doubt: match (judgement.reason, judgement.ratio) {
                (None, None) => Some(Doubt::TooFew),
                (Some(Reason::TooFewRequests(_)), _) => Some(Doubt::TooFewRequests),
                (Some(Reason::Check(Check::SteadyBaseline)), _) => Some(Doubt::WeakBaseline),
                (Some(Reason::Check(Check::Undisturbed)), _) => Some(Doubt::NotQuiet),
                _ => None,
            },
        }
    }

    /// The verdict for people, such as `undecided, not quiet`.
    pub fn verdict_in_words(&self) -> String {
        match self.doubt {
            Some(doubt) => format!("{}, {doubt}", self.outcome),
            None => self.outcome.to_string(),
        }
    }

    /// The verdict in `changes.csv`, on whose values scripts rely.
    pub fn verdict_in_csv(&self) -> &'static str {
        match (self.outcome, self.doubt) {
            (ComparisonOutcome::Undecided, None | Some(Doubt::WeakBaseline)) => "cannot tell",
            (_, Some(doubt)) => doubt.as_str(),
            (outcome, None) => outcome.as_str(),
        }
    }

    /// Formats the ratio with its interval, such as `0.95x [0.93, 0.97]`.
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
