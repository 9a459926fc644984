//! The sentence that answers the question: it names the fault, the system and one finding.

use verdict::{Analysis, CellAnalysis};
use vocab::numbers::MedianRange;
use vocab::units::Span;

use super::harm::may_suffer_from_placement;
use super::subject::{Detail, Subject};
use crate::answer::finding::Finding;
use crate::answer::sentence;

/// The worst cell chooses the subject, and the cells beside it are described by the same one.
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
    let Some(first) = findings.first() else {
        return "No trial was started.".to_owned();
    };
    let Some(worst) = super::contrast::of(analysis, findings)
        .first()
        .map(|worst| cell(worst))
    else {
        return format!(
            "{}, {} could not be measured.",
            first.condition,
            cell(first).target
        );
    };
    let subject = Subject::of(worst, analysis.stopped.contains(&worst.id));
    let mut ranked = findings.to_vec();
    ranked.sort_by_key(|finding| subject.rank(cell(finding)));
    let shown = super::contrast::of(analysis, &ranked);
    let mut text = String::new();
    for (place, finding) in shown.iter().enumerate() {
        let detail = match (place, shown.len()) {
            (_, 1) => Detail::Only,
            (0, _) => Detail::First,
            _ => Detail::Later,
        };
        let system = system(analysis, finding, findings.len() == 1);
        let words = subject.describe(cell(finding), &system, detail);
        let opening = match place {
            0 => format!("{}, ", finding.condition),
            _ if finding.condition != shown[0].condition => format!(". {}, ", finding.condition),
            1 if !subject.agree([cell(shown[0]), cell(finding)]) => ", while ".to_owned(),
            _ => ", and ".to_owned(),
        };
        text.extend([opening, words]);
    }
    let objective = subject
        .objective()
        .map(|words| format!(". The objective is {words}"));
    let others = subject
        .others(&analysis.cells)
        .map(|words| format!(". {words}"));
    text.extend(objective.into_iter().chain(others));
    sentence(&text)
}

/// Says what the trials of a cell have shown so far. It `is_stopped` if a fault stops one of its members.
pub fn estimate_so_far(cell: &CellAnalysis, is_stopped: bool) -> String {
    Subject::of(cell, is_stopped).describe(cell, cell.id.as_str(), Detail::Only)
}

/// Names the target of a cell with the settings that set it apart.
fn system(analysis: &Analysis, finding: &Finding, is_alone: bool) -> String {
    let cell = &analysis.cells[finding.cell];
    let settings = finding
        .name
        .split(", ")
        .filter(|part| !part.is_empty() && *part != cell.target);
    let differences = analysis.differences.get(&cell.id);
    let settings = settings.chain(differences.into_iter().flatten().map(String::as_str));
    let is_spread = is_alone && may_suffer_from_placement(analysis, cell);
    let settings = settings.chain(is_spread.then_some("clients at all members"));
    match Vec::from_iter(settings).join(", ").as_str() {
        "" => cell.target.clone(),
        settings => format!("{} ({settings})", cell.target),
    }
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
