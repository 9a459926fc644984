//! What a headline is about. The question chooses it: an objective comes first, then the outage that a stopped member causes, and
//! then whatever suffered.

use std::cmp::Reverse;

use evidence::{Metric, Ratio, Symptom};
use records::Ops;
use verdict::{Absence, BoundVerdict, CellAnalysis, Expectation, ExpectationResult};
use vocab::ids::Phase;

use super::entries::measured;
use super::harm::{client_shortage, failures, has_suffered, outage_afterwards};
use crate::answer::change::{in_brief, number, with_size};
use crate::answer::finding::{has_fault_phase, has_violation};
use crate::answer::{counted, reasons};

/// Healthy systems have gaps of up to this many milliseconds between their answers, so such an outage is no finding of its own.
const BRIEF_OUTAGE_MS: f64 = 250.0;

/// A single trial must show a latency this many times as high before it is the finding, because percentiles are noisy.
const TELLING_LATENCY_FACTOR: f64 = 2.0;

/// A ratio that was corrected by more than this factor is not quoted without the measured one.
const LARGE_CORRECTION_FACTOR: f64 = 1.25;

#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) enum Subject<'a> {
    Bound(&'a Expectation),
    Absence(&'a Absence),
    History,
    Outage,
    Change(&'static Metric),
}

/// The place of a cell among those that a sentence describes. Only a single one has room for an interval.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Detail {
    Only,
    First,
    Later,
}

impl<'a> Subject<'a> {
    fn objectives(cell: &'a CellAnalysis) -> impl Iterator<Item = (BoundVerdict, Subject<'a>)> {
        let bounds = cell.expectations.iter();
        let bounds = bounds.map(|result| (result.verdict, Subject::Bound(&result.expectation)));
        let absences = cell.absences.iter();
        let absences =
            absences.map(|result| (result.verdict, Subject::Absence(&result.expectation)));
        let history = cell
            .history_objective()
            .map(|verdict| (verdict, Subject::History));
        bounds.chain(absences).chain(history)
    }

    /// Says how the other objectives have fared in these cells, if there are any.
    pub(super) fn others(self, cells: &'a [CellAnalysis]) -> Option<&'static str> {
        let all = cells.iter().flat_map(Subject::objectives);
        let others = all.filter(|(_, other)| *other != self);
        Some(match others.map(|(verdict, _)| verdict).max()? {
            BoundVerdict::Inside => "Every other objective holds",
            BoundVerdict::Undecided => "Another objective is undecided",
            BoundVerdict::Outside => "Another objective is broken too",
        })
    }

    /// Of several objectives, the first one with the worst verdict is chosen.
    pub(super) fn of(cell: &'a CellAnalysis, is_stopped: bool) -> Subject<'a> {
        match Subject::objectives(cell).min_by_key(|(verdict, _)| Reverse(*verdict)) {
            _ if has_violation(cell) => Subject::History,
            Some((_, objective)) => objective,
            None if is_stopped && outage(cell).is_some() => Subject::Outage,
            None => Subject::Change(suffered(cell).unwrap_or_else(|| usual(cell))),
        }
    }

    /// Orders cells by this subject, the worst first. Cells that it does not tell apart keep their order.
    pub(super) fn rank(self, cell: &CellAnalysis) -> impl Ord + use<> {
        let (verdict, harm) = match self {
            Subject::Bound(bound) => judged(cell, bound).map_or((None, None), |result| {
                (
                    Some(result.verdict),
                    result.ratio.map(|ratio| bound.of.harm(ratio.estimate)),
                )
            }),
            Subject::Absence(_) | Subject::History => (self.verdict(cell), None),
            Subject::Outage => (None, outage(cell)),
            Subject::Change(_) => (None, None),
        };
        // The bits of numbers that are not negative have the same order as their values.
        Reverse((cell.crashes().is_some(), verdict, harm.map(f64::to_bits)))
    }

    fn verdict(self, cell: &CellAnalysis) -> Option<BoundVerdict> {
        match self {
            Subject::Absence(absence) => {
                let mut results = cell.absences.iter();
                Some(
                    results
                        .find(|result| result.expectation.never == absence.never)?
                        .verdict,
                )
            }
            Subject::History => cell.history_verdict(),
            Subject::Bound(_) | Subject::Outage | Subject::Change(_) => None,
        }
    }

    /// Whether the descriptions of two cells give the same verdict, and no numbers to contrast.
    pub(super) fn agree(self, cells: [&CellAnalysis; 2]) -> bool {
        let [first, second] = cells.map(|cell| self.verdict(cell));
        first.is_some() && first == second
    }

    /// Returns the words that follow "The objective is", if the descriptions of the cells leave them out.
    pub(super) fn objective(self) -> Option<String> {
        match self {
            Subject::Bound(bound) => Some(format!(
                "{} of {}",
                with_article(&bound.of),
                reasons::bounds(bound)
            )),
            _ => None,
        }
    }

    /// Describes a cell in a clause, which calls it `system`.
    pub(super) fn describe(self, cell: &CellAnalysis, system: &str, detail: Detail) -> String {
        if let Some(crashes) = cell.crashes() {
            return format!("{system} {crashes}");
        }
        let is_open = |result: &ExpectationResult| result.verdict == BoundVerdict::Undecided;
        let own = match self {
            Subject::Bound(bound) => judged(cell, bound).and_then(|result| {
                let shortage = shortage(cell, system).filter(|_| is_open(result));
                shortage.or_else(|| value(cell, result, system, detail))
            }),
            Subject::Absence(absence) => self.verdict(cell).map(|verdict| {
                let did = match verdict {
                    BoundVerdict::Inside => "met",
                    BoundVerdict::Undecided => "was not shown to meet",
                    BoundVerdict::Outside => "broke",
                };
                match detail {
                    Detail::Later => format!("{system} {did} it"),
                    _ => format!("{system} {did} the objective that {}", absence.in_words()),
                }
            }),
            Subject::History => self.verdict(cell).map(|verdict| match verdict {
                BoundVerdict::Inside => {
                    format!("the sampled answers of {system} were linearizable")
                }
                BoundVerdict::Undecided => {
                    format!("it is undecided whether the answers of {system} were linearizable")
                }
                BoundVerdict::Outside => format!("{system} gave answers that are not linearizable"),
            }),
            Subject::Outage => outage(cell).map(|ms| longest_outage(cell, ms, system, detail)),
            Subject::Change(metric) => {
                shortage(cell, system).or_else(|| change(cell, metric, system, detail))
            }
        };
        own.or_else(|| change(cell, &Metric::Throughput, system, detail))
            .unwrap_or_else(|| without_ratio(cell, system))
    }
}

fn judged<'c>(cell: &'c CellAnalysis, bound: &Expectation) -> Option<&'c ExpectationResult> {
    let mut results = cell.expectations.iter();
    results.find(|result| result.expectation == *bound)
}

fn outage(cell: &CellAnalysis) -> Option<f64> {
    cell.compared_value(&Metric::Outage, Ops::All, Phase::Fault)
}

/// The metric in which the clients have clearly suffered, if there is one.
fn suffered(cell: &CellAnalysis) -> Option<&'static Metric> {
    let ratio = |metric| cell.ratio(metric, Phase::Fault);
    if failures(cell).is_some() && ratio(&Metric::Throughput)?.estimate > 0.0 {
        return Some(&Metric::Errors);
    } else if has_suffered(cell, &Metric::Throughput) {
        return Some(&Metric::Throughput);
    }
    let latencies = [&Metric::P50, &Metric::P99]
        .into_iter()
        .filter_map(|metric| {
            let found = ratio(metric).filter(|found| found.estimate.is_finite())?;
            let is_telling = found.interval.is_some() || found.estimate >= TELLING_LATENCY_FACTOR;
            (is_telling && has_suffered(cell, metric)).then_some((found.estimate, metric))
        });
    Some(latencies.max_by(|a, b| a.0.total_cmp(&b.0))?.1)
}

