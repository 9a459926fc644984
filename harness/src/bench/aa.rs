//! An A/A experiment: two cells that are the same. A difference between them is an error of the measurement.

use std::fmt;
use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use clap::Args;
use results::stats::{CellComparison, ComparisonOutcome, Ratio, TrialAnalysis};
use targets::TargetSpec;
use vocab::ids::Phase;
use vocab::units::Span;

use super::{incomparable, out_dir, run_experiment, target};
use crate::run::RunError;

/// Two cells that are the same against each other, as a test of the measurement on this machine: it must find no difference.
///
/// Prints how often the comparison came to what. Exits with 1 if it found a difference.
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  depbench bench aa --rounds 20")]
pub struct AaArgs {
    /// The system.
    #[arg(long, value_name = "NAME", default_value = "depfast-raft", value_parser = target)]
    target: TargetSpec,
    /// Servers.
    #[arg(long, default_value = "3")]
    servers: NonZeroU32,
    /// Trials of each cell.
    #[arg(long, default_value = "5")]
    trials: NonZeroU32,
    /// How often the cells are compared, each time by trials of their own.
    #[arg(long, default_value = "1")]
    rounds: NonZeroU32,
    /// How long one measurement takes.
    #[arg(long = "for", default_value = "3s")]
    length: Span,
    /// Where the run goes; a new directory below `runs` otherwise.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// What was found.
#[derive(Debug)]
pub struct Comparisons {
    target: String,
    /// Trials of each cell.
    trials: NonZeroU32,
    rounds: Vec<CellComparison>,
    /// The directory of the run.
    dir: PathBuf,
}

impl AaArgs {
    /// Compares two cells that are the same, again and again.
    ///
    /// # Errors
    /// As for any run.
    pub fn measure(&self, program: &Path) -> Result<Comparisons, RunError> {
        let (dir, _name) = out_dir(self.out.as_deref(), "aa")?;
        let analysis = run_experiment(&self.file(), &dir, program)?;
        let [one, same] = &analysis.cells[..] else {
            return Err(incomparable(&dir));
        };
        let trials = self.trials.get();
        let rounds = (0..self.rounds.get()).map(|round| {
            let numbers = round * trials + 1..=(round + 1) * trials;
            let is_of_round =
                |trial: &&TrialAnalysis| numbers.contains(&trial.record.setup.id.number);
            let of_round = |all: &[TrialAnalysis]| -> Vec<TrialAnalysis> {
                all.iter().filter(is_of_round).cloned().collect()
            };
            CellComparison::of(
                &of_round(&same.trials),
                &of_round(&one.trials),
                Phase::Baseline,
            )
        });
        Ok(Comparisons {
            target: self.target.target().name().to_owned(),
            trials: self.trials,
            rounds: rounds.collect(),
            dir,
        })
    }

    fn file(&self) -> String {
        let nanos = self.length.duration().as_nanos();
        let trials = self.trials.get().saturating_mul(self.rounds.get());
        format!(
            "name: aa\n\
             description: two cells that are the same\n\
             cluster: {{local: {{servers: {}, clients: 1, mode: plain, budget: none, disk: shared}}}}\n\
             targets: [{{{}: {{}}}}]\n\
             workload: {{clients: 32, connections: 8}}\n\
             phases: {{warmup: 0s, baseline: {}}}\n\
             trials: {trials}\n\
             sweep: {{phases.baseline: [{}, {nanos}ns]}}\n",
            self.servers,
            self.target.target().name(),
            self.length,
            self.length,
        )
    }
}

impl Comparisons {
    /// How many rounds came to this.
    pub fn count(&self, outcome: ComparisonOutcome) -> usize {
        let rounds = self.rounds.iter();
        rounds.filter(|one| one.outcome() == outcome).count()
    }

    /// Whether a difference was found, which is not there.
    pub fn has_false_positive(&self) -> bool {
        self.count(ComparisonOutcome::Worse) + self.count(ComparisonOutcome::Better) > 0
    }
}

impl fmt::Display for Comparisons {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "two cells that are the same, {}, {} trials of each, compared {} times:",
            self.target,
            self.trials,
            self.rounds.len()
        )?;
        for outcome in ComparisonOutcome::ALL {
            writeln!(f, "{:>6}  {outcome}", self.count(outcome))?;
        }
        let show = |ratio: Option<Ratio>| ratio.map_or("-".to_owned(), |ratio| ratio.show(2));
        for (round, one) in (1..).zip(&self.rounds) {
            if matches!(
                one.outcome(),
                ComparisonOutcome::Worse | ComparisonOutcome::Better
            ) {
                let (rps, p99) = (show(one.rps), show(one.p99));
                let outcome = one.outcome();
                writeln!(f, "round {round}, {outcome}: throughput {rps}, p99 {p99}")?;
            }
        }
        write!(f, "run: {}", self.dir.display())
    }
}
