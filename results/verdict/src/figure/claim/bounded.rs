//! Judges one comparison of a claim by its ratio, unless a crash, failed requests or the test bed decide it.

use evidence::Comparison;
use records::Ops;
use vocab::ids::Phase;

use super::{ClaimComparison, ClaimJudge, ClaimSpec, ClaimVerdict, caveat};
use crate::bound::{Bound, BoundVerdict};
use crate::figure::subject::Subject;
use crate::judge::{Judgement, Reason, judge};
use crate::outcome::{ComparisonOutcome, FailureComparison};

impl ClaimJudge<'_> {
    /// Judges the evidence on the first of these cells.
    pub(super) fn bounded(
        &self,
        cells: &[&Subject<'_>],
        evidence: Option<Comparison<'_>>,
        published: Option<f64>,
    ) -> ClaimComparison {
        let claim = self.claim;
        let mut comparison = ClaimComparison {
            published,
            ..self.open(cells)
        };
        let (promise, _) = claim.sides();
        let Some(evidence) = evidence else {
            return comparison;
        };
        let judgement = judge(evidence, &claim.of, Some(Ops::All), &claim.bounds());
        if let Some(crashed) = cells.iter().find(|cell| cell.crashes().is_some()) {
            // A crash breaks any promise. It does not tell how much the clients lost, which a claim of harm is about.
            // But it is worse than what the same faults did to a system that survived them.
            let survived = |other: &&Subject<'_>| {
                other.valid_trials().count() >= cells[0].cell().map_or(0, |own| own.trials.len())
            };
            match promise {
                Some(_) => comparison.verdict = judgement.verdict.into(),
                None if claim.relative
                    && claim.is_about_harm()
                    && cells[1..].iter().all(survived) =>
                {
                    comparison.verdict = ClaimVerdict::Holds;
                }
                None => {}
            }
            comparison.found = crashed.gap();
            return comparison;
        }
        let paused = pauses(cells).map(Reason::Paused);
        let limit = cells
            .iter()
            .find_map(|cell| cell.cell()?.generator_at_limit());
        let work = comparison.cpu_ms.and_then(caveat::hidden_work);
        let caveats = [
            limit.map(ToString::to_string),
            work,
            paused.as_ref().map(ToString::to_string),
        ];
        let caveats =
            String::from_iter(caveats.iter().flatten().map(|caveat| format!("; {caveat}")));
        let shown = || {
            evidence
                .ratio(&claim.of, Ops::All)
                .filter(|_| claim.is_measurement())
        };
        let ratio @ Some(measured) = judgement.ratio.or_else(shown) else {
            return comparison;
        };
        if let Some(starvation) = cells.iter().find_map(|cell| cell.starvation()) {
            return ClaimComparison {
                ratio,
                found: format!("{}, but {starvation}", measured.show(2)),
                ..comparison
            };
        }
        let failures = FailureComparison::of(evidence, cells[0].phase(), Ops::All, None)
            .filter(|failures| promise.is_some() && failures.result == ComparisonOutcome::Worse);
        let failed = failures.map(|failures| failures.clause(""));
        // A claim cannot bound the failures as `expect` can, and failing quickly must not count as being fast.
        if let Some(failed) = failed.as_ref().filter(|_| !claim.of.more_is_better()) {
            return ClaimComparison {
                ratio,
                found: format!("{}, but {failed}", measured.show(2)),
                verdict: ClaimVerdict::Fails,
                ..comparison
            };
        }
        let hidden = failed
            .or_else(|| caveat::hidden_harm(claim, evidence))
            .filter(|_| promise.is_some());
        let (verdict, remark) = (judgement.verdict.into(), remark(claim, &judgement));
        // Pauses can hide a loss and invent a gain. A loss that breaks a promise in spite of them still counts, unless it
        // may be the gain of the cell that it is compared with.
        let is_loss = promise.is_some()
            && claim.of.harm(measured.estimate) > 1.0
            && pauses(&cells[1..]).is_none();
        let (verdict, remark) = match verdict {
            _ if claim.is_measurement() => (ClaimVerdict::Measured, String::new()),
            ClaimVerdict::Fails if is_loss => (verdict, remark),
            _ if paused.is_some() => (ClaimVerdict::Undecided, String::new()),
            _ => (verdict, remark),
        };
        ClaimComparison {
            ratio,
            found: format!(
                "{}{}{remark}{caveats}",
                measured.show(2),
                measured.left_out_suffix()
            ),
            has_caveat: !caveats.is_empty(),
            verdict,
            reason: paused.or(judgement.reason),
            bounds: Some(claim.bounds()),
            ..comparison
        }
        .with_caveat(hidden)
    }
}

/// Returns the remark that follows the ratio, because a claim can also fail in the system's favour.
fn remark(claim: &ClaimSpec, judgement: &Judgement) -> String {
    let better_than = if claim.of.more_is_better() {
        Bound::AtLeast
    } else {
        Bound::AtMost
    };
    let (promise, harm) = claim.sides();
    let beyond_harm = harm.map(|harm| better_than(harm.ratio()).judge(judgement.ratio));
    let is_better = promise.is_none() || beyond_harm == Some(BoundVerdict::Inside);
    if judgement.verdict == BoundVerdict::Outside && is_better {
        ", so the system does better than the claim says".to_owned()
    } else {
        judgement.remark()
    }
}

/// Returns the largest share of the periods in which a budget paused a healthy server, among the cells with faults whose pace that set.
fn pauses(cells: &[&Subject<'_>]) -> Option<f64> {
    let with_faults = cells.iter().filter(|cell| cell.phase() == Phase::Fault);
    with_faults
        .filter_map(|cell| cell.cell()?.pace_setting_pauses())
        .reduce(f64::max)
}
