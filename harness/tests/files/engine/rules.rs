//! Each rule of the verdict must earn its place: without it, some store gets more wrong verdicts, or fewer right ones.

use model::fixture::allowing;
use model::{Machine, Simulation, Start, Store};
use rand::prelude::*;
use results::record::TrialContents;
use results::stats::{BoundVerdict, Metric, Rule};

use super::{edits, measure};

/// Five trials without controls.
const FIXED: &str = "phases: {warmup: 1s, baseline: 3s, fault: 5s, recovery: 1s}\ntrials: 5";

const TWO_TRIALS: &str = "phases: {warmup: 1s, baseline: 3s, fault: 5s}\ntrials: 2";

/// A fault that is long enough to need no longer trial.
const LONG_ENOUGH: &str =
    "phases: {warmup: 1s, baseline: 3s, fault: 6s}\nmeasure: {until: decided, longest: 3m}";

/// A store, and a bound that it is known to keep or to break.
#[derive(Clone)]
struct Case {
    store: Store,
    /// Sets up the machine, which is quiet otherwise.
    machine: fn(&mut Simulation),
    /// The settings of the experiment, if it does not have the default method.
    settings: &'static str,
    edit: fn(&mut TrialContents),
    /// The metric, and the factor by which it may get worse.
    bound: (Metric, f64),
    truth: BoundVerdict,
    seeds: u64,
}

impl Case {
    /// A store that keeps a bound on its throughput.
    fn keeping(factor: f64) -> Case {
        Case {
            store: Store::sound(2000.0),
            machine: |_| {},
            settings: "",
            edit: |_| {},
            bound: (Metric::Throughput, factor),
            truth: BoundVerdict::Inside,
            seeds: 1,
        }
    }

    /// A store that breaks such a bound, because the fault causes this `slowdown` after `onset` tenths of a second.
    fn breaking(factor: f64, slowdown: f64, onset: u32) -> Case {
        let mut case = Case::keeping(factor);
        (case.store.slowdown, case.store.onset, case.truth) =
            (slowdown, onset, BoundVerdict::Outside);
        case
    }

    fn store(mut self, change: fn(&mut Store)) -> Case {
        change(&mut self.store);
        self
    }

    fn on(self, seeds: u64, machine: fn(&mut Simulation)) -> Case {
        Case {
            machine,
            seeds,
            ..self
        }
    }

    fn with(self, settings: &'static str) -> Case {
        Case { settings, ..self }
    }

    fn edited(self, edit: fn(&mut TrialContents)) -> Case {
        Case { edit, ..self }
    }

    fn of(mut self, metric: Metric) -> Case {
        self.bound.0 = metric;
        self
    }

    /// Counts the wrong verdicts, and then the undecided ones.
    fn mistakes(&self) -> (usize, usize) {
        let verdicts = Vec::from_iter((0..self.seeds).map(|seed| {
            let mut simulation = Simulation::new(
                self.store.clone(),
                Machine::Quiet,
                StdRng::seed_from_u64(seed),
            );
            (self.machine)(&mut simulation);
            let expected = allowing(&self.bound.0, self.bound.1);
            measure::run(&mut simulation, &expected, self.settings, self.edit).expectations[0]
                .verdict
        }));
        let count = |wanted| {
            verdicts
                .iter()
                .filter(|verdict| **verdict == wanted)
                .count()
        };
        let undecided = count(BoundVerdict::Undecided);
        (verdicts.len() - undecided - count(self.truth), undecided)
    }
}

fn beside_the_neighbour(simulation: &mut Simulation) {
    simulation.replay(Machine::Neighbour);
}

fn at_a_varying_speed(simulation: &mut Simulation) {
    simulation.speeds = Machine::Shared.speeds(&mut simulation.random);
}

