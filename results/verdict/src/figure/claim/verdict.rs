//! The verdicts on claims, as sentences and tables.

use std::fmt;

use evidence::Ratio;
use records::string_enum;
use sheet::Sheet;
use vocab::ids::CellId;

use super::ClaimSpec;
use crate::bound::BoundVerdict;
use crate::judge::Reason;

string_enum! {
    /// The answer to a claim or to one of its comparisons, the worst last.
    pub enum ClaimVerdict {
        /// It holds, and the whole interval is on the good side of the published value.
        Better = "better than published",
        /// The whole interval keeps the published bound.
        Holds = "holds as published",
        /// The whole interval keeps a more lenient bound, but not the published one.
        WithinMargin = "holds within the wider margin",
        /// The cluster lacks a program or a fault that it needs.
        Impossible = "cannot run here",
        /// The interval lies across the bound, or there is none.
        Undecided = "undecided",
        /// The whole interval misses the published bound and does not keep the accepted one, or the system crashed.
        Fails = "does not hold",
    }
}

impl ClaimVerdict {
    /// Returns the worst of several verdicts. What cannot run here says nothing about the rest, so it counts only if nothing else does.
    pub fn of_all(verdicts: impl Iterator<Item = ClaimVerdict>) -> ClaimVerdict {
        verdicts
            .max_by_key(|verdict| (*verdict != ClaimVerdict::Impossible, *verdict))
            .unwrap_or(ClaimVerdict::Undecided)
    }

    /// Whether a figure has the published shape if this is the verdict of its worst claim.
    pub fn same_shape(self) -> &'static str {
        match self {
            ClaimVerdict::Better | ClaimVerdict::Holds => "yes",
            ClaimVerdict::WithinMargin => "yes, within the wider margin",
            ClaimVerdict::Impossible | ClaimVerdict::Undecided => "undecided",
            ClaimVerdict::Fails => "no",
        }
    }

    /// Converts the verdict to whether the figure agrees with the published shape.
    pub fn agreement(self) -> BoundVerdict {
        match self {
            ClaimVerdict::Better | ClaimVerdict::Holds | ClaimVerdict::WithinMargin => {
                BoundVerdict::Inside
            }
            ClaimVerdict::Impossible | ClaimVerdict::Undecided => BoundVerdict::Undecided,
            ClaimVerdict::Fails => BoundVerdict::Outside,
        }
    }
}

impl From<BoundVerdict> for ClaimVerdict {
    fn from(verdict: BoundVerdict) -> ClaimVerdict {
        match verdict {
            BoundVerdict::Inside => ClaimVerdict::Holds,
            BoundVerdict::Undecided => ClaimVerdict::Undecided,
            BoundVerdict::Outside => ClaimVerdict::Fails,
        }
    }
}

/// The result of a claim in one of its cases.
#[derive(Debug, Clone, PartialEq)]
pub struct ClaimComparison {
    /// The labels that distinguish the case from the others.
    pub case: String,
    /// The cells on which the comparison is based, except those that were never started.
    pub cells: Vec<CellId>,
    /// A description of the required result.
    pub needs: String,
    /// The ratio that was judged, if there is one.
    pub ratio: Option<Ratio>,
    /// What a reader cannot tell from its interval.
    pub reason: Option<Reason>,
    /// A description of the measured result, or the reason why there is none.
    pub found: String,
    /// The ratio in the published data.
    pub published: Option<f64>,
    /// The verdict of this comparison.
    pub verdict: ClaimVerdict,
}

impl ClaimComparison {
    /// Adds a caveat to the description of the result, if the comparison holds.
    pub(super) fn with_caveat(mut self, caveat: Option<String>) -> ClaimComparison {
        if let (Some(caveat), BoundVerdict::Inside) = (caveat, self.verdict.agreement()) {
            self.found = format!("{}, although {caveat}", self.found);
        }
        self
    }
}

/// A claim and all its cases.
#[derive(Debug, Clone, PartialEq)]
pub struct ClaimResult {
    /// The claim that was judged.
    pub claim: ClaimSpec,
    /// The comparisons, which are empty if the claim selects no cell of the experiment.
    pub comparisons: Vec<ClaimComparison>,
    /// The comparisons for the cells that `beside` selects. Their verdicts do not count.
    pub beside: Vec<ClaimComparison>,
}

impl ClaimResult {
    /// Returns the worst verdict of the comparisons.
    pub fn verdict(&self) -> ClaimVerdict {
        let worst = self
            .comparisons
            .iter()
            .map(|comparison| comparison.verdict)
            .max();
        worst.unwrap_or(ClaimVerdict::Undecided)
    }

    /// Describes the evidence for the verdict, followed by the ratios that are shown for comparison.
    pub fn grounds(&self) -> String {
        let beside = self.beside.iter().map(|other| {
            let found = other
                .ratio
                .map_or_else(|| other.found.clone(), |ratio| ratio.show(2));
            format!(" For comparison, {}: {found}.", other.case)
        });
        self.worst_case() + &beside.collect::<String>()
    }

