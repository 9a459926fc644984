//! Measures how a fault on one server affects the clients. It uses paired windows, at a rate that the healthy system
//! sustains easily.

use std::num::NonZeroU32;
use std::path::{Path, PathBuf};

use clap::Args;
use clusters::runtime;
use clusters::{Cluster, ClusterError, Settings, run_of};
use faults::{Availability, FaultType, available};
use results::bench::SystemTolerance;
use results::stats::Bound;
use results::{Metric, RunDir};
use targets::TargetSpec;
use trials::run::RunError;
use vocab::ids::Role;
use vocab::terminal::not_one_of;
use vocab::units::{Share, Span};

use super::lineup::ComparedTargets;
use super::{incomparable, out_dir, run_experiment, target};
use crate::flags;

mod experiments;

/// The share of the highest rate without a queue that is offered.
const OFFERED: f64 = 0.7;

/// Measures how each fault on one server affects the clients, at 70 % of the highest rate at which requests do not queue.
///
/// Each fault is switched on and off in paired windows. The summary shows the ratios of throughput and p99 with their 95 %
/// intervals, and whether each is inside its bound, outside it, or undecided.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  depbench bench tolerance
  depbench bench tolerance --fault cpu.quota=5%,of=usage --fault net.delay=40ms --target etcd
  depbench bench tolerance --target depfast-copilot --role pilot --least-throughput 90% --most-p99 2")]
pub struct ToleranceArgs {
    /// A system to measure, given by name or with settings as in an experiment file. Can be repeated.
    #[arg(long = "target", value_name = "NAME", default_values = ["depfast-raft"], value_parser = target)]
    targets: Vec<TargetSpec>,
    /// A fault, written as for `inject`. Can be repeated. The default is every fault of the papers that this machine supports.
    #[arg(long = "fault", value_name = "FAULT")]
    faults: Vec<FaultType>,
    /// The role of the server that gets the fault: `follower`, `leader`, `pilot` or `copilot`. The system must have that role.
    #[arg(long, default_value = "follower", value_parser = role)]
    role: Role,
    /// The number of servers in each system.
    #[arg(long, default_value = "3", value_parser = flags::count)]
    servers: NonZeroU32,
    /// The lowest acceptable throughput, as a share of the throughput without the fault.
    #[arg(long, value_name = "SHARE", default_value = "95%")]
    least_throughput: Share,
    /// The highest acceptable p99, as a multiple of the p99 without the fault.
    #[arg(long, value_name = "RATIO", default_value = "1.1", value_parser = flags::ratio)]
    most_p99: f64,
    /// The number of pairs of windows for each fault.
    #[arg(long, default_value = "10", value_parser = flags::whole(3_u32..=1000))]
    windows: u32,
    /// The length of each window, at least 500ms.
    #[arg(long, default_value = "5s", value_name = "TIME")]
    window: Span,
    /// The directory for the results. The default is a new directory under `runs`.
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

impl ToleranceArgs {
    /// Measures every fault on every system, and returns the summary.
    ///
    /// # Errors
    /// Fails if a run fails or finds no peak. An invalid trial is not an error: the summary gives its reason.
    pub fn measure(&self, program: &Path) -> Result<String, RunError> {
        let (out, _name) = out_dir(self.out.as_deref(), "tolerance")?;
        let (faults, skipped) = self.possible()?;
        let mut lines = vec![format!(
            "Each fault was injected into one {} of {} servers. The ratios compare windows with and without the fault.\n\
             The bounds for their 95 % intervals are at least {} of the throughput, and at most {} times the p99.\n",
            self.role, self.servers, self.least_throughput, self.most_p99
        )];
        let lineup = ComparedTargets::new(self.targets.iter().cloned());
        for target in lineup.specs().filter(|_| !faults.is_empty()) {
            let summary = self.system(
                target,
                &faults,
                &out.join(lineup.directory(target)),
                program,
            )?;
            lines.push(format!("{}: {summary}", lineup.name(target)));
        }
        lines.extend(skipped.iter().map(|reason| format!("skipped {reason}")));
        lines.push(format!("runs: {}", out.display()));
        Ok(lines.join("\n"))
    }

    /// Measures every fault on one system.
    fn system(
        &self,
        target: &TargetSpec,
        faults: &[FaultType],
        dir: &Path,
        program: &Path,
    ) -> Result<String, RunError> {
        let analysis = run_experiment(&self.file(target, faults), dir, program)?;
        let search = analysis.searches.first().ok_or_else(|| incomparable(dir))?;
        let peak = search.found(0).ok_or_else(|| incomparable(dir))?.at;
        // These are not expectations of the experiment, because a broken bound must not change the verdict of the run.
        let bounds = [
            (
                Metric::Throughput,
                Bound::AtLeast(self.least_throughput.fraction()),
            ),
            (Metric::P99, Bound::AtMost(self.most_p99)),
        ];
        Ok(format!(
            "offered {}, with a peak of {}{}\n{}",
            Metric::Throughput.show(peak * OFFERED),
            if search.answers[0].beyond.is_none() {
                "at least "
            } else {
                ""
            },
            Metric::Throughput.show(peak),
            SystemTolerance::of(&RunDir::open(dir)?, &analysis, faults, &bounds)?
        ))
    }

    /// Returns the faults that a local cluster can inject, and the reason for each one that it cannot.
    fn possible(&self) -> Result<(Vec<FaultType>, Vec<String>), RunError> {
        let asked = if self.faults.is_empty() {
            of_the_papers()
        } else {
            self.faults.clone()
        };
        let planned = experiment::from_text("(tolerance)", self.file(&self.targets[0], &asked))?;
        let (facts, topology) = runtime::block_on(async {
            let settings = Settings::new(run_of("tolerance"))?;
            let cluster = Cluster::up(&planned.spec.cluster, settings, |_| {}).await?;
            let server = cluster.servers().next().expect("a cluster has a server");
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
}

/// Returns the faults of the papers, without duplicates.
fn of_the_papers() -> Vec<FaultType> {
    let mut found: Vec<FaultType> = Vec::new();
    for preset in faults::presets::PRESETS.iter() {
        let mut kind = preset.fault();
        if let FaultType::CpuQuota(quota) = &mut kind {
            // On a large machine, the same share of the capacity would be more than the server needs.
            quota.of = faults::spec::ShareBase::Usage;
        }
        if !found.contains(&kind) {
            found.push(kind);
        }
    }
    found
}
