//! Describes the comparison of a candidate with its reference in sentences.

use evidence::qualified_name;
use records::Ops;
use sheet::{Sheet, about};
use vocab::ids::Phase;

use super::{CandidateComparison, CandidateMetric};
use crate::assertion::Assertion;
use crate::bound::BoundVerdict;
use crate::judge::Reason;
use crate::outcome::ComparisonOutcome;

impl CandidateComparison {
    /// The answer, in one sentence.
    pub fn sentence(&self) -> String {
        let (name, outcome, tolerance) = (&self.name, self.outcome(), self.percent());
        match (self.crashed(), &self.crashes) {
            (Some(crashed), [None, _]) => {
                return format!("The candidate of {name} is worse than the reference: {crashed}.");
            }
            (Some(crashed), _) if outcome != ComparisonOutcome::Worse => {
                return format!(
                    "The candidate of {name} cannot be compared with the reference under the fault: {crashed}."
                );
            }
            _ => {}
        }
        let decisive = self.judged().filter(|metric| match outcome.verdict() {
            BoundVerdict::Inside => {
                metric.ops == Ops::All || metric.outcome == ComparisonOutcome::Better
            }
            _ => metric.outcome == outcome,
        });
        let failures = self
            .doubtful_failures()
            .filter(|failures| failures.result == outcome);
        let failures = failures.map(|failures| failures.clause(when(failures.during)));
        let found =
            Vec::from_iter(failures.chain(decisive.map(|metric| metric.clause(&tolerance))));
        let found = found.join(", and ");
        match outcome {
            _ if self.pairs == 0 && outcome != ComparisonOutcome::Worse => format!(
                "The candidate of {name} could not be compared with the reference, because no pair of trials is valid."
            ),
            ComparisonOutcome::Worse | ComparisonOutcome::Better => {
                format!("The candidate of {name} is {outcome} than the reference: {found}.")
            }
            ComparisonOutcome::Within | ComparisonOutcome::NoWorse => {
                format!("The candidate of {name} is no worse than the reference: {found}.")
            }
            ComparisonOutcome::Undecided => {
                let more = self.more_time_needed.map(|more| {
                    format!("; measuring for about {} more would decide it", about(more))
                });
                format!(
                    "It is undecided whether the candidate of {name} is more than {tolerance} worse than the reference: {found}{}.",
                    more.unwrap_or_default()
                )
            }
        }
    }

    /// Describes the method of measurement, and the metrics that do not count for the verdict.
    pub fn details(&self) -> String {
        let others = self
            .metrics
            .iter()
            .filter(|metric| !metric.is_judged && self.crashed_in(metric).is_none());
        let others = Vec::from_iter(others.map(|metric| metric.clause(&self.percent())));
        let others = if others.is_empty() {
            String::new()
        } else {
            format!(
                " The following does not count for the verdict: {}.",
                others.join(", and ")
            )
        };
        let pairs = match self.pairs {
            1 => "1 pair".to_owned(),
            pairs => format!("{pairs} pairs"),
        };
        let how = match self.twins {
            0 => "one after the other in random order",
            twins if twins == self.pairs => "side by side on twin clusters",
            _ => "partly side by side and partly one after the other",
        };
        format!(
            "{pairs} of trials ran {how}, in {}.{others}",
            about(self.took)
        )
    }

    /// A row for each metric.
    pub fn sheet(&self) -> Sheet {
        let ratio = "candidate / reference [95 % interval]";
        let mut sheet = Sheet::new(["phase", "metric", "reference", "candidate", ratio, "result"]);
        for metric in &self.metrics {
            let show = |value: Option<f64>| {
                value.map_or("-".to_owned(), |value| metric.metric.show(value))
            };
            let [reference, candidate] = [0, 1].map(|side| match &self.crashes[side] {
                Some(crashes) if metric.phase > Phase::Baseline => crashes.to_string(),
                _ => show(metric.values[side]),
            });
            let ratio = metric.ratio.filter(|_| self.crashed_in(metric).is_none());
            let result = match metric.outcome {
                ComparisonOutcome::Within => format!("within {}", self.percent()),
                other => other.to_string(),
            };
            sheet.push([
                metric.phase.to_string(),
                format!("{}{}", metric.metric, for_kind(metric.ops)),
                reference,
                candidate,
                ratio.map_or("-".to_owned(), |ratio| {
                    ratio.show(2) + &ratio.left_out_suffix()
                }),
                if metric.is_judged {
                    result
                } else {
                    format!("{result} (not judged)")
                },
            ]);
        }
        for failures in &self.failures {
            if failures.reference.failed > 0 || failures.candidate.failed > 0 {
                sheet.push([
                    failures.during.to_string(),
                    format!("errors{}", for_kind(failures.op)),
                    failures.reference.percent(),
                    failures.candidate.percent(),
                    "-".to_owned(),
                    failures.result.to_string(),
                ]);
            }
        }
        sheet
    }

