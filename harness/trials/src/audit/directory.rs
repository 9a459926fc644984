//! The directory of an audit, which holds its plan for resuming and its results.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::{fs, io};

use results::audit::Audit;
use results::{ResultsError, RunDir, replace_file};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::selection::Selection;
use super::subject::Subject;
use super::{Accepted, AuditPlan, Catalogue, reproducer};
use crate::run::RunError;

const PLAN: &str = "plan.json";
pub(super) const RESULT: &str = "audit.json";

#[derive(Serialize, Deserialize)]
struct StoredPlan {
    catalogue: Catalogue,
    #[serde(default)]
    only: Selection,
    /// The name and the experiment of each system.
    systems: Vec<(String, String)>,
}

impl AuditPlan {
    /// Reads the plan of an earlier audit.
    ///
    /// # Errors
    /// Fails if the directory holds no plan, or if a secret of its systems is missing.
    pub fn open(dir: &Path) -> Result<AuditPlan, RunError> {
        let path = dir.join(PLAN);
        let stored = fs::read(&path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?));
        let StoredPlan {
            catalogue,
            only,
            systems,
        } = stored.map_err(|error| RunError::NotResumable {
            dir: dir.to_owned(),
            reason: format!("it holds no audit ({PLAN}: {error})"),
        })?;
        let mut subjects = Vec::new();
        for (name, text) in systems {
            subjects.push(Subject::new(
                super::subject::slug(&name),
                experiment::resume(
                    &path.display().to_string(),
                    crate::run::stored::planned(text),
                )?,
            ));
        }
        Ok(AuditPlan {
            catalogue: Catalogue { only, ..catalogue },
            subjects,
        })
    }

    pub(super) fn store(&self, dir: &Path) -> Result<(), ResultsError> {
        let systems = self
            .subjects
            .iter()
            .map(|subject| (subject.name.clone(), subject.experiment.resolved()));
        let stored = json!(StoredPlan {
            catalogue: self.catalogue.clone(),
            only: self.catalogue.only.clone(),
            systems: systems.collect()
        });
        replace_file(&dir.join(PLAN), format!("{stored:#}\n").as_bytes())
    }
}

pub(super) fn create(dir: &Path) -> Result<(), ResultsError> {
    fs::create_dir_all(dir).map_err(|source| ResultsError::Write {
        path: dir.to_owned(),
        source,
    })
}

/// Reads the result of one system.
pub(super) fn read_result(dir: &Path) -> io::Result<Audit> {
    Ok(serde_json::from_slice(&fs::read(dir.join(RESULT))?)?)
}

/// The files that reproduce the findings of an audit.
fn reproducer_names(audit: &Audit) -> BTreeSet<&OsStr> {
    let findings = audit
        .scenarios
        .iter()
        .flat_map(|scenario| &scenario.findings);
    BTreeSet::from_iter(findings.filter_map(|finding| Path::new(&finding.file).file_name()))
}

/// Writes all results of one system, and returns the path of their page.
pub(super) fn write_results(
    dir: &Path,
    subject: &Subject,
    audit: &Audit,
    reproducers: &[(String, serde_json::Value)],
    run: &RunDir,
) -> Result<PathBuf, RunError> {
    let earlier = read_result(dir).unwrap_or_default();
    let mut obsolete = reproducer_names(&earlier);
    for (scenario, finding) in audit.groups().into_iter().flat_map(|group| group.0) {
        for (file, document) in reproducers.iter().filter(|(file, _)| *file == finding.file) {
            create(&dir.join("findings"))?;
            let version = audit
                .version
                .as_ref()
                .map(|version| format!(" The program was {version}."));
            let description = finding.text(scenario) + &version.unwrap_or_default();
            replace_file(
                &dir.join(file),
                reproducer::text(subject, document.clone(), description).as_bytes(),
            )?;
            obsolete.retain(|name| !Path::new(file).ends_with(name));
        }
    }
    // A resumed audit may no longer have a finding. Files that the user has added stay.
    for name in obsolete {
        // The user may have moved it.
        let _ = fs::remove_file(dir.join("findings").join(name));
    }
    let mut json = json!(audit);
    (json["format"], json["verdict"]) = (json!(1), json!(audit.verdict().outcome()));
    replace_file(&dir.join(RESULT), format!("{json:#}\n").as_bytes())?;
    replace_file(
        &dir.join("accept.yaml"),
        Accepted::file_of(audit).as_bytes(),
    )?;
    Ok(plots::write_audit(dir, audit, run)?)
}
