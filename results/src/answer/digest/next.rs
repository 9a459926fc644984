//! Chooses the one command that takes the reader further.

use std::path::Path;
use std::time::Duration;

use records::{Goal, InvalidCause, StoppingRule};
use verdict::figure::ClaimVerdict;
use verdict::{Analysis, BoundVerdict, CellAnalysis, Check, Reason};
use vocab::ids::Phase;

use super::harm::{client_shortage, is_harmed, may_suffer_from_placement};
use super::notes::hidden_delay;
use crate::answer::finding::lacks_interval;
use crate::answer::reasons::{MAX_ADVISED_TIME, rate_for_outage};
use crate::answer::remarks::is_vague;

/// A further attempt is at least this many times as long.
const LONGER: u32 = 3;

/// So few clients form no queue to speak of.
const FEW_CLIENTS: u32 = 4;

pub(super) fn command(analysis: &Analysis, dir: &Path) -> String {
    let [file, dir] =
        [&dir.join("experiment.yaml"), dir].map(|path| quoted(&path.to_string_lossy()));
    let cells = || analysis.cells.iter();
    let complete = cells()
        .flat_map(|cell| &cell.trials)
        .filter(|trial| trial.record.is_complete())
        .count();
    let arguments = if analysis.planned.is_some_and(|planned| complete < planned) {
        format!("run --resume {dir}")
    } else if cells().any(|cell| cell.crashes().is_some()) {
        format!("logs {dir}")
    } else if let Some(clients) = cells()
        .filter_map(|cell| Some(client_shortage(cell)?.clients_needed()))
        .max()
    {
        format!("run {file} --clients {clients}")
    } else if let Some(options) = cells().find_map(|cell| for_verdict(analysis, cell)) {
        format!("run {file} {options}")
    } else if let Some(options) = for_open_figure(analysis) {
        format!("run {file} {options}")
    } else if cells().any(|cell| cell.is_skipped()) {
        format!("check {file}")
    } else if cells().any(|cell| cell.phases.is_empty()) {
        format!("logs {dir}")
    } else if let Some(options) = cells().find_map(|cell| for_clearer_answer(analysis, cell)) {
        format!("run {file} {options}")
    } else if cells().all(|cell| cell.invalid().is_empty())
        && cells().any(|cell| cell.diagnosis().is_some_and(|found| found.hurt))
    {
        format!("explain {dir}")
    } else if cells()
        .all(|cell| cell.invalid().is_empty() && cell.has_phase(Phase::Fault) && !is_harmed(cell))
        && analysis.figures.is_empty()
        && analysis.comparisons.is_empty()
        && !analysis.cells.is_empty()
    {
        // This fault did no harm, so the open question is whether another one does.
        format!("audit {file}")
    } else {
        format!("run {file}")
    };
    format!("depbench {arguments}")
}

fn quoted(word: &str) -> String {
    shell_escape::unix::escape(word.into()).into_owned()
}

/// Returns the options that may give a cell the verdict that it lacks.
fn for_verdict(analysis: &Analysis, cell: &CellAnalysis) -> Option<String> {
    if cell
        .trials
        .iter()
        .any(|trial| trial.record.invalid_cause() == Some(InvalidCause::Unhealthy))
    {
        return Some(longer(cell, Phase::Warmup));
    }
    let mut results = cell.expectations.iter();
    if let Some(rate) = results.find_map(|result| rate_for_outage(cell, result)) {
        return Some(format!("--rate {rate}/s"));
    }
    let comparisons = analysis
        .comparisons
        .iter()
        .filter(|comparison| comparison.reference == cell.id);
    let verdict = BoundVerdict::of_all(
        comparisons
            .map(|comparison| comparison.outcome().verdict())
            .chain(cell.verdicts()),
    );
    // A metric that the load does not report stays unknown, however long it is measured.
    let is_unreported = cell
        .expectations
        .iter()
        .any(|result| result.ratio.is_none());
    let can_help = !cell.phases.is_empty() && cell.negligible_loss().is_none() && !is_unreported;
    (verdict == BoundVerdict::Undecided && can_help).then(|| to_decide(cell))
}

