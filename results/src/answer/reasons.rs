//! Why a run has passed, has failed or is undecided.

use std::time::Duration;

use evidence::{MIN_DUE_REQUESTS, Metric};
use records::HistoryVerdict;
use records::Ops;
use sheet::about;
use verdict::{
    AbsenceResult, Analysis, Assertion, BoundVerdict, CandidateComparison, CellAnalysis,
    Expectation, ExpectationResult, Limit, Reason,
};
use vocab::ids::Phase;

use super::change::{number, spread};
use super::finding::Finding;
use super::{candidates, counted, listed, sentence};

/// Reasons beyond this number are counted instead of listed.
const MAX_REASONS: usize = 3;

/// A longer estimate of the missing time says only that the value lies near its bound.
pub(super) const MAX_ADVISED_TIME: Duration = Duration::from_mins(30);

/// A cell, with its name if the run has others.
type Named<'a> = (&'a CellAnalysis, &'a String);

/// Returns the reasons for the verdict, with failures before undecided checks.
pub(super) fn of_run(
    analysis: &Analysis,
    assertions: &[Assertion],
    names: &[String],
    findings: &[Finding],
) -> Vec<String> {
    if Assertion::overall(assertions) == BoundVerdict::Inside {
        return vec![passed(analysis)];
    }
    not_passed(analysis, assertions, names, findings, &analysis.comparisons)
}

fn not_passed(
    analysis: &Analysis,
    assertions: &[Assertion],
    names: &[String],
    findings: &[Finding],
    comparisons: &[CandidateComparison],
) -> Vec<String> {
    let cells = findings
        .iter()
        .map(|finding| (&analysis.cells[finding.cell], &names[finding.cell]));
    let cells: Vec<Named<'_>> = cells.collect();
    let of_run = assertions
        .iter()
        .filter(|assertion| assertion.cell == "run" && assertion.verdict != BoundVerdict::Inside);
    let mut reasons = [
        histories(&cells, true),
        crashes(analysis, findings),
        candidates::reason(comparisons, BoundVerdict::Outside),
        expectations(analysis, findings, BoundVerdict::Outside),
        absences(analysis, findings, BoundVerdict::Outside),
        invalid_trials(&cells),
        of_run
            .map(|assertion| format!("only {} planned trials were run", assertion.found))
            .collect(),
        histories(&cells, false),
        candidates::reason(comparisons, BoundVerdict::Undecided),
        expectations(analysis, findings, BoundVerdict::Undecided),
        absences(analysis, findings, BoundVerdict::Undecided),
    ]
    .concat();
    if reasons.len() > MAX_REASONS + 1 {
        let more = reasons.split_off(MAX_REASONS).len();
        reasons.push(format!("the report lists {more} more reasons"));
    }
    reasons.iter().map(|words| sentence(words)).collect()
}

/// Says why a run has not passed, but leaves the faults, the comparisons and the skipped cells to the rest of a digest.
pub(super) fn in_short(
    analysis: &Analysis,
    assertions: &[Assertion],
    names: &[String],
    findings: &[Finding],
) -> Vec<String> {
    let measured = findings
        .iter()
        .filter(|finding| !analysis.cells[finding.cell].is_skipped());
    not_passed(
        analysis,
        assertions,
        names,
        &Vec::from_iter(measured.map(|finding| finding.named(&names[finding.cell]))),
        &[],
    )
}

fn passed(analysis: &Analysis) -> String {
    let cells = || analysis.cells.iter();
    let trials = match cells().map(|cell| cell.trials.len()).sum() {
        0 => return "There is nothing to judge.".to_owned(),
        _ if cells().any(|cell| cell.crashes().is_some()) => {
            "every trial is valid or crashed as claimed".to_owned()
        }
        1 => "the trial is valid".to_owned(),
        2 => "both trials are valid".to_owned(),
        count => format!("all {count} trials are valid"),
    };
    sentence(&match cells().any(CellAnalysis::has_objective) {
        true => format!("every expectation holds, and {trials}"),
        false if !analysis.comparisons.is_empty() => format!("no candidate is worse, and {trials}"),
        false
            if analysis
                .figures
                .iter()
                .any(|figure| !figure.claims.is_empty()) =>
        {
            format!("{trials}. This verdict is about the measurement, and not about the claims")
        }
        false => format!(
            "{trials}. The experiment has no expectations (`expect`), so no slowdown can fail it"
        ),
    })
}

/// Groups the items by key, in order of first appearance.
pub(super) fn grouped<K: PartialEq, T>(all: impl Iterator<Item = (K, T)>) -> Vec<(K, Vec<T>)> {
    let mut groups: Vec<(K, Vec<T>)> = Vec::new();
    for (key, item) in all {
        match groups.iter_mut().find(|(same, _)| *same == key) {
            Some((_, group)) => group.push(item),
            None => groups.push((key, vec![item])),
        }
    }
    groups
}

/// Formats a cell's name as ` (etcd, clients 8)`. An empty name stays empty.
fn in_brackets(name: &str) -> String {
    if name.is_empty() {
        String::new()
    } else {
        format!(" ({name})")
    }
}

