//! The warnings and events that a reader needs beside the numbers of a cell.

use evidence::{Metric, NOTICEABLE_SPEED, Ratio, Recovery, Symptom, typical_value};
use records::Ops;
use sheet::thousands;
use verdict::{CellAnalysis, Check, Reason};
use vocab::ids::Phase;

use super::caveats::cell::outages;
use super::change::{Change, change, number, with_numbers};
use super::{counted, losses};

pub(super) fn throughput(cell: &CellAnalysis) -> Option<Ratio> {
    cell.ratio(&Metric::Throughput, Phase::Fault)
}

pub(super) fn unused_members(cell: &CellAnalysis) -> Option<String> {
    cell.valid_trials().any(|trial| trial.diagnosis.slow_members_unused).then(|| {
        "the fault was on a member that had no TCP traffic with the other members or the clients, even in the baseline. Unless \
         they communicate by other means, this run says nothing about a replicated system"
            .to_owned()
    })
}

pub(super) fn generator_at_limit(cell: &CellAnalysis) -> Option<String> {
    let limit = cell.generator_at_limit()?;
    Some(format!(
        "{limit}, so the system may be faster than measured and may have had room to hide a loss; add client nodes, or use fewer connections"
    ))
}

/// A fault only takes something away, so a clear gain suggests that the time without it was no fair reference. `flaw` is what
/// is known to be wrong with the baseline.
fn gain(cell: &CellAnalysis, flaw: Option<&String>) -> Option<String> {
    let ratio = throughput(cell).filter(|_| cell.crashes().is_none())?;
    let least = 1.0 + Metric::Throughput.default_tolerance();
    ratio.interval.filter(|(low, _)| *low > least)?;
    let why = cell
        .pace_setting_pauses()
        .map(|share| Reason::Paused(share).to_string());
    let why = why
        .or(flaw.cloned())
        .unwrap_or_else(|| "the slow member may have left its CPU time to the others".to_owned());
    Some(format!(
        "the system was faster with the fault than without it, which casts doubt on the set-up: {why}"
    ))
}

/// Returns a warning if interference in one of the two phases could explain the change in throughput.
pub(super) fn biased(cell: &CellAnalysis) -> Option<String> {
    let ratio = throughput(cell)?;
    let ((low, high), (least, most)) = ratio.interval.zip(ratio.doubts.disturbed)?;
    let (least, most) = (least.min(low), most.max(high));
    // A conclusion changes if a noticeable loss could be hidden, or if a change could be no change at all.
    let is_open = match change(ratio)? {
        Change::Unclear => false,
        Change::Within(_) => least < NOTICEABLE_SPEED,
        _ => Change::of(ratio.estimate, (least, most)) == Change::Unclear,
    };
    is_open.then(|| format!(
        "other work disturbed one phase more than the other; without it, the ratio might be anything from {} to {}",
        number(least), number(most)
    ))
}

/// Returns a short sentence for each other notable event.
pub(super) fn events(cell: &CellAnalysis) -> Vec<String> {
    let mut remarks = Vec::new();
    let changed = || {
        cell.valid_trials()
            .filter(|trial| trial.effects.leader_changes > 0)
    };
    let times =
        changed().filter_map(|trial| Some(trial.effects.time_to_leader_change?.as_secs_f64()));
    let when = times
        .reduce(f64::max)
        .map(|seconds| format!(", within {seconds:.1} s of the fault's start"));
    remarks.extend(
        in_trials("the leader changed", changed().count(), cell)
            .map(|words| words + &when.unwrap_or_default()),
    );
    remarks.extend(recovery(cell));
    remarks.extend(drift(cell));
    remarks
}

/// Says what the control trials measured, if that is a noticeable change.
fn drift(cell: &CellAnalysis) -> Option<String> {
    let ratios = cell
        .controls
        .iter()
        .filter_map(|trial| Some(1.0 - trial.effects.degradation?));
    let ratio = typical_value(&Metric::Throughput, ratios)?;
    (ratio.min(ratio.recip()) < NOTICEABLE_SPEED).then(|| {
        format!(
            "in {} without the fault, the throughput changed by itself to {} times that of the baseline",
            counted(cell.controls.len(), "control trial"),
            number(ratio)
        )
    })
}

/// Returns the sentences without which the numbers of the `shown` metrics would be misread.
pub(super) fn warnings(cell: &CellAnalysis, shown: &[Metric]) -> Vec<String> {
    // If the flaw could change the verdict on an expectation, it is already given as the reason.
    let flaw = poor_baseline(cell, shown).filter(|_| cell.expectations.is_empty());
    cell.not_local()
        .into_iter()
        .chain(
            [
                unused_members(cell),
                losses::warning(cell),
                generator_at_limit(cell),
                biased(cell),
                gain(cell, flaw.as_ref()).or(flaw),
            ]
            .into_iter()
            .flatten(),
        )
        .collect()
}

