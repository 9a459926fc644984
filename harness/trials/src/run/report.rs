use std::path::PathBuf;

use experiment::{Cell, Experiment, ExperimentError};
use results::answer::Answer;
use results::figure::FigureData;
use results::regression::RunMetrics;
use results::{Analysis, ResultsError, RunDir, table};
use vocab::ids::{CellId, Phase};
use vocab::terminal;

use super::{RunError, cell_settings, conditions};
use crate::engine::{standing, starved};

/// The results of a run, computed from its files. Nothing is written until a method is called for it.
#[derive(Debug)]
pub struct RunReport {
    /// The statistics computed from the run's files.
    pub analysis: Analysis,
    experiment: Result<Experiment, ExperimentError>,
}

impl RunReport {
    /// Computes the statistics of a run.
    ///
    /// # Errors
    /// Fails if files cannot be read.
    pub fn of(dir: &RunDir) -> Result<RunReport, ResultsError> {
        let mut analysis = Analysis::of(dir)?;
        let experiment = experiment::from_text("experiment.yaml", dir.experiment_yaml().to_owned());
        if let Ok(experiment) = &experiment {
            standing::judge(&mut analysis, experiment);
            analysis.faults = experiment.cells.iter().flat_map(faults_in_words).collect();
            let by_name = experiment.cells.iter().filter(|cell| {
                cell.faults
                    .iter()
                    .all(|fault| fault.on.node.is_some() || fault.on.link.is_some())
            });
            analysis.faults_name_nodes = by_name.map(|cell| cell.id.clone()).collect();
            analysis.conditions = conditions::numbered(experiment, &analysis.searches);
            let planned = Vec::from_iter(experiment.cells.iter().map(Cell::labels));
            for figure in &experiment.spec.figures {
                analysis
                    .figures
                    .push(FigureData::of(figure, dir, &analysis.cells, &planned)?);
            }
        }
        Ok(RunReport {
            analysis,
            experiment,
        })
    }

    /// Returns the error if the run's experiment cannot be read, in which case the report has no expectations and no
    /// described figures.
    pub fn unreadable(&self) -> Option<&ExperimentError> {
        self.experiment.as_ref().err()
    }

    /// Returns whether every trial that its experiment asks for is complete.
    pub fn is_complete(&self) -> bool {
        let trials = self.analysis.cells.iter().flat_map(|cell| &cell.trials);
        let complete = trials.filter(|trial| trial.record.is_complete()).count();
        self.analysis
            .planned
            .is_some_and(|planned| complete >= planned)
    }

    /// Returns whether resuming the run would repeat trials that were starved.
    pub fn has_trials_to_repeat(&self) -> bool {
        self.experiment.as_ref().is_ok_and(|experiment| {
            !starved::repeatable_trials(experiment, &self.analysis).is_empty()
        })
    }

    /// The answer and the table, for standard output.
    pub fn text(&self) -> String {
        self.text_within(terminal::columns())
    }

    /// The answer and the table, for a terminal of this width, or with unbroken lines if there is none.
    pub fn text_within(&self, columns: Option<usize>) -> String {
        let answer = Answer::of(&self.analysis);
        let table = table::text(&self.analysis) + &answer.baseline_table(columns);
        answer.for_terminal(&table, columns)
    }

    /// Returns the metrics by which runs are compared.
    pub fn metrics(&self, dir: &RunDir) -> RunMetrics {
        RunMetrics::of(dir.environment(), &self.analysis, |id| {
            let mut cells = self
                .experiment
                .iter()
                .flat_map(|experiment| &experiment.cells);
            cells
                .find(|cell| cell.id == *id)
                .map(cell_settings::measured)
                .unwrap_or_default()
        })
    }

    /// Writes the tables, the figures and the HTML page, and returns the page's path.
    ///
    /// # Errors
    /// Fails if files cannot be read or written.
    pub fn draw(&self, dir: &RunDir) -> Result<PathBuf, RunError> {
        results::write_tables(dir, &self.analysis)?;
        self.metrics(dir).write(dir.path())?;
        Ok(plots::report(dir, &self.analysis)?.html)
    }
}

/// The faults of each phase of a cell. A fault phase without any is a control, and is named as one.
fn faults_in_words(cell: &Cell) -> impl Iterator<Item = ((CellId, Phase), String)> {
    let of = |phase| {
        let during = cell.faults.iter().filter(|fault| fault.during == phase);
        faults::in_words(during, cell.servers())
    };
    let words = [
        (
            Phase::Fault,
            of(Phase::Fault).or_else(|| Some("no fault".to_owned())),
        ),
        (Phase::Recovery, of(Phase::Recovery)),
    ];
    words
        .into_iter()
        .filter_map(|(phase, words)| Some(((cell.id.clone(), phase), words?)))
}
