//! Injects the documented example of every fault into a running cluster.

use experiment::from_text;
use faults::{Availability, FaultType, Topology, available};
use node::cgroup::{CgroupMode, Hierarchies};
use node::facts::Facts;
use testenv::MachineLock;

use crate::support::lab::{LIGHT, Lab};
use crate::support::leftovers::{pids, texts};
use crate::support::program::Program;
use crate::support::{skip, wait_until_none};

/// Returns the examples from the documentation page of the fault type `name`.
fn examples(name: &str) -> Vec<FaultType> {
    let family = name.split('.').next().unwrap().replace("net", "network");
    let page = format!(
        "{}/../docs/reference/faults/{family}.md",
        env!("CARGO_MANIFEST_DIR")
    );
    let text = std::fs::read_to_string(&page).unwrap();
    let blocks = text.split("```yaml\n").skip(1);
    let blocks = blocks.map(|rest| rest.split_once("```").unwrap().0);
    let kinds: Vec<FaultType> = blocks
        .filter(|block| block.starts_with("name:"))
        .map(|block| from_text(&page, block.to_owned()).unwrap_or_else(|error| panic!("{error}")))
        .flat_map(|experiment| experiment.cells)
        .flat_map(|cell| cell.faults)
        .map(|fault| fault.kind)
        .filter(|kind| kind.name() == name)
        .collect();
    assert!(!kinds.is_empty(), "{page} has no example");
    kinds
}

/// Returns the examples that this machine supports with `topology`. Those that may kill a server come last.
pub(crate) fn possible(topology: Topology) -> Vec<FaultType> {
    let facts = Facts::gather().unwrap();
    let names = faults::list().iter().map(|fault| fault.name);
    let mut kinds: Vec<FaultType> = names.flat_map(examples).collect();
    kinds.retain(|kind| match available(kind, &facts, topology) {
        Availability::Yes { .. } => true,
        Availability::No { reason, .. } => {
            skip(&kind.to_string(), &reason);
            false
        }
    });
    kinds.sort_by_key(|kind| ["memory.limit", "process.kill"].contains(&kind.name()));
    kinds
}

/// Returns the part after `cluster` of an experiment whose nodes support these faults. The layer that delays syncs is set up at
/// the start only if a fault in the file needs it.
pub(crate) fn experiment(kinds: &[FaultType], node: &str) -> String {
    let is_layered =
        |kind: &&FaultType| matches!(kind, FaultType::DiskLatency(_) | FaultType::DiskStall(_));
    // The last is the stall, whose layer serves the others too.
    let (phase, fault) = match kinds.iter().rfind(is_layered) {
        Some(kind) => {
            let kind = serde_json::to_string(kind).unwrap();
            let fault =
                format!("faults: [{{name: layered, type: {kind}, on: {{node: {node}}}}}]\n");
            (", fault: 3s", fault)
        }
        None => ("", String::new()),
    };
    format!(
        "targets: [{{depfast-raft: {{}}}}]\n{LIGHT}phases: {{warmup: 0s, baseline: 1s{phase}}}\n{fault}"
    )
}

/// Calls `inject` to start `depbench inject` for each fault, on all nodes at once.
pub(crate) fn inject_all(
    kinds: &[FaultType],
    nodes: &[String],
    inject: impl Fn(&[&str]) -> Program,
) {
    for kinds in kinds.chunks(nodes.len()) {
        let start = |(kind, node): (&FaultType, &String)| {
            let fault = serde_json::to_string(kind).unwrap();
            inject(&["inject", "--node", node, "--fault", &fault, "--for", "1s"])
        };
        let running: Vec<_> = kinds.iter().zip(nodes).map(start).collect();
        for (kind, program) in kinds.iter().zip(running) {
            println!("{kind}");
            let ended = program.end();
            ended.says(&["injected, for 1s", "cleared"]);
            // A fault may have no measurable effect on an idle server.
            assert!(matches!(ended.status.code(), Some(0 | 2)), "{ended}");
        }
    }
}

#[test]
fn members_under_a_share_of_their_memory_avoid_rseq_on_cgroup_v1() {
    let _swap = MachineLock::swap();
    let Some(lab) = Lab::as_root("rseq") else {
        return;
    };
    let mut run = lab.start(&format!(
        "cluster: {{local: {{servers: 1, disk: shared}}}}\ntargets: [{{depfast-raft: {{}}}}]\n{LIGHT}\
         phases: {{baseline: 5m, fault: 5s}}\nfaults: [{{type: {{memory.limit: {{share: 50%}}}}, on: {{node: s1}}}}]\n"
    ));
    let mark = format!("DEPBENCH_RUN={}", lab.name());
    let member = || {
        let servers = pids().filter(|pid| texts(*pid, "cmdline").contains(" serve "));
        servers
            .map(|pid| texts(pid, "environ"))
            .find(|environment| environment.contains(&mark))
    };
    run.wait_until("its member runs", || member().is_some());
    let is_v1 = Hierarchies::detect().mode() == CgroupMode::V1;
    assert_eq!(member().unwrap().contains("glibc.pthread.rseq=0"), is_v1);
    run.interrupt();
    lab.assert_clean();
}

#[test]
fn injects_and_clears_faults_on_a_kept_cluster() {
    let _swap = MachineLock::swap();
    let Some(lab) = Lab::as_root("documented") else {
        return;
    };
    let kinds = possible(Topology::Hub);
    let run = lab.keep(&format!(
        "cluster: {{local: {{servers: 5, clients: 1, disk: {{own: 128MiB}}}}}}\n{}",
        experiment(&kinds, "s1")
    ));
    // Other tests may have clusters on this machine too.
    let name = lab.results().environment().run.clone();
    let nodes = [1, 2, 3, 4, 5].map(|number| format!("{name}/s{number}"));
    let pause = |length: &[&str]| {
        let pause = ["inject", "--node", &nodes[1], "--fault", "process.pause"];
        lab.depbench(&[&pause[..], length].concat())
    };
    let ended = pause(&["--for", "1s"]).end();
    ended
        .expect(0)
        .says(&["processes stopped", "the fault took effect", "cleared"]);
    // Killing `depbench inject` also clears its fault.
    let mark = format!("DEPBENCH_RUN={name} ");
    let stopped = || {
        let ours = pids().filter(|pid| texts(*pid, "environ").contains(&mark));
        let stopped = ours.filter(|pid| texts(*pid, "status").contains("State:\tT"));
        stopped.collect::<Vec<_>>()
    };
    let mut endless = pause(&[]);
    endless.until_printed("injected, until Ctrl-C", 1);
    endless.wait_until("its server is stopped", || !stopped().is_empty());
    endless.kill();
    wait_until_none("stopped servers", stopped);
    let link = ["inject", "--node", &nodes[1], "--to", "s1"];
    let wrong = [&link[..], &["--fault", "cpu.quota=5%"]].concat();
    lab.depbench(&wrong).end().expect(3).says(&["not a link"]);

    inject_all(&kinds, &nodes, |arguments| lab.depbench(arguments));
    lab.assert_sound(&run.interrupt(), 1);
}