/// Returns a longer time limit, if the measurement ended before a figure's claims were decided.
fn for_open_figure(analysis: &Analysis) -> Option<String> {
    let mut figures = analysis.figures.iter();
    figures
        .find(|figure| !figure.claims.is_empty() && figure.verdict() == ClaimVerdict::Undecided)?;
    let mut felt = analysis
        .cells
        .iter()
        .filter(|cell| cell.negligible_loss().is_none() && cell.pace_setting_pauses().is_none());
    let rule = felt.find_map(rule_for_claims)?;
    let minutes = (rule.longest.duration() * LONGER).as_secs().div_ceil(60);
    Some(format!("--within {minutes}m"))
}

/// Returns the rule by which a cell was measured, if its goal was to decide claims.
fn rule_for_claims(cell: &CellAnalysis) -> Option<StoppingRule> {
    let rule = cell.valid_trials().next()?.record.setup.stopping?;
    (rule.until == Goal::Claims).then_some(rule)
}

/// Returns the options that would tell the effect of the fault apart from noise, or from that of the load.
fn for_clearer_answer(analysis: &Analysis, cell: &CellAnalysis) -> Option<String> {
    if lacks_interval(analysis, cell) {
        let planned = cell.trials.len() as u32;
        Some(format!("--trials {}", (LONGER * planned).max(5)))
    } else if may_suffer_from_placement(analysis, cell) {
        Some(format!(
            "--set {}",
            quoted(&format!("targets.{}.endpoints=leader", cell.target))
        ))
    } else if hidden_delay(analysis, cell).is_some()
        && cell.trials[0].record.clients > Some(FEW_CLIENTS)
        && !cell.trials[0].record.fixed_rate
    {
        Some(format!("--clients {FEW_CLIENTS}"))
    } else {
        (analysis.comparisons.is_empty()
            && cell.verdicts().is_empty()
            && rule_for_claims(cell).is_none()
            && is_vague(cell))
        .then(|| to_decide(cell))
    }
}

/// Returns the options that remove what has kept a cell undecided.
fn to_decide(cell: &CellAnalysis) -> String {
    let longer = |phase| longer(cell, phase);
    let mut open = cell
        .expectations
        .iter()
        .filter(|result| result.verdict == BoundVerdict::Undecided)
        .peekable();
    if let (None, Some(absence)) = (
        open.peek(),
        cell.absences
            .iter()
            .find(|result| result.verdict == BoundVerdict::Undecided),
    ) {
        return longer(absence.expectation.never.phase());
    }
    let length = open.find_map(|result| match result.reason {
        Some(Reason::Check(Check::SettledHarm)) => Some(longer(Phase::Fault)),
        Some(Reason::Check(Check::Drift | Check::SteadyBaseline)) => Some(longer(Phase::Warmup)),
        Some(Reason::UnendedOutage) => Some(longer(Phase::Recovery)),
        _ => None,
    });
    let took: Duration = cell.trials.iter().map(|trial| trial.record.took()).sum();
    let more = cell
        .more_time_needed()
        .filter(|more| *more <= MAX_ADVISED_TIME);
    let needed = (took + more.unwrap_or_default()).max(took * LONGER);
    let rule = cell.trials[0].record.setup.stopping;
    let needed = needed.max(rule.map_or(Duration::ZERO, |rule| rule.longest.duration()));
    let within = format!("--within {}m", needed.as_secs() / 60 + 1);
    Vec::from_iter(length.into_iter().chain([within])).join(" ")
}

/// Returns the option that lengthens a phase.
fn longer(cell: &CellAnalysis, phase: Phase) -> String {
    let first = cell.valid_trials().next().unwrap_or(&cell.trials[0]);
    let planned = first
        .record
        .setup
        .phases
        .iter()
        .find(|span| span.phase == phase)
        .map(|span| span.length);
    let seconds = planned
        .map_or(0, |length| length.duration().as_secs())
        .max(5)
        * u64::from(LONGER);
    match phase {
        Phase::Fault => format!("--for {seconds}s"),
        _ => format!("--set phases.{phase}={seconds}s"),
    }
}
