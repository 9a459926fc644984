//! A fault that takes each follower in turn.

use results::{Analysis, Ops};
use vocab::ids::Phase;

use crate::support::lab::Lab;
use crate::support::needs_program;
use crate::validity::{described, script};

fn experiment(rest: &str) -> String {
    // The clients depend on the second follower alone, which `role: follower` would never pick.
    let fields = [
        &script(
            "exec etcd --listen-client-urls=http://{address}:{port} --advertise-client-urls=http://{address}:{port}",
        ),
        r#"leader: {text: "{name}", is: s1}"#,
        "group: {text: any}",
        "endpoints: s3",
    ];
    let rest = format!(
        "phases: {{warmup: 0s, baseline: 2s, fault: 7s}}
faults: [{{name: slow, type: {{process.pause: {{}}}}, on: {{role: follower, count: each}}}}]\n{rest}"
    );
    described(3, &fields, &rest).replace("driver: redis", "driver: etcd")
}

#[test]
fn the_worst_turn_stands_for_the_fault() {
    if !needs_program("turns", "etcd") {
        return;
    }
    let lab = Lab::new("turns");
    let ended = lab.run_valid(&experiment(""));
    ended.says(&["those of the worst turn"]);
    let analysis = Analysis::of(&lab.results()).unwrap();
    let trial = &analysis.cells[0].trials[0];
    let nodes = Vec::from_iter(trial.turns.iter().map(|turn| turn.node.as_str()));
    assert_eq!(nodes, ["s3", "s2"], "{ended}");
    let counted = trial.phase(Phase::Fault, Ops::All).unwrap().rps;
    assert!((counted - trial.turns[0].rps).abs() < 1.0, "{ended}");
}

#[test]
fn plan_shows_the_fault_of_each_case_and_rejects_conflicts() {
    let lab = Lab::new("turnplan");
    let plan = |rest: &str| {
        let file = lab.file(&experiment(rest));
        lab.depbench(&["plan", file.to_str().unwrap()]).end()
    };
    plan("cases: [{labels: {is: a}}, {labels: {is: b}, set: {faults.slow.on: {node: s1}}}]").says(
        &[
            "on each follower in turn during fault (in own,is=a)",
            "on s1 during fault (in own,is=b)",
        ],
    );
    plan("expect: [{never: stays-down}]").says(&["`count: each` cannot be used with `never`"]);
    plan("sweep: {phases.fault: [6s]}").says(&["a fault phase of at least 7s"]);
}
