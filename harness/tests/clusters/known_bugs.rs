//! The two quickest experiments of `experiments/known-bugs`, and the links by role, which another one needs.

use results::stats::{BoundVerdict, CellAnalysis, Symptom};
use results::{Absence, Analysis, Metric, Ops};
use vocab::ids::Phase;

use crate::support::lab::{LIGHT, Lab};
use crate::support::needs_program;
use crate::support::repeat::until_conclusive;

fn never(never: Symptom, cell: &CellAnalysis) -> BoundVerdict {
    let expectation = Absence {
        never,
        target: None,
    };
    expectation.judge(cell).unwrap().verdict
}

/// Checks that the affected case shows the symptom and that its control does not.
fn fails_only_where_affected(test: &str, program: &str, file: &str, symptom: Symptom) {
    let Some(lab) = Lab::as_root(test).filter(|_| needs_program(test, program)) else {
        return;
    };
    let body = Vec::from_iter(file.lines().filter(|line| !line.starts_with("name:"))).join("\n");
    until_conclusive(&lab.out(), || {
        let ended = lab.run_valid(&body);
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
    let file = include_str!("../../../experiments/known-bugs/etcd-returning-follower.yaml");
    fails_only_where_affected("prevote", "etcd", file, Symptom::NeedlessElection);
}

#[test]
fn a_stalled_first_standby_stops_postgres() {
    let file = include_str!("../../../experiments/known-bugs/postgres-first-standby.yaml");
    fails_only_where_affected("standby", "pg_ctlcluster", file, Symptom::StaysDown);
}

#[test]
fn clients_leave_a_leader_that_is_cut_off_from_its_followers() {
    let Some(lab) = Lab::as_root("towards") else {
        return;
    };
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3}}}}
targets: [{{depfast-raft: {{}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 2s, fault: 10s}}
faults: [{{name: cut, type: {{net.partition: {{}}}}, on: {{role: follower, count: 2, to: leader, allow_majority: true}}}}]
sweep: {{workload.exactly_once: [false, true]}}
"
    ));
    // The followers need an election only if they lost the leader, and can win one only if they reach each other.
    let analysis = Analysis::of(&lab.results()).unwrap();
    assert_eq!(analysis.cells.len(), 2);
    for cell in &analysis.cells {
        assert!(cell.trials[0].effects.leader_changes > 0);
        assert_eq!(never(Symptom::StaysDown, cell), BoundVerdict::Inside);
    }
}

#[test]
fn a_delay_from_the_leader_to_one_follower_spares_the_clients() {
    let Some(lab) = Lab::as_root("fromleader") else {
        return;
    };
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3}}}}
targets: [{{depfast-raft: {{}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 2s, fault: 6s}}
faults: [{{type: net.delay=400ms, on: leader->follower}}]
"
    ));
    let analysis = Analysis::of(&lab.results()).unwrap();
    let cell = &analysis.cells[0];
    assert_eq!(cell.trials[0].record.links.len(), 1);
    // A delay on all links of the leader would make every request slower than this.
    let median = cell.compared_value(&Metric::P50, Ops::All, Phase::Fault);
    assert!(median.unwrap() < 400.0, "{median:?}");
}
