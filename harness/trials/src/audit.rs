//! Finds the fail-slow weaknesses of a system, by the rule that a slow member must not be worse than a dead one.
//!
//! - `catalogue`, `selection`, `subject` and `scenario` make ordinary experiments from the scenarios and the user's system;
//! - `survey` learns the system's `profile`, from which lengths and severities follow;
//! - `evidence` holds the trials so far, `judge` confirms or dismisses suspects, `length` prolongs what ended too
//!   early, and `assessment` combines them;
//! - `strategy` hands the next trials to the engine, as many as `lanes` allows, and `progress` announces them;
//! - `directory`, `reproducer` and `accepted` read and write the audit's files, and `overview` combines several audits.

mod accepted;
mod assessment;
mod catalogue;
mod directory;
mod evidence;
mod judge;
mod lanes;
mod length;
pub mod overview;
mod profile;
mod progress;
mod reproducer;
mod scenario;
mod selection;
mod strategy;
mod subject;
mod survey;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::num::NonZeroU8;
use std::path::Path;
use std::time::Duration;

use clusters::agent::wire::Layer;
use clusters::spec::ClusterSpec;
use experiment::{Experiment, ExperimentError, Override};
use faults::{FaultType, LatencyNeeds};
use results::audit::Overview;
use results::stats::BoundVerdict;
use results::{Analysis, RunDir};
use vocab::terminal::{self, print_error};

use self::assessment::Assessment;
use self::evidence::Evidence;
use self::lanes::Lanes;
use self::progress::Progress;
use self::strategy::AuditStrategy;
use self::subject::Subject;
use crate::run::Detail;
use crate::run::{self, CustomRun, RunError, RunRequest, RunSource, Verbosity};
use crate::sudo::Handover;
use crate::trial::AfterTrial;
pub use accepted::Accepted;
pub use catalogue::{Catalogue, DEFAULT_CATALOGUE};

/// The smallest group that can tolerate the failure of a member.
const MIN_MEMBERS: usize = 3;

/// The systems to audit, and their scenarios.
pub struct AuditPlan {
    catalogue: Catalogue,
    subjects: Vec<Subject>,
}

/// The settings that may change when an audit is resumed.
pub struct AuditOptions {
    /// The time limit for the trials of each system.
    pub within: Option<Duration>,
    /// How many light trials run side by side on a local cluster, instead of as many as fit.
    pub jobs: Option<NonZeroU8>,
    /// The outcomes that do not fail the audit.
    pub accepted: Accepted,
    /// Devices that the user has confirmed to be formatted.
    pub format: BTreeSet<String>,
    /// Whether only the result is printed.
    pub quiet: bool,
}

impl AuditPlan {
    /// Plans the audit of each system of an experiment. The `changes` apply to the catalogue's load.
    ///
    /// # Errors
    /// Fails if a system does not support that load.
    pub fn new(
        experiment: &Experiment,
        catalogue: Catalogue,
        changes: Vec<Override>,
    ) -> Result<AuditPlan, ExperimentError> {
        let subjects = Subject::all(experiment, &catalogue.workload, changes)?;
        Ok(AuditPlan {
            catalogue,
            subjects,
        })
    }

    /// Keeps only the scenarios that these words name.
    ///
    /// # Errors
    /// Fails if a word can match no scenario.
    pub fn select(&mut self, words: &[String]) -> Result<(), String> {
        let has_role = |role| {
            self.subjects
                .iter()
                .any(|subject| subject.target().roles().contains(&role))
        };
        self.catalogue.select(words, has_role)
    }

    /// Returns the reason why a system of the experiment cannot be audited, if there is one.
    pub fn obstacle(experiment: &Experiment) -> Option<String> {
        experiment.cells.iter().find_map(|cell| {
            let target = cell.target.target();
            let reason = match target.members(cell.servers()) {
                members @ ..MIN_MEMBERS => format!(
                    "it needs {MIN_MEMBERS} members to survive a dead one, and has {members}"
                ),
                _ if !target.driver().capabilities().paces_requests => {
                    "it has no `driver` for depbench's own clients".to_owned()
                }
                _ if !target.can_restart() => {
                    "a member that was killed cannot be started again".to_owned()
                }
                _ => return None,
            };
            Some(format!(
                "`{}` cannot be audited, because {reason}",
                target.name()
            ))
        })
    }

