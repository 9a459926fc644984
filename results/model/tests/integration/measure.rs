//! Measures one cell of a simulated store until its expectation is decided, by the real rules for looks, controls and lengths.

use std::collections::BTreeSet;
use std::time::Duration;

use depbench_model::{Recording, Simulation, fixture, replayed_seed};
use evidence::{Metric, TrialAnalysis};
use records::{Design, PhaseSpan, StoppingRule, TrialSetup, TrialState, Validity};
use verdict::{Analysis, Blocks, BoundVerdict, CellAnalysis, Expectation, Judgement};
use vocab::ids::{CellId, Phase};
use vocab::time::Wall;
use vocab::units::Span;

/// The time for starting servers and warming them up.
pub(crate) const START: Duration = Duration::from_millis(2500);

/// How a file asks to be measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Method {
    /// It names no method.
    Plain,
    /// It has `phases.paired` and `measure`.
    Paired,
}

impl Method {
    pub(crate) const ALL: [Method; 2] = [Method::Plain, Method::Paired];

    /// The lengths of the baseline and the fault.
    pub(crate) fn lengths(self) -> [Span; 2] {
        match self {
            Method::Plain => [3, 5].map(Span::seconds),
            Method::Paired => [Span::seconds(10), Simulation::HOLD.into()],
        }
    }
}

fn setup(cell: &str, number: usize) -> TrialSetup {
    TrialSetup {
        stopping: Some(Simulation::RULE),
        design: Some(Design {
            control: Some(CellId::new("control")),
            may_lengthen: true,
        }),
        ..fixture::setup(cell, number as u32)
    }
}

fn timed(mut trial: TrialAnalysis, began: Duration, ended: Duration) -> TrialAnalysis {
    let [began, ended] = [began, ended].map(|at| Wall::from_unix_nanos(at.as_nanos() as i64));
    trial.record.began = began;
    trial.record.state = TrialState::Complete {
        validity: Validity::Valid,
        ended,
    };
    trial
}

pub(crate) fn paired_trial(simulation: &mut Simulation, expected: &Expectation) -> TrialAnalysis {
    let began = simulation.now;
    let log = simulation
        .paired_trial(Method::Paired.lengths()[0].duration(), expected)
        .log;
    let mut trial = Recording::default().summary(setup("model", 1));
    for metric in BTreeSet::from([&Metric::Throughput, &expected.of]) {
        let kinds = log.judged_ops().into_iter();
        trial
            .readings
            .extend(kinds.filter_map(|ops| log.reading(metric, ops)));
    }
    trial.log = log.into();
    timed(trial, began, simulation.now)
}

/// Runs a trial of the cell `model`, or one of its controls.
pub(crate) fn plain_trial(
    simulation: &mut Simulation,
    cell: &str,
    number: usize,
    lengths: [Span; 2],
) -> TrialAnalysis {
    trial_at_speeds(simulation, cell, number, lengths, [1.0; 2])
}

/// Like [`plain_trial`], with a factor for the speed of the store in each phase.
pub(crate) fn trial_at_speeds(
    simulation: &mut Simulation,
    cell: &str,
    number: usize,
    [baseline, fault]: [Span; 2],
    speeds: [f64; 2],
) -> TrialAnalysis {
    let (began, phases) = (
        simulation.now,
        [(Phase::Baseline, baseline), (Phase::Fault, fault)],
    );
    simulation.now += START;
    let recording = simulation.trial(&phases, |phase| {
        let is_later = phase == Phase::Fault;
        (is_later && cell == "model", speeds[usize::from(is_later)])
    });
    let setup = TrialSetup {
        phases: PhaseSpan::in_turn(phases),
        ..setup(cell, number)
    };
    timed(recording.summary(setup), began, simulation.now)
}

/// Judges trials, whose controls must come last.
pub(crate) fn judged(trials: Vec<TrialAnalysis>, expected: &Expectation) -> CellAnalysis {
    let mut analysis = Analysis::of_trials(trials);
    analysis.expect(std::slice::from_ref(expected));
    analysis.cells.remove(0)
}

pub(crate) fn measure(
    simulation: &mut Simulation,
    expected: &Expectation,
    method: Method,
) -> Judgement {
    let lengths @ [baseline, usual] = method.lengths();
    let took = |fault: Span| START + baseline.duration() + fault.duration();
    let mut trials = vec![match method {
        Method::Plain => plain_trial(simulation, "model", 1, lengths),
        Method::Paired => paired_trial(simulation, expected),
    }];
    let mut controls = Vec::new();
    loop {
        let plain = trials.iter().filter(|trial| !trial.has_windows()).count() as u32;
        while (controls.len() as u32) < Blocks::controls(plain, 1) {
            controls.push(plain_trial(
                simulation,
                "control",
                controls.len() + 1,
                lengths,
            ));
        }
        let cell = judged([&trials[..], &controls].concat(), expected);
        let (blocks, found) = (Blocks::of(&[&cell]), &cell.expectations[0].judgement);
        if replayed_seed().is_some() {
            println!("{:?}: {found:.3?}", simulation.now);
        }
        let is_reached = match found.verdict {
            BoundVerdict::Inside if plain == 0 => {
                !cell.doubts_windows(std::slice::from_ref(expected))
            }
            BoundVerdict::Inside => blocks.suffice_to_pass(),
            verdict => verdict == BoundVerdict::Outside,
        };
        let of_controls = took(usual) * Blocks::controls(plain + 1, 1);
        let longest = simulation
            .rule
            .longest
            .duration()
            .saturating_sub(of_controls);
        let left = longest.saturating_sub(blocks.took());
        let rule = StoppingRule {
            longest: longest.into(),
            ..simulation.rule
        };
        let goes_on = match plain {
            0 => !is_reached && took(usual) * Blocks::LOOKS[0] <= left,
            _ => blocks.wanted(1, rule, is_reached) > blocks.count(),
        };
        if !goes_on {
            return found.clone();
        }
        let fault = cell.longer_fault(usual, 1, |count, length| took(length) * count <= left);
        trials.push(plain_trial(
            simulation,
            "model",
            trials.len() + 1,
            [baseline, fault.unwrap_or(usual)],
        ));
    }
}
