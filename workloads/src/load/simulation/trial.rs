//! Runs the trials of a scenario as the controller does, and judges them.

use evidence::{Symptom, TrialAnalysis, TrialData};
use history::{Linearizability, check};
use model::fixture;
use rand::prelude::*;
use records::{
    Activity, EventKind, GapFinder, MemberObservation, PhaseSpan, TrialContents, TrialRecord,
    TrialSetup, TrialState, Validity, WriteTally,
};
use serde_json::json;
use verdict::{Absence, BoundVerdict, CellAnalysis, Expectation};
use vocab::ids::Phase;
use vocab::units::Span;

use super::clients;
use super::scenario::Scenario;
use super::system::{Store, System, Trouble};
use crate::health_check;
use crate::ledger::{self, Ledger, Reading};
use crate::{DriverKind, LoadJob, LoadReport};

const TRIALS: u32 = 3;

#[derive(Debug, Clone, Copy)]
pub(super) enum Objective {
    /// A metric is at most this many seconds.
    AtMost(&'static str, f64),
    Never(Symptom),
    Linearizable,
}

impl Objective {
    pub(super) fn name(&self) -> &'static str {
        match self {
            Objective::AtMost(metric, _) => metric,
            Objective::Never(symptom) => symptom.as_str(),
            Objective::Linearizable => "linearizable",
        }
    }
}

pub(super) struct Trials {
    cell: CellAnalysis,
    history: BoundVerdict,
    /// The highest latency of the requests that were due under the fault, and that of all requests.
    pub(super) slowest: [f64; 2],
}

impl Trials {
    pub(super) fn run(scenario: &Scenario, random: &mut StdRng) -> Trials {
        let (mut slowest, mut histories) = ([0.0; 2], Vec::new());
        let trials = Vec::from_iter((1..=TRIALS).map(|number| {
            let (trial, history) = run_trial(scenario, number, random.random(), &mut slowest);
            histories.push(history);
            trial
        }));
        Trials {
            cell: CellAnalysis::new(&trials[0].record.setup.clone(), trials),
            history: BoundVerdict::of_all(histories),
            slowest,
        }
    }

    /// Returns the verdict, and what was found.
    pub(super) fn judge(&self, objective: &Objective) -> (BoundVerdict, String) {
        match *objective {
            Objective::AtMost(metric, seconds) => {
                let during = if metric == "recovery" {
                    metric
                } else {
                    "fault"
                };
                let most = format!("{:.0}us", 1e6 * seconds);
                let expected = json!({"of": metric, "at_most": most, "during": during});
                let expected: Expectation = serde_json::from_value(expected).unwrap();
                let result = expected.judge(&self.cell).unwrap();
                (result.verdict, result.to_string())
            }
            Objective::Never(never) => {
                let target = None;
                let result = Absence { never, target }.judge(&self.cell).unwrap();
                (result.verdict, result.to_string())
            }
            Objective::Linearizable => (self.history, self.history.outcome().to_owned()),
        }
    }
}

fn run_trial(
    scenario: &Scenario,
    number: u32,
    seed: u64,
    slowest: &mut [f64; 2],
) -> (TrialAnalysis, BoundVerdict) {
    let (system, workload) = (&scenario.system, scenario.workload.clone());
    let job = LoadJob {
        seed,
        overtime: scenario.phases.get(2).map(|_| Span::seconds(10)),
        ..LoadJob::new(DriverKind::Resp, Vec::new(), workload, &scenario.phases)
    };
    let (mut trial, mut operations) = (empty_trial(scenario, number), Vec::new());
    let watch = |due: f64, served: f64| {
        if scenario.fault.contains(&due) {
            slowest[0] = slowest[0].max(served - due);
        }
        slowest[1] = slowest[1].max(served - due);
    };
    let (mut gaps, last_kind) = (GapFinder::default(), job.workload.kinds().pop().unwrap());
    clients::run(&job, (system, &mut Store::new()), watch, |report| {
        match report {
            LoadReport::Interval(interval) => {
                trial.add(&interval);
                gaps.add(&interval);
                let end = interval.start.plus(interval.length).seconds();
                if end >= scenario.end() && interval.op == last_kind.into() {
                    trial.gaps = gaps.gaps();
                    return !TrialData::of(trial.clone()).timeline.has_settled();
                }
            }
            LoadReport::Operation(operation) => operations.push(operation),
            _ => {}
        }
        true
    });
    if !matches!(system.trouble, Trouble::Slow(_) | Trouble::Forget) {
        trial.health_checks = health_checks(&job, system, trial.intervals.len());
    }
    observe(&mut trial);
    let has_lost = system.trouble == Trouble::Forget && read_back(&job, scenario).lost > 0;
    let history = match check(&operations) {
        _ if has_lost => BoundVerdict::Outside,
        Linearizability::Ok => BoundVerdict::Inside,
        Linearizability::Violated(_) => BoundVerdict::Outside,
        Linearizability::Unknown { .. } => BoundVerdict::Undecided,
    };
    (model::analyse(trial), history)
}

