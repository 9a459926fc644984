//! What the numbers say, in sentences.

use results::stats::{
    Analysis, CellAnalysis, CellPhase, MedianRange, PairedRatios, Ratio, Recovery,
};
use vocab::ids::Phase;

use crate::figure::CellLabel;

/// One sentence for each search and each cell, those that a fault cost most first.
pub(super) fn of(analysis: &Analysis, labels: &[CellLabel]) -> Vec<String> {
    let left = |cell: &CellAnalysis| {
        let ratio = cell.tolerance.map_or_else(
            || cell.phase(Phase::Fault)?.rps_ratio,
            |windows| windows.rps,
        );
        ratio.map_or(f64::INFINITY, |ratio| ratio.median)
    };
    let mut cells: Vec<_> = analysis.cells.iter().zip(labels).collect();
    cells.sort_by(|(one, _), (other, _)| left(one).total_cmp(&left(other)));
    let cells = cells
        .into_iter()
        .map(|(cell, label)| format!("{}: {}.", label.line(), finding(cell)));
    let searches = analysis.searches.iter();
    searches
        .map(|search| {
            format!(
                "Search for {}: {}.",
                search.cell,
                search.sentences().join("; ")
            )
        })
        .chain(cells)
        .collect()
}

fn finding(cell: &CellAnalysis) -> String {
    if cell.phases.is_empty() {
        return "no valid trial, so no numbers".to_owned();
    }
    let outages = cell.outages();
    let mut parts = Vec::new();
    if let Some(fault) = cell.phase(Phase::Fault) {
        parts = with_fault(cell, fault);
    } else {
        parts.push("no fault phase".to_owned());
        parts.extend(cell.unreported());
    }
    // What matters most comes first, and apart from the numbers.
    let numbers = parts.join(", ");
    let sentences = outages.into_iter().chain([numbers]);
    sentences.collect::<Vec<_>>().join("; ")
}

fn with_fault(cell: &CellAnalysis, fault: &CellPhase) -> Vec<String> {
    let mut parts = Vec::new();
    let throughput = fault.rps_ratio.map(|ratio| {
        let spread = spread(ratio, "trials");
        format!(
            "with the fault, throughput was {:.2}× the baseline{spread}",
            ratio.median
        )
    });
    parts.extend(throughput);
    parts.extend(fault.p99_ratio.map(|ratio| p99(ratio, "trials")));
    parts.extend(cell.tolerance.map(windows));
    parts.extend(recovery(cell));
    let unavailable = cell
        .valid_trials()
        .map(|trial| trial.effects.unavailable_for().as_secs_f64());
    let short = |spread: &MedianRange| spread.max > 0.0 && cell.outages().is_empty();
    if let Some(longest) = MedianRange::of(unavailable).filter(short) {
        parts.push(format!("unavailable for up to {:.1} s", longest.max));
    }
    let changed = cell
        .valid_trials()
        .filter(|trial| trial.effects.leader_changes > 0)
        .count();
    if changed > 0 {
        parts.push(format!(
            "the leader changed in {changed} of {} trials",
            cell.valid_trials().count()
        ));
    }
    parts.extend(cell.caveats());
    if fault.rps_ratio.is_some_and(|ratio| ratio.count == 1) {
        parts.push("all of a single trial, which has no interval".to_owned());
    }
    parts
}

fn p99(ratio: Ratio, of: &str) -> String {
    let spread = spread(ratio, of);
    match ratio.median.is_finite() {
        true => format!("p99 latency {:.2}×{spread}", ratio.median),
        false => format!("1 % of the requests or more were not served{spread}"),
    }
}

/// How sure a ratio is.
fn spread(ratio: Ratio, of: &str) -> String {
    let number = |value: f64| match value.is_finite() {
        true => format!("{value:.2}"),
        false => "not served".to_owned(),
    };
    let (least, most) = ratio.range;
    match ratio.interval {
        _ if least.is_infinite() && ratio.count > 1 => format!(" in each of {} {of}", ratio.count),
        Some((low, high)) => format!(" (95 % interval {} to {})", number(low), number(high)),
        None if ratio.count > 1 => format!(
            " ({} to {} in {} {of}, {})",
            number(least),
            number(most),
            ratio.count,
            ratio.no_interval().unwrap_or_default()
        ),
        None => String::new(),
    }
}

fn windows(tolerance: PairedRatios) -> String {
    let throughput = tolerance.rps.map(|ratio| {
        let spread = spread(ratio, "pairs");
        format!("throughput {:.2}×{spread}", ratio.median)
    });
    let numbers = [throughput, tolerance.p99.map(|ratio| p99(ratio, "pairs"))];
    let numbers: Vec<String> = numbers.into_iter().flatten().collect();
    format!(
        "in {} pairs of windows, with the fault against without: {}",
        tolerance.pairs,
        numbers.join(" and ")
    )
}

fn recovery(cell: &CellAnalysis) -> Option<String> {
    let all: Vec<Recovery> = cell
        .valid_trials()
        .map(|trial| trial.effects.recovery)
        .collect();
    let late = all
        .iter()
        .filter(|one| matches!(one, Recovery::NotWithin(_)))
        .count();
    if late > 0 {
        return Some(format!(
            "throughput was not back to normal in {late} of {} trials",
            all.len()
        ));
    }
    let times = all.iter().filter_map(|one| match one {
        Recovery::After(span) => Some(span.as_secs_f64()),
        Recovery::NotWithin(_) | Recovery::Unknown => None,
    });
    MedianRange::of(times)
        .map(|spread| format!("back to normal {:.1} s after it was cleared", spread.median))
}
