//! Describes the results of each cell in sentences.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use evidence::{CellPhase, Metric, NOTICEABLE_SPEED, Ratio, Recovery, Symptom, TrialAnalysis};
use records::{HistoryVerdict, Ops};
use sheet::{about, thousands};
use verdict::{Analysis, Bound, BoundVerdict, CellAnalysis, CellDiagnosis, Reason, judge};
use vocab::ids::Phase;
use vocab::numbers::{MedianRange, significant};

use super::caveats::cell::outages;
use super::change::{Change, number};
use super::{Paragraph, counted, listed, losses, names, sentence};

/// The sentences about one cell.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Finding {
    /// The index of the cell in the analysis.
    pub(super) cell: usize,
    pub(super) name: String,
    /// The opening phrase, such as `With one follower at 5 % of its CPU`.
    pub(super) condition: String,
    /// Sentences without which the numbers would be misread.
    before: Vec<String>,
    /// The main result, such as `throughput stayed within 4 %`.
    numbers: String,
    after: Vec<String>,
}

impl Finding {
    /// Opens a sentence about this cell with words such as `For etcd with one follower at 5 % of its CPU`.
    pub(super) fn situate(&self, claim: &str) -> String {
        match (self.name.as_str(), self.condition.as_str()) {
            ("", "") => claim.to_owned(),
            ("", condition) => format!("{condition}, {claim}"),
            (name, "") => format!("For {name}, {claim}"),
            (name, condition) => format!("For {name} {}, {claim}", condition.replacen('W', "w", 1)),
        }
    }

    /// Returns a copy with another name, and without the condition.
    pub(super) fn named(&self, name: &str) -> Finding {
        Finding {
            name: name.to_owned(),
            condition: String::new(),
            ..self.clone()
        }
    }

    pub(super) fn paragraph(&self) -> Paragraph {
        let numbers = format!("{}, {}", self.condition, self.numbers);
        let all = self.before.iter().chain([&numbers]).chain(&self.after);
        Paragraph {
            cell: self.cell,
            name: self.name.clone(),
            text: Vec::from_iter(all.map(|words| sentence(words))).join(" "),
        }
    }
}

/// Returns a finding for each cell, the worst first.
pub(super) fn of_all(analysis: &Analysis) -> Vec<Finding> {
    let cells = &analysis.cells;
    let faults = |cell: &CellAnalysis, phase| analysis.faults.get(&(cell.id.clone(), phase));
    let condition = |cell: &CellAnalysis| match faults(cell, Phase::Fault) {
        _ if !has_fault_phase(cell) => "Without a fault".to_owned(),
        Some(words) => format!("With {words}"),
        None => "With the fault".to_owned(),
    };
    let conditions: Vec<String> = cells.iter().map(condition).collect();
    let names = names::beside(cells, &conditions);
    let finding = |(index, (name, condition)): (usize, (String, String))| {
        let cell: &CellAnalysis = &cells[index];
        let later = faults(cell, Phase::Recovery).filter(|_| !cell.phases.is_empty());
        let later = later.map(|words| {
            format!(
                "with {words} in the recovery phase, {}",
                changes(cell, Phase::Recovery)
            )
        });
        let windows = cell.window_notes();
        let diagnosis = diagnosis(cell, analysis.faults_name_nodes.contains(&cell.id));
        Finding {
            cell: index,
            name,
            condition,
            before: cell
                .not_local()
                .into_iter()
                .chain(unused_members(cell))
                .collect(),
            numbers: numbers(cell),
            after: [
                windows,
                Vec::from_iter(super::turns::sentence(cell)),
                super::exits::sentences(cell),
                losses::sentences(cell),
                remarks(cell),
                diagnosis,
                Vec::from_iter(later),
            ]
            .concat(),
        }
    };
    let named = names.into_iter().zip(conditions).enumerate();
    let mut all: Vec<Finding> = named.map(finding).collect();
    all.sort_by_cached_key(|finding| rank(&cells[finding.cell]));
    all
}

fn unused_members(cell: &CellAnalysis) -> Option<String> {
    cell.valid_trials().any(|trial| trial.diagnosis.slow_members_unused).then(|| {
        "the fault was on a member that had no TCP traffic with the other members or the clients, even in the baseline. Unless \
         they communicate by other means, this run says nothing about a replicated system"
            .to_owned()
    })
}

