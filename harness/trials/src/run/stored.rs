//! Opens what any version has stored: the experiment of a run, and the metrics of a run or a baseline.
//!
//! What an earlier version measured in a way that today's cannot judge is refused here, before anything is computed or written.

use std::path::Path;

use clusters::secrets::{redact, redact_json};
use experiment::{Experiment, ExperimentError, Unconvertible};
use results::record::RunFormat;
use results::regression::RunMetrics;
use results::stats::{CellMetrics, MetricSamples};
use results::{Analysis, RunDir};
use serde_json::Value;
use vocab::ids::Phase;

use super::{RunError, RunReport};

/// Reads the experiment of a run with `read`, which gets the name of its file and its text in today's form.
pub(super) fn experiment(
    dir: &RunDir,
    read: fn(&str, String) -> Result<Experiment, ExperimentError>,
) -> Result<Experiment, RunError> {
    open(dir, read, |_| true)
}

/// Reads the experiment of a run, unless a part that `is_needed` cannot be converted.
fn open(
    dir: &RunDir,
    read: fn(&str, String) -> Result<Experiment, ExperimentError>,
    is_needed: fn(&Unconvertible) -> bool,
) -> Result<Experiment, RunError> {
    let mut text = dir.experiment_yaml().to_owned();
    // A text that is no YAML gets its message from `read`.
    if dir.environment().format < RunFormat::CURRENT
        && let Ok(document) = serde_yaml::from_str::<Value>(&text)
    {
        refuse_windows(&document, dir.path())?;
        let (rewritten, outcome) = converted(&document);
        if let Some(reason) = outcome.err().filter(is_needed) {
            return Err(RunError::KeptAsStored {
                path: dir.path().to_owned(),
                reason: reason.to_string(),
            });
        }
        text = rewritten.unwrap_or(text);
    }
    let name = dir.path().join("experiment.yaml");
    Ok(read(&name.display().to_string(), text)?)
}

/// Converts an experiment that a series of figures or an audit has stored, and that is still to be measured. One that cannot be
/// converted stays as it is, so that reading it names the replacement.
pub fn planned(text: String) -> String {
    match serde_yaml::from_str(&text).map(|document| converted(&document)) {
        Ok((Some(rewritten), Ok(()))) => rewritten,
        _ => text,
    }
}

/// Returns a new text only if the experiment has changed, so that messages otherwise point to the lines of the stored file.
fn converted(stored: &Value) -> (Option<String>, Result<(), Unconvertible>) {
    let mut document = stored.clone();
    let outcome = experiment::convert(&mut document);
    (
        (document != *stored).then(|| format!("{document:#}")),
        outcome,
    )
}

/// Reads the metrics from a `metrics.json`, or recomputes them for a run directory, whose recordings may be newer than that file.
///
/// # Errors
/// Fails if the path is neither of these, cannot be read, or holds results that cannot be compared with today's.
pub fn metrics(path: &Path) -> Result<RunMetrics, RunError> {
    let mut run = if path.exists() && !path.is_dir() {
        RunMetrics::read(path)?
    } else {
        let dir = RunDir::open(path)?;
        // No metric depends on the claims of a figure.
        let is_of_cells = |reason: &Unconvertible| *reason == Unconvertible::VariedKeys;
        let experiment = open(&dir, experiment::from_text, is_of_cells)?;
        RunReport::with(Analysis::of(&dir)?, experiment, &dir)?.metrics(&dir)
    };
    if path.is_file() && run.environment.format < RunFormat::CURRENT {
        run.cells.iter_mut().for_each(undo_corrections);
    }
    // Earlier versions stored secrets.
    for cell in &mut run.cells {
        refuse_windows(&cell.settings, path)?;
        redact_json(&mut cell.settings);
    }
    let environment = &mut run.environment;
    let versions = environment.versions.values_mut();
    for text in versions.chain(&mut environment.command) {
        *text = redact(text);
    }
    Ok(run)
}

/// Earlier versions corrected the stored ratios for drift and for the speed of the CPUs. They are scaled back, so that their mean is
/// the quotient of the stored values again. Those of the recovery stay as they are, because its values were not stored.
fn undo_corrections(cell: &mut CellMetrics) {
    for all in [&mut cell.metrics, &mut cell.by_kind] {
        let stored = all.clone();
        for ratios in all.iter_mut().filter(|samples| samples.relative) {
            let mean = |phase| {
                let is_wanted = |samples: &&MetricSamples| {
                    (
                        &samples.of,
                        samples.op,
                        samples.phase,
                        samples.relative,
                        samples.count(),
                    ) == (&ratios.of, ratios.op, phase, false, ratios.count())
                };
                stored.iter().find(is_wanted)?.centre()
            };
            let factor =
                (|| Some(mean(ratios.phase)? / mean(Phase::Baseline)? / ratios.centre()?))();
            if let Some(factor) = factor.filter(|factor| factor.is_normal()) {
                let values = ratios.quiet.iter_mut().chain(&mut ratios.disturbed);
                values.flatten().for_each(|ratio| *ratio *= factor);
                ratios.controls = None;
            }
        }
    }
}

fn refuse_windows(settings: &Value, path: &Path) -> Result<(), RunError> {
    if has_windows(settings, "") {
        return Err(RunError::KeptAsStored {
            path: path.to_owned(),
            reason: "it was measured in paired windows".to_owned(),
        });
    }
    Ok(())
}

/// Whether a value at this dotted `path` sets `phases.paired`, which a sweep or a case may do too.
fn has_windows(value: &Value, path: &str) -> bool {
    match value {
        Value::Null => false,
        Value::Array(items) => items.iter().any(|item| has_windows(item, path)),
        _ if format!("{path}.").contains(".phases.paired.") => true,
        Value::Object(fields) => fields
            .iter()
            .any(|(name, field)| has_windows(field, &format!("{path}.{name}"))),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn corrected_ratios_become_the_quotient_of_their_values() {
        let samples = |phase, relative, quiet: [f64; 2]| json!({"phase": phase, "of": "throughput", "relative": relative, "quiet": quiet, "controls": 3});
        let metrics = [
            samples("baseline", false, [100.0, 400.0]),
            samples("fault", false, [50.0, 200.0]),
            samples("fault", true, [0.8, 0.8]),
            samples("recovery", true, [0.9, 0.9]),
        ];
        let cell = json!({"id": "etcd", "target": "etcd", "settings": null, "metrics": metrics});
        let mut cell: CellMetrics = serde_json::from_value(cell).unwrap();
        undo_corrections(&mut cell);
        let ratios = cell.metrics[2..]
            .iter()
            .map(|all| format!("{:.3?} {:?}", all.centre(), all.controls));
        assert_eq!(
            Vec::from_iter(ratios),
            ["Some(0.500) None", "Some(0.900) Some(3)"]
        );
    }

    #[test]
    fn windows_are_found_wherever_a_file_can_set_them() {
        for (document, expected) in [
            (json!({"phases": {"paired": {}}}), true),
            (json!({"sweep": {"phases.paired.on": ["1s", "2s"]}}), true),
            (
                json!({"sweep": {"phases": [{"fault": "1s"}, {"paired": {}}]}}),
                true,
            ),
            (json!({"cases": [{"phases.paired": {"on": "1s"}}]}), true),
            (json!({"phases": {"fault": "1s", "paired": null}}), false),
            (json!({"name": "paired", "env": {"paired": "yes"}}), false),
        ] {
            assert_eq!(has_windows(&document, ""), expected, "{document}");
        }
    }
}
