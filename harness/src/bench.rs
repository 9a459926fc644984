//! The `bench` commands.
//!
//! Two of them turn their options into ordinary experiments, run those, and print a summary from [`results::bench`]:
//!
//! - [`systems`] compares systems under the same load on the same cores.
//! - [`aa`] tests `compare` on two sides whose difference is known.
//!
//! The others need no cluster. [`generator`] checks the load generator, and [`limit`] measures the machine itself.

pub mod aa;
pub mod generator;
pub mod limit;
mod lineup;
pub mod systems;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use results::{Analysis, RunDir};
use targets::TargetSpec;
use trials::run::{self, ReservedName, RunError, RunReport, RunRequest, RunSource, Verbosity};
use trials::sudo::Handover;
use trials::trial::AfterTrial;
use vocab::terminal::not_one_of;
use vocab::time::Wall;

use crate::flags::Verbose;

/// Parses a `--target`, which is a name, or a name with settings as in an experiment file.
fn target(name: &str) -> Result<TargetSpec, String> {
    if name.contains(':') {
        let plain = serde_yaml::from_str(name).map_err(|error| error.to_string())?;
        return serde_json::from_value(plain).map_err(|error| error.to_string());
    }
    let all = TargetSpec::all();
    let named = all.iter().find(|spec| spec.target().name() == name);
    named
        .cloned()
        .ok_or_else(|| not_one_of(name, all.iter().map(|spec| spec.target().name())))
}

/// Returns the requested directory, or a new one under `runs`. Its name is reserved, and under sudo it stays with root, until the
/// second value is dropped.
fn out_dir(
    asked: Option<&Path>,
    bench: &str,
) -> Result<(PathBuf, (Handover, Option<ReservedName>)), RunError> {
    if let Some(asked) = asked {
        return Ok((asked.to_owned(), (Handover::of_new(asked), None)));
    }
    let name = ReservedName::reserve(bench, Wall::now())
        .map_err(RunError::system("cannot claim a name for the directory"))?;
    Ok((name.dir(), (Handover::of_new(&name.dir()), Some(name))))
}

/// Runs a generated experiment. The caller must check the analysis for invalid trials.
fn run_experiment(text: &str, dir: &Path, program: &Path) -> Result<Analysis, RunError> {
    let experiment = experiment::from_text("(made by bench)", text.to_owned())?;
    run::run(&RunRequest {
        format: BTreeSet::new(),
        source: RunSource::New {
            experiment: Box::new(experiment),
            dir: Some(dir.to_owned()),
        },
        program: program.to_owned(),
        verbosity: Verbosity::usual(Verbose::default().detail(), false),
        detail: Verbose::default().detail(),
        afterwards: AfterTrial::Down,
    })?;
    Ok(RunReport::of(&RunDir::open(dir)?)?.analysis)
}

/// The error for a run whose trials give no numbers.
fn incomparable(dir: &Path) -> RunError {
    let page = dir.join("report.html");
    RunError::Incomparable { page }
}
