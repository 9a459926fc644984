//! Describes the results of each cell in sentences.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use evidence::{CellPhase, Metric, Ratio, Symptom, TrialAnalysis};
use sheet::{about, thousands};
use verdict::{Analysis, BoundVerdict, CellAnalysis, CellDiagnosis};
use vocab::ids::Phase;
use vocab::numbers::significant;

use super::change::{Change, change, with_numbers};
use super::remarks::{remarks, throughput, unused_members};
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
        let diagnosis = diagnosis(cell, analysis.faults_name_nodes.contains(&cell.id));
        Finding {
            cell: index,
            name,
            condition,
            before: cell
                .not_local()
                .into_iter()
                .chain(unused_members(cell))
                .chain(losses::warning(cell))
                .chain(super::remarks::generator_at_limit(cell))
                .collect(),
            numbers: numbers(cell),
            after: [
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
    cell.history_verdict() == Some(BoundVerdict::Outside)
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
        |phase| level(cell, phase),
    )
}

/// Describes the absolute throughput and latency of a phase.
fn level(cell: &CellAnalysis, phase: &CellPhase) -> String {
    let value = |metric| cell.shown_value(&metric, phase.phase);
    let rps = phase.rps;
    let spread = match rps.count {
        1 => String::new(),
        count => format!(
            " ({} to {} in {count} trials)",
            thousands(rps.min),
            thousands(rps.max)
        ),
    };
    let latency = match value(Metric::P50).zip(value(Metric::P99)) {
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
        thousands(value(Metric::Throughput).unwrap_or_default())
    )
}

const NOT_SERVED: &str = "p99 is unknown because too many requests were not served";

fn changes(cell: &CellAnalysis, phase: Phase) -> String {
    let Some(throughput) = cell.ratio(&Metric::Throughput, phase) else {
        let level = cell
            .phase(phase)
            .map(|phase| format!("{}, but ", level(cell, phase)));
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

/// Whether a cell is compared, with its baseline or with other cells, on a single trial.
pub(super) fn lacks_interval(analysis: &Analysis, cell: &CellAnalysis) -> bool {
    if !has_fault_phase(cell) {
        return analysis.cells.len() > 1 && cell.valid_trials().count() == 1;
    }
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