/// Writes the ledger while the episode may last, and reads it afterwards.
fn read_back(load: &LoadJob, scenario: &Scenario) -> WriteTally {
    let (mut ledger, mut store) = (Ledger::default(), Store::new());
    let system = (&scenario.system, &mut store);
    clients::run(
        &ledger::writer(load),
        system,
        |_, _| {},
        |report| {
            let LoadReport::Operation(write) = report else {
                return true;
            };
            ledger.add(write);
            write.returned.seconds() < scenario.end()
        },
    );
    let later = System {
        episode: -1.0..0.0,
        ..scenario.system.clone()
    };
    let mut reading = Reading::default();
    clients::run(
        &ledger.reader(load),
        (&later, &mut store),
        |_, _| {},
        |report| {
            if let LoadReport::Operation(read) = report {
                ledger.note(&mut reading, &read);
            }
            !ledger.is_read(&reading)
        },
    );
    WriteTally::of(&ledger.outcomes(&reading, None))
}

/// The checks run for as long as the load, which had this many `intervals` of all kinds.
fn health_checks(
    load: &LoadJob,
    system: &System,
    mut intervals: usize,
) -> Vec<(vocab::time::TrialTime, records::OpKind)> {
    let (job, mut checks) = (health_check::job(load), Vec::new());
    clients::run(
        &job,
        (system, &mut Store::new()),
        |_, _| {},
        |report| {
            match report {
                LoadReport::Check(check) => checks.push(check),
                LoadReport::Interval(_) => intervals -= 1,
                _ => {}
            }
            intervals > 0
        },
    );
    health_check::in_streaks(checks)
}

fn empty_trial(scenario: &Scenario, number: u32) -> TrialContents {
    let setup = TrialSetup {
        phases: PhaseSpan::in_turn(scenario.phases.clone()),
        ..fixture::setup("model", number)
    };
    let mut trial = TrialContents::new(TrialRecord {
        clients: Some(scenario.workload.clients.get()),
        timeout: Some(scenario.workload.timeout),
        fixed_rate: scenario.workload.is_open(),
        fault_phases: [Phase::Fault].into(),
        state: TrialState::Complete {
            validity: Validity::Valid,
            ended: fixture::wall(),
        },
        ..TrialRecord::new(setup, fixture::wall())
    });
    let events = [
        (0.0, EventKind::LoadStarted, "s1"),
        (scenario.fault.start, EventKind::FaultEffective, "s2"),
        (scenario.fault.end, EventKind::FaultCleared, "s2"),
    ];
    let events = events.map(|(at, kind, node)| fixture::event(at, kind).on(node.parse().unwrap()));
    trial.events = events.into();
    trial
}

/// Symptoms are judged only if the members were observed.
fn observe(trial: &mut TrialContents) {
    trial.observations = Vec::from_iter(["s1", "s2", "s3"].map(|node| MemberObservation {
        at: fixture::seconds(1.0),
        node: node.parse().unwrap(),
        activity: Activity::default(),
    }));
}
