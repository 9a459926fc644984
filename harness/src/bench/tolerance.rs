//! How much of a fault on a minority reaches the clients: paired windows with and without it, at a rate that the system
//! carries easily when nothing is wrong.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use clap::Args;
use faults::{Availability, FaultType, available};
use results::stats::{Bound, CellAnalysis, Ratio};
use results::{RunDir, TrialDir};
use targets::TargetSpec;
use vocab::ids::Role;
use vocab::units::{Share, Span};

use self::budget::{BudgetComparison, budgets};
use super::lineup::ComparedTargets;
use super::{incomparable, out_dir, run_experiment, target};
use crate::cluster::{Cluster, ClusterError, Settings, run_of};
use crate::experiment;
use crate::run::RunError;
use crate::runtime;
use crate::terminal::not_one_of;

mod budget;
mod experiments;
mod table;

/// The share of the system's own peak that is offered.
const OFFERED: f64 = 0.7;

/// How much of each fault on one server reaches the clients, in windows with and without it at 70 % of the peak.
///
/// Prints the ratios of throughput and p99 with their 95 % intervals, and whether they are inside the bounds, outside, or
/// inconclusive.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench bench tolerance
  depbench bench tolerance --fault cpu.quota=5% --fault net.delay=40ms --target etcd
  depbench bench tolerance --target depfast-copilot --role pilot --least-throughput 90% --most-p99 2")]
pub struct ToleranceArgs {
    /// The systems, by name or as in an experiment file.
    #[arg(long = "target", value_name = "NAME", default_values = ["depfast-raft"], value_parser = target)]
    targets: Vec<TargetSpec>,
    /// The faults, spelt as for `inject`; those of the papers that this machine can inject if none is given.
    #[arg(long = "fault", value_name = "FAULT")]
    faults: Vec<FaultType>,
    /// Whose server becomes slow: `follower`, `leader`, `pilot` or `copilot`, as far as the system has it.
    #[arg(long, default_value = "follower", value_parser = role)]
    role: Role,
    /// Servers of each system.
    #[arg(long, default_value = "3")]
    servers: NonZeroU32,
    /// Throughput is inside from this share of that without the fault.
    #[arg(long, value_name = "SHARE", default_value = "95%")]
    least_throughput: Share,
    /// p99 is inside up to so many times that without the fault.
    #[arg(long, value_name = "RATIO", default_value = "1.1")]
    most_p99: f64,
    /// Pairs of windows for each fault.
    #[arg(long, default_value = "10", value_parser = clap::value_parser!(u32).range(3..=1000))]
    windows: u32,
    /// How long each window takes, from 500ms.
    #[arg(long, default_value = "5s")]
    window: Span,
    /// Where the runs go; a new directory below `runs` otherwise.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

fn role(name: &str) -> Result<Role, String> {
    let roles = [Role::Leader, Role::Follower, Role::Pilot, Role::Copilot];
    let names = roles.map(|role| role.to_string());
    let found = names.iter().position(|known| known == name);
    found
        .map(|index| roles[index])
        .ok_or_else(|| not_one_of(name, names.iter().map(String::as_str)))
}

/// What was found.
#[derive(Debug)]
pub struct Tolerances {
    options: ToleranceArgs,
    /// Per target, in the order asked for.
    systems: Vec<SystemTolerance>,
    /// Faults that this machine cannot inject, and why.
    left_out: Vec<String>,
    /// The directory of all runs.
    dir: PathBuf,
}

/// What one system made of the faults.
#[derive(Debug)]
struct SystemTolerance {
    name: String,
    /// The highest rate that it carries, per second, of those that were tried.
    peak: f64,
    /// Whether no higher rate was tried: the peak may lie beyond.
    beyond: bool,
    /// What was offered, per second.
    offered: f64,
    faults: Vec<FaultResult>,
}

/// One fault on one system.
#[derive(Debug)]
struct FaultResult {
    fault: String,
    /// Throughput and p99, faulty over fault-free; or why there are no numbers.
    ratios: Result<(Option<Ratio>, Option<Ratio>), String>,
    /// What its windows made of the servers' CPU budgets.
    budgets: Vec<BudgetComparison>,
}

impl ToleranceArgs {
    /// Measures every fault on every system.
    ///
    /// # Errors
    /// As for any run. Trials that are invalid are told in their line.
    pub fn measure(self, program: &Path) -> Result<Tolerances, RunError> {
        let (out, _name) = out_dir(self.out.as_deref(), "tolerance")?;
        let (faults, left_out) = self.possible()?;
        let mut systems = Vec::new();
        let lineup = ComparedTargets::new(self.targets.iter().cloned());
        for target in lineup.specs().filter(|_| !faults.is_empty()) {
            systems.push(self.system(
                lineup.name(target),
                target,
                &faults,
                &out.join(lineup.directory(target)),
                program,
            )?);
        }
        Ok(Tolerances {
            options: self,
            systems,
            left_out,
            dir: out,
        })
    }