/// The metric in which harm would have shown first. A fixed rate keeps the throughput as it is.
fn usual(cell: &CellAnalysis) -> &'static Metric {
    if cell.valid_trials().any(|trial| trial.record.fixed_rate) {
        &Metric::P99
    } else {
        &Metric::Throughput
    }
}

/// Names a metric of a system, as in `the p99 of etcd`.
fn named(metric: &Metric, system: &str, detail: Detail) -> String {
    match detail {
        Detail::Later => format!("that of {system}"),
        _ => format!("the {} of {system}", noun(metric)),
    }
}

fn noun(metric: &Metric) -> String {
    match metric {
        Metric::Recovery => "recovery time".to_owned(),
        Metric::Errors => "error rate".to_owned(),
        _ => metric.in_words(),
    }
}

fn with_article(metric: &Metric) -> String {
    match metric {
        Metric::Outage => "an outage".to_owned(),
        Metric::Max => "a latency".to_owned(),
        Metric::Errors => format!("an {}", noun(metric)),
        _ => format!("a {}", noun(metric)),
    }
}

/// The value that an objective has judged. If that is undecided, its interval says why.
fn value(
    cell: &CellAnalysis,
    result: &ExpectationResult,
    system: &str,
    detail: Detail,
) -> Option<String> {
    let (bound, ratio) = (&result.expectation, result.ratio?);
    let show = |value: f64| {
        if bound.is_absolute() {
            bound.of.show(value)
        } else {
            number(value)
        }
    };
    let base = if bound.is_absolute() {
        ""
    } else {
        " times normal"
    };
    let afterwards = match bound.during {
        Phase::Recovery if bound.of != Metric::Recovery => " afterwards",
        _ => "",
    };
    let is_open = detail == Detail::Only && result.verdict == BoundVerdict::Undecided;
    let found = match ratio.interval {
        _ if ratio.estimate.is_infinite() && bound.of == Metric::Recovery => {
            return Some(format!("{system} had not recovered when the load ended"));
        }
        _ if ratio.estimate.is_infinite() => {
            return Some(unserved(cell, system, bound.during) + afterwards);
        }
        Some((low, high)) if is_open && high.is_finite() => {
            format!("between {} and {}", show(low), show(high))
        }
        Some((low, _)) if is_open => format!("at least {}", show(low)),
        _ => show(ratio.estimate),
    };
    let subject = named(&bound.of, system, detail);
    if let Some((later, _)) = outage_afterwards(cell, result).filter(|_| detail == Detail::Only) {
        return Some(format!(
            "{subject} was {} during the fault, but {} afterwards",
            show(ratio.estimate),
            show(later)
        ));
    }
    let plain = if bound.is_absolute() {
        String::new()
    } else {
        as_measured(cell, (&bound.of, result.ops, bound.during), ratio, detail)
    };
    Some(format!(
        "{subject}{} was {found}{base}{afterwards}{plain}",
        result.for_kind()
    ))
}