    /// Runs the trials that `dir` still lacks, and prints and writes the results. The verdict of a system that does not run even
    /// without a fault is `None`.
    ///
    /// # Errors
    /// See [`RunError`]. In any case the cluster is down again.
    pub fn execute(
        &self,
        dir: &Path,
        options: &AuditOptions,
    ) -> Result<Vec<Option<BoundVerdict>>, RunError> {
        let _parents = Handover::of_new(dir);
        directory::create(dir)?;
        let _handover = Handover::of_results(dir);
        let _lock = run::lock_run(dir)?;
        self.store(dir)?;
        let verdicts = self.subjects.iter().map(|subject| {
            let own = if self.subjects.len() == 1 {
                dir.to_owned()
            } else {
                dir.join(&subject.name)
            };
            self.audit(subject, &own, options)
        });
        let verdicts = verdicts.collect::<Result<Vec<_>, _>>().inspect_err(|_| {
            print_error(&format!(
                "The audit is not complete. Continue it with: depbench audit --resume {}\n",
                dir.display()
            ));
        })?;
        let audits = Vec::from_iter(self.subjects.iter().filter_map(|subject| {
            let audit = directory::read_result(&dir.join(&subject.name)).ok()?;
            Some((subject.name.clone(), audit))
        }));
        if audits.len() > 1 {
            overview::report(&Overview(audits), dir)?;
        }
        Ok(verdicts)
    }

    fn audit(
        &self,
        subject: &Subject,
        dir: &Path,
        options: &AuditOptions,
    ) -> Result<Option<BoundVerdict>, RunError> {
        let trials = dir.join("run");
        let measured = self.measure(subject, &trials, options);
        // The findings before an interruption are reported too.
        let reported = RunDir::open(&trials)
            .map_err(RunError::from)
            .and_then(|run| self.report(subject, dir, &run, options));
        measured.and(reported)
    }

    fn measure(
        &self,
        subject: &Subject,
        trials: &Path,
        options: &AuditOptions,
    ) -> Result<(), RunError> {
        let source = if trials.exists() {
            RunSource::Resume(trials.to_owned())
        } else {
            RunSource::New {
                experiment: Box::new(subject.experiment.clone()),
                dir: Some(trials.to_owned()),
            }
        };
        let request = RunRequest {
            source,
            program: run::this_program()?,
            format: options.format.clone(),
            detail: Detail::Brief,
            verbosity: if options.quiet {
                Verbosity::Quiet
            } else {
                Verbosity::Warnings
            },
            afterwards: AfterTrial::Down,
        };
        if !options.quiet {
            print_error(&format!(
                "auditing {} with {} members\n",
                subject.name,
                subject.members()
            ));
        }
        let strategy = &AuditStrategy {
            subject,
            catalogue: &self.catalogue,
            within: options.within,
            lanes: match subject.cell().cluster {
                ClusterSpec::Local(_) => options
                    .jobs
                    .map_or_else(Lanes::of_this_machine, Lanes::Fixed),
                ClusterSpec::Ssh(_) => Lanes::Fixed(NonZeroU8::MIN),
            },
            progress: (!options.quiet).then(Progress::default),
        };
        // The layer that can stall a disk serves every other disk fault too.
        let layer = LatencyNeeds::of(&"disk.stall".parse::<FaultType>())
            .map_or(Layer::None, Layer::Latency);
        run::run_custom(&request, CustomRun { strategy, layer })
    }

    fn report(
        &self,
        subject: &Subject,
        dir: &Path,
        run: &RunDir,
        options: &AuditOptions,
    ) -> Result<Option<BoundVerdict>, RunError> {
        let evidence = Evidence::of(&Analysis::of(run)?);
        let Assessment {
            mut audit,
            reproducers,
            failure,
            wanted,
            ..
        } = Assessment::of(subject, &self.catalogue, &evidence);
        if let Some(reason) = failure {
            print_error(&format!(
                "error: {} does not run even without a fault: {reason}\nIf the load is the cause, change it, as in `--set workload.clients=2`.\n",
                subject.name
            ));
            return Ok(None);
        }
        audit.version = run
            .environment()
            .versions
            .get(subject.target().name())
            .cloned();
        if wanted.iter().any(|wanted| !wanted.purpose.is_optional()) {
            audit.limits.push(
                "The audit ended before all its trials had run. `--resume` continues it."
                    .to_owned(),
            );
        }
        options.accepted.apply(&mut audit);
        let printed = terminal::print(&format!("\n{}", audit.text(dir, terminal::columns())));
        let page = directory::write_results(dir, subject, &audit, &reproducers, run)?;
        printed
            .and_then(|()| terminal::print(&format!("\nreport: {}\n", page.display())))
            .map_err(RunError::Output)?;
        Ok(Some(audit.verdict()))
    }
}
