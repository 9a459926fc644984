//! A test of `compare` on this machine: its two sides are the same (an A/A experiment), or differ by a planted loss.

use std::fmt;
use std::num::{NonZeroU8, NonZeroU32};
use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::Args;
use results::stats::MedianRange;
use results::{CandidateComparison, CandidateOutcome};
use serde_json::json;
use targets::TargetSpec;
use vocab::units::{Cpus, Share, Span};

use super::{incomparable, out_dir, run_experiment, target};
use crate::cluster::budget_of_twin;
use crate::cluster::spec::LocalSpec;
use crate::run::RunError;

/// Compares a system with itself, as a test of `compare` on this machine: it must find no difference.
///
/// Each round is a run that stops when it is decided. Prints how often the rounds came to what, and how long they took. Exits
/// with 1 if a round found a difference, or with `--loss` if a round passed the candidate.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  sudo depbench bench aa --rounds 20\n  sudo depbench bench aa --rounds 20 --target etcd --loss 20%"
)]
pub struct AaArgs {
    /// The system.
    #[arg(long, value_name = "NAME", default_value = "depfast-raft", value_parser = target)]
    target: TargetSpec,
    /// Servers.
    #[arg(long, default_value = "3")]
    servers: NonZeroU8,
    /// Clients, each of which sends its next request when the last is answered.
    #[arg(long, default_value = "64")]
    clients: NonZeroU32,
    /// Trials of each side in a round, at least.
    #[arg(long, default_value = "3")]
    trials: NonZeroU32,
    /// How often the sides are compared, each time by trials of their own.
    #[arg(long, default_value = "1")]
    rounds: NonZeroU32,
    /// How long one trial measures, after a second of warm-up.
    #[arg(long = "for", default_value = "2s")]
    length: Span,
    /// How long the trials of a round may take.
    #[arg(long, default_value = "170s")]
    longest: Span,
    /// Plants a loss: the candidate's servers get a CPU budget that is so much smaller. Needs root.
    #[arg(long, value_name = "SHARE")]
    loss: Option<Share>,
    /// Runs the sides one after the other, also where they could run side by side.
    #[arg(long)]
    in_turn: bool,
    /// Where the run goes, or those of several rounds; a new directory below `runs` otherwise.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

/// What was found.
#[derive(Debug)]
pub struct Comparisons {
    target: String,
    loss: Option<Share>,
    rounds: Vec<Round>,
    /// The directory of the runs.
    dir: PathBuf,
}

#[derive(Debug)]
struct Round {
    comparison: CandidateComparison,
    /// Of the whole run, with its clusters and its report.
    seconds: f64,
}

impl AaArgs {
    /// Compares the two sides, again and again.
    ///
    /// # Errors
    /// As for any run.
    pub fn measure(&self, program: &Path) -> Result<Comparisons, RunError> {
        let (dir, _name) = out_dir(self.out.as_deref(), "aa")?;
        let mut rounds = Vec::new();
        for round in 1..=self.rounds.get() {
            let dir = match self.rounds.get() {
                1 => dir.clone(),
                _ => dir.join(format!("round-{round}")),
            };
            let began = Instant::now();
            let mut analysis = run_experiment(&self.file(round), &dir, program)?;
            rounds.push(Round {
                comparison: analysis
                    .comparisons
                    .pop()
                    .ok_or_else(|| incomparable(&dir))?,
                seconds: began.elapsed().as_secs_f64(),
            });
        }
        Ok(Comparisons {
            target: self.target.target().name().to_owned(),
            loss: self.loss,
            rounds,
            dir,
        })
    }

    fn file(&self, round: u32) -> String {
        let mut file = json!({
            "name": "aa",
            "description": "a system against itself",
            "cluster": {"local": {"servers": self.servers}},
            "targets": [self.target],
            "workload": {"clients": self.clients},
            "phases": {"warmup": "1s", "baseline": self.length},
            "compare": {"twins": !self.in_turn},
            "measure": {"until": "decided", "longest": self.longest},
            "trials": self.trials,
            "seed": round,
        });
        let whole = budget_of_twin(&LocalSpec::new(self.servers, NonZeroU8::MIN));
        if let (Some(loss), Some(whole)) = (self.loss, whole.map(Cpus::get)) {
            // Unlike `budget`, this field is refused where the kernel cannot keep it, so the loss is never left out silently.
            let cpu = |cpus: f64| json!(format!("{cpus:.3}cpu"));
            file["cluster"]["local"]["machine"] = json!({"cpu": cpu(whole)});
            file["compare"]["candidate"] =
                json!({"cluster.local.machine.cpu": cpu(whole * (1.0 - loss.fraction()))});
        }
        format!("{file:#}")
    }
}

impl Comparisons {
    /// How many rounds came to this.
    pub fn count(&self, outcome: CandidateOutcome) -> usize {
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
                CandidateOutcome::Better => true,
                CandidateOutcome::Worse => loss == Share::NONE,
                CandidateOutcome::Within | CandidateOutcome::NoWorse => loss > comparison.tolerance,
                CandidateOutcome::Undecided => false,
            }
        })
    }
}

impl fmt::Display for Comparisons {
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
        for outcome in CandidateOutcome::ALL {
            let words = match (outcome, self.rounds.first()) {
                (CandidateOutcome::Within, Some(round)) => {
                    format!("within {}", round.comparison.tolerance)
                }
                _ => outcome.to_string(),
            };
            writeln!(f, "{:>6}  {words}", self.count(outcome))?;
        }
        let ratios = self.rounds.iter().filter_map(throughput);
        if let Some(MedianRange {
            median, min, max, ..
        }) = MedianRange::of(ratios.map(|it| it.estimate))
        {
            writeln!(
                f,
                "the ratio of throughput was {median:.2} in the median, from {min:.2} to {max:.2}"
            )?;
        }
        if let Some(MedianRange { median, max, .. }) =
            MedianRange::of(self.rounds.iter().map(|it| it.seconds))
        {
            writeln!(
                f,
                "a round took {median:.0} s in the median, and the longest {max:.0} s"
            )?;
        }
        write!(f, "run: {}", self.dir.display())
    }
}