fn longest_outage(cell: &CellAnalysis, ms: f64, system: &str, detail: Detail) -> String {
    let outage = format!(
        "{} was {}",
        named(&Metric::Outage, system, detail),
        Metric::Outage.show(ms)
    );
    if cell.symptom(Symptom::StaysDown).is_some() {
        return format!("{outage}, and it was not back when the fault ended");
    }
    // Without an outage to speak of, the reader would take the fault for harmless.
    let harm = suffered(cell).filter(|_| ms < BRIEF_OUTAGE_MS && detail == Detail::Only);
    match harm.and_then(|metric| Some((metric, cell.ratio(metric, Phase::Fault)?))) {
        Some((Metric::Errors, share)) => format!(
            "{outage}, but {} of its requests were not served",
            percent(share)
        ),
        Some((metric, ratio)) => format!("{outage}, but its {} {}", noun(metric), in_brief(ratio)),
        None => outage,
    }
}

fn percent(share: Ratio) -> String {
    Metric::Errors.show(share.estimate)
}

/// Returns a suffix with the measured ratio, which is empty unless the correction is large. Only the first cell has room for it.
fn as_measured(
    cell: &CellAnalysis,
    (metric, ops, phase): (&Metric, Ops, Phase),
    ratio: Ratio,
    detail: Detail,
) -> String {
    let values = [Phase::Baseline, phase].map(|phase| cell.compared_value(metric, ops, phase));
    let measured = measured(values, ratio.estimate, LARGE_CORRECTION_FACTOR)
        .filter(|_| detail != Detail::Later);
    measured.map_or_else(String::new, |number| {
        format!(", or {number} times before corrections")
    })
}

/// Stands in for a percentile that is unknown, too.
fn unserved(cell: &CellAnalysis, system: &str, phase: Phase) -> String {
    let share = cell
        .ratio(&Metric::Errors, phase)
        .filter(|share| share.estimate > 0.0);
    format!(
        "{system} failed to serve {} of its requests",
        share.map_or("some".to_owned(), percent)
    )
}

fn change(cell: &CellAnalysis, metric: &Metric, system: &str, detail: Detail) -> Option<String> {
    let ratio = cell.ratio(metric, Phase::Fault)?;
    let subject = named(metric, system, detail);
    let plain = as_measured(cell, (metric, Ops::All, Phase::Fault), ratio, detail);
    Some(match detail {
        _ if *metric == Metric::Errors || ratio.estimate.is_infinite() => {
            unserved(cell, system, Phase::Fault)
        }
        Detail::Only => format!("{subject} {}{plain}", with_size(ratio)),
        _ => format!("{subject} {}{plain}", in_brief(ratio)),
    })
}

/// Too few clients say nothing about the system.
pub(super) fn shortage(cell: &CellAnalysis, system: &str) -> Option<String> {
    let shortage = client_shortage(cell)?;
    let clients = counted(shortage.clients as usize, "client");
    Some(if shortage.is_total {
        format!(
            "the {clients} could send {system} only {} requests a second, because each took about {}",
            sheet::thousands(shortage.rps),
            Metric::Mean.show(shortage.response_ms())
        )
    } else {
        format!("the {clients} were too few to send {system} all of its requests")
    })
}

fn without_ratio(cell: &CellAnalysis, system: &str) -> String {
    match cell
        .phase(Phase::Baseline)
        .filter(|_| !has_fault_phase(cell))
    {
        Some(phase) => format!(
            "the throughput of {system} was {}",
            Metric::Throughput.show(phase.rps.median)
        ),
        None => format!("{system} could not be compared with its baseline"),
    }
}
