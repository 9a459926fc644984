use std::path::PathBuf;

use results::figure::FigureData;
use results::regression::RunMetrics;
use results::stats::Analysis;
use results::{ResultsError, RunDir};

use super::{RunError, cell_settings, standing};
use crate::experiment::{self, Experiment, ExperimentError};

/// The results of a run, computed from its files. Nothing is written until a method is called for it.
#[derive(Debug)]
pub struct RunReport {
    /// The statistics.
    pub analysis: Analysis,
    experiment: Result<Experiment, ExperimentError>,
}

impl RunReport {
    /// Computes the statistics of a run.
    ///
    /// # Errors
    /// When files cannot be read.
    pub fn of(dir: &RunDir) -> Result<RunReport, ResultsError> {
        let mut analysis = Analysis::of(dir)?;
        let experiment = experiment::from_text("experiment.yaml", dir.experiment_yaml().to_owned());
        if let Ok(experiment) = &experiment {
            standing::judge(&mut analysis, experiment);
            for figure in &experiment.spec.figures {
                analysis
                    .figures
                    .push(FigureData::of(figure, dir, &analysis.cells)?);
            }
        }
        Ok(RunReport {
            analysis,
            experiment,
        })
    }

    /// Why its experiment cannot be read, so that it has no expectations and no described figures.
    pub fn unreadable(&self) -> Option<&ExperimentError> {
        self.experiment.as_ref().err()
    }

    /// What a comparison needs of it.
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

    /// Writes tables, figures and the page for a browser; gives the path of that.
    ///
    /// # Errors
    /// When files cannot be read or written.
    pub fn draw(&self, dir: &RunDir) -> Result<PathBuf, RunError> {
        results::write_tables(dir, &self.analysis)?;
        self.metrics(dir).write(dir.path())?;
        Ok(plots::report(dir, &self.analysis)?.html)
    }
}
