//! Several cells at a glance: a table with one line for each, the worst first. Without faults, comparable cells stand together.

use evidence::{Metric, Ratio};
use sheet::Sheet;
use verdict::{Analysis, Assertion, BoundVerdict, CellAnalysis};
use vocab::ids::Phase;
use vocab::numbers::significant;

use super::change::number;
use super::finding::{Finding, has_fault_phase, has_violation};
use super::remarks::biased;
use super::{counted, estimates, outcome};

/// The number of rows that fit on a screen together with the verdict.
pub(super) const MAX_ROWS: usize = 20;

pub(super) const NOT_SERVED: &str = "not served";

/// The table of a run with several cells.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Overview {
    /// Introduces the table, and names the fault if all cells have the same.
    pub heading: String,
    /// The worst cells. Columns that say nothing are left out.
    pub sheet: Sheet,
}

impl Overview {
    pub(super) fn of(
        analysis: &Analysis,
        assertions: &[Assertion],
        names: &[String],
        findings: &[Finding],
    ) -> Option<Overview> {
        let [first, _, ..] = findings else {
            return None;
        };
        let values = estimates::are_the_overview(analysis)
            .then(|| estimates::rows(analysis, Phase::Baseline));
        let rows = match &values {
            Some(rows) => Vec::from_iter(rows.iter().map(|row| (row.cell, row.fields.clone()))),
            None => Vec::from_iter(findings.iter().take(MAX_ROWS).map(|finding| {
                let [throughput, p99] = numbers(&analysis.cells[finding.cell]);
                (
                    finding.cell,
                    [throughput, p99, None, None].map(Option::unwrap_or_default),
                )
            })),
        };
        let head = ["cell", "verdict"].into_iter().chain(estimates::HEAD);
        let mut sheet = Sheet::new(head.chain(["likely cause", "also seen"]));
        for (index, fields) in rows {
            let cell = &analysis.cells[index];
            let own = assertions
                .iter()
                .filter(|assertion| assertion.cell == cell.id.as_str());
            let verdict = outcome(
                BoundVerdict::of_all(own.map(|assertion| assertion.verdict)),
                cell.has_objective(),
            );
            let mut row = vec![names[index].clone(), verdict.to_owned()];
            row.extend(fields);
            row.extend([cause(cell), observations(cell).join(", ")]);
            sheet.push(row);
        }
        sheet.remove_blank_columns(&["", outcome(BoundVerdict::Inside, false)]);
        let condition = if findings
            .iter()
            .all(|finding| finding.condition == first.condition)
        {
            &first.condition
        } else {
            "With the fault of each cell"
        };
        let order = match findings.len() {
            count if count > MAX_ROWS => format!(" (the worst {MAX_ROWS} of {count} cells)"),
            _ if analysis.cells.iter().any(has_fault_phase) => {
                " (worst first; 1x is normal)".to_owned()
            }
            _ => estimates::legend(&values.unwrap_or_default()),
        };
        Some(Overview {
            heading: format!("{condition}{order}:"),
            sheet,
        })
    }
}

/// Throughput and p99: ratios for a cell with a fault, and absolute values for one without.
fn numbers(cell: &CellAnalysis) -> [Option<String>; 2] {
    if has_fault_phase(cell) {
        return [Metric::Throughput, Metric::P99]
            .map(|metric| cell.ratio(&metric, Phase::Fault).map(ratio));
    }
    let phase = cell
        .phase(Phase::Baseline)
        .or_else(|| cell.phase(Phase::Recovery));
    let value = |metric| cell.shown_value(&metric, phase?.phase);
    [
        value(Metric::Throughput).map(|rps| Metric::Throughput.show(rps)),
        value(Metric::P99).map(|p99| match p99 {
            f64::INFINITY => NOT_SERVED.to_owned(),
            p99 => format!("{} ms", significant(p99)),
        }),
    ]
}

pub(super) fn ratio(ratio: Ratio) -> String {
    match ratio.interval {
        _ if ratio.estimate.is_infinite() => NOT_SERVED.to_owned(),
        Some((0.0, 0.0)) => "0x".to_owned(),
        Some((low, high)) => format!(
            "{}x [{}, {}]",
            number(ratio.estimate),
            number(low),
            number(high)
        ),
        None => format!("{}x", number(ratio.estimate)),
    }
}

fn cause(cell: &CellAnalysis) -> String {
    match cell.diagnosis() {
        Some(found) if found.unknown.is_none() => {
            Vec::from_iter(found.causes.iter().map(|cause| cause.name.as_str())).join(", ")
        }
        Some(found) if found.hurt => "unknown".to_owned(),
        Some(_) => "may be noise".to_owned(),
        None => String::new(),
    }
}

/// Lists the problems that throughput and p99 do not show, the most serious first.
fn observations(cell: &CellAnalysis) -> Vec<String> {
    let mut all = Vec::from_iter(cell.crashes().map(|crashes| crashes.to_string()));
    all.extend(has_violation(cell).then(|| "not linearizable".to_owned()));
    let symptoms = cell
        .diagnosis()
        .into_iter()
        .flat_map(|found| found.symptoms);
    all.extend(symptoms.map(|symptom| symptom.name.to_string()));
    let outages = cell
        .valid_trials()
        .map(|trial| trial.effects.unavailable_for().as_secs_f64());
    let outage = outages.fold(0.0, f64::max);
    let errors = cell
        .phase(Phase::Fault)
        .or_else(|| cell.phase(Phase::Baseline));
    let errors = errors.map_or(0, |phase| {
        phase.errors.unwrap_or(0) + phase.dropped.unwrap_or(0)
    });
    let invalid = cell.invalid().len();
    let exits = || {
        cell.valid_trials()
            .flat_map(|trial| &trial.record.allowed_exits)
    };
    let remarks = [
        (
            exits().any(|exit| !exit.restarted),
            "a member exited".to_owned(),
        ),
        (
            exits().any(|exit| exit.restarted),
            "a server restarted".to_owned(),
        ),
        (
            cell.valid_trials().any(|trial| !trial.turns.is_empty()),
            "worst turn".to_owned(),
        ),
        (outage > 0.0, format!("load unserved for {outage:.1} s")),
        (
            outage == 0.0 && errors > 0,
            counted(errors as usize, "error"),
        ),
        (
            cell.valid_trials()
                .any(|trial| trial.effects.leader_changes > 0),
            "new leader".to_owned(),
        ),
        (invalid > 0, counted(invalid, "invalid trial")),
        (
            !cell.not_local().is_empty(),
            "healthy nodes slowed".to_owned(),
        ),
        (biased(cell).is_some(), "uneven noise".to_owned()),
    ];
    all.extend(
        remarks
            .into_iter()
            .filter_map(|(applies, words)| applies.then_some(words)),
    );
    all
}
