//! The part of an answer that compares candidates with their references.

use verdict::{BoundVerdict, CandidateComparison};

/// If there are more comparisons than this, each gets only one sentence.
const MAX_DETAILED: usize = 6;

/// Returns a sentence for each comparison, the worst first. If there are few, each is followed by its method and other metrics.
pub(super) fn paragraphs(comparisons: &[CandidateComparison]) -> Vec<String> {
    let mut all = Vec::from_iter(comparisons);
    all.sort_by_key(|comparison| std::cmp::Reverse(comparison.outcome()));
    let paragraphs = all.into_iter().flat_map(|comparison| {
        let details = (comparisons.len() <= MAX_DETAILED && comparison.pairs > 0)
            .then(|| comparison.details());
        [comparison.sentence()].into_iter().chain(details)
    });
    paragraphs.collect()
}

/// Why the run has this verdict, if comparisons are a reason.
pub(super) fn reason(comparisons: &[CandidateComparison], verdict: BoundVerdict) -> Vec<String> {
    let all = comparisons.iter();
    let which = match all
        .filter(|comparison| comparison.outcome().verdict() == verdict)
        .count()
    {
        0 => return Vec::new(),
        _ if comparisons.len() == 1 => "the candidate is".to_owned(),
        1 => format!("one of {} candidates is", comparisons.len()),
        count => format!("{count} of {} candidates are", comparisons.len()),
    };
    vec![match verdict {
        BoundVerdict::Outside => format!("{which} worse than the reference"),
        _ => format!("it is undecided whether {which} worse than the reference"),
    }]
}
