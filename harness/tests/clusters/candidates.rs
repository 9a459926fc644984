//! Two sides compared in one run, as twins and in turn.

use std::fs;

use results::CandidateComparison;
use trials::run::RunReport;

use crate::support::PROGRAM;
use crate::support::lab::Lab;

/// The candidate is offered a fifth of the load, so it is worse on any machine. It is served by "another" build.
fn experiment(rest: &str) -> String {
    format!(
        "cluster: {{local: {{servers: 1, disk: shared}}}}
targets: [{{depfast-raft: {{durability: memory}}}}]
workload: {{clients: 8, connections: 4, mode: {{open: {{rate: 200/s}}}}}}
phases: {{warmup: 0s, baseline: 1s}}
compare:
  candidate: {{workload.mode.open.rate: 40/s, targets.depfast-raft.path: {PROGRAM}}}
  {rest}
"
    )
}

fn comparison(lab: &Lab) -> CandidateComparison {
    let mut analysis = RunReport::of(&lab.results()).unwrap().analysis;
    analysis.comparisons.remove(0)
}

#[test]
fn twins_are_cleaned_up_after_a_kill_and_resume_until_decided() {
    let Some(lab) = Lab::as_root("twins") else {
        return;
    };
    let mut run = lab.start(&experiment("\nmeasure: {until: decided}"));
    run.until("both sides at once", 2);
    run.kill();
    lab.assert_clean_soon();

    // The remaining trial of a pair is repeated together with its twin.
    let trials = lab.out().join("trials");
    fs::remove_dir_all(trials.join("depfast-raft,side=candidate/1")).unwrap();
    let ended = lab.resume().end();
    lab.assert_clean();
    ended.expect(1).says(&[
        "side=reference/1 is measured again",
        "The candidate of depfast-raft is worse than the reference",
    ]);
    let found = comparison(&lab);
    assert!(found.pairs >= 3 && found.twins == found.pairs, "{found:?}");
    for trial in lab.results().trials().unwrap() {
        assert!(!trial.twin_samples().unwrap().is_empty());
    }
    lab.resume()
        .end()
        .expect(1)
        .never_says(&["both sides at once"]);
}

#[test]
fn without_twins_the_sides_run_in_turn() {
    let lab = Lab::new("in-turn");
    let ended = lab.run_valid(&experiment("twins: false\ntrials: 2"));
    ended.says(&["trial 4 of 4", "one after the other"]);
    let found = comparison(&lab);
    assert_eq!((found.pairs, found.twins), (2, 0));
}
