use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use vocab::ids::{CellId, TrialId};
use vocab::time::Wall;

use super::atomic_file::{read_json, write_atomically, write_json};
use super::text_file::read_text;
use super::trial_dir::TrialDir;
use super::trial_writer::TrialWriter;
use crate::error::ResultsError;
use crate::{Environment, TrialRecord, TrialSetup};

const EXPERIMENT: &str = "experiment.yaml";
const ENVIRONMENT: &str = "environment.json";

/// The directory of a run.
#[derive(Debug, Clone)]
pub struct RunDir {
    path: PathBuf,
    experiment: String,
    environment: Environment,
}

impl RunDir {
    /// Creates the directory of a new run, including its parents, and writes the resolved experiment and the environment.
    ///
    /// # Errors
    /// Fails if the path already exists, or a file cannot be written.
    pub fn create(
        path: &Path,
        experiment_yaml: &str,
        environment: &Environment,
    ) -> Result<RunDir, ResultsError> {
        if path.exists() {
            return Err(ResultsError::Exists {
                path: path.to_owned(),
            });
        }
        let trials = path.join("trials");
        fs::create_dir_all(&trials).map_err(ResultsError::write(&trials))?;
        write_atomically(&path.join(EXPERIMENT), experiment_yaml.as_bytes())?;
        write_json(&path.join(ENVIRONMENT), environment)?;
        Ok(RunDir {
            path: path.to_owned(),
            experiment: experiment_yaml.to_owned(),
            environment: environment.clone(),
        })
    }

    /// Opens the directory of a finished or ongoing run.
    ///
    /// # Errors
    /// Fails if it holds no run, or its experiment or environment cannot be read.
    pub fn open(path: &Path) -> Result<RunDir, ResultsError> {
        for missing in [EXPERIMENT, ENVIRONMENT] {
            if !path.join(missing).exists() {
                return Err(ResultsError::NoRun {
                    path: path.to_owned(),
                    missing,
                });
            }
        }
        let file = path.join(EXPERIMENT);
        let experiment = read_text(&file).map_err(ResultsError::read(&file))?;
        Ok(RunDir {
            path: path.to_owned(),
            experiment: String::from_utf8(experiment)
                .map_err(|error| ResultsError::malformed(&file, None, &error))?,
            environment: read_json(&path.join(ENVIRONMENT))?,
        })
    }

    /// The directory that holds the run's files.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The resolved experiment as YAML.
    pub fn experiment_yaml(&self) -> &str {
        &self.experiment
    }

    /// The machines and software of the run.
    pub fn environment(&self) -> &Environment {
        &self.environment
    }

    /// Starts a trial, and removes the files of any incomplete trial with the same ID.
    ///
    /// # Errors
    /// Fails if the trial is already complete, its cell ID is not a valid directory name, or a file cannot be written.
    pub fn trial(&self, setup: TrialSetup, began: Wall) -> Result<TrialWriter, ResultsError> {
        let dir = self.trial_path(&setup.id)?;
        TrialWriter::create(&dir, setup, began)
    }

    /// Removes a trial, so that it can be run again.
    ///
    /// # Errors
    /// Fails if its directory cannot be removed.
    pub fn discard_trial(&self, id: &TrialId) -> Result<(), ResultsError> {
        let dir = self.trial_path(id)?;
        // Remove the record first, so that files left behind by a crash are not mistaken for a trial.
        let removed = fs::remove_file(dir.join("trial.json"));
        let removed = removed.and_then(|()| fs::remove_dir_all(&dir));
        removed.map_err(ResultsError::write(&dir))
    }

    /// Moves a starved trial to `starved/N`, so that it can be run again.
    ///
    /// # Errors
    /// Fails if its directory cannot be moved.
    pub fn set_aside_trial(&self, id: &TrialId) -> Result<(), ResultsError> {
        let (dir, folder) = (self.trial_path(id)?, self.path.join("starved"));
        fs::create_dir_all(&folder).map_err(ResultsError::write(&folder))?;
        let mut number = 1_u32;
        while folder.join(number.to_string()).exists() {
            number += 1;
        }
        fs::rename(&dir, folder.join(number.to_string())).map_err(ResultsError::write(&dir))
    }

    /// Counts the trials that were set aside.
    pub fn trials_set_aside(&self) -> usize {
        subdirectories(&self.path.join("starved")).map_or(0, |trials| trials.len())
    }

    /// All trials that were begun, in the order of the experiment.
    ///
    /// # Errors
    /// Fails if a directory or a `trial.json` cannot be read.
    pub fn trials(&self) -> Result<Vec<TrialDir>, ResultsError> {
        trials_in(subdirectories(&self.path.join("trials"))?)
    }

    /// Like [`RunDir::trials`], but reads only those of some cells.
    ///
    /// # Errors
    /// Fails if a directory or a `trial.json` cannot be read.
    pub fn trials_of(&self, cells: &BTreeSet<&CellId>) -> Result<Vec<TrialDir>, ResultsError> {
        let folders = cells
            .iter()
            .map(|cell| self.path.join("trials").join(cell.as_str()));
        trials_in(folders.filter(|folder| folder.exists()).collect())
    }

    /// The trials that ran to their end, valid or not, and need not be run again.
    ///
    /// # Errors
    /// Fails if a directory or a `trial.json` cannot be read.
    pub fn completed_trials(&self) -> Result<Vec<TrialRecord>, ResultsError> {
        let trials = self.trials()?;
        let records = trials.iter().map(|trial| trial.record().clone());
        Ok(records.filter(TrialRecord::is_complete).collect())
    }

    fn trial_path(&self, id: &TrialId) -> Result<PathBuf, ResultsError> {
        let cell = id.cell.as_str();
        if matches!(cell, "" | "." | "..") || cell.contains('/') || cell.len() > 200 {
            return Err(ResultsError::CellName {
                cell: cell.to_owned(),
            });
        }
        Ok(self
            .path
            .join("trials")
            .join(cell)
            .join(id.number.to_string()))
    }
}

fn trials_in(cells: Vec<PathBuf>) -> Result<Vec<TrialDir>, ResultsError> {
    let mut trials = Vec::new();
    for cell in cells {
        for trial in subdirectories(&cell)? {
            let record = trial.join("trial.json");
            // A directory without a record was only just created, and holds no data.
            if record.exists() {
                trials.push(TrialDir::new(trial, read_json(&record)?));
            }
        }
    }
    trials.sort_by(|a, b| order(a.record()).cmp(&order(b.record())));
    Ok(trials)
}

fn order(record: &TrialRecord) -> (u32, &str, u32) {
    let setup = &record.setup;
    (setup.cell_index, setup.id.cell.as_str(), setup.id.number)
}

/// Lists the directories in a directory.
///
/// # Errors
/// Fails if it cannot be read.
pub fn subdirectories(path: &Path) -> Result<Vec<PathBuf>, ResultsError> {
    let mut found = Vec::new();
    for entry in fs::read_dir(path).map_err(ResultsError::read(path))? {
        let entry = entry.map_err(ResultsError::read(path))?.path();
        if entry.is_dir() {
            found.push(entry);
        }
    }
    found.sort();
    Ok(found)
}
