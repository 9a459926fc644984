//! Counts how often repeated comparisons gave the right answer, when the true difference is known.

use std::fmt;
use std::path::PathBuf;

use verdict::{CandidateComparison, ComparisonOutcome};
use vocab::numbers::MedianRange;
use vocab::units::Share;

/// Repeated comparisons of a system with itself.
#[derive(Debug)]
pub struct Rounds {
    /// The name of the system.
    pub target: String,
    /// The share of its CPU budget that was taken from the candidate, if any.
    pub loss: Option<Share>,
    /// The comparisons, in the order in which they ran.
    pub rounds: Vec<Round>,
    /// The directory that contains the runs.
    pub dir: PathBuf,
}

/// One run that compared the two sides.
#[derive(Debug)]
pub struct Round {
    /// The result of the run.
    pub comparison: CandidateComparison,
    /// How long the run took, including the start of its clusters and its report.
    pub seconds: f64,
}

impl Rounds {
    fn count(&self, outcome: ComparisonOutcome) -> usize {
        let rounds = self.rounds.iter();
        rounds
            .filter(|round| round.comparison.outcome() == outcome)
            .count()
    }

    /// Whether a round found a difference that is not there, or passed a candidate whose loss is beyond the tolerance.
    pub fn has_wrong_answer(&self) -> bool {
        self.rounds.iter().any(|Round { comparison, .. }| {
            let loss = self.loss.unwrap_or(Share::NONE);
            match comparison.outcome() {
                ComparisonOutcome::Better => true,
                ComparisonOutcome::Worse => loss == Share::NONE,
                ComparisonOutcome::Within | ComparisonOutcome::NoWorse => {
                    loss > comparison.tolerance
                }
                ComparisonOutcome::Undecided => false,
            }
        })
    }
}

impl fmt::Display for Rounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let throughput = |round: &Round| round.comparison.judged().next()?.ratio;
        for (number, round) in (1..).zip(&self.rounds) {
            let Round {
                comparison,
                seconds,
            } = round;
            writeln!(
                f,
                "round {number}: {}, throughput {}, {} pairs of trials, {seconds:.0} s",
                comparison.outcome(),
                throughput(round).map_or("-".to_owned(), |ratio| ratio.show(2)),
                comparison.pairs,
            )?;
        }
        let other = match self.loss {
            Some(loss) => format!("itself with {loss} less CPU"),
            None => "itself".to_owned(),
        };
        let count = self.rounds.len();
        let rounds = if count == 1 { "round" } else { "rounds" };
        writeln!(f, "\n{} against {other}, {count} {rounds}:", self.target)?;
        for outcome in ComparisonOutcome::ALL {
            let words = match (outcome, self.rounds.first()) {
                (ComparisonOutcome::Within, Some(round)) => {
                    format!("within {}", round.comparison.tolerance)
                }
                _ => outcome.to_string(),
            };
            writeln!(f, "{:>6}  {words}", self.count(outcome))?;
        }
        let ratios = self.rounds.iter().filter_map(throughput);
        if let Some(MedianRange {
            median, min, max, ..
        }) = MedianRange::of(ratios.map(|ratio| ratio.estimate))
        {
            writeln!(
                f,
                "The median throughput ratio was {median:.2}, with a range of {min:.2} to {max:.2}."
            )?;
        }
        if let Some(MedianRange { median, max, .. }) =
            MedianRange::of(self.rounds.iter().map(|round| round.seconds))
        {
            writeln!(
                f,
                "The median round took {median:.0} s, and the longest took {max:.0} s."
            )?;
        }
        write!(f, "run: {}", self.dir.display())
    }
}
