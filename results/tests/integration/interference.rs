//! Tests that interference is reported with the results, and withholds only the verdicts that it could explain.

use depbench_results as results;
use results::Analysis;
use results::answer::Answer;
use results::stats::{BoundVerdict, Metric};
use results::*;
use vocab::ids::{CellId, Phase};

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
    recorded(trials, [4, 2], false, |cell, number, phase, _| {
        let count = if phase == Phase::Baseline {
            1000
        } else {
            left[cell]
        };
        (count, 1000, phase == busy && number <= disturbed)
    })
}

/// Records two cells with these seconds of baseline and fault, and perhaps a third as their controls.
/// For each cell, trial, phase and second, `service` gives the number
/// of requests, their latency in microseconds, and whether somebody is copying files.
fn recorded(
    trials: u32,
    [baseline, fault]: [u64; 2],
    has_controls: bool,
    service: impl Fn(usize, u32, Phase, u64) -> (usize, u64, bool),
) -> Analysis {
    let mut environment = environment();
    let machine = r#"{"host": "m", "kernel": "", "system": "", "processor": "", "cpus": 2, "memory_bytes": 1, "cgroups": "v2"}"#;
    let node = r#"{"node": "s1", "purpose": "server", "host": "m", "address": "", "pinned_to": [], "disk": ""}"#;
    environment.machines = vec![serde_json::from_str(machine).unwrap()];
    environment.nodes = vec![serde_json::from_str(node).unwrap()];
    let run = run_in(&environment);
    for index in 0..2 + u32::from(has_controls) {
        for number in 1..=trials {
            let mut setup = setup(&format!("etcd-{index}"), number);
            setup.cell_index = index;
            setup.design = has_controls.then(|| Design {
                control: Some(CellId::new("etcd-2")),
                may_lengthen: false,
            });
            let mut writer = run.trial(setup, wall()).unwrap();
            let mut moved = 0;
            for at in 0..=baseline + fault {
                let phase = if at < baseline {
                    Phase::Baseline
                } else {
                    Phase::Fault
                };
                let (count, micros, copied) = service(index as usize, number, phase, at);
                let name = "s1".parse().unwrap();
                let mut sample = NodeSample::new(seconds(at as f64), name, SampleScope::Node);
                sample.disk_read_bytes = Some(0);
                sample.disk_write_bytes = Some(at * 1_000_000);
                sample.pressure_io_us = Some(at * 900_000);
                sample.machine_disk_bytes = Some(moved);
                sample.periods = Some(at * 100);
                sample.throttled_periods = Some(at * 30);
                writer.sample(&sample).unwrap();
                moved += if copied { 400_000_000 } else { 3_000_000 };
                if at < baseline + fault {
                    let micros = vec![micros; count + count.min(number as usize)];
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
    let [paused, _] = analysed(1, 0, [280, 280]).cells[0].trials[0].healthy.paused;
    assert_eq!((paused * 100.0).round(), 30.0);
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

/// Five trials of 8 and 8 s. In the first cell the fault is harmless, and in the second it takes a fifth of the throughput.
/// Somebody copies files for two seconds from the second that `start` gives, and only `left` requests are then served.
fn beside_bursts(start: impl Fn(usize, u32) -> u64, left: usize) -> Analysis {
    recorded(5, [8, 8], true, |cell, number, phase, at| {
        let is_faulty = cell < 2 && phase == Phase::Fault;
        let usual = if is_faulty && cell == 1 { 800 } else { 1000 };
        match at.checked_sub(start(cell, number)) {
            Some(0 | 1) => (if is_faulty { left } else { 250 }, 9000, true),
            // The end of a burst is too weak to be noticed.
            Some(2) => (usual * 3 / 4, 4000, false),
            _ => (usual, 1000, false),
        }
    })
}

fn verdicts(analysis: &Analysis) -> [BoundVerdict; 2] {
    [0, 1].map(|cell| analysis.cells[cell].expectations[0].verdict)
}

fn in_either_phase(_cell: usize, number: u32) -> u64 {
    [2, 10, 4, 12, 9][number as usize - 1]
}

/// The bursts take three seconds of eight, from three faults and from two baselines.
#[test]
fn the_quiet_seconds_give_the_interval_but_not_the_ratio() {
    let analysis = beside_bursts(in_either_phase, 250);
    let ratio = analysis.cells[1]
        .ratio(&Metric::Throughput, Phase::Fault)
        .unwrap();
    let disturbed = |usual: f64| (5.0 * usual + 2.0 * 250.0 + 0.75 * usual) / (8.0 * usual);
    let measured = 0.8 * disturbed(800.0).powf(0.6) / disturbed(1000.0).powf(0.4);
    let (low, high) = ratio.interval.unwrap();
    assert!((ratio.estimate - measured).abs() < 0.005, "{ratio:?}");
    assert!(
        low == ratio.estimate && (0.8..0.81).contains(&high),
        "{ratio:?}"
    );
    assert_eq!(
        verdicts(&analysis),
        [BoundVerdict::Inside, BoundVerdict::Outside]
    );
}

#[test]
fn disturbances_that_come_with_the_fault_are_not_left_out() {
    let analysis = beside_bursts(
        |cell, number| match (cell, number) {
            (_, 1) => 2,
            (2, _) => u64::MAX,
            _ => 10,
        },
        250,
    );
    assert_ne!(verdicts(&analysis)[0], BoundVerdict::Inside);
}

#[test]
fn an_outage_is_not_put_down_to_other_work() {
    let analysis = beside_bursts(in_either_phase, 0);
    assert_ne!(verdicts(&analysis)[0], BoundVerdict::Inside);
}