/// Whether the interval of the throughput is so wide that it could hide a noticeable loss.
pub(super) fn is_vague(cell: &CellAnalysis) -> bool {
    throughput(cell)
        .and_then(|ratio| ratio.precision())
        .is_some_and(|reach| reach > 1.0 - NOTICEABLE_SPEED)
}

pub(super) fn remarks(cell: &CellAnalysis) -> Vec<String> {
    let mut remarks = outages(cell);
    let silent = cell
        .valid_trials()
        .map(|trial| trial.effects.unavailable_for().as_secs_f64());
    let longest = silent.fold(0.0, f64::max);
    if remarks.is_empty() && longest > 0.0 {
        remarks.push(format!(
            "no request succeeded for up to {longest:.1} s of a trial"
        ));
    }

    let flaw = poor_baseline(cell, &Metric::COMPARED);
    remarks.extend(
        [
            hidden_median(cell),
            biased(cell),
            gain(cell, flaw.as_ref()).or(flaw),
            unserved(cell),
        ]
        .into_iter()
        .flatten(),
    );
    remarks.extend(events(cell));
    let left_out = throughput(cell).and_then(|ratio| ratio.left_out());
    remarks.extend(
        left_out.map(|trials| format!("these numbers rest on only some trials ({trials})")),
    );
    remarks
}

/// Names a flaw of the baseline that could hide a noticeable loss, or that makes the fault look like a gain.
fn poor_baseline(cell: &CellAnalysis, metrics: &[Metric]) -> Option<String> {
    metrics.iter().find_map(|metric| {
        let ratio = cell.ratio(metric, Phase::Fault)?;
        let ranges = [ratio.interval?, ratio.doubts.unsteady_baseline?];
        let [end, possible] = ranges.map(|(low, high)| metric.harm(metric.worse(low, high)));
        let matters = end < NOTICEABLE_SPEED * possible && (metric.more_is_better() || end < 1.0);
        matters.then(|| Check::SteadyBaseline.to_string())
    })
}

/// A stall in the baseline can make the p99 look unharmed, although most requests became far slower.
fn hidden_median(cell: &CellAnalysis) -> Option<String> {
    let [p50, p99] = [Metric::P50, Metric::P99].map(|metric| cell.ratio(&metric, Phase::Fault));
    let (p50, p99) = p50.zip(p99)?;
    (p50.estimate.is_finite() && p50.estimate >= 2.0 && p99.estimate < p50.estimate.sqrt())
        .then(|| format!("the median latency {}", with_numbers(p50)))
}

fn unserved(cell: &CellAnalysis) -> Option<String> {
    let phase = cell
        .phase(Phase::Fault)
        .or_else(|| cell.phase(Phase::Baseline))?;
    let (errors, dropped) = (phase.errors?, phase.dropped.unwrap_or(0));
    let what = match (errors, dropped) {
        (0, 0) => return None,
        (_, 0) => "failed",
        (0, _) => "could not be sent",
        _ => "failed or could not be sent",
    };
    let [unserved, all] =
        [errors + dropped, errors + dropped + phase.n].map(|count| thousands(count as f64));
    Some(format!("{unserved} of {all} requests {what}"))
}

fn recovery(cell: &CellAnalysis) -> Option<String> {
    let typical = cell.compared_value(&Metric::Recovery, Ops::All, Phase::Recovery)?;
    if cell.symptom(Symptom::StaysSlow).is_some() {
        // The diagnosis already reports this symptom, with its numbers.
        return None;
    }
    let fell = |phase| {
        cell.ratio(&Metric::Throughput, phase).is_some_and(|ratio| {
            ratio.estimate < NOTICEABLE_SPEED && change(ratio).is_none_or(Change::is_fall)
        })
    };
    if !fell(Phase::Fault) && !fell(Phase::Recovery) {
        return None;
    }
    if typical.is_finite() {
        // The recovery is timed in whole seconds.
        let time = Metric::Recovery.show(typical.max(1e3));
        return Some(format!(
            "the service was normal again within {time} after the fault"
        ));
    }
    let late = cell
        .valid_trials()
        .filter(|trial| matches!(trial.effects.recovery, Recovery::NotWithin(_)));
    in_trials(
        "the service did not return to normal afterwards",
        late.count(),
        cell,
    )
}

fn in_trials(what: &str, count: usize, cell: &CellAnalysis) -> Option<String> {
    match (count, cell.valid_trials().count()) {
        (0, _) => None,
        (_, 1) => Some(what.to_owned()),
        (count, all) if count == all => Some(format!("{what} in every trial")),
        (count, all) => Some(format!("{what} in {count} of {all} trials")),
    }
}
