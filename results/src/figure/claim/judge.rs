//! Makes the comparisons of a claim.

use std::collections::BTreeMap;

use super::{ClaimComparison, ClaimResult, ClaimSpec, ClaimVerdict, Observation, caveat};
use crate::error::ResultsError;
use crate::figure::labels::{self, label_text};
use crate::figure::subject::Subject;
use crate::figure::{proofs, waits};
use crate::stats::{Bound, BoundVerdict, Ratio};

/// This many trials without a crash refute the claim that a system crashes. A system that crashes in a third of its
/// trials survives them all with a probability below 5 %.
const MIN_TRIALS_TO_REFUTE_CRASH: usize = 8;

/// The part of `min_fault` that must have been measured. The seconds in which a fault is switched do not count in a phase.
const MIN_MEASURED_SHARE: f64 = 0.9;

pub(in crate::figure) struct ClaimJudge<'a> {
    pub(in crate::figure) claim: &'a ClaimSpec,
    /// All cells of the experiment. Those that were never begun keep a claim from holding.
    pub(in crate::figure) ours: &'a [Subject<'a>],
    pub(in crate::figure) published: &'a [Subject<'a>],
}

impl<'a> ClaimJudge<'a> {
    pub(in crate::figure) fn result(&self) -> Result<ClaimResult, ResultsError> {
        Ok(ClaimResult {
            claim: self.claim.clone(),
            comparisons: self.comparisons()?,
            beside: self.beside()?,
        })
    }

