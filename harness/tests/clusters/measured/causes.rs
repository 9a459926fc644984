//! The causes that a run names for a store with planted flaws.

use std::collections::BTreeMap;
use std::fs;

use crate::support::lab::Lab;
use crate::support::needs_program;
use crate::support::program::Ended;
use crate::support::repeat::repeat_if_stalled;
use crate::support::store::install_store;

const EXPERIMENT: &str = include_str!("../explain/flaws.yaml");

fn lab(test: &str) -> Option<Lab> {
    Lab::as_root(test)
        .filter(|_| needs_program(test, "python3"))
        .map(Lab::alone)
}

/// Runs the case of one flaw, and returns the causes and symptoms that were named.
fn diagnose(lab: &Lab, flaw: &str, more: &str) -> (Vec<String>, Ended) {
    let is_kept = |line: &&str| match line.split_once("{flaw: ") {
        Some((_, rest)) => rest.starts_with(flaw),
        None => !line.starts_with("name:"),
    };
    install_store(lab.path());
    let _none = fs::remove_dir_all(lab.out());
    let body = Vec::from_iter(EXPERIMENT.lines().filter(is_kept))
        .join("\n")
        .replace("../../store.py", "store.py");
    let ended = lab.start(&format!("{body}\n{more}\n")).end();
    lab.assert_clean();
    let verdict: serde_json::Value =
        serde_json::from_slice(&fs::read(lab.out().join("verdict.json")).unwrap()).unwrap();
    let found = ["causes", "symptoms"].into_iter().flat_map(|kind| {
        verdict["diagnoses"][0][kind]
            .as_array()
            .into_iter()
            .flatten()
    });
    (
        found
            .map(|entry| entry["name"].as_str().unwrap().to_owned())
            .collect(),
        ended,
    )
}

/// A stall of the machine may leave the cause of one run unknown, but it must never lead to a wrong one.
fn assert_named(lab: &Lab, flaw: &str, more: &str) -> Ended {
    repeat_if_stalled(&lab.out(), || {
        let (named, ended) = diagnose(lab, flaw, more);
        // A symptom is also reported when the cause is unknown.
        if let Some(first) = named.first().filter(|name| *name != "memory-growth") {
            assert_eq!(first, flaw, "{ended}");
            return Ok(ended);
        }
        println!("{ended}");
        Err(format!("the cause of {flaw} was unknown"))
    })
}

/// The recorded runs check how causes are told apart. These two flaws show that the evidence for them is still gathered.
#[test]
fn the_observer_sees_reads_silence_memory_threads_and_logs() {
    let Some(lab) = lab("causes") else { return };
    // With fast memory, this flaw costs only a third of the throughput, which one trial may not tell from noise.
    assert_named(&lab, "backlog-from-disk", "trials: 3");
    let trial = &lab.results().trials().unwrap()[0];
    let samples = fs::read_to_string(trial.path().join("members.jsonl")).unwrap();
    assert!(samples.lines().any(|line| {
        let sample: serde_json::Value = serde_json::from_str(line).unwrap();
        sample["activity"]["members"]["s2"]["silent"].as_u64() > Some(0)
    }));
    let ended = assert_named(&lab, "unbounded-buffer", "expect: [{never: memory-growth}]");
    ended
        .expect(1)
        .says(&["BROKEN: never memory-growth", "would last for about"]);
    let page = fs::read_to_string(lab.out().join("report.html")).unwrap();
    assert!(page.contains("a follower is 128 entries behind") && !page.contains("<b>a follower"));
    assert!(page.contains("leader: s1") && page.contains("a thread is stuck in a write to s2"));
}

#[test]
#[ignore = "takes half an hour"]
fn each_flaw_is_named_in_nine_of_ten_runs() {
    let Some(lab) = lab("allcauses") else { return };
    let flaws = EXPERIMENT
        .split("{flaw: ")
        .skip(1)
        .map(|rest| rest.split('}').next().unwrap());
    let mut right = BTreeMap::from_iter(flaws.map(|flaw| (flaw, 0)));
    for _ in 0..10 {
        for (flaw, count) in &mut right {
            let (named, ended) = diagnose(&lab, flaw, "");
            println!("{flaw}: {named:?}");
            if named.first().map_or("none", String::as_str) == *flaw {
                *count += 1;
            } else {
                println!("{ended}");
            }
        }
    }
    println!("{right:#?}");
    assert!(right["none"] == 10 && right.values().all(|count| *count >= 9));
}
