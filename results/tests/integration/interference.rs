//! Tests that interference is reported with the results, and withholds only the verdicts that it could explain.

use depbench_results as results;
use results::Analysis;
use results::answer::Answer;
use results::stats::BoundVerdict;
use results::*;
use vocab::ids::Phase;

use crate::support::*;

/// Two cells with trials of a baseline of 4 s and a fault of 2 s, in which the service falls to `left` per second, while
/// somebody copies files through the fault phase of the disturbed ones.
fn analysed(trials: u32, disturbed: u32, left: [usize; 2]) -> Analysis {
    analysed_with_copying_in(Phase::Fault, trials, disturbed, left)
}

fn analysed_with_copying_in(
    busy: Phase,
    trials: u32,
    disturbed: u32,
    left: [usize; 2],
) -> Analysis {
    let mut environment = environment();
    let machine = r#"{"host": "m", "kernel": "", "system": "", "processor": "", "cpus": 2, "memory_bytes": 1, "cgroups": "v2"}"#;
    let node = r#"{"node": "s1", "purpose": "server", "host": "m", "address": "", "pinned_to": [], "disk": ""}"#;
    environment.machines = vec![serde_json::from_str(machine).unwrap()];
    environment.nodes = vec![serde_json::from_str(node).unwrap()];
    let run = run_in(&environment);
    for (index, left) in (0..).zip(left) {
        for number in 1..=trials {
            let mut setup = setup(&format!("etcd-{index}"), number);
            setup.cell_index = index;
            let mut writer = run.trial(setup, wall()).unwrap();
            let mut moved = 0;
            for at in 0..=6_u64 {
                let (phase, count) = if at < 4 {
                    (Phase::Baseline, 1000)
                } else {
                    (Phase::Fault, left)
                };
                let name = "s1".parse().unwrap();
                let mut sample = NodeSample::new(seconds(at as f64), name, SampleScope::Node);
                sample.disk_read_bytes = Some(0);
                sample.disk_write_bytes = Some(at * 1_000_000);
                sample.pressure_io_us = Some(at * 900_000);
                sample.machine_disk_bytes = Some(moved);
                sample.periods = Some(at * 100);
                sample.throttled_periods = Some(at * 30);
                writer.sample(&sample).unwrap();
                let copied = phase == busy && number <= disturbed;
                moved += if copied { 400_000_000 } else { 3_000_000 };
                if at < 6 {
                    let micros = vec![1000; count + count.min(number as usize)];
                    writer.interval(&second(phase, at as f64, &micros)).unwrap();
                }
            }
            writer.finish(Validity::Valid, wall()).unwrap();
        }
    }
    let mut analysis = Analysis::of(&run).unwrap();
    let expectation = r#"{"of": "throughput", "at_least": "0.95x"}"#;
    analysis.expect(&[serde_json::from_str(expectation).unwrap()]);
    analysis
}

#[test]
fn disk_interference_is_not_blamed_on_the_fault() {
    let judged = |trials, disturbed| {
        let analysis = analysed(trials, disturbed, [280, 280]);
        let verdict = analysis.cells[0].expectations[0].verdict;
        (
            verdict,
            Answer::of(&analysis).markdown() + &table::text(&analysis),
        )
    };
    let busy = "disk was busy with something else for 100 % of the fault phase";
    for few in [3, 5] {
        let (quiet, text) = judged(few, 0);
        assert!(
            quiet == BoundVerdict::Outside && !text.contains(busy),
            "{text}"
        );
        let (noisy, text) = judged(few, few);
        assert_eq!(noisy, BoundVerdict::Undecided, "{text}");
        assert!(text.contains(busy) && text.contains("not quiet"), "{text}");
    }
    let (_, text) = judged(3, 0);
    // A server that uses up its CPU budget is doing its work.
    assert!(!text.contains("used up"), "{text}");
    let throttled = analysed(1, 0, [280, 280]).cells[0].trials[0]
        .interference
        .throttled;
    assert_eq!(throttled.map(|share| (share * 100.0).round()), Some(30.0));
    // One disturbed trial among many does not affect the verdict.
    let (most, text) = judged(12, 1);
    assert_eq!(most, BoundVerdict::Outside, "{text}");
    assert!(
        text.contains(&format!("{busy}, in 1 of 12 trials")),
        "{text}"
    );
}

#[test]
fn a_disturbed_baseline_excuses_no_loss_but_may_hide_one() {
    let cells = analysed_with_copying_in(Phase::Baseline, 3, 3, [1000, 280]).cells;
    let verdicts = [0, 1].map(|cell| cells[cell].expectations[0].verdict);
    assert_eq!(verdicts, [BoundVerdict::Undecided, BoundVerdict::Outside]);
}

#[test]
fn the_answer_does_not_blame_the_fault_for_what_noise_could_explain() {
    let answer = |disturbed| {
        Answer::of(&analysed(5, disturbed, [280, 280])).paragraphs[0]
            .text
            .clone()
    };
    let doubt = "Other work disturbed one phase more than the other";
    let (quiet, noisy) = (answer(0), answer(5));
    assert!(
        quiet.contains("throughput fell") && !quiet.contains(doubt),
        "{quiet}"
    );
    assert!(noisy.contains(doubt), "{noisy}");
}