    fn beside(&self) -> Result<Vec<ClaimComparison>, ResultsError> {
        if self.claim.beside.is_empty() {
            return Ok(Vec::new());
        }
        let mut claim = ClaimSpec {
            r#where: self.claim.beside.clone(),
            ..self.claim.clone()
        };
        // A case is named by the labels that may vary, so these must include the labels that distinguish it from the judged case.
        for (label, value) in &mut claim.r#where {
            if !value.is_array() && self.claim.r#where.get(label) != Some(value) {
                *value = vec![value.take()].into();
            }
        }
        ClaimJudge {
            claim: &claim,
            ..*self
        }
        .comparisons()
    }

    fn comparisons(&self) -> Result<Vec<ClaimComparison>, ResultsError> {
        let claim = self.claim;
        let mut comparisons = Vec::new();
        if let Some(label) = &claim.linear_in {
            for group in self.groups(Some(label)) {
                comparisons.extend(self.to_line(&group, label));
            }
        } else if claim.against.is_empty() {
            for group in self.groups(claim.for_some.as_ref()) {
                let each = group.iter().map(|cell| {
                    self.of_cell(cell)
                        .map(|comparison| self.unless_too_short(cell, comparison))
                });
                comparisons.extend(self.best(each.collect::<Result<_, _>>()?));
            }
        } else {
            let groups = self.groups(claim.peak_over.as_ref());
            comparisons.extend(groups.iter().filter_map(|group| self.to_other(group)));
        }
        Ok(comparisons)
    }

    /// Returns the selected cells in order, grouping those that differ only in the label `apart_from`.
    fn groups(&self, apart_from: Option<&String>) -> Vec<Vec<&'a Subject<'a>>> {
        let (mut groups, mut places) = (Vec::<Vec<_>>::new(), BTreeMap::new());
        for subject in self
            .ours
            .iter()
            .filter(|subject| self.claim.selects(&subject.labels))
        {
            let place = *places
                .entry(subject.key(apart_from))
                .or_insert(groups.len());
            groups.resize(groups.len().max(place + 1), Vec::new());
            groups[place].push(subject);
        }
        groups
    }

    /// Returns the comparison that is most favourable to the claim, for a group in which only one needs to hold.
    fn best(&self, all: Vec<ClaimComparison>) -> Option<ClaimComparison> {
        let cells = Vec::from_iter(all.iter().flat_map(|comparison| comparison.cells.clone()));
        let sign = if self.claim.at_most.is_some() {
            1.0
        } else {
            -1.0
        };
        let distance = |comparison: &ClaimComparison| {
            comparison
                .ratio
                .map_or(f64::MAX, |ratio| sign * ratio.estimate)
        };
        // Prefer an undecided comparison to an impossible one, and the published bound to the wider margin.
        let rank = |comparison: &ClaimComparison| {
            (
                comparison.verdict.agreement(),
                matches!(
                    comparison.verdict,
                    ClaimVerdict::Impossible | ClaimVerdict::WithinMargin
                ),
            )
        };
        let best = all.into_iter().min_by(|a, b| {
            let by_verdict = rank(a).cmp(&rank(b));
            by_verdict.then(distance(a).total_cmp(&distance(b)))
        })?;
        Some(ClaimComparison { cells, ..best })
    }

    /// Turns a refuted claim of harm into an undecided one if the faults were too short to cause the harm.
    fn unless_too_short(
        &self,
        cell: &Subject<'_>,
        mut comparison: ClaimComparison,
    ) -> ClaimComparison {
        if let Some(needed) = self.claim.min_fault
            && comparison.verdict == ClaimVerdict::Fails
            && cell.fault_length().as_secs_f64() < needed.as_secs_f64() * MIN_MEASURED_SHARE
        {
            let found = comparison
                .ratio
                .map_or(comparison.found, |ratio| ratio.show(2));
            comparison.found =
                format!("{found}, but only a fault of at least {needed} can refute this claim");
            comparison.verdict = ClaimVerdict::Undecided;
        }
        comparison
    }

    pub(super) fn of_cell(&self, subject: &Subject<'_>) -> Result<ClaimComparison, ResultsError> {
        let open = self.open(&[subject]);
        let valid = subject.valid_trials().count();
        let (verdict, found) = match self.claim.shows {
            None => return Ok(self.to_baseline(subject)),
            Some(_) if open.verdict == ClaimVerdict::Impossible => return Ok(open),
            Some(Observation::Crash) if subject.crashes().is_some() => {
                (BoundVerdict::Inside, subject.gap())
            }
            Some(Observation::Crash | Observation::Quorums) if valid == 0 => return Ok(open),
            Some(Observation::Crash) => {
                let verdict = if valid >= MIN_TRIALS_TO_REFUTE_CRASH {
                    BoundVerdict::Outside
                } else {
                    BoundVerdict::Undecided
                };
                (verdict, format!("survived, {valid} of {valid}"))
            }
            Some(Observation::Quorums) => {
                let published = waits::published(&Vec::from_iter(self.published));
                waits::compare(&waits::measured(false, &[subject])?, &published)
            }
            Some(Observation::Proof) => {
                let proof = proofs::Proof::of(subject)?;
                (proof.verdict, proof.probes)
            }
        };
        Ok(ClaimComparison {
            verdict: verdict.into(),
            found,
            ..open
        })
    }

    fn to_baseline(&self, subject: &Subject<'_>) -> ClaimComparison {
        let metric = &self.claim.of;
        let mut rows = self.published.iter();
        let row = rows.find(|row| labels::select(&row.labels, &subject.labels));
        let published = row.and_then(|row| Some(row.to_baseline(metric)?.estimate));
        let mut comparison = self.bounded(&[subject], subject.to_baseline(metric), published);
        let doubt = subject.cell().and_then(|cell| {
            cell.tolerance
                .as_ref()?
                .reading(metric, crate::Ops::All)?
                .choice
                .outlasted
        });
        let doubt = doubt
            .map(|doubt| doubt.to_string())
            .or_else(|| self.claim.judged().contrary_hold(comparison.ratio?))
            .filter(|_| subject.starvation().is_none());
        if let (Some(doubt), ClaimVerdict::Undecided) = (&doubt, comparison.verdict) {
            comparison.found = format!("{}, because {doubt}", comparison.found);
        }
        // A bound that was rounded from the authors' worst case can lie closer to it than any run resolves.
        if comparison.verdict == ClaimVerdict::Undecided
            && doubt.is_none()
            && subject.starvation().is_none()
            && let Some((mean, deviation)) =
                published.zip(row.and_then(|row| row.ratio_deviation(metric)))
            && is_between(comparison.ratio, (mean - deviation, mean + deviation))
        {
            comparison.found = format!(
                "{}, which agrees with the published {mean:.3}x ± {deviation:.3} but is too close to the bound",
                comparison.found
            );
        }
        let cell = subject.cell();
        comparison.with_caveat(cell.and_then(|cell| caveat::hidden_harm(self.claim, cell)))
    }

    /// Compares a group with the cell that `against` selects. Returns `None` if the experiment has no such cell.
    fn to_other(&self, group: &[&'a Subject<'a>]) -> Option<ClaimComparison> {
        let claim = self.claim;
        let mut wanted = group[0].labels.clone();
        wanted.extend(claim.against.clone());
        wanted.retain(|label, _| Some(label) != claim.peak_over.as_ref());
        let others = self.ours.iter();
        let others =
            Vec::from_iter(others.filter(|subject| labels::select(&wanted, &subject.labels)));
        let (subject, other) = (self.peak(group)?, self.peak(&others)?);
        let published = claim.sides().0.map(vocab::units::Factor::ratio);
        (!std::ptr::eq(subject, other))
            .then(|| self.bounded(&[subject, other], subject.to(other, &claim.of), published))
    }

    /// Returns the cell with the highest value in its first valid trial, so that the choice is stable as trials are
    /// added. A cell without a value, or with only starved trials, ranks highest because it may be the peak.
    fn peak(&self, group: &[&'a Subject<'a>]) -> Option<&'a Subject<'a>> {
        let first = |subject: &Subject<'_>| {
            let values = subject.values(&self.claim.of, subject.phase());
            values
                .values()
                .next()
                .filter(|_| subject.starvation().is_none())
                .map_or(f64::INFINITY, |(value, _)| *value)
        };
        let all = group.iter().copied();
        all.max_by(|a, b| first(a).total_cmp(&first(b)))
    }

    fn to_line(&self, group: &[&Subject<'_>], label: &str) -> Vec<ClaimComparison> {
        let mut points = Vec::from_iter(group.iter().filter_map(|subject| {
            Some((
                label_text(subject.labels.get(label)?).parse::<f64>().ok()?,
                *subject,
            ))
        }));
        points.sort_by(|a, b| a.0.total_cmp(&b.0));
        let [(start, first), between @ .., (end, last)] = points.as_slice() else {
            return Vec::new();
        };
        let compare = |(at, subject): &(f64, &Subject<'_>)| {
            let part = (at - start) / (end - start);
            let ratio = subject.to_line([first, last], part, &self.claim.of);
            self.bounded(&[subject, first, last], ratio, None)
                .with_caveat(caveat::unbounded_bend(self.claim, ratio))
        };
        between.iter().map(compare).collect()
    }

    /// Judges a ratio of the first of these cells.
    pub(super) fn bounded(
        &self,
        cells: &[&Subject<'_>],
        ratio: Option<Ratio>,
        published: Option<f64>,
    ) -> ClaimComparison {
        let claim = self.claim;
        let mut comparison = ClaimComparison {
            published,
            ..self.open(cells)
        };
        let (promise, harm) = claim.sides();
        if cells[0].crashes().is_some() {
            // A crash breaks any promise. It does not tell how much the clients lost, which a claim of harm is about.
            comparison.verdict = promise.map_or(ClaimVerdict::Undecided, |_| ClaimVerdict::Fails);
            comparison.found = cells[0].gap();
            return comparison;
        }
        let Some(measured) = ratio else {
            return comparison;
        };
        if let Some(starvation) = cells.iter().find_map(|cell| cell.starvation()) {
            return ClaimComparison {
                ratio,
                found: format!("{}, but {starvation}", measured.show(2)),
                ..comparison
            };
        }
        let better_than = if claim.of.more_is_better() {
            Bound::AtLeast
        } else {
            Bound::AtMost
        };
        let beyond = |value: f64| better_than(value).judge(ratio);
        let beats = |value: Option<f64>| value.map(beyond) == Some(BoundVerdict::Inside);
        let [promise, harm] = [promise, harm].map(|side| side.map(vocab::units::Factor::ratio));
        let bounds = claim.bounds();
        let verdict = match BoundVerdict::of_all(bounds.iter().map(|bound| bound.judge(ratio))) {
            // The published bound is refuted, and nothing shows that the margin would save it.
            BoundVerdict::Undecided
                if promise.map(beyond) == Some(BoundVerdict::Outside) || beats(harm) =>
            {
                BoundVerdict::Outside
            }
            verdict => verdict,
        };
        let is_better = harm.is_none() && beats(promise) && beats(published);
        // "As published" and "better than published" rest on stricter bounds than the wider margin does.
        let stricter = [promise, harm, published.filter(|_| is_better)];
        let is_clear_case = stricter
            .into_iter()
            .flatten()
            .map(better_than)
            .chain(bounds.iter().copied())
            .any(|bound| bound.is_clear_case(measured));
        let remark = match verdict {
            BoundVerdict::Inside if promise.map(beyond) == Some(BoundVerdict::Outside) => {
                ", which is worse than published"
            }
            BoundVerdict::Inside if beats(harm) => ", which misses the published bound",
            BoundVerdict::Outside if promise.is_none() => {
                ", so the system does better than the claim says"
            }
            _ if bounds.iter().any(|bound| bound.is_vetoed(measured)) => {
                ", and the machines were not quiet"
            }
            BoundVerdict::Inside | BoundVerdict::Outside if is_clear_case => {
                ", with every value far from the bound"
            }
            _ if measured.interval.is_none() => ", from a single trial",
            _ if measured.lacks_requests() => ", from too few requests for a p99",
            _ => "",
        };
        ClaimComparison {
            ratio,
            found: format!("{}{remark}", measured.show(2)),
            verdict: match verdict {
                _ if is_better => ClaimVerdict::Better,
                BoundVerdict::Inside if !is_between(ratio, claim.published_range()) => {
                    ClaimVerdict::WithinMargin
                }
                _ => verdict.into(),
            },
            ..comparison
        }
    }

    /// Creates a comparison for the first of `cells` that has no ratio and is not decided yet.
    pub(super) fn open(&self, cells: &[&Subject<'_>]) -> ClaimComparison {
        let is_fixed = |label: &String| {
            let wanted = self.claim.r#where.get(label);
            wanted.is_some_and(|wanted| !wanted.is_array())
        };
        let mut named = Vec::from_iter(cells[0].labels.keys().cloned());
        if !named.iter().all(is_fixed) {
            named.retain(|label| !is_fixed(label));
        }
        named.sort_by_key(|label| label != "target");
        let impossible = cells.iter().find(|subject| subject.is_impossible());
        let lacking = impossible.or(cells
            .iter()
            .find(|subject| subject.valid_trials().count() == 0));
        let gap = lacking.unwrap_or(&cells[0]).gap();
        ClaimComparison {
            case: cells[0].name(&named),
            cells: Vec::from_iter(
                cells
                    .iter()
                    .filter_map(|subject| Some(subject.cell()?.id.clone())),
            ),
            needs: self.claim.condition(),
            ratio: None,
            // Keep only the cause. The report shows the rest of the message.
            found: gap.split("; ").next().unwrap_or_default().to_owned(),
            published: None,
            verdict: impossible.map_or(ClaimVerdict::Undecided, |_| ClaimVerdict::Impossible),
        }
    }
}

/// Whether a ratio is shown to lie in a range.
pub(super) fn is_between(ratio: Option<Ratio>, (low, high): (f64, f64)) -> bool {
    [Bound::AtLeast(low), Bound::AtMost(high)]
        .iter()
        .all(|bound| bound.judge(ratio) == BoundVerdict::Inside)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::figure::subject::Origin;

    #[test]
    fn a_verdict_that_the_interval_does_not_show_is_explained() {
        let subject = Subject {
            labels: crate::Parameters::new(),
            origin: Origin::Planned,
        };
        let ratio = Ratio {
            estimate: 0.9,
            interval: Some((0.6, 1.3)),
            range: (0.7, 1.0),
            count: 5,
            not_compared: 0,
            disturbed: 0,
            unbiased: None,
            held: None,
            tail_requests: None,
        };
        for (bound, published, verdict, is_explained) in [
            ("1.02x", 1.0, ClaimVerdict::WithinMargin, false),
            ("1.15x", 1.0, ClaimVerdict::Holds, true),
            ("1.4x", 1.0, ClaimVerdict::Holds, false),
            ("1.4x", 1.1, ClaimVerdict::Better, true),
            ("1.4x", 1.35, ClaimVerdict::Better, false),
        ] {
            let claim = json!({"says": "x", "of": "p99", "at_most": bound, "accept": "1.5x"});
            let claim: ClaimSpec = serde_json::from_value(claim).unwrap();
            let judge = ClaimJudge {
                claim: &claim,
                ours: &[],
                published: &[],
            };
            let result = judge.bounded(&[&subject], Some(ratio), Some(published));
            assert_eq!(
                (result.verdict, result.found.contains("far from the bound")),
                (verdict, is_explained),
                "{bound}, published as {published}"
            );
        }
    }
}
