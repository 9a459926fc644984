//! Damaged files are errors, never panics.

use std::fs;

use base64::Engine as _;
use depbench_results as results;
use hdrhistogram::serialization::{Serializer as _, V2Serializer};
use proptest::prelude::*;
use results::Analysis;
use results::stats::TrialData;
use results::*;
use vocab::ids::Phase;

use crate::support::*;

const FILES: [&str; 6] = [
    "intervals.csv",
    "latency.hlog",
    "events.csv",
    "nodes.csv",
    "probes.csv",
    "trial.json",
];

/// A run with one trial that has a line in every file.
fn written() -> TempRun {
    let run = run();
    let mut writer = run.trial(setup("etcd", 1), wall()).unwrap();
    writer
        .interval(&second(Phase::Baseline, 0.0, &[1000, 2000]))
        .unwrap();
    writer
        .event(&event(0.5, EventKind::FaultEffective))
        .unwrap();
    let sample = NodeSample::new(seconds(0.5), "s1".parse().unwrap(), SampleScope::Node);
    writer.sample(&sample).unwrap();
    let reading = ProbeReading {
        at: seconds(1.0),
        fault: "slow".parse().unwrap(),
        node: "s1".parse().unwrap(),
        moment: ProbeMoment::After,
        probe: "rtt".to_owned(),
        value: 1.5,
        unit: "ms".to_owned(),
    };
    writer.probe(&reading).unwrap();
    writer.finish(Validity::Valid, wall()).unwrap();
    run
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_damaged_file_never_panics(
        file in 0..FILES.len(), at in any::<prop::sample::Index>(), bytes in proptest::collection::vec(any::<u8>(), 1..6)
    ) {
        let run = written();
        let path = run.path().join("trials/etcd/1").join(FILES[file]);
        let mut content = fs::read(&path).unwrap();
        let at = at.index(content.len());
        let end = (at + bytes.len()).min(content.len());
        content.splice(at..end, bytes);
        fs::write(&path, content).unwrap();
        if let Ok(trials) = run.trials() {
            let _ = trials.iter().map(TrialData::load).collect::<Vec<_>>();
        }
        let _ = Analysis::of(&run).map(|analysis| table::text(&analysis));
    }

    #[test]
    fn a_damaged_histogram_never_panics(
        damage in proptest::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..6)
    ) {
        let mut latency = Latency::new();
        (1..200).for_each(|step| latency.record_micros(step * 37));
        let mut bytes = Vec::new();
        V2Serializer::new().serialize(latency.histogram(), &mut bytes).unwrap();
        for (at, byte) in damage {
            let at = at.index(bytes.len());
            bytes[at] = byte;
        }
        let _ = Latency::decode(&base64::engine::general_purpose::STANDARD.encode(bytes));
    }
}