    /// The assertions that no judged metric and no share of failures is worse.
    pub(crate) fn assertions(&self) -> impl Iterator<Item = Assertion> {
        let failures = self.failures.iter().map(|failures| Assertion {
            cell: self.name.clone(),
            name: format!("{} of the candidate is no worse", failures.name()),
            found: format!(
                "{}: {}",
                failures.result,
                failures.clause(when(failures.during))
            ),
            verdict: failures.result.verdict(),
        });
        let metrics = self.judged().map(|metric| Assertion {
            cell: self.name.clone(),
            name: format!(
                "{} of the candidate is no worse",
                qualified_name(metric.phase, metric.ops, &metric.metric)
            ),
            found: format!(
                "{}: {}",
                metric.outcome,
                self.crashed_in(metric)
                    .unwrap_or_else(|| metric.clause(&self.percent()))
            ),
            verdict: metric.outcome.verdict(),
        });
        metrics.chain(failures)
    }

    /// Describes the crashes of either side, such as `the candidate crashed, 2 of 5`.
    fn crashed(&self) -> Option<String> {
        let sides = ["reference", "candidate"].into_iter().zip(&self.crashes);
        let sides =
            sides.filter_map(|(side, crashes)| Some(format!("the {side} {}", crashes.as_ref()?)));
        sides.reduce(|first, second| format!("{first}, and {second}"))
    }

    /// Describes the crashes if they replace this metric's numbers, as they do in every phase after the baseline.
    fn crashed_in(&self, metric: &CandidateMetric) -> Option<String> {
        self.crashed().filter(|_| metric.phase > Phase::Baseline)
    }

    fn percent(&self) -> String {
        self.tolerance.to_string().replace('%', " %")
    }
}

impl CandidateMetric {
    /// Returns a clause such as `its throughput is 23 % lower (0.77, from 0.74 to 0.80)`.
    fn clause(&self, tolerance: &str) -> String {
        let subject = format!(
            "its {}{}{}",
            self.metric.in_words(),
            for_kind(self.ops),
            when(self.phase)
        );
        let Some(ratio) = self.ratio else {
            return format!("{subject} could not be measured");
        };
        if ratio.estimate.is_infinite() {
            return format!("{subject} is unknown because too many requests were not served");
        }
        let way = if ratio.estimate < 1.0 {
            "lower"
        } else {
            "higher"
        };
        let change = format!("{:.0} % {way}", (ratio.estimate - 1.0).abs() * 100.0);
        let change = match self.outcome {
            ComparisonOutcome::Within => format!("is within {tolerance}"),
            ComparisonOutcome::Undecided | ComparisonOutcome::NoWorse => format!("seems {change}"),
            ComparisonOutcome::Worse | ComparisonOutcome::Better => format!("is {change}"),
        };
        let interval = match ratio.interval {
            Some((low, high)) => format!("from {low:.2} to {high:.2}").replace("inf", "∞"),
            None => "without an interval".to_owned(),
        };
        let reason = self
            .reason
            .iter()
            .filter(|reason| **reason != Reason::SingleValue);
        let advice = String::from_iter(reason.map(|reason| format!("; {reason}")));
        format!(
            "{subject} {change} ({:.2}, {interval}{advice})",
            ratio.estimate
        )
    }
}

fn when(phase: Phase) -> &'static str {
    match phase {
        Phase::Fault => " during the fault",
        Phase::Recovery => " after the fault",
        Phase::Warmup | Phase::Baseline => "",
    }
}

fn for_kind(ops: Ops) -> String {
    match ops {
        Ops::All => String::new(),
        Ops::Only(kind) => format!(" of {kind} requests"),
    }
}
