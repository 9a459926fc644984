//! The settings of each cell, kept beside its trials. A run is resumed only with the same settings, so that no median mixes
//! two kinds of load.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use clusters::secrets;
use experiment::{Cell, Experiment, Spec, Sweep};
use results::regression::differences;
use results::{PhaseSpan, ResultsError, RunDir, TrialRecord};
use serde_json::{Value, json};
use vocab::ids::CellId;

use super::RunError;
use crate::plan::Plan;

/// The name of the settings file in a cell's directory.
const FILE: &str = "cell.yaml";

/// Fields about how to reach machines, which do not affect the measurement.
const CONNECTION_FIELDS: [&str; 7] = [
    "login",
    "admit",
    "host_keys",
    "config",
    "programs",
    "rejoin_within",
    "lease",
];

/// The experiment with this cell only.
pub(super) fn alone(experiment: &Experiment, cell: &Cell) -> Experiment {
    Experiment {
        expects_linearizable: false,
        spec: Spec {
            cluster: cell.cluster.clone(),
            targets: vec![cell.target.clone()],
            workload: cell.workload.clone(),
            phases: cell.phases.clone(),
            faults: cell.faults.clone(),
            sweep: Sweep::default(),
            exclude: Vec::new(),
            expect: Vec::new(),
            replicas: cell.replicas,
            cases: Vec::new(),
            compare: None,
            measure: None,
            figures: Vec::new(),
            ..experiment.spec.clone()
        },
        cells: vec![cell.clone()],
    }
}

/// Writes the settings of a cell to its directory, as an experiment with this cell only.
pub(super) fn write(dir: &Path, experiment: &Experiment, cell: &Cell) -> Result<(), ResultsError> {
    let (path, text) = (dir.join(FILE), alone(experiment, cell).resolved());
    if fs::read_to_string(&path).is_ok_and(|kept| kept == text) {
        return Ok(());
    }
    results::write_atomically(&path, text.as_bytes())
}

/// Refuses to resume a run if its experiment no longer matches its completed trials.
pub(super) fn check(
    dir: &RunDir,
    complete: &[TrialRecord],
    experiment: &Experiment,
) -> Result<(), RunError> {
    let plan = Plan::of(experiment);
    let mut compared: BTreeSet<&CellId> = BTreeSet::new();
    for record in complete {
        let id = &record.setup.id;
        let Some(cell) = experiment.cells.iter().find(|cell| cell.id == id.cell) else {
            continue;
        };
        let planned = plan.trials.iter().find(|trial| trial.id == *id);
        let is_added = record.setup.stopping.is_some() && id.number > experiment.spec.trials.get();
        let mut changes = changes_of_setup(record, cell, planned.map(|trial| trial.seed), is_added);
        if compared.insert(&id.cell) {
            changes.extend(changes_of_cell(&cell_dir(dir, &id.cell), cell)?);
        }
        refuse(dir, &id.cell, &changes)?;
    }
    Ok(())
}

/// Refuses to resume a run if a stored point of a search no longer matches the experiment.
pub(super) fn check_point(
    dir: &RunDir,
    search: &RunDir,
    measured: &CellId,
    planned: &Cell,
) -> Result<(), RunError> {
    refuse(
        dir,
        measured,
        &changes_of_cell(&cell_dir(search, measured), planned)?,
    )
}

fn refuse(dir: &RunDir, cell: &CellId, changes: &[String]) -> Result<(), RunError> {
    if !changes.is_empty() {
        let file = dir.path().join("experiment.yaml");
        return Err(RunError::NotResumable {
            dir: dir.path().to_owned(),
            reason: format!(
                "its experiment was changed, and one result would mix two kinds of trials\n  of {}: {}\nchange {file} \
                     back, or measure it as a run of its own: depbench run {file}",
                cell,
                changes.join("; "),
                file = file.display()
            ),
        });
    }
    Ok(())
}

fn cell_dir(dir: &RunDir, cell: &CellId) -> PathBuf {
    dir.path().join("trials").join(cell.as_str())
}

