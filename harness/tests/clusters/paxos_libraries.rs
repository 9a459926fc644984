//! S-Paxos and libPaxos. The user must supply the builds, whose folders are taken from `DEPBENCH_S_PAXOS` and
//! `DEPBENCH_LIBPAXOS`.

use crate::support::build_folder;
use crate::support::lab::Lab;

fn serves_with_three_and_nine_replicas(target: &str, variable: &str) {
    let build = build_folder(variable);
    for servers in [3, 9] {
        let lab = Lab::new(target);
        lab.run_valid(&format!(
            "cluster: {{local: {{servers: {servers}, budget: none, pin: none, disk: shared}}}}
targets: [{{{target}: {{path: {build}}}}}]
workload: {{clients: 9, connections: 9, think: 20ms}}
phases: {{warmup: 2s, baseline: 3s}}
"
        ));
        let intervals = lab.results().trials().unwrap()[0].intervals().unwrap();
        let writes: u64 = intervals.iter().map(|interval| interval.ok).sum();
        assert!(writes > 100, "{intervals:?}");
    }
}

#[test]
#[ignore = "needs a build from source in DEPBENCH_S_PAXOS"]
fn s_paxos_serves() {
    serves_with_three_and_nine_replicas("s-paxos", "DEPBENCH_S_PAXOS");
}

#[test]
#[ignore = "needs a build from source in DEPBENCH_LIBPAXOS"]
fn libpaxos_serves() {
    serves_with_three_and_nine_replicas("libpaxos", "DEPBENCH_LIBPAXOS");
}
