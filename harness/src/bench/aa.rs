//! Tests `compare` on this machine, with two sides that are identical (an A/A experiment) or differ by a known loss.

use std::num::{NonZeroU8, NonZeroU32};
use std::path::{Path, PathBuf};
use std::time::Instant;

use clap::Args;
use clusters::budget_of_twin;
use clusters::spec::LocalSpec;
use results::bench::{Round, Rounds};
use serde_json::json;
use targets::TargetSpec;
use trials::run::RunError;
use vocab::units::{Cpus, Share, Span};

use super::{incomparable, out_dir, run_experiment, target};
use crate::flags;

/// Compares a system with itself, to check that `compare` reports no false differences on this machine.
///
/// Each round is a run that stops as soon as the comparison is decided. The summary counts the outcomes and shows how long
/// the rounds took. The exit code is 1 if a round reported a false difference, or missed a `--loss` that exceeds the
/// tolerance.
#[derive(Debug, Args)]
#[command(
    after_help = "Examples:\n  sudo depbench bench aa --rounds 20\n  sudo depbench bench aa --rounds 20 --target etcd --loss 20%"
)]
pub struct AaArgs {
    /// The system to compare with itself.
    #[arg(long, value_name = "NAME", default_value = "depfast-raft", value_parser = target)]
    target: TargetSpec,
    /// The number of servers on each side.
    #[arg(long, default_value = "3", value_parser = flags::whole(NonZeroU8::MIN..=NonZeroU8::MAX))]
    servers: NonZeroU8,
    /// The number of clients. Each sends its next request as soon as the previous one is answered.
    #[arg(long, default_value = "64", value_parser = flags::count)]
    clients: NonZeroU32,
    /// The minimum number of trials for each side in a round.
    #[arg(long, default_value = "3", value_parser = flags::count)]
    trials: NonZeroU32,
    /// How many times to repeat the whole comparison.
    #[arg(long, default_value = "1", value_parser = flags::count)]
    rounds: NonZeroU32,
    /// How long one trial measures, after a second of warm-up.
    #[arg(long = "for", default_value = "2s", value_name = "TIME")]
    length: Span,
    /// The time limit for the trials of one round.
    #[arg(
        long = "within",
        alias = "longest",
        default_value = "170s",
        value_name = "TIME"
    )]
    longest: Span,
    /// Reduce the CPU budget of the candidate's servers by this share, to check that the loss is detected. Requires root.
    #[arg(long, value_name = "SHARE")]
    loss: Option<Share>,
    /// Run the two sides one after the other, even if they could run at the same time.
    #[arg(long)]
    in_turn: bool,
    /// The directory for the results. The default is a new directory under `runs`.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

impl AaArgs {
    /// Runs the comparison once for each round.
    ///
    /// # Errors
    /// Fails if a run fails or has nothing to compare.
    pub fn measure(&self, program: &Path) -> Result<Rounds, RunError> {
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
        Ok(Rounds {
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
            // Unlike `budget`, this field is an error if the kernel cannot enforce it, so the loss is never silently skipped.
            let cpu = |cpus: f64| json!(format!("{cpus:.3}cpu"));
            file["cluster"]["local"]["machine"] = json!({"cpu": cpu(whole)});
            file["compare"]["candidate"] =
                json!({"cluster.local.machine.cpu": cpu(whole * (1.0 - loss.fraction()))});
        }
        format!("{file:#}")
    }
}
