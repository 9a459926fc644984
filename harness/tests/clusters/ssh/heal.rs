//! Healing one host while another run holds others: they share this machine's control groups, loop disks and swap.

use std::fs;
use std::path::{Path, PathBuf};

use testenv::MachineLock;

use super::hosts::Hosts;
use crate::support::lab::LIGHT;
use crate::support::live::kill_at_once;
use crate::support::program::Program;

/// Writes an experiment with a server on one host and its load on another. It has CPU, disk and network faults, plus `more`.
fn experiment(hosts: &Hosts, name: &str, server: usize, more: &[&str]) -> PathBuf {
    let kinds = [
        "cpu.quota: {share: 5%}",
        "disk.throughput: {rate: 100KB/s}",
        // This uses a delay line. Its process dies with the others, after which only control traffic gets through.
        "net.delay: {delay: 20ms}",
    ];
    let kinds = kinds.iter().chain(more).enumerate();
    let faults: String = kinds
        .map(|(i, kind)| {
            format!("  - {{name: f{i}, type: {{{kind}}}, on: {{node: h{server}, allow_majority: true}}}}\n")
        })
        .collect();
    let text_of = format!(
        "name: {}
cluster:
  ssh:
    config: {}
    disk: {{own: 64MiB}}
    nodes: [{{name: h{server}, roles: [server]}}, {{name: h{}, roles: [client]}}]
targets: [{{depfast-raft: {{}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 1s, fault: 600s}}
faults:
{faults}",
        hosts.name(name),
        hosts.ssh_config().display(),
        server + 2
    );
    hosts.file(&format!("{name}.yaml"), &text_of)
}

fn until_faulty(run: &mut Program, file: &Path, faults: usize) {
    let events = file
        .with_extension("out")
        .join("trials/depfast-raft/1/events.csv");
    run.wait_until("the faults are in force", || {
        let events = fs::read_to_string(&events).unwrap_or_default();
        events.matches("fault-effective").count() == faults
    });
}

fn agents(hosts: &Hosts, host: usize) -> Vec<i32> {
    let programs = hosts.programs(host).into_iter();
    let agents =
        programs.filter(|(_, line)| line.contains("/depbench-") && line.contains(" agent "));
    agents.map(|(pid, _)| pid).collect()
}

#[test]
fn healing_one_host_leaves_the_run_on_another_alone() {
    let _swap = MachineLock::swap();
    let Some(hosts) = Hosts::up(4) else { return };
    // Swap space that one host adds is shared by all of them.
    let dead_file = experiment(&hosts, "dead", 1, &["memory.limit: {bytes: 256MiB}"]);
    let mut dead = hosts.start_run(&dead_file);
    until_faulty(&mut dead, &dead_file, 4);
    let live_file = experiment(&hosts, "live", 2, &[]);
    let mut live = hosts.start_run(&live_file);
    until_faulty(&mut live, &live_file, 3);

    // Kill the controller, and every process on the server's host that could clean up.
    let on_host = hosts.programs(1).into_iter().map(|(pid, _)| pid);
    kill_at_once(&on_host.chain([dead.pid()]).collect::<Vec<_>>());
    drop(dead);
    let left = hosts.traces("dead", 1);
    for kind in ["/sys/fs/cgroup/", "/dev/loop"] {
        assert!(left.iter().any(|line| line.starts_with(kind)), "{left:#?}");
    }
    let others = || (hosts.traces("live", 2), agents(&hosts, 2));
    let before = others();

    let said = hosts.heal("dead");
    assert!(said.contains("h1: healed: dead-"), "{said}");
    let of_its_machines = |line: &str| line.starts_with("h1: ") || line.starts_with("h3: ");
    let mut lines = said.lines().filter(|line| !line.is_empty());
    assert!(lines.all(of_its_machines), "{said}");
    assert_eq!(hosts.traces("dead", 1), Vec::<String>::new(), "{said}");
    assert!(
        before.0.iter().any(|line| line.starts_with("db-")),
        "{before:#?}"
    );
    assert_eq!(others(), before, "{said}");
    assert!(!live.has_ended());
    let ended = live.interrupt();
    ended.expect(130).says(&["everything was undone"]);
}