/// Compares with the record of a trial, which older versions have written as well.
fn changes_of_setup(
    record: &TrialRecord,
    cell: &Cell,
    seed: Option<u64>,
    is_added: bool,
) -> Vec<String> {
    let setup = &record.setup;
    let (target, parameters) = (cell.target.target().name(), cell.parameters());
    let phases = PhaseSpan::in_turn(cell.phases.list());
    let changes = [
        (setup.target != target).then(|| format!("target was {}, is {target}", setup.target)),
        (setup.parameters != parameters).then(|| "the swept values differ".to_owned()),
        // `measure` may lengthen the fault of a trial that it adds.
        (setup.phases != phases && !is_added)
            .then(|| "the lengths of the phases differ".to_owned()),
        (seed.is_some_and(|seed| seed != setup.seed)).then(|| "the seed differs".to_owned()),
    ];
    changes.into_iter().flatten().collect()
}

/// Compares with the settings in the cell's directory. Older versions have not written them.
fn changes_of_cell(dir: &Path, cell: &Cell) -> Result<Vec<String>, RunError> {
    let path = dir.join(FILE);
    let Ok(text) = fs::read_to_string(&path) else {
        return Ok(Vec::new());
    };
    let kept = experiment::from_text(&path.display().to_string(), text)?;
    let mut changes = Vec::new();
    differences(&measured(&kept.cells[0]), &measured(cell), "", &mut changes);
    Ok(changes)
}

/// All settings of a cell that affect its numbers.
pub(super) fn measured(cell: &Cell) -> Value {
    let mut all = json!({
        "cluster": cell.cluster,
        "replicas": cell.replicas,
        "target": cell.target,
        "workload": cell.workload,
        "phases": cell.phases,
        "faults": cell.faults,
    });
    if let Some(ssh) = all.pointer_mut("/cluster/ssh") {
        drop_connection_fields(ssh);
        let machines = ssh["nodes"].as_array_mut().into_iter().flatten();
        machines.for_each(drop_connection_fields);
    }
    secrets::redact_json(&mut all);
    all
}

fn drop_connection_fields(value: &mut Value) {
    if let Value::Object(fields) = value {
        fields.retain(|name, _| !CONNECTION_FIELDS.contains(&name.as_str()));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE_OF_RUN: &str = "name: x
cluster: {ssh: {nodes: [{name: s1, roles: [server]}, {name: c1, roles: [client]}]}}
targets: [{depfast-raft: {}}, {etcd: {}}]
phases: {warmup: 1s, baseline: 2s}
sweep: {workload.clients: [64, 128]}
";

    fn read(text: &str) -> Experiment {
        experiment::from_text("x.yaml", text.to_owned()).unwrap_or_else(|error| panic!("{error}"))
    }

    fn changes(dir: &Path, of_cell: usize, text: &str) -> String {
        let found = changes_of_cell(dir, &read(text).cells[of_cell]);
        found.unwrap().join("; ")
    }

    #[test]
    fn detects_only_changes_that_affect_measurements() {
        let experiment = read(FILE_OF_RUN);
        for (index, cell) in experiment.cells.iter().enumerate() {
            let dir = tempfile::tempdir().unwrap();
            assert_eq!(changes(dir.path(), index, FILE_OF_RUN), "", "an older run");
            write(dir.path(), &experiment, cell).unwrap();
            assert_eq!(changes(dir.path(), index, FILE_OF_RUN), "");
            // More trials, expectations and different login settings do not affect the measurements.
            let more =
                FILE_OF_RUN.replace("{name: s1,", "{name: s1, login: {user: me, port: 2222},");
            assert_eq!(changes(dir.path(), index, &(more + "trials: 9\n")), "");

            let other = FILE_OF_RUN.to_owned() + "workload: {write: 50%, connections: 8}\n";
            assert_eq!(
                changes(dir.path(), index, &other),
                "workload.connections was 16, is 8; workload.write was \"100%\", is \"50%\""
            );
        }
        let index = |id: &str| {
            experiment
                .cells
                .iter()
                .position(|cell| cell.id.as_str() == id)
        };
        let small = index("depfast-raft,clients=64").unwrap();
        let large = index("depfast-raft,clients=128").unwrap();
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), &experiment, &experiment.cells[small]).unwrap();
        let fault = "faults: [{name: f, type: {cpu.quota: {share: 5%}}, on: {node: s1}}]\n";
        let fault = FILE_OF_RUN.replace("2s}", "2s, fault: 3s}") + fault;
        let told = changes(dir.path(), small, &fault);
        assert!(told.starts_with("faults was []"), "{told}");
        let told = changes(dir.path(), large, FILE_OF_RUN);
        assert_eq!(told, "workload.clients was 64, is 128");
    }
}
