//! The statistics against values computed by hand.

use depbench_results as results;
use proptest::prelude::*;
use results::Analysis;
use results::stats::{Ops, Recovery, TrialData};
use results::*;
use vocab::ids::Phase;
use vocab::units::Span;

use crate::support::*;

fn write_trial(run: &RunDir, number: u32, rates: [usize; 9], validity: Validity) {
    let mut writer = run.trial(setup("etcd", number), wall()).unwrap();
    for (index, count) in rates.into_iter().enumerate() {
        let phase = match index {
            0..4 => Phase::Baseline,
            4..6 => Phase::Fault,
            _ => Phase::Recovery,
        };
        let interval = second(phase, index as f64, &vec![1000; count]);
        writer.interval(&interval).unwrap();
    }
    for (at, kind) in [
        (1.0, EventKind::LeaderChanged),
        (4.1, EventKind::FaultEffective),
        (4.85, EventKind::LeaderChanged),
        (6.0, EventKind::FaultCleared),
    ] {
        writer.event(&event(at, kind)).unwrap();
    }
    writer.finish(validity, wall()).unwrap();
}

#[test]
fn statistics_of_one_trial_match_known_values() {
    let run = run();
    // Baseline: mean 100, standard deviation sqrt(200/3) = 8.16; recovered above 91.84.
    let rates = [90, 100, 110, 100, 0, 0, 0, 91, 92];
    write_trial(&run, 1, rates, Validity::Valid);
    let analysis = Analysis::of(&run).unwrap();
    let trial = &analysis.cells[0].trials[0];
    let baseline = trial.phase(Phase::Baseline, Ops::All).unwrap();
    assert_eq!((baseline.n, baseline.rps), (400, 100.0));
    assert_eq!(baseline.latency.unwrap().p99, 1.0);
    assert_eq!(trial.phase(Phase::Fault, Ops::All).unwrap().latency, None);
    let effects = &trial.effects;
    assert_eq!(effects.degradation, Some(1.0));
    assert_eq!(effects.recovery, Recovery::After(Span::seconds(1)));
    assert_eq!(effects.unavailable.len(), 1);
    assert_eq!(effects.unavailable[0].start, seconds(4.0));
    assert_eq!(effects.unavailable_for(), Span::seconds(3));
    assert_eq!(effects.leader_changes, 2);
    assert_eq!(effects.time_to_leader_change, Some(Span::millis(750)));
}

#[test]
fn throughput_below_normal_is_not_recovered() {
    let run = run();
    let rates = [100, 100, 100, 100, 50, 50, 60, 70, 80];
    write_trial(&run, 1, rates, Validity::Valid);
    let effects = &Analysis::of(&run).unwrap().cells[0].trials[0].effects;
    assert_eq!(effects.recovery, Recovery::NotWithin(Span::seconds(3)));
    assert!(effects.unavailable.is_empty());
}

#[test]
fn invalid_trials_are_listed_and_never_averaged() {
    let run = run();
    let reason = "fault `slow` had no effect: CPU share stayed at 60%".to_owned();
    let invalid = Validity::Invalid {
        cause: InvalidCause::NoEffect,
        reason: reason.clone(),
    };
    for (number, baseline, fault, validity) in [
        (1, 100, 50, Validity::Valid),
        (2, 200, 180, Validity::Valid),
        (3, 100, 60, Validity::Valid),
        (4, 1, 999, invalid),
    ] {
        let [b, f] = [baseline, fault];
        write_trial(&run, number, [b, b, b, b, f, f, 10, 10, 10], validity);
    }
    let analysis = Analysis::of(&run).unwrap();
    let fault = analysis.cells[0].phase(Phase::Fault).unwrap();
    let rps = fault.rps;
    assert_eq!((rps.median, rps.min, rps.max), (60.0, 50.0, 180.0));
    let ratio = analysis.cells[0]
        .ratio(&Metric::Throughput, Phase::Fault)
        .unwrap();
    assert!((ratio.estimate.powi(3) - 0.5 * 0.9 * 0.6).abs() < 1e-9);
    assert_eq!(ratio.range, (0.5, 0.9));
    assert_eq!(analysis.cells[0].invalid(), [(4, reason.clone())]);

    let text = table::text(&analysis);
    for expected in [
        format!("etcd, trial 4  invalid: {reason}").as_str(),
        "0.65x [0.38, 1.20]",
        "[..] is the 95 % interval",
    ] {
        assert!(text.contains(expected), "{expected} in {text}");
    }

    write_tables(&run, &analysis).unwrap();
    let read = |name| std::fs::read_to_string(run.path().join(name)).unwrap();
    let trials = read("trials.csv");
    let invalid =
        |line: &str| line.contains(",4,fault,all,") && line.contains(",false,fault `slow`");
    assert!(trials.lines().any(invalid), "{trials}");
    let summary = read("summary.csv");
    for expected in [
        "etcd,etcd,{},fault,all,3,1,580,0,60.0,50.0,180.0,1.000",
        ",0.6463,0.3759,1.1970,",
        ",0.5000,0.9000,",
    ] {
        assert!(summary.contains(expected), "{expected} in {summary}");
    }
    assert_eq!(read("effects.csv").lines().count(), 5);
}

#[test]
fn the_kinds_of_a_mix_add_up() {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    for start in 0..2 {
        writer
            .interval(&second(Phase::Baseline, f64::from(start), &[1000; 10]))
            .unwrap();
        let mut reads = second(Phase::Baseline, f64::from(start), &[3000; 30]);
        reads.op = OpKind::Read.into();
        writer.interval(&reads).unwrap();
    }
    writer.finish(Validity::Valid, wall()).unwrap();
    let analysis = Analysis::of(&run).unwrap();
    let phase = |ops| {
        analysis.cells[0].trials[0]
            .phase(Phase::Baseline, ops)
            .unwrap()
    };
    assert_eq!(phase(Ops::All).rps, 40.0);
    assert_eq!(phase(Ops::Only(OpKind::Read)).rps, 30.0);
    assert_eq!(phase(Ops::Only(OpKind::Write)).latency.unwrap().p50, 1.0);
    assert_eq!(
        (phase(Ops::All).latency.unwrap().p50 * 100.0).round(),
        300.0
    );
    let trial = TrialData::load(&run.trials().unwrap()[0]).unwrap();
    assert_eq!(trial.slots().len(), 2);
    assert_eq!((trial.slots()[0].p50_ms.unwrap() * 100.0).round(), 300.0);
}

proptest! {
    #[test]
    fn merging_does_not_depend_on_order_and_equals_recording_at_once(
        parts in proptest::collection::vec(proptest::collection::vec(1u64..70_000_000, 0..40), 1..8)
    ) {
        let merge = |parts: &mut dyn Iterator<Item = &Vec<u64>>| {
            let mut all = Latency::new();
            for part in parts {
                let mut latency = Latency::new();
                part.iter().for_each(|micros| latency.record_micros(*micros));
                all.merge(&latency);
            }
            all
        };
        let forward = merge(&mut parts.iter());
        prop_assert_eq!(&forward, &merge(&mut parts.iter().rev()));
        let flat: Vec<u64> = parts.concat();
        prop_assert_eq!(&forward, &merge(&mut std::iter::once(&flat)));
        prop_assert_eq!(&forward, &Latency::decode(&forward.encode()).unwrap());
    }
}
