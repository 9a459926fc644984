//! The links by role, which an experiment of `experiments/known-bugs` needs.

mod live;

use results::stats::{BoundVerdict, CellAnalysis, Symptom};
use results::{Absence, Analysis, Metric, Ops};
use vocab::ids::Phase;

use crate::support::lab::{LIGHT, Lab};

fn never(never: Symptom, cell: &CellAnalysis) -> BoundVerdict {
    let expectation = Absence {
        never,
        target: None,
    };
    expectation.judge(cell).unwrap().verdict
}

#[test]
fn clients_leave_a_leader_that_is_cut_off_from_its_followers() {
    let Some(lab) = Lab::as_root("towards") else {
        return;
    };
    lab.run_valid(&format!(
        "cluster: {{local: {{servers: 3}}}}
targets: [{{depfast-raft: {{durability: memory}}}}]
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
targets: [{{depfast-raft: {{durability: memory}}}}]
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