/// The causes and symptoms. They refer to members by name, whereas the opening may only say "one follower", so a first
/// sentence connects the two where that is needed.
fn diagnosis(cell: &CellAnalysis, are_named: bool) -> Vec<String> {
    let found = cell.diagnosis();
    let introduced = found.as_ref().and_then(CellDiagnosis::introduced_member);
    let introduced = introduced.map(ToString::to_string);
    let has_findings = found
        .as_ref()
        .is_some_and(|found| !found.causes.is_empty() || !found.symptoms.is_empty());
    let mut sentences = found.map(|found| found.sentences()).unwrap_or_default();
    let slow_members = |trial: &TrialAnalysis| {
        Vec::from_iter(
            trial
                .diagnosis
                .slow
                .iter()
                .map(|(node, _)| node.to_string()),
        )
    };
    let mut placements: BTreeSet<_> = cell.valid_trials().map(slow_members).collect();
    placements.retain(|nodes| !nodes.is_empty());
    let is_unexplained =
        |node: &String| has_findings && !are_named && introduced.as_ref() != Some(node);
    if placements.iter().flatten().any(is_unexplained) {
        let nodes = Vec::from_iter(placements.iter().map(|nodes| listed(nodes)));
        let varies = if nodes.len() > 1 {
            ", depending on the trial"
        } else {
            ""
        };
        sentences.insert(
            0,
            format!("the fault was on {}{varies}", nodes.join(" or on ")),
        );
    }
    sentences
}

pub(super) fn has_fault_phase(cell: &CellAnalysis) -> bool {
    cell.has_phase(Phase::Fault)
}

fn throughput(cell: &CellAnalysis) -> Option<Ratio> {
    cell.ratio(&Metric::Throughput, Phase::Fault)
}

/// Orders crashed cells first, then failed ones, then undecided ones, and each group by the share of throughput that
/// was left. A fourfold p99 ranks like half the throughput, but never worse than a tenth. A symptom ranks like a tenth,
/// because no table shows it.
pub(crate) fn rank(cell: &CellAnalysis) -> impl Ord + use<> {
    let verdict = match has_violation(cell) {
        true => BoundVerdict::Outside,
        false if cell.phases.is_empty() => BoundVerdict::Undecided,
        false => BoundVerdict::of_all(cell.verdicts()),
    };

    let p99 = cell
        .ratio(&Metric::P99, Phase::Fault)
        .filter(|ratio| ratio.estimate > 1.0);
    let by_p99 = p99.map(|ratio| ratio.estimate.sqrt().recip().max(0.1));
    let by_throughput = throughput(cell).map(|ratio| ratio.estimate);
    let left = by_throughput
        .into_iter()
        .chain(by_p99)
        .chain(
            Symptom::ALL
                .into_iter()
                .find_map(|symptom| cell.symptom(symptom))
                .map(|_| 0.1),
        )
        .fold(f64::INFINITY, f64::min);
    let crashed_percent = cell
        .crashes()
        .map(|crashes| 100 * crashes.count / crashes.of);
    // The bits of numbers that are not negative have the same order as their values.
    (Reverse((crashed_percent, verdict)), left.to_bits())
}

pub(super) fn has_violation(cell: &CellAnalysis) -> bool {
    cell.doubtful_histories()
        .any(|(_, found)| matches!(found, HistoryVerdict::Violated { .. }))
}

fn numbers(cell: &CellAnalysis) -> String {
    let Some(crashes) = cell.crashes() else {
        return of_valid_trials(cell);
    };
    let first = cell
        .trials
        .iter()
        .find_map(|trial| trial.record.crash.as_ref());
    // Result files repeat the cause if there were no last words.
    let crashed = match first.filter(|crash| crash.last_words == crash.cause) {
        Some(crash) => format!("the system {crashes} (on {}: {})", crash.node, crash.cause),
        None => format!(
            "the system {crashes}, and its log says \"{}\"",
            crashes.last_words
        ),
    };
    match crashes.of - crashes.count {
        0 => crashed,
        left => format!(
            "{crashed}. In the {} without a crash, {}",
            counted(left, "trial"),
            of_valid_trials(cell)
        ),
    }
}

