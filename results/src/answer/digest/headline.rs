//! The sentence that names the system, the fault and the effect.

use evidence::{Cause, ClientShortage, Metric, NOTICEABLE_SPEED, Symptom};
use verdict::{Analysis, CellAnalysis};
use vocab::ids::Phase;
use vocab::numbers::MedianRange;
use vocab::units::Span;

use crate::answer::change::{Change, change, with_size};
use crate::answer::finding::{Finding, has_fault_phase, has_violation};
use crate::answer::{counted, reasons, sentence};

/// A smaller share of failed requests is left to the table.
const NOTABLE_FAILURES: f64 = 0.01;

/// If the worst of several cells has lost throughput, that is all that the headline compares.
pub(super) fn of(analysis: &Analysis, findings: &[Finding]) -> String {
    if let Some(worst) = analysis
        .comparisons
        .iter()
        .max_by_key(|comparison| comparison.outcome())
    {
        return worst.sentence();
    }
    if let Some(words) = super::claims::verdicts(analysis).next() {
        return format!("Figure {words}.");
    }
    let cell = |finding: &Finding| &analysis.cells[finding.cell];
    let measured = super::contrast::of(analysis, findings);
    let clause = |finding: &Finding, is_brief| {
        let target = &cell(finding).target;
        let settings = finding
            .name
            .split(", ")
            .filter(|part| !part.is_empty() && part != target);
        let differences = analysis.differences.get(&cell(finding).id);
        let settings = settings.chain(differences.into_iter().flatten().map(String::as_str));
        let is_spread = findings.len() == 1 && may_suffer_from_placement(analysis, cell(finding));
        let settings = settings.chain(is_spread.then_some("clients at all members"));
        let system = match Vec::from_iter(settings).join(", ").as_str() {
            "" => target.clone(),
            settings => format!("{target} ({settings})"),
        };
        effect(cell(finding), &system, is_brief)
    };
    sentence(&match (&measured[..], findings.first()) {
        (_, None) => "no trial was started".to_owned(),
        ([], Some(first)) => format!(
            "{}, {} could not be measured",
            first.condition,
            cell(first).target
        ),
        ([only], _) => format!(
            "{}, {}{}",
            only.condition,
            clause(only, false),
            objective(cell(only))
        ),
        ([worst, others @ ..], _) => {
            let is_brief = has_suffered(cell(worst), &Metric::Throughput);
            let mut text = format!("{}, {}", worst.condition, clause(worst, is_brief));
            for other in others {
                let words = clause(other, is_brief);
                text = if other.condition != worst.condition {
                    format!("{text}. {}, {words}", other.condition)
                } else if others.len() == 1 {
                    format!("{text}, while {words}")
                } else {
                    format!("{text}; {words}")
                };
            }
            text
        }
    })
}

/// Names the only objective of a cell, without which a pass beside a loss would look like a contradiction.
fn objective(cell: &CellAnalysis) -> String {
    match (&cell.expectations[..], &cell.absences[..]) {
        ([only], []) => format!(
            ". The objective is that {} is {}",
            reasons::subject(only),
            reasons::bounds(&only.expectation)
        ),
        _ => String::new(),
    }
}

