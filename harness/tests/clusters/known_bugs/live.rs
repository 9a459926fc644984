//! Measures the two quickest experiments of `experiments/known-bugs`. The recorded runs judge all of them.

use results::Analysis;
use results::stats::{BoundVerdict, Symptom};

use super::never;
use crate::support::lab::Lab;
use crate::support::needs_program;
use crate::support::repeat::repeat_if_stalled;

/// Checks that the affected case shows the symptom and that its control does not.
fn fails_only_where_affected(test: &str, program: &str, file: &str, symptom: Symptom) {
    let Some(lab) = Lab::as_root(test).filter(|_| needs_program(test, program)) else {
        return;
    };
    let body = Vec::from_iter(file.lines().filter(|line| !line.starts_with("name:"))).join("\n");
    repeat_if_stalled(&lab.out(), || {
        let ended = lab.start(&body).end();
        lab.assert_clean();
        let analysis = Analysis::of(&lab.results()).unwrap();
        let verdict = |case| {
            let cell = analysis
                .cells
                .iter()
                .find(|cell| cell.id.as_str().ends_with(case));
            never(symptom, cell.unwrap())
        };
        let [affected, control] = ["affected", "control"].map(verdict);
        assert_ne!(affected, BoundVerdict::Inside, "{ended}");
        assert_ne!(control, BoundVerdict::Outside, "{ended}");
        if [affected, control] == [BoundVerdict::Outside, BoundVerdict::Inside] {
            ended.expect(1).says(&[symptom.as_str()]);
            return Ok(());
        }
        println!("{ended}");
        Err("a verdict was undecided".to_owned())
    });
}

#[test]
fn a_returning_follower_deposes_the_leader_of_etcd_without_pre_vote() {
    let file = include_str!("../../../../experiments/known-bugs/etcd-returning-follower.yaml");
    fails_only_where_affected("prevote", "etcd", file, Symptom::NeedlessElection);
}

#[test]
fn a_stalled_first_standby_stops_postgres() {
    let file = include_str!("../../../../experiments/known-bugs/postgres-first-standby.yaml");
    fails_only_where_affected("standby", "pg_ctlcluster", file, Symptom::StaysDown);
}