    /// Describes the case that is least in the claim's favour.
    fn worst_case(&self) -> String {
        let harm = |comparison: &ClaimComparison| {
            let log = comparison
                .ratio
                .map_or(f64::NAN, |ratio| ratio.estimate.ln());
            match (self.claim.at_least, self.claim.at_most) {
                _ if log.is_nan() => f64::INFINITY,
                (Some(_), None) => -log,
                (None, Some(_)) => log,
                _ => log.abs(),
            }
        };
        let all = self.comparisons.iter();
        let Some(worst) = all.clone().max_by(|a, b| {
            let by_verdict = a.verdict.cmp(&b.verdict);
            by_verdict.then(harm(a).total_cmp(&harm(b)))
        }) else {
            return "The experiment has no cells for this comparison.".to_owned();
        };
        let (case, found, count) = (&worst.case, &worst.found, all.len());
        let alike = all.filter(|comparison| match worst.verdict {
            ClaimVerdict::WithinMargin => comparison.verdict == worst.verdict,
            _ => comparison.verdict.agreement() == worst.verdict.agreement(),
        });
        let lead = match (count, worst.ratio) {
            (1, _) => return format!("Found: {found}."),
            (_, Some(_)) => "The least favourable",
            (_, None) => "One of them",
        };
        let alike = alike.count();
        let outcome = match worst.verdict {
            ClaimVerdict::Better | ClaimVerdict::Holds => "holds",
            ClaimVerdict::WithinMargin => "needs the margin",
            ClaimVerdict::Impossible => "cannot run",
            ClaimVerdict::Undecided => "is undecided",
            ClaimVerdict::Fails => "fails",
        };
        format!("It {outcome} in {alike} of {count} cases. {lead} is {case}: {found}.")
    }

    /// Describes the claim and its verdict.
    pub fn sentences(&self) -> String {
        let section = match self.claim.section.as_str() {
            "" => String::new(),
            section => format!(" ({section})"),
        };
        let says = self.claim.says.trim_end_matches('.');
        let (verdict, margin) = (self.verdict(), self.claim.accept);
        let margin = margin
            .filter(|_| verdict == ClaimVerdict::WithinMargin)
            .map(|bound| format!(" of {bound}"));
        let margin = margin.unwrap_or_default();
        format!("{says}{section}: {verdict}{margin}. {}", self.grounds())
    }

    /// Every comparison of these claims, which are numbered from 1.
    pub fn sheet(claims: &[ClaimResult]) -> Sheet {
        let mut sheet = Sheet::new(["claim", "needs", "case", "published", "verdict", "this run"]);
        for (number, result) in (1_u32..).zip(claims) {
            for comparison in &result.comparisons {
                let published = comparison.published.map(|ratio| format!("{ratio:.2}x"));
                sheet.push([
                    number.to_string(),
                    comparison.needs.clone(),
                    comparison.case.clone(),
                    published.unwrap_or_default(),
                    comparison.verdict.to_string(),
                    comparison.found.clone(),
                ]);
            }
        }
        sheet
    }
}

/// How many claims have each verdict, and how many of their comparisons are decided.
#[derive(Debug, Clone, Default)]
pub struct ClaimTally {
    claims: Vec<ClaimVerdict>,
    comparisons: Vec<ClaimVerdict>,
}

impl ClaimTally {
    /// Counts the claims by verdict.
    pub fn of<'a>(claims: impl IntoIterator<Item = &'a ClaimResult>) -> ClaimTally {
        let mut tally = ClaimTally::default();
        for claim in claims {
            tally.claims.push(claim.verdict());
            let verdicts = claim
                .comparisons
                .iter()
                .map(|comparison| comparison.verdict);
            tally.comparisons.extend(verdicts);
        }
        tally
    }
}

impl fmt::Display for ClaimTally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.claims.is_empty() {
            return f.write_str("nothing could be compared");
        }
        let count =
            |all: &[ClaimVerdict], verdict| all.iter().filter(|other| **other == verdict).count();
        let parts = [
            (
                ClaimVerdict::Holds,
                "holds as published",
                "hold as published",
            ),
            (
                ClaimVerdict::Better,
                "is better than published",
                "are better than published",
            ),
            (
                ClaimVerdict::WithinMargin,
                "holds within the wider margin",
                "hold within the wider margin",
            ),
            (ClaimVerdict::Fails, "does not hold", "do not hold"),
            (ClaimVerdict::Undecided, "is undecided", "are undecided"),
            (
                ClaimVerdict::Impossible,
                "cannot run here",
                "cannot run here",
            ),
        ];
        let parts = parts.map(
            |(verdict, singular, many)| match count(&self.claims, verdict) {
                0 => None,
                1 => Some(format!("1 {singular}")),
                count => Some(format!("{count} {many}")),
            },
        );
        let parts = Vec::from_iter(parts.into_iter().flatten()).join(", ");
        let plural = if self.claims.len() == 1 { "" } else { "s" };
        write!(f, "of {} claim{plural}, {parts}", self.claims.len())?;
        let possible = self.comparisons.len() - count(&self.comparisons, ClaimVerdict::Impossible);
        let decided = possible - count(&self.comparisons, ClaimVerdict::Undecided);
        if possible > 1 {
            write!(f, "; {decided} of {possible} comparisons are decided")?;
        }
        Ok(())
    }
}