/// Returns a suffix such as `. The verdict is the same for 2 more cells`, which is empty if `more` is zero.
fn others(more: usize, noun: &str) -> String {
    match more {
        0 => String::new(),
        more => format!(
            ". The verdict is the same for {}",
            counted(more, &format!("more {noun}"))
        ),
    }
}

fn histories(cells: &[Named<'_>], violated: bool) -> Vec<String> {
    let all = cells.iter().flat_map(|(cell, name)| {
        cell.doubtful_histories().filter_map(move |(trial, verdict)| {
            let trial = format!("trial {trial}{}", in_brackets(name));
            match verdict {
                HistoryVerdict::Violated { summary: Some(summary), .. } if violated => Some(format!(
                    "the history of {trial} is not linearizable: {summary}"
                )),
                HistoryVerdict::Violated { key, .. } if violated => Some(format!(
                    "the history of {trial} is not linearizable: no order of the operations on key {key} explains their answers"
                )),
                HistoryVerdict::Unknown { reason } if !violated => Some(format!(
                    "it is undecided whether the history of {trial} is linearizable: {reason}"
                )),
                _ => None,
            }
        })
    });
    let all: Vec<String> = all.collect();
    Vec::from_iter(
        all.first()
            .map(|first| format!("{first}{}", others(all.len() - 1, "trial"))),
    )
}

/// Describes the worst cell that crashed. The log is already quoted in that cell's finding.
fn crashes(analysis: &Analysis, findings: &[Finding]) -> Vec<String> {
    let mut all = findings.iter().filter_map(|finding| {
        let cell = &analysis.cells[finding.cell];
        if cell.verdicts().is_empty() && analysis.is_claimed_to_crash(&cell.id) {
            return None;
        }
        let broken = if cell.verdicts().is_empty() {
            ""
        } else {
            ", which violates all of its expectations"
        };
        Some(finding.situate(&format!("the system {}{broken}", cell.crashes()?)))
    });
    Vec::from_iter(all.next().map(|first| match all.count() {
        0 => first,
        more => format!(
            "{first}. There were also crashes in {}",
            counted(more, "more cell")
        ),
    }))
}

/// One reason for each expectation with this verdict, with the numbers of its worst cell.
fn expectations(analysis: &Analysis, findings: &[Finding], verdict: BoundVerdict) -> Vec<String> {
    let judged = findings.iter().flat_map(|finding| {
        let judged = analysis.cells[finding.cell].expectations.iter();
        // A crash or a lack of valid trials is reported as a separate reason.
        let judged = judged.filter(|result| result.crashes().is_none());
        let judged =
            judged.filter(move |result| result.verdict == verdict && result.valid_trials > 0);
        judged.map(move |result| (&result.expectation, (result, finding)))
    });
    let reason = |(expectation, all): (&Expectation, Vec<(&ExpectationResult, &Finding)>)| {
        let (judged, finding) = all[0];
        let what = subject(judged);
        let (bounds, found) = (bounds(expectation), found(judged));
        let claim = match verdict {
            BoundVerdict::Outside => {
                format!("{what} was expected to be {bounds}, but {found}")
            }
            _ => format!("it is undecided whether {what} is {bounds}: {found}"),
        };
        let remark = match judged.reason {
            Some(Reason::SingleValue) => String::new(),
            _ => judged.remark(),
        };
        let cell = &analysis.cells[finding.cell];
        let is_saturated = verdict == BoundVerdict::Undecided
            && expectation.of == Metric::Recovery
            && judged
                .ratio
                .is_some_and(|ratio| ratio.estimate.is_infinite())
            && !cell.valid_trials().any(|trial| trial.record.fixed_rate);
        let rate = rate_for_outage(cell, judged);
        let remark = if rate.is_some() {
            format!(
                "{remark}. The rate is too low to tell an outage of that length from a gap between requests"
            )
        } else if is_saturated {
            format!(
                "{remark}. A system at full load can also slow down by itself, so try a fixed rate"
            )
        } else {
            remark
        };
        let longer = cell.more_time_needed();
        let longer = longer
            .filter(|_| {
                verdict == BoundVerdict::Undecided && judged.reason.is_none() && rate.is_none()
            })
            .map(|more| {
                if more > MAX_ADVISED_TIME {
                    ". The value is too close to its bound for the noise of this machine".to_owned()
                } else {
                    format!(
                        ". Measuring for about {} more should decide it",
                        about(more)
                    )
                }
            })
            .unwrap_or_default();
        format!(
            "{}{remark}{longer}{}",
            finding.situate(&claim),
            others(all.len() - 1, "cell")
        )
    };
    grouped(judged).into_iter().map(reason).collect()
}

/// Returns the rate that would decide a bound on the outage, if too few requests are due within it. More time would not help then.
pub(super) fn rate_for_outage(cell: &CellAnalysis, judged: &ExpectationResult) -> Option<f64> {
    let (Metric::Outage, Some(Limit::Time(most))) =
        (&judged.expectation.of, judged.expectation.at_most)
    else {
        return None;
    };
    let needed = MIN_DUE_REQUESTS / most.as_secs_f64();
    let is_too_low = judged.verdict == BoundVerdict::Undecided
        && cell.valid_trials().any(|trial| trial.record.fixed_rate)
        && cell.phase(Phase::Baseline)?.rps.median < needed;
    is_too_low.then(|| (2.0 * needed).ceil())
}

/// Returns one reason for each `never` expectation with this verdict. The evidence is in the cell's finding.
fn absences(analysis: &Analysis, findings: &[Finding], verdict: BoundVerdict) -> Vec<String> {
    let judged = findings.iter().flat_map(|finding| {
        let cell = &analysis.cells[finding.cell];
        let is_the_reason = cell.crashes().is_none() && !cell.phases.is_empty();
        let judged = cell
            .absences
            .iter()
            .filter(move |result| is_the_reason && result.verdict == verdict);
        judged.map(move |result| (result.expectation.in_words(), (result, finding)))
    });
    let reason = |(expected, all): (&str, Vec<(&AbsenceResult, &Finding)>)| {
        let (judged, finding) = all[0];
        let claim = match verdict {
            BoundVerdict::Outside => format!("it was expected that {expected}, but it does not"),
            _ => format!("it is undecided whether {expected}: {}", judged.found),
        };
        format!(
            "{}{}",
            finding.situate(&claim),
            others(all.len() - 1, "cell")
        )
    };
    grouped(judged).into_iter().map(reason).collect()
}

pub(super) fn bounds(expectation: &Expectation) -> String {
    let (show, base): (fn(Limit) -> String, _) = if expectation.is_absolute() {
        (|limit| limit.to_string().replace('%', " %"), "")
    } else {
        (
            |limit| ((limit.value() * 1e6).round() / 1e6).to_string(),
            " times normal",
        )
    };
    match (
        expectation.at_least.map(show),
        expectation.at_most.map(show),
    ) {
        (Some(least), Some(most)) => format!("{least} to {most}{base}"),
        (Some(least), None) => format!("at least {least}{base}"),
        (None, most) => format!("at most {}{base}", most.unwrap_or_default()),
    }
}

pub(super) fn found(judged: &ExpectationResult) -> String {
    let Some(ratio) = judged.ratio else {
        return "there was nothing to compare".to_owned();
    };
    let found = match spread(ratio) {
        _ if ratio.estimate.is_infinite() && judged.expectation.of == Metric::Recovery => {
            "the service was not normal again when the load ended".to_owned()
        }
        _ if ratio.estimate.is_infinite() && judged.expectation.of == Metric::Max => {
            "a request was not served".to_owned()
        }
        _ if ratio.estimate.is_infinite() => "too many requests were not served".to_owned(),
        _ if judged.expectation.is_absolute() => {
            format!("it was {}", ratio.show_as(&judged.expectation.of))
        }
        _ if ratio.estimate == 0.0 && ratio.count > 1 => "it was 0".to_owned(),
        Some(spread) => format!("it was {} ({spread})", number(ratio.estimate)),
        None => format!("it was {} in a single trial", number(ratio.estimate)),
    };
    let found = match judged.missed_without_faults {
        Some(value) => format!(
            "{found}, and even without the fault it was no better than {}",
            judged.expectation.of.show(value)
        ),
        None => found,
    };
    match ratio.left_out().filter(|_| ratio.estimate.is_finite()) {
        None => found,
        Some(trials) => format!("{found}, with {trials}"),
    }
}

/// One reason for each way in which trials were invalid.
fn invalid_trials(cells: &[Named<'_>]) -> Vec<String> {
    let invalid = cells.iter().flat_map(|(cell, name)| {
        cell.invalid().into_iter().map(move |(trial, reason)| {
            // The other lines quote a log.
            let reason = reason.lines().next().unwrap_or_default();
            (
                reason.trim_end_matches([':', '.']).to_owned(),
                (*name, trial.to_string()),
            )
        })
    });
    let reason = |(reason, trials): (String, Vec<(&String, String)>)| {
        let all = trials.len();
        let (name, numbers) = grouped(trials.into_iter()).swap_remove(0);
        let more = others(all - numbers.len(), "trial");
        let trials = format!("{}{}", listed(&numbers), in_brackets(name));
        match numbers.len() {
            1 => format!("trial {trials} is invalid: {reason}{more}"),
            _ => format!("trials {trials} are invalid: {reason}{more}"),
        }
    };
    grouped(invalid).into_iter().map(reason).collect()
}

/// Names what an expectation is about, such as `p99 for read requests in the recovery phase`.
pub(super) fn subject(judged: &ExpectationResult) -> String {
    let expectation = &judged.expectation;
    let article = if expectation.of.is_always_absolute() {
        "the "
    } else {
        ""
    };
    let what = format!(
        "{article}{}{}",
        expectation.of.in_words(),
        if expectation.op == Some(Ops::All) {
            " for all requests together".to_owned()
        } else {
            judged.for_kind()
        }
    );
    match expectation.during {
        Phase::Fault => what,
        _ if expectation.of == Metric::Recovery => what,
        other => format!("{what} in the {other} phase"),
    }
}
