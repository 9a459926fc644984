//! Tests that two runs do not share a machine.

use std::fs;

use super::QUIET;
use super::hosts::Hosts;
use crate::support::lab::QUICK;

#[test]
fn a_machine_that_another_run_uses_is_refused() {
    let Some(hosts) = Hosts::up(2) else { return };
    let fault = "faults: [{type: net.delay=100ms, on: {node: h1, allow_majority: true}}]\n";
    let rest = QUIET.replace("baseline: 1s", "baseline: 1s, fault: 10m") + fault;
    let mut earlier = hosts.start_run(&hosts.experiment("earlier", &rest));
    earlier.until_slow();
    let named = format!("the run {}-", hosts.name("earlier"));

    // A state directory of its own does not hide the other run.
    let later = hosts.experiment_with("later", "login: {state_dir: /tmp/other}", QUIET);
    let refused = hosts.start_run(&later).end();
    refused.expect(4).says(&[&format!("node h1: {named}")]);

    let local = format!("name: {}\n{QUICK}", hosts.name("local"));
    fs::write(hosts.dir().join("h1/tmp/local.yaml"), local).unwrap();
    let said = hosts.on(
        1,
        "~/.cache/depbench/depbench-* check /tmp/local.yaml 2>&1; echo $?",
    );
    assert!(said.contains(&named) && said.ends_with("\n4\n"), "{said}");

    // The claims end with the run, however it ends.
    earlier.kill();
    for host in [1, 2] {
        hosts.assert_gone("earlier", host);
    }
    hosts.check(&later).expect(0);
}