/// Returns the case that needs a rule.
fn case_for(rule: Rule) -> Case {
    let (keeping, breaking) = (Case::keeping, Case::breaking);
    match rule {
        Rule::LostClients => keeping(1.2).with(FIXED).edited(edits::restart_of_clients),
        Rule::FaultInForce => breaking(1.3, 1.4, 20)
            .with(FIXED)
            .edited(edits::fault_two_seconds_late),
        Rule::HealthyMoment => breaking(3.0, 100.0, 2)
            .of(Metric::P50)
            .with(FIXED)
            .edited(edits::fault_a_moment_late),
        Rule::LateAnswers => breaking(2.0, 1.0, 0)
            .of(Metric::P99)
            .with(FIXED)
            .edited(edits::slow_answers_after_the_fault),
        Rule::Unanswered => breaking(2.0, 1.0, 0)
            .store(|store| store.outage = 31..1000)
            .of(Metric::P99)
            .with(FIXED),
        Rule::QuietSeconds | Rule::StandIn => keeping(1.25).on(20, beside_the_neighbour),
        Rule::WorkingBaseline => breaking(1.2, 1.4, 0).edited(edits::outage_in_the_baseline),
        Rule::LowBaseline => breaking(1.2, 2.0, 0)
            .with(FIXED)
            .edited(edits::slow_second_baseline),
        Rule::AllServed => breaking(1.1, 1.0, 0)
            .with(FIXED)
            .edited(edits::outage_in_every_fourth_trial),
        Rule::Drift => keeping(1.1)
            .store(|store| store.start = Start::Drifting(1.5, 6.0))
            .with(LONG_ENOUGH),
        Rule::FewTrials => keeping(1.8).with(TWO_TRIALS).on(20, at_a_varying_speed),
        Rule::FewRequests => breaking(3.0, 1.0, 0)
            .store(|store| (store.rate, store.failing[1]) = (10.0, 0.012))
            .of(Metric::P99)
            .with(TWO_TRIALS)
            .on(20, |_| {}),
        // The store would break the bound under a quota that takes something.
        Rule::FeltFault => breaking(1.2, 1.0, 0)
            .with(FIXED)
            .edited(edits::quota_that_takes_nothing),
        // The latency is that of the queue for a free client.
        Rule::EnoughClients => keeping(2.0)
            .store(|store| (store.is_open_loop, store.slowdown) = (true, 100.0))
            .of(Metric::P50)
            .with(FIXED)
            .edited(edits::few_clients),
        Rule::AllCompared => breaking(2.0, 1.0, 0)
            .of(Metric::P99)
            .with(FIXED)
            .edited(edits::failures_from_the_fourth_start),
        Rule::Undisturbed => breaking(1.25, 2.1, 0)
            .store(|store| store.start = Start::Dipped(0.0..3.0))
            .with(FIXED)
            .edited(edits::disturbed_baseline),
        Rule::SteadyBaseline => breaking(1.25, 1.4, 0)
            .store(|store| store.start = Start::Stalled(1.0..2.0))
            .with(FIXED),
        Rule::LongerTrial => breaking(1.15, 1.4, 60),
        Rule::LateHarm => breaking(1.1, 1.4, 100).edited(edits::lucky_longer_trial),
        Rule::LateOutage => breaking(1.06, 1.0, 0)
            .store(|store| store.outage = 81..101)
            .edited(edits::lucky_longer_trial),
        Rule::FiveTrials => breaking(1.1, 1.0, 0).edited(edits::harm_from_the_fourth_start),
        Rule::UnrepeatedHarm => breaking(1.1, 1.0, 0).edited(edits::collapse_in_the_first_start),
        Rule::ErraticTrials => breaking(2.0, 1.0, 0)
            .store(|store| (store.is_open_loop, store.stalls) = (true, Some((3, 60))))
            .of(Metric::P99)
            .on(20, |_| {}),
    }
}

#[test]
fn without_any_one_rule_some_store_is_judged_worse() {
    let needless = Vec::from_iter(Rule::ALL.into_iter().filter(|rule| {
        let case = case_for(*rule);
        let [with, without] = [case.mistakes(), rule.switched_off(|| case.mistakes())];
        println!(
            "{rule:20} wrong and undecided of {}: {with:?} with it, {without:?} without",
            case.seeds
        );
        with >= without
    }));
    assert_eq!(needless, []);
}

#[test]
fn the_manual_lists_every_rule_once_and_in_order() {
    let page = include_str!("../../../../docs/method/statistics.md");
    let listed = page
        .lines()
        .filter_map(|line| Some(line.strip_prefix("| **")?.split_once("** |")?.0));
    assert_eq!(Vec::from_iter(listed), Rule::ALL.map(Rule::as_str));
    let rows = page
        .lines()
        .filter(|line| line.starts_with("| ") && !line.starts_with("| rule |"));
    assert!(rows.count() <= 30);
}
