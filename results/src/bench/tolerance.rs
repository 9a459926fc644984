//! The effect of each fault on one system, judged against bounds.

use std::fmt;

use evidence::Metric;
use records::{ResultsError, RunDir};
use sheet::Sheet;
use verdict::{Analysis, Bound, BoundVerdict, CellAnalysis, judge};
use vocab::ids::Phase;

use super::budget::budgets;

/// The summary of a run that has one cell for each fault, with one trial of paired windows in each cell.
#[derive(Debug)]
pub struct SystemTolerance(Vec<FaultResult>);

#[derive(Debug)]
struct FaultResult {
    fault: String,
    verdict: String,
    budgets: Option<Sheet>,
}

impl SystemTolerance {
    /// Judges every cell against `bounds`. `faults` names the cells, in their order.
    ///
    /// # Errors
    /// Fails if the files of a trial cannot be read.
    pub fn of(
        run: &RunDir,
        analysis: &Analysis,
        faults: &[impl fmt::Display],
        bounds: &[(Metric, Bound)],
    ) -> Result<SystemTolerance, ResultsError> {
        let trials = run.trials()?;
        let mut results = Vec::new();
        for (cell, fault) in analysis.cells.iter().zip(faults) {
            let trial = trials
                .iter()
                .find(|trial| trial.record().setup.id.cell == cell.id);
            results.push(FaultResult {
                fault: fault.to_string(),
                verdict: verdict(cell, bounds),
                budgets: trial.map(budgets).transpose()?,
            });
        }
        Ok(SystemTolerance(results))
    }
}

fn verdict(cell: &CellAnalysis, bounds: &[(Metric, Bound)]) -> String {
    if let Some(crashes) = cell.crashes() {
        return crashes.with_last_words();
    }
    if cell.tolerance.is_none() {
        return match cell.invalid_by_reason().first() {
            Some((_, reason)) => format!("undecided: {reason}"),
            None => "undecided: no window was measured".to_owned(),
        };
    }
    let judged = bounds.iter().map(|(metric, bound)| {
        let judgement = judge(cell.comparison(Phase::Fault), metric, None, &[*bound]);
        let shown = judgement
            .ratio
            .map_or("-".to_owned(), |ratio| ratio.show(3));
        match judgement.verdict {
            BoundVerdict::Undecided => format!("{metric} {shown} undecided{}", judgement.remark()),
            side => format!("{metric} {shown} {side}"),
        }
    });
    judged.collect::<Vec<_>>().join("; ")
}

impl fmt::Display for SystemTolerance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for result in &self.0 {
            writeln!(f, "  {}: {}", result.fault, result.verdict)?;
            if let Some(budgets) = &result.budgets {
                for line in budgets.text().lines() {
                    writeln!(f, "    {line}")?;
                }
            }
        }
        Ok(())
    }
}
