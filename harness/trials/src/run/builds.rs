//! Keeps the trials of a run to one build of each server program, as `cell_settings` keeps them to one set of settings.
//!
//! Checksums tell builds apart that print the same version or none. Versions cover what no checksum sees, such as a program behind
//! a script or an image, and the trials of releases that stored no checksums.

mod checksums;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use results::{ResultsError, RunDir, Search};

use super::RunError;
use crate::preflight::Versions;
pub(super) use checksums::{Checksums, of_members};

/// The builds that a run has measured so far.
#[derive(Default)]
pub(super) struct MeasuredBuilds {
    checksums: Checksums,
    /// The targets that had trials when the run was resumed.
    resumed_targets: BTreeSet<String>,
    /// The versions that the run had recorded when it was resumed.
    resumed_versions: BTreeMap<String, String>,
}

impl MeasuredBuilds {
    /// Reads the builds of a stored run and its searches. A trial that got no load has measured none.
    pub(super) fn of_stored(run: &RunDir) -> Result<MeasuredBuilds, ResultsError> {
        let mut trials = run.completed_trials()?;
        for search in Search::paths(run)? {
            trials.extend(RunDir::open(&search)?.completed_trials()?);
        }
        let mut builds = MeasuredBuilds {
            resumed_versions: run.environment().versions.clone(),
            ..MeasuredBuilds::default()
        };
        for trial in trials.into_iter().filter(|trial| trial.load.is_some()) {
            builds.resumed_targets.insert(trial.setup.target);
            builds.checksums.extend(trial.programs);
        }
        Ok(builds)
    }

    /// Returns whether trials of this target were stored before the run was resumed.
    pub(super) fn has_resumed(&self, target: &str) -> bool {
        self.resumed_targets.contains(target)
    }

    /// Refuses to resume the run in `dir` with programs that differ from those of its trials.
    pub(super) fn check_resumed(
        &self,
        dir: &Path,
        versions: &Versions,
        checksums: &Checksums,
    ) -> Result<(), RunError> {
        let versions = versions.printed_by(|target| self.has_resumed(target));
        let mut changes = other_versions(&self.resumed_versions, &versions.by_name());
        changes.extend(self.changes(checksums));
        if changes.is_empty() {
            return Ok(());
        }
        Err(RunError::NotResumable {
            dir: dir.to_owned(),
            reason: format!(
                "a server program was changed, and one result would mix two builds{}\nput the earlier build back, or measure \
                 the new one as a run of its own",
                super::listed(&changes)
            ),
        })
    }

    /// Notes the programs of the next trial, unless one of them has changed since an earlier trial.
    pub(super) fn admit(&mut self, checksums: &Checksums) -> Result<(), RunError> {
        let changes = self.changes(checksums);
        if !changes.is_empty() {
            return Err(RunError::BuildChanged(changes));
        }
        self.checksums.extend(checksums.clone());
        Ok(())
    }

    fn changes(&self, checksums: &Checksums) -> BTreeSet<String> {
        let changes = checksums.iter().filter_map(|(program, now)| {
            let before = self
                .checksums
                .get(program)
                .filter(|before| *before != now)?;
            Some(format!(
                "{program} had the checksum {before}, and now has {now}"
            ))
        });
        changes.collect()
    }
}

/// A name lists the versions of all its cells, to which a resumed run may add, so it has changed only if none of them is left.
fn other_versions(
    before: &BTreeMap<String, String>,
    now: &BTreeMap<String, String>,
) -> BTreeSet<String> {
    let changes = now.iter().filter_map(|(name, now)| {
        let before = before.get(name)?;
        let is_left = |old: &str| now.split("; ").any(|version| version == old);
        (!before.split("; ").any(is_left)).then(|| format!("{name} was {before}, and is now {now}"))
    });
    changes.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_further_version_is_no_change_but_a_replaced_one_is() {
        let versions = |text: &str| BTreeMap::from([("redis".to_owned(), text.to_owned())]);
        for (before, now, changes) in [
            ("7", "7", 0),
            ("7", "6; 7", 0),
            ("6; 7", "7", 0),
            ("7", "8", 1),
            ("7", "7 on s1; 8 on s2", 1),
        ] {
            let found = other_versions(&versions(before), &versions(now));
            assert_eq!(found.len(), changes, "{before} and {now}");
        }
    }
}