fn of_valid_trials(cell: &CellAnalysis) -> String {
    if cell.phases.is_empty() {
        return "no trial was valid, so there are no numbers".to_owned();
    }
    if has_fault_phase(cell) {
        return changes(cell, Phase::Fault);
    }
    let measured = cell
        .phase(Phase::Baseline)
        .or_else(|| cell.phase(Phase::Recovery));
    measured.map_or_else(
        || "nothing was measured after the warm-up".to_owned(),
        level,
    )
}

/// Describes the absolute throughput and latency of a phase.
fn level(phase: &CellPhase) -> String {
    let rps = phase.rps;
    let spread = match rps.count {
        1 => String::new(),
        count => format!(
            " ({} to {} in {count} trials)",
            thousands(rps.min),
            thousands(rps.max)
        ),
    };
    let latency = match phase.of_all.map(|all| (all.p50.median, all.p99.median)) {
        Some((p50, p99)) if p99.is_finite() => format!(
            "; the median latency was {} ms and p99 {} ms",
            significant(p50),
            significant(p99)
        ),
        Some(_) => format!("; {NOT_SERVED}"),
        None => String::new(),
    };
    format!(
        "throughput was {} operations a second{spread}{latency}",
        thousands(rps.median)
    )
}

const NOT_SERVED: &str = "p99 is unknown because too many requests were not served";

fn changes(cell: &CellAnalysis, phase: Phase) -> String {
    let Some(throughput) = cell.ratio(&Metric::Throughput, phase) else {
        let level = cell
            .phase(phase)
            .map(|phase| format!("{}, but ", level(phase)));
        return format!(
            "{}there is nothing to compare with",
            level.unwrap_or_default()
        );
    };
    let p99 = cell
        .ratio(&Metric::P99, phase)
        .map(|ratio| match change(ratio) {
            _ if ratio.estimate.is_infinite() && ratio.range.0.is_finite() => {
                format!("; {NOT_SERVED} at times")
            }
            _ if ratio.estimate.is_infinite() => format!("; {NOT_SERVED}"),
            // Omit the second interval if the words already state the size of the change.
            Some(change) if change.is_precise() => format!("; p99 {change}"),
            _ => format!("; p99 {}", with_numbers(ratio)),
        });
    format!(
        "throughput {}{}",
        with_numbers(throughput),
        p99.unwrap_or_default()
    )
}

pub(super) fn change(ratio: Ratio) -> Option<Change> {
    clear_case(ratio).or(Some(Change::of(ratio.estimate, ratio.interval?)))
}

/// Returns the change if a few values are all far from 1, although their interval includes 1. Verdicts use the same rule.
fn clear_case(ratio: Ratio) -> Option<Change> {
    let includes_one = |(low, high)| (low..=high).contains(&1.0);
    let narrowed = ratio.undecided()?;
    (includes_one(ratio.interval?) && !includes_one(narrowed))
        .then(|| Change::of(ratio.estimate, narrowed))
}

/// Readers take "did not clearly change" for good news, so it is not said of an estimate that is this factor away from 1.
pub(super) const SHARP_CHANGE_FACTOR: f64 = 2.0;

fn with_numbers(ratio: Ratio) -> String {
    let value = number(ratio.estimate);
    match change(ratio).zip(spread(ratio)) {
        Some(_) if ratio.range.1 == 0.0 => Change::FellTo(0.0).to_string(),
        Some((change, _)) if clear_case(ratio).is_some() => format!(
            "{change} ({} measurements gave {} to {})",
            ratio.count,
            number(ratio.range.0),
            number(ratio.range.1)
        ),
        Some((Change::Unclear, spread)) if ratio.estimate <= SHARP_CHANGE_FACTOR.recip() => {
            format!("may have fallen sharply ({value}, {spread})")
        }
        Some((Change::Unclear, spread)) if ratio.estimate >= SHARP_CHANGE_FACTOR => {
            format!("may have risen sharply ({value}, {spread})")
        }
        Some((change, spread)) => format!("{change} ({value}, {spread})"),
        None => format!("was {value} times normal"),
    }
}

pub(super) fn spread(ratio: Ratio) -> Option<String> {
    let (low, high) = ratio.interval?;
    Some(format!("from {} to {}", number(low), number(high)))
}

/// Returns a warning if interference in one of the two phases could explain the change in throughput.
pub(super) fn biased(cell: &CellAnalysis) -> Option<String> {
    let ratio = throughput(cell)?;
    let ((low, high), (least, most)) = ratio.undecided().zip(ratio.unbiased)?;
    let (least, most) = (least.min(low), most.max(high));
    let is_open = change(ratio)? != Change::Unclear
        && Change::of(ratio.estimate, (least, most)) == Change::Unclear;
    is_open.then(|| format!(
        "other work disturbed one phase more than the other; without it, the ratio might be anything from {} to {}",
        number(least), number(most)
    ))
}

