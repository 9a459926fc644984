//! Lets the engine measure one simulated store until its expectation is decided.

use std::time::Duration;

use experiment::Cell;
use model::{Recording, Simulation};
use results::record::TrialContents;
use results::stats::CellAnalysis;
use results::{Expectation, Judgement};
use vocab::ids::Phase;

use super::executor::SimulatedExecutor;
use super::system::{Harm, Model};
use super::{experiment, replayed_seed};

/// The time for starting and stopping the servers of a trial, as measured with DepFast-Raft and etcd.
const START: Duration = Duration::from_millis(2500);

/// Runs a trial of a cell. The store's time begins with the baseline.
pub(crate) fn trial(simulation: &mut Simulation, cell: &Cell) -> Recording {
    let mut phases = cell.phases.list();
    let (_, warmup) = phases.remove(0);
    let recording = simulation.trial(&phases, |phase| {
        (phase == Phase::Fault && !cell.faults.is_empty(), 1.0)
    });
    simulation.now += START + warmup.duration();
    recording
}

/// Runs the experiment that has these settings besides its fault and its expectation. `edit` changes the records of each trial.
pub(crate) fn run(
    simulation: &mut Simulation,
    expected: &Expectation,
    settings: &str,
    edit: fn(&mut TrialContents),
) -> CellAnalysis {
    let expected = serde_json::to_string(expected).unwrap();
    let experiment = experiment(&format!(
        "faults: [net.delay=40ms]\nexpect: [{expected}]\n{settings}"
    ));
    let mut executor = SimulatedExecutor::new(&experiment, Model::quiet(0, Harm::None, 0.0));
    (executor.simulation, executor.edit) = (Some(simulation), edit);
    let cell = executor.finish().unwrap().analysis().unwrap().cells[0].clone();
    if replayed_seed().is_some() {
        for trial in cell.trials.iter().chain(&*cell.controls) {
            let values = trial
                .phases
                .iter()
                .map(|phase| phase.value(&cell.expectations[0].expectation.of));
            println!(
                "{} {:?}: {:.3?}",
                trial.record.setup.id,
                trial.planned_fault_length(),
                Vec::from_iter(values)
            );
        }
        println!("{:.3?}", cell.expectations[0].judgement);
    }
    cell
}

pub(crate) fn measure(simulation: &mut Simulation, expected: &Expectation) -> Judgement {
    run(simulation, expected, "", |_| {})
        .expectations
        .remove(0)
        .judgement
}
