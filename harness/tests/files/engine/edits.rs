//! Changes the records of simulated trials, for circumstances that the model of a store lacks.

use std::ops::Range;

use model::fixture::{event, seconds};
use results::record::TrialContents;
use results::{ErrorKind, EventKind, Interval, ProbeMoment, ProbeReading};
use vocab::units::Span;

/// Returns the number of a trial that has a fault.
fn number(trial: &TrialContents) -> Option<u32> {
    let setup = &trial.record.setup;
    (!setup.is_control()).then_some(setup.id.number)
}

/// The intervals that begin within some seconds. The fault begins at 3 s.
fn rows(trial: &mut TrialContents, within: Range<f64>) -> impl Iterator<Item = &mut Interval<()>> {
    let rows = trial.intervals.iter_mut();
    rows.filter(move |row| within.contains(&row.start.seconds()))
}

fn scale(trial: &mut TrialContents, within: Range<f64>, factor: f64) {
    rows(trial, within).for_each(|row| row.ok = (row.ok as f64 * factor) as u64);
}

/// Other work takes the machine's idle CPU during some seconds.
fn disturb(trial: &mut TrialContents, within: Range<f64>) {
    for sample in &mut trial.samples {
        let busy = sample.at.seconds().clamp(within.start, within.end) - within.start;
        *sample.machine_cpu_ns.as_mut().unwrap() += (1e9 * busy) as u64;
    }
}

fn take_effect_at(trial: &mut TrialContents, second: f64) {
    let mut events = trial.events.iter_mut();
    events
        .find(|event| event.kind == EventKind::FaultEffective)
        .unwrap()
        .at = seconds(second);
}

pub(super) fn fault_two_seconds_late(trial: &mut TrialContents) {
    take_effect_at(trial, 5.0);
}

pub(super) fn fault_a_moment_late(trial: &mut TrialContents) {
    take_effect_at(trial, 3.2);
}

pub(super) fn restart_of_clients(trial: &mut TrialContents) {
    scale(trial, 4.0..6.0, 0.0);
    trial.events.extend([
        event(4.0, EventKind::ClientsMissing),
        event(6.0, EventKind::ClientsBack),
    ]);
}

pub(super) fn slow_answers_after_the_fault(trial: &mut TrialContents) {
    let mut all = trial.latencies.iter_mut();
    let (_, first) = all.find(|((start, _), _)| start.seconds() >= 8.0).unwrap();
    first.merge(&results::record::SparseLatency::from_counts(vec![(
        3_000_000, 300,
    )]));
}

pub(super) fn disturbed_baseline(trial: &mut TrialContents) {
    disturb(trial, 0.0..3.0);
}

pub(super) fn outage_in_the_baseline(trial: &mut TrialContents) {
    if number(trial).is_some() {
        scale(trial, 0.0..2.0, 0.0);
    }
}

pub(super) fn outage_in_every_fourth_trial(trial: &mut TrialContents) {
    if trial.record.setup.id.number.is_multiple_of(4) {
        scale(trial, 3.0..8.0, 0.0);
    }
}

pub(super) fn slow_second_baseline(trial: &mut TrialContents) {
    if number(trial) == Some(2) {
        scale(trial, 0.0..3.0, 0.05);
    }
}

/// The third trial is the first one with a longer fault.
pub(super) fn lucky_longer_trial(trial: &mut TrialContents) {
    if number(trial) == Some(3) {
        scale(trial, 3.0..23.0, 1.12);
    }
}

pub(super) fn harm_from_the_fourth_start(trial: &mut TrialContents) {
    if number(trial) >= Some(4) {
        scale(trial, 3.0..23.0, 0.5);
    }
}

/// From the fourth start on, the store fails so many requests that it has no p99, even in its baseline.
pub(super) fn failures_from_the_fourth_start(trial: &mut TrialContents) {
    if number(trial) >= Some(4) {
        rows(trial, 0.0..8.0)
            .for_each(|row| row.errors = [(ErrorKind::Overload, row.ok / 20)].into());
    }
}

pub(super) fn few_clients(trial: &mut TrialContents) {
    (trial.record.clients, trial.record.timeout) = (Some(64), Some(Span::seconds(5)));
}

pub(super) fn quota_that_takes_nothing(trial: &mut TrialContents) {
    let readings = [
        (ProbeMoment::Before, "cpus_used"),
        (ProbeMoment::During, "cpus_used"),
        (ProbeMoment::During, "cpu_capacity"),
    ];
    trial
        .probes
        .extend(readings.map(|(moment, probe)| ProbeReading {
            at: seconds(3.0),
            fault: "slow".parse().unwrap(),
            node: "s2".parse().unwrap(),
            moment,
            probe: probe.to_owned(),
            value: 0.1,
            unit: "CPUs".to_owned(),
        }));
}

pub(super) fn collapse_in_the_first_start(trial: &mut TrialContents) {
    if number(trial) == Some(1) {
        scale(trial, 3.0..f64::INFINITY, 0.1);
    }
}