/// Describes a cell by its throughput and its most telling latency, which is left out if the description `is_brief`.
fn effect(cell: &CellAnalysis, system: &str, is_brief: bool) -> String {
    if let Some(crashes) = cell.crashes() {
        return format!("{system} {crashes}");
    }
    if has_violation(cell) {
        return format!("{system} gave answers that are not linearizable");
    }
    if let Some(shortage) = client_shortage(cell) {
        if !shortage.is_total {
            let clients = counted(shortage.clients as usize, "client");
            return format!("the {clients} were too few to send {system} all of its requests");
        }
        return format!(
            "the {} could send {system} only {} requests a second, because each took about {}",
            counted(shortage.clients as usize, "client"),
            sheet::thousands(shortage.rps),
            Metric::Mean.show(shortage.response_ms())
        );
    }
    let Some(throughput) = cell.ratio(&Metric::Throughput, Phase::Fault) else {
        return match cell
            .phase(Phase::Baseline)
            .filter(|_| !has_fault_phase(cell))
        {
            Some(phase) => format!(
                "the throughput of {system} was {}",
                Metric::Throughput.show(phase.rps.median)
            ),
            None => format!("{system} could not be compared with its baseline"),
        };
    };
    let asked = Vec::from_iter(
        cell.expectations
            .iter()
            .map(|result| result.expectation.of.clone())
            .filter(|metric| !metric.more_is_better() && !metric.is_always_absolute()),
    );
    let latencies = match cell.ratio(&Metric::P50, Phase::Fault) {
        _ if !asked.is_empty() => asked,
        Some(_) => vec![Metric::P99, Metric::P50],
        None => vec![Metric::Mean],
    }
    .into_iter();
    let latencies =
        latencies.filter_map(|metric| Some((cell.ratio(&metric, Phase::Fault)?, metric)));
    let latency = latencies
        .filter(|(ratio, _)| ratio.estimate.is_finite())
        .min_by_key(|(_, metric)| !has_suffered(cell, metric));
    let first = format!("the throughput of {system} {}", with_size(throughput));
    match (failures(cell), latency) {
        _ if throughput.estimate == 0.0 => first,
        // The system that loses the larger share may still be the faster one.
        _ if is_brief && has_suffered(cell, &Metric::Throughput) => {
            let left = cell.compared_value(&Metric::Throughput, records::Ops::All, Phase::Fault);
            let left = left.map(|rps| format!(", leaving {}", Metric::Throughput.show(rps)));
            first + &left.unwrap_or_default()
        }
        (Some(share), _) => format!(
            "{first}, and {:.0} % of its requests were not served",
            100.0 * share
        ),
        (None, Some((ratio, metric))) if !is_brief => {
            format!(
                "{first}, and its {} {}",
                metric.in_words(),
                with_size(ratio)
            )
        }
        _ => first,
    }
}

/// Whether the harm may come only from clients that use the slow member, although they need not.
pub(super) fn may_suffer_from_placement(analysis: &Analysis, cell: &CellAnalysis) -> bool {
    analysis.spread_clients.contains(&cell.id)
        && cell.diagnosis().is_some_and(|found| {
            let mut causes = found.causes.iter();
            found.hurt && causes.all(|cause| cause.name == Cause::AttachedClients)
        })
}

/// The shortage of clients in the phase that the answer is about.
pub(super) fn client_shortage(cell: &CellAnalysis) -> Option<ClientShortage> {
    cell.client_shortage(if has_fault_phase(cell) {
        Phase::Fault
    } else {
        Phase::Baseline
    })
}

/// Whether a metric is noticeably worse with the faults, and its interval does not put that in doubt.
fn has_suffered(cell: &CellAnalysis, metric: &Metric) -> bool {
    cell.ratio(metric, Phase::Fault).is_some_and(|ratio| {
        metric.harm(ratio.estimate) * NOTICEABLE_SPEED > 1.0
            && change(ratio) != Some(Change::Unclear)
    })
}

fn failures(cell: &CellAnalysis) -> Option<f64> {
    Some(cell.ratio(&Metric::Errors, Phase::Fault)?.estimate)
        .filter(|share| *share >= NOTABLE_FAILURES)
}

pub(super) fn is_harmed(cell: &CellAnalysis) -> bool {
    cell.crashes().is_some()
        || failures(cell).is_some()
        || has_suffered(cell, &Metric::Throughput)
        || cell.diagnosis().is_some_and(|found| found.hurt)
        || Symptom::ALL
            .into_iter()
            .any(|symptom| cell.symptom(symptom).is_some())
}

/// Says under which conditions the headline holds. A fault that lasts longer may do more harm.
pub(super) fn setup(analysis: &Analysis) -> Option<String> {
    let trials = analysis
        .cells
        .iter()
        .filter(|cell| !analysis.without_faults.contains(&cell.id))
        .flat_map(|cell| cell.valid_trials());
    let lengths = trials.filter_map(|trial| {
        trial
            .longest_window
            .or(trial.fault_length.filter(|length| *length > Span::ZERO))
    });
    let lasted = MedianRange::of(lengths.map(|length| length.as_secs_f64().round())).map(|all| {
        if all.min < all.max {
            format!("The faults lasted {} to {} s.", all.min, all.max)
        } else {
            format!("The fault lasted {} s.", all.min)
        }
    });
    let parts = Vec::from_iter(analysis.setup.iter().cloned().chain(lasted));
    (!parts.is_empty()).then(|| parts.join(" "))
}
