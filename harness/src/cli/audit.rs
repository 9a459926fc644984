use std::num::NonZeroU8;
use std::path::PathBuf;

use clap::Args;
use experiment::{LoadOptions, LoadPurpose, Override, from_bytes_as, load_document, read_document};
use results::stats::BoundVerdict;
use serde_json::json;
use trials::audit::{AuditOptions, AuditPlan, Catalogue, DEFAULT_CATALOGUE, overview};
use trials::run::ReservedName;
use vocab::time::Wall;
use vocab::units::Span;

use super::{CliError, Exit, heal, output};

/// Finds the fail-slow weaknesses of a system: where is a slow member worse than a dead one?
///
/// Learns how the system fails over, runs a catalogue of faults on a member of each role, and confirms every suspect on
/// fresh servers. Each finding comes with an experiment file that reproduces it. Only the cluster and the targets of the file are
/// used.
#[derive(Debug, Args)]
#[command(after_help = "Examples:
  depbench audit --target etcd
  depbench audit compose.yaml
  depbench audit my.yaml --within 10m
  depbench audit my.yaml --only disk-hangs,follower-cpu-slow
  depbench audit my.yaml --accept known.yaml
  depbench audit --overview runs/before runs/after

Exit codes: 0 no new finding, 1 a new finding, 2 no new finding but something was not checked,
3 a file or the command line is invalid, 4 a system could not be measured")]
pub(super) struct AuditArgs {
    /// The experiment file or Compose file that describes the system. Use --target for a system that depbench knows.
    #[arg(required_unless_present_any = ["target", "resume", "overview", "print_catalogue"], conflicts_with = "target")]
    file: Option<PathBuf>,
    /// Audit three members of this target on this machine, without an experiment file. Repeat the option or separate targets with
    /// commas.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    target: Vec<String>,
    /// Override a field of the cluster, of a target or of the audit's workload, named by its dotted path. Can be repeated.
    #[arg(long, value_name = "PATH=VALUE")]
    set: Vec<String>,
    /// The time limit for the trials of each system. By default, every scenario runs and every suspect is confirmed.
    #[arg(long, value_name = "TIME")]
    within: Option<Span>,
    /// Run only these scenarios, given by name, by role, or by both as in `leader-frozen`.
    #[arg(long, value_name = "SCENARIO", value_delimiter = ',')]
    only: Vec<String>,
    /// Run up to this many light scenarios side by side on a local cluster. By default, the idle capacity of the machine decides.
    #[arg(long, value_name = "N", value_parser = crate::flags::whole(1..=32_u8))]
    jobs: Option<u8>,
    /// Use the scenarios in this file instead of the built-in ones.
    #[arg(long, value_name = "FILE")]
    catalogue: Option<PathBuf>,
    /// Print the built-in scenarios, as a start for --catalogue.
    #[arg(long, exclusive = true)]
    print_catalogue: bool,
    /// Fail only on findings that this file does not list. Every audit writes such a file, `accept.yaml`.
    #[arg(long, value_name = "FILE")]
    accept: Option<PathBuf>,
    /// The directory for the results. The default is a new directory under `runs`.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Continue an audit that was interrupted or ran out of time.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["file", "target", "set", "only", "catalogue", "out"])]
    resume: Option<PathBuf>,
    /// Show the finished audits in these directories side by side, without measuring or judging anything.
    #[arg(long, value_name = "DIR", num_args = 1..)]
    #[arg(conflicts_with_all = ["file", "target", "set", "within", "jobs", "only", "catalogue", "accept", "resume"])]
    overview: Vec<PathBuf>,
    /// Confirm that this device of this node may be formatted, which destroys all data on it. See `depbench run --help`.
    #[arg(long, value_name = "NODE:DEVICE", value_delimiter = ',')]
    yes_format: Vec<String>,
    /// Print only the final result, without progress messages.
    #[arg(long, short)]
    quiet: bool,
}

impl AuditArgs {
    pub(super) fn execute(self) -> Result<Exit, CliError> {
        if self.print_catalogue {
            output::print(DEFAULT_CATALOGUE)?;
            return Ok(Exit::Pass);
        }
        output::refuse_used_directory(self.out.as_deref())?;
        let reserve_name = || {
            ReservedName::reserve("audit", Wall::now())
                .map_err(CliError::system("reserve a name for the audit"))
        };
        if !self.overview.is_empty() {
            let audits = overview::read(&self.overview).map_err(CliError::Refused)?;
            let name = reserve_name()?;
            overview::report(&audits, &self.out.unwrap_or_else(|| name.dir()))?;
            return Ok(Exit::Pass);
        }
        let plan = match &self.resume {
            Some(dir) => AuditPlan::open(dir)?,
            None => self.plan()?,
        };
        let options = AuditOptions {
            within: self.within.map(Span::duration),
            jobs: self.jobs.and_then(NonZeroU8::new),
            accepted: self
                .accept
                .as_deref()
                .map(load_document)
                .transpose()?
                .unwrap_or_default(),
            format: self.yes_format.into_iter().collect(),
            quiet: self.quiet,
        };
        heal::before_a_run();
        let name = reserve_name()?;
        let verdicts = plan.execute(
            &self.resume.or(self.out).unwrap_or_else(|| name.dir()),
            &options,
        )?;
        Ok(
            match BoundVerdict::of_all(verdicts.iter().copied().flatten()) {
                BoundVerdict::Outside => Exit::AssertionFailed,
                _ if verdicts.contains(&None) => Exit::InfrastructureFailed,
                BoundVerdict::Undecided => Exit::Undecided,
                BoundVerdict::Inside => Exit::Pass,
            },
        )
    }

    fn plan(&self) -> Result<AuditPlan, CliError> {
        let (mut of_system, mut of_load) = (Vec::new(), Vec::new());
        for text in &self.set {
            match text.split(['.', '=']).next().unwrap_or_default() {
                "workload" => of_load.push(Override::Set(text.clone())),
                field @ ("phases" | "faults" | "expect" | "trials" | "measure") => {
                    return Err(CliError::Refused(format!(
                        "an audit chooses `{field}` itself; use --catalogue to change its scenarios"
                    )));
                }
                _ => of_system.push(Override::Set(text.clone())),
            }
        }
        let options = LoadOptions {
            changes: of_system,
            purpose: LoadPurpose::Use,
        };
        let experiment = match &self.file {
            Some(file) => super::compose::load(file, &options)?,
            None => {
                let targets = json!(Vec::from_iter(
                    self.target.iter().map(|name| json!({name.trim(): {}}))
                ));
                let text = format!(
                    "name: audited\ncluster: {{local: {{servers: 3}}}}\ntargets: {targets}\n"
                );
                from_bytes_as("--target", text.into_bytes(), &options)?
            }
        };
        if let Some(obstacle) = AuditPlan::obstacle(&experiment) {
            return Err(CliError::Refused(obstacle));
        }
        let mut plan = AuditPlan::new(&experiment, self.catalogue()?, of_load)?;
        if !self.only.is_empty() {
            plan.select(&self.only).map_err(CliError::Refused)?;
        }
        Ok(plan)
    }

    fn catalogue(&self) -> Result<Catalogue, CliError> {
        let catalogue: Catalogue = match &self.catalogue {
            Some(file) => load_document(file)?,
            None => read_document("the built-in catalogue", DEFAULT_CATALOGUE.into())?,
        };
        catalogue
            .validate()
            .map_err(|problem| CliError::Refused(format!("the catalogue is invalid: {problem}")))?;
        Ok(catalogue)
    }
}
