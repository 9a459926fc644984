//! Runs and judges single trials of a simulated store.

use std::time::Duration;

use depbench_model::{Simulation, analyse, fixture};
use evidence::TrialAnalysis;
use records::{Design, TrialSetup};
use verdict::{Analysis, CellAnalysis, Expectation};
use vocab::ids::{CellId, Phase};
use vocab::units::Span;

/// The time for starting servers and warming them up.
pub(crate) const START: Duration = Duration::from_millis(2500);

/// The default lengths of the baseline and the fault.
pub(crate) const LENGTHS: [Span; 2] = [Span::seconds(3), Span::seconds(5)];

/// Runs a trial of the cell `model`, or one of its controls.
pub(crate) fn plain_trial(
    simulation: &mut Simulation,
    cell: &str,
    number: u32,
    lengths: [Span; 2],
) -> TrialAnalysis {
    trial_at_speeds(simulation, cell, number, lengths, [1.0; 2])
}

/// Like [`plain_trial`], with a factor for the speed of the store in each phase.
pub(crate) fn trial_at_speeds(
    simulation: &mut Simulation,
    cell: &str,
    number: u32,
    [baseline, fault]: [Span; 2],
    speeds: [f64; 2],
) -> TrialAnalysis {
    simulation.now += START;
    let phases = [(Phase::Baseline, baseline), (Phase::Fault, fault)];
    let recording = simulation.trial(&phases, |phase| {
        let is_later = phase == Phase::Fault;
        (is_later && cell == "model", speeds[usize::from(is_later)])
    });
    analyse(recording.contents(setup(cell, number)))
}

pub(crate) fn setup(cell: &str, number: u32) -> TrialSetup {
    TrialSetup {
        stopping: Some(Simulation::RULE),
        design: Some(Design {
            control: Some(CellId::new("control")),
            may_lengthen: true,
        }),
        ..fixture::setup(cell, number)
    }
}

/// Judges trials, whose controls must come last.
pub(crate) fn judged(trials: Vec<TrialAnalysis>, expected: &Expectation) -> CellAnalysis {
    let mut analysis = Analysis::of_trials(trials);
    analysis.expect(std::slice::from_ref(expected));
    analysis.cells.remove(0)
}
