//! Tests the absolute values of cells and the ratios between them, from the trials to the answer and the files.

use depbench_results as results;
use results::Analysis;
use results::answer::Answer;
use results::*;
use vocab::ids::{CellId, Phase};
use vocab::units::Span;

use crate::support::*;

/// The throughput that marks a trial as invalid.
const INVALID: usize = 7;

/// Each cell has a name, the number of its conditions, and the throughput of each trial.
fn analysed(cells: &[(&str, usize, &[usize])]) -> (TempRun, Analysis) {
    let run = run();
    for (cell_index, &(name, _, rates)) in (0..).zip(cells) {
        for (number, &rate) in (1..).zip(rates) {
            let setup = TrialSetup {
                cell_index,
                target: name.to_owned(),
                phases: PhaseSpan::in_turn([(Phase::Baseline, Span::seconds(1))]),
                ..setup(name, number)
            };
            let mut writer = run.trial(setup, wall()).unwrap();
            writer
                .interval(&second(Phase::Baseline, 0.0, &vec![2000; rate]))
                .unwrap();
            let validity = match rate {
                INVALID => Validity::invalid(InvalidCause::NodeFailed, "lost".to_owned()),
                _ => Validity::Valid,
            };
            writer.finish(validity, wall()).unwrap();
        }
    }
    let mut analysis = Analysis::of(&run).unwrap();
    for &(name, conditions, _) in cells {
        analysis.conditions.insert(CellId::new(name), conditions);
    }
    write_tables(&run, &analysis).unwrap();
    (run, analysis)
}

fn throughput_rows(run: &RunDir, file: &str) -> Vec<String> {
    let text = std::fs::read_to_string(run.path().join(file)).unwrap();
    let rows = text
        .lines()
        .filter_map(|line| line.split_once(",baseline,throughput,"));
    rows.map(|(_, numbers)| numbers.to_owned()).collect()
}

#[test]
fn a_ratio_between_cells_is_the_quotient_of_their_values() {
    let (run, _) = analysed(&[("a", 0, &[100, 400]), ("b", 0, &[200, 800])]);
    assert_eq!(
        throughput_rows(&run, "ratios.csv"),
        ["a,2.0000,1.9139,2.0900,2", "b,0.5000,0.4785,0.5225,2"]
    );
    // These trials cannot all be paired. Their geometric means are 330.19 and 928.32.
    let (run, _) = analysed(&[
        ("a", 0, &[100, INVALID, 400, 900]),
        ("b", 0, &[200, 5000, 800, INVALID]),
    ]);
    assert_eq!(
        throughput_rows(&run, "ratios.csv"),
        ["a,2.8114,0.1671,66.5000,3", "b,0.3557,0.0150,5.9850,3"]
    );
}

#[test]
fn comparable_cells_follow_the_first_that_has_results() {
    let (_, analysis) = analysed(&[
        ("lost", 0, &[INVALID; 2]),
        ("a", 0, &[100; 2]),
        ("other", 1, &[400; 2]),
        ("b", 0, &[200; 2]),
    ]);
    let sheet = Answer::of(&analysis).overview.unwrap().sheet;
    let column = |name: &str| {
        let index = sheet.head.iter().position(|head| head == name).unwrap();
        Vec::from_iter(sheet.rows.iter().map(|row| row[index].as_str()))
    };
    assert_eq!(column("cell"), ["lost", "a", "b", "other"]);
    assert_eq!(column("throughput")[..2], ["", "100/s [96, 104]"]);
    assert_eq!(
        column("throughput ratio"),
        ["", "reference", "2.00x [1.91, 2.09]", ""]
    );
}

#[test]
fn one_valid_trial_gives_no_interval_and_says_so() {
    let (run, analysis) = analysed(&[("a", 0, &[100, INVALID])]);
    assert_eq!(
        throughput_rows(&run, "estimates.csv"),
        ["100.0000,100.0000,,,1"]
    );
    let answer = Answer::of(&analysis);
    for text in [answer.baseline_table(None), answer.markdown()] {
        assert!(text.contains("one trial gives no interval"), "{text}");
    }
}