    /// Measures every fault on one system.
    fn system(
        &self,
        name: String,
        target: &TargetSpec,
        faults: &[FaultType],
        dir: &Path,
        program: &Path,
    ) -> Result<SystemTolerance, RunError> {
        let analysis = run_experiment(&self.file(target, faults), dir, program)?;
        let search = analysis.searches.first();
        let peak = search
            .and_then(|search| search.found(0))
            .ok_or_else(|| incomparable(dir))?
            .at;
        // A cell is one trial here, and both are in the order of the faults.
        let trials = RunDir::open(dir)?.trials()?;
        let lines = analysis.cells.iter().zip(faults).map(|(cell, fault)| {
            let of_cell = |trial: &&TrialDir| trial.record().setup.id.cell == cell.id;
            let budgets = trials.iter().find(of_cell).map(budgets).transpose()?;
            Ok(FaultResult::of(cell, fault, budgets.unwrap_or_default()))
        });
        Ok(SystemTolerance {
            name,
            peak,
            beyond: search.is_some_and(|search| search.answers[0].beyond.is_none()),
            offered: peak * OFFERED,
            faults: lines.collect::<Result<_, RunError>>()?,
        })
    }

    /// Those that a cluster of this machine can inject, and why not the others.
    fn possible(&self) -> Result<(Vec<FaultType>, Vec<String>), RunError> {
        let asked = match self.faults.is_empty() {
            true => of_the_papers(),
            false => self.faults.clone(),
        };
        let planned = experiment::from_text("(tolerance)", self.file(&self.targets[0], &asked))?;
        let (facts, topology) = runtime::block_on(async {
            let settings = Settings::new(run_of("tolerance"))?;
            let cluster = Cluster::up(&planned.spec.cluster, settings, |_| {}).await?;
            let server = cluster.servers().next().expect("it has three");
            let facts = cluster.facts(server).await;
            let topology = cluster.topology();
            cluster.down().await?;
            Ok::<_, RunError>((facts.map_err(ClusterError::from)?, topology))
        })??;
        let (mut can, mut cannot) = (Vec::new(), Vec::new());
        for kind in asked {
            match available(&kind, &facts, topology) {
                Availability::Yes { .. } => can.push(kind),
                no @ Availability::No { .. } => cannot.push(format!("{kind}: {no}")),
            }
        }
        Ok((can, cannot))
    }

    fn throughput_bound(&self) -> Bound {
        Bound::AtLeast(self.least_throughput.fraction())
    }

    fn p99_bound(&self) -> Bound {
        Bound::AtMost(self.most_p99)
    }
}

impl FaultResult {
    fn of(cell: &CellAnalysis, fault: &FaultType, budgets: Vec<BudgetComparison>) -> FaultResult {
        let reasons = cell.invalid_by_reason();
        let ratios = match (cell.tolerance, reasons.first()) {
            (Some(tolerance), _) => Ok((tolerance.rps, tolerance.p99)),
            (None, Some((_, reason))) => Err(reason.clone()),
            (None, None) => Err("no window was measured".to_owned()),
        };
        FaultResult {
            fault: fault.to_string(),
            ratios: cell
                .crashes()
                .map_or(ratios, |crashes| Err(crashes.with_last_words())),
            budgets,
        }
    }
}

/// Each once, however many papers use it.
fn of_the_papers() -> Vec<FaultType> {
    let mut found: Vec<FaultType> = Vec::new();
    for preset in faults::presets::PRESETS.iter() {
        let kind = preset.fault();
        if !found.contains(&kind) {
            found.push(kind);
        }
    }
    found
}