/// Returns a short sentence for each other notable event.
pub(super) fn events(cell: &CellAnalysis) -> Vec<String> {
    let mut remarks = Vec::new();
    let changed = cell
        .valid_trials()
        .filter(|trial| trial.effects.leader_changes > 0);
    remarks.extend(in_trials("the leader changed", changed.count(), cell));
    remarks.extend(recovery(cell));
    remarks
}

/// Returns the sentences without which the numbers would be misread.
pub(super) fn warnings(cell: &CellAnalysis) -> Vec<String> {
    let doubt = [Metric::Throughput, Metric::P50]
        .iter()
        .find_map(|metric| cell.comparison(Phase::Fault).doubt(metric, Ops::All));
    let doubt = doubt
        .filter(|_| is_vague(cell))
        .map(|why| format!("the lasting effect is uncertain, because {why}"));
    cell.not_local()
        .into_iter()
        .chain(
            [
                unused_members(cell),
                biased(cell),
                poor_baseline(cell),
                doubt,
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

fn remarks(cell: &CellAnalysis) -> Vec<String> {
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

    remarks.extend(
        [
            hidden_median(cell),
            biased(cell),
            poor_baseline(cell),
            unserved(cell),
        ]
        .into_iter()
        .flatten(),
    );
    remarks.extend(events(cell));
    if let Some(left_out @ 1..) = throughput(cell).map(|ratio| ratio.not_compared) {
        let noun = if cell.tolerance.is_some() {
            "pair"
        } else {
            "trial"
        };
        remarks.push(format!(
            "this leaves out {} that could not be compared",
            counted(left_out, noun)
        ));
    }
    remarks
}

/// Names a flaw of the baseline that could hide a noticeable loss, or that makes the fault look like a gain.
fn poor_baseline(cell: &CellAnalysis) -> Option<String> {
    Metric::COMPARED.iter().find_map(|metric| {
        let ratio = cell
            .ratio(metric, Phase::Fault)
            .filter(|_| cell.tolerance.is_none())?;
        let (possible, (low, high)) = ratio.reservation.zip(ratio.undecided())?;
        let end = metric.harm(metric.worse(low, high));
        let matters = end < NOTICEABLE_SPEED * metric.harm(possible.ratio)
            && (metric.more_is_better() || end < 1.0);
        matters.then(|| Reason::Weak(possible.weakness).to_string())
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
    let all = || cell.valid_trials().map(|trial| trial.effects.recovery);
    // Without a recovery phase, too little was observed after the fault.
    cell.phase(Phase::Recovery)?;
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
    let late = all().filter(|recovery| matches!(recovery, Recovery::NotWithin(_)));
    if let Some(late) = in_trials(
        "throughput did not return to normal afterwards",
        late.count(),
        cell,
    ) {
        // Single seconds are often a little slower than the baseline by chance, so the comparison has to bear them out.
        let normal = Bound::no_worse(&Metric::Throughput, None);
        let found = judge(
            cell.comparison(Phase::Recovery),
            &Metric::Throughput,
            Some(Ops::All),
            &[normal],
        );
        let is_only_value = found.reason == Some(Reason::SingleValue)
            && found.ratio?.estimate < 1.0 - Metric::Throughput.default_tolerance();
        return (is_only_value || found.verdict == BoundVerdict::Outside).then_some(late);
    }
    let times = all().filter_map(|recovery| match recovery {
        Recovery::After(span) => Some(span.as_secs_f64()),
        Recovery::NotWithin(_) | Recovery::Unknown => None,
    });
    let seconds = MedianRange::of(times)?.median;
    Some(format!(
        "throughput was back to normal {seconds:.1} s after the fault ended"
    ))
}

fn in_trials(what: &str, count: usize, cell: &CellAnalysis) -> Option<String> {
    match (count, cell.valid_trials().count()) {
        (0, _) => None,
        (_, 1) => Some(what.to_owned()),
        (count, all) if count == all => Some(format!("{what} in every trial")),
        (count, all) => Some(format!("{what} in {count} of {all} trials")),
    }
}

/// Counts the cells with a fault by how their throughput changed. Returns `None` if none has an interval or a crash.
pub(super) fn tally(cells: &[CellAnalysis]) -> Option<String> {
    const OUTCOMES: [&str; 6] = [
        "fell",
        "stayed within 10 %",
        "rose",
        "did not clearly change",
        "has no interval",
        "is not judged because of a crash",
    ];
    let faulty = Vec::from_iter(cells.iter().filter(|cell| has_fault_phase(cell)));
    let mut counts = [0; OUTCOMES.len()];
    for cell in &faulty {
        counts[match throughput(cell).and_then(change) {
            _ if cell.crashes().is_some() => 5,
            Some(change) if change.is_fall() => 0,
            Some(Change::Within(_)) => 1,
            Some(Change::Unclear) => 3,
            Some(_) => 2,
            None => 4,
        }] += 1;
    }
    let parts = OUTCOMES.iter().zip(counts).filter(|(_, count)| *count > 0);
    let parts = Vec::from_iter(parts.map(|(outcome, count)| format!("{outcome} in {count}")));
    let counted = match faulty.len() {
        all if all == cells.len() => format!("{all} cells"),
        1 => "1 cell with a fault".to_owned(),
        some => format!("{some} cells with a fault"),
    };
    (counts[4] < faulty.len()).then(|| format!("Of {counted}, throughput {}.", listed(&parts)))
}

/// Returns advice on how to get a more precise answer, once for all cells.
pub(super) fn advice(cells: &[CellAnalysis]) -> Vec<String> {
    // An undecided expectation carries its own advice.
    let is_decided = |cell: &&CellAnalysis| {
        cell.expectations
            .iter()
            .all(|result| result.verdict != BoundVerdict::Undecided)
    };
    let longer = cells
        .iter()
        .filter(is_decided)
        .filter(|cell| cell.crashes().is_none())
        .filter_map(CellAnalysis::more_time_needed)
        .max();
    let longer = longer.map(|more| {
        format!("The confidence interval is wider than the experiment asks for. Reaching that precision would take about {} more.", about(more))
    });
    without_interval(cells).into_iter().chain(longer).collect()
}

pub(super) fn lacks_interval(cell: &CellAnalysis) -> bool {
    cell.crashes().is_none() && throughput(cell).is_some_and(|ratio| ratio.interval.is_none())
}

fn without_interval(cells: &[CellAnalysis]) -> Option<String> {
    let judged = cells.iter().filter(|cell| cell.crashes().is_none());
    let ratios: Vec<Ratio> = judged.filter_map(throughput).collect();
    let lacking: Vec<&Ratio> = ratios
        .iter()
        .filter(|ratio| ratio.interval.is_none())
        .collect();
    let what = match (lacking.len(), ratios.len()) {
        (0, _) => return None,
        (_, 1) => "This is based".to_owned(),
        (some, all) if some == all => "Each cell is based".to_owned(),
        (1, _) => "One cell is based".to_owned(),
        (some, _) => format!("{some} cells are based"),
    };
    Some(format!(
        "{what} on a single trial, which gives no confidence interval, so a difference may be due to chance. To get an \
         interval, run it with --trials 5."
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clear_case_is_not_called_unclear() {
        let ratio = Ratio {
            estimate: 0.4,
            interval: Some((0.02, 9.0)),
            range: (0.3, 0.5),
            count: 2,
            ..Ratio::single(1.0)
        };

        assert_eq!(
            with_numbers(ratio),
            "fell by at least 30 % (2 measurements gave 0.30 to 0.50)"
        );
        let near = Ratio {
            range: (0.3, 0.9),
            ..ratio
        };
        assert_eq!(change(near), Some(Change::Unclear));
    }

    #[test]
    fn a_large_change_with_a_wide_interval_does_not_sound_harmless() {
        for (estimate, words) in [
            (0.1, "may have fallen sharply (0.10, from 0 to 9.00)"),
            (0.8, "did not clearly change (0.80, from 0 to 9.00)"),
            (3.0, "may have risen sharply (3.00, from 0 to 9.00)"),
        ] {
            let ratio = Ratio {
                estimate,
                interval: Some((0.0, 9.0)),
                range: (0.05, 4.0),
                count: 3,
                ..Ratio::single(1.0)
            };
            assert_eq!(with_numbers(ratio), words);
        }
    }
}
