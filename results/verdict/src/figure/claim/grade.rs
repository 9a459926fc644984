//! Refines the verdict on a claim's bounds by how the result compares with the publication.

use evidence::Ratio;

use super::ClaimSpec;
use super::verdict::ClaimVerdict;
use crate::bound::{Bound, BoundVerdict};
use crate::judge::Judgement;

/// Returns the verdict of a claim, and a remark that follows its ratio.
pub(super) fn grade(claim: &ClaimSpec, judgement: &Judgement) -> (ClaimVerdict, String) {
    let ((promise, harm), ratio) = (claim.sides(), judgement.ratio);
    let better_than = if claim.of.more_is_better() {
        Bound::AtLeast
    } else {
        Bound::AtMost
    };
    let beyond = |value: f64| better_than(value).judge(ratio);
    let beats = |value: Option<f64>| value.map(beyond) == Some(BoundVerdict::Inside);
    let [promise, harm] = [promise, harm].map(|side| side.map(vocab::units::Factor::ratio));

    let verdict = match judgement.verdict {
        // The published bound is refuted, and nothing shows that the margin would save it.
        BoundVerdict::Undecided
            if promise.map(beyond) == Some(BoundVerdict::Outside) || beats(harm) =>
        {
            BoundVerdict::Outside
        }
        verdict => verdict,
    };
    let remark = match verdict {
        BoundVerdict::Inside if promise.map(beyond) == Some(BoundVerdict::Outside) => {
            ", which is worse than published"
        }
        BoundVerdict::Inside if beats(harm) => ", which misses the published bound",
        BoundVerdict::Outside if promise.is_none() || beats(harm) => {
            ", so the system does better than the claim says"
        }
        _ => &judgement.remark(),
    };
    let verdict = match verdict {
        BoundVerdict::Inside if !is_between(ratio, claim.published_range()) => {
            ClaimVerdict::WithinMargin
        }
        _ => verdict.into(),
    };
    (verdict, remark.to_owned())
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

    #[test]
    fn the_interval_decides_how_well_a_claim_holds() {
        let ratio = Ratio {
            interval: Some((0.6, 1.3)),
            range: (0.7, 1.0),
            count: 5,
            ..Ratio::single(0.9)
        };
        for (bound, verdict) in [
            ("1.15x", ClaimVerdict::WithinMargin),
            ("1.4x", ClaimVerdict::Holds),
        ] {
            let claim = json!({"says": "x", "of": "p99", "at_most": bound, "accept": "1.5x"});
            let claim: ClaimSpec = serde_json::from_value(claim).unwrap();
            let judgement = Judgement {
                verdict: BoundVerdict::Inside,
                ratio: Some(ratio),
                ..Judgement::OPEN
            };
            let (found, _) = grade(&claim, &judgement);
            assert_eq!(found, verdict, "{bound}");
        }
    }
}
