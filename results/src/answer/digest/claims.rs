//! The table and the notes of a run that is compared with a publication.

use sheet::Sheet;
use verdict::figure::{ClaimResult, ClaimVerdict, FigureData};
use verdict::{Analysis, BoundVerdict};

use crate::answer::overview::ratio;

fn numbered(analysis: &Analysis) -> impl Iterator<Item = (usize, &ClaimResult)> {
    (1..).zip(analysis.figures.iter().flat_map(|figure| &figure.claims))
}

/// Returns a row for each claim, if the run has any.
pub(super) fn table(analysis: &Analysis) -> Option<Sheet> {
    let mut sheet = Sheet::new(["", "verdict", "confirmed", "least favourable [95 %]"]);
    for (number, result) in numbered(analysis) {
        let all = result.comparisons.iter();
        let confirmed = all
            .clone()
            .filter(|found| found.verdict.agreement() == BoundVerdict::Inside);
        sheet.push([
            format!("{number}. {}", result.claim.says),
            result.verdict().to_string(),
            format!("{} of {}", confirmed.count(), all.len()),
            result
                .worst()
                .and_then(|worst| worst.ratio)
                .map(ratio)
                .unwrap_or_default(),
        ]);
    }
    (!sheet.rows.is_empty()).then_some(sheet)
}

/// Returns the verdicts on the figures after the first, and what the table does not say about a claim.
pub(super) fn notes(analysis: &Analysis) -> Vec<String> {
    let others = analysis
        .figures
        .iter()
        .filter_map(FigureData::sentence)
        .skip(1);
    let grounds = numbered(analysis).filter_map(|(number, result)| {
        let open = result
            .worst()
            .filter(|worst| worst.verdict >= ClaimVerdict::Undecided || worst.reason.is_some());
        let shown = open.or_else(|| result.comparisons.iter().find(|found| found.has_caveat))?;
        Some(format!("claim {number} ({}): {}", shown.case, shown.found))
    });
    others
        .map(|words| format!("figure {words}"))
        .chain(grounds)
        .collect()
}
