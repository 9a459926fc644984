//! `check` refuses machines on which the run would fail, and what it approves runs.

use super::QUIET;
use super::hosts::Hosts;
use crate::support::needs_program;

fn reject(hosts: &Hosts, source: &str) {
    hosts.on(
        1,
        &format!(
            "iptables -A INPUT -s {source} -p tcp --dport 6379 -j REJECT --reject-with tcp-reset"
        ),
    );
}

#[test]
fn a_connection_that_a_firewall_blocks_is_named() {
    let Some(hosts) = Hosts::up(3).filter(|_| needs_program("a firewall", "redis-server")) else {
        return;
    };
    let target = r#"targets:
  - command:
      name: own
      driver: redis
      port: 6379
      durability: memory
      start: [redis-server, --protected-mode, "no"]
      form: ["false"]
"#;
    let file = hosts.experiment("peers", target);
    reject(&hosts, "10.78.0.12");
    let told =
        "; h2 cannot connect to h1 at 10.78.0.11:6379 (connection refused); check the firewalls";
    hosts.check(&file).expect(4).says(&[told]);
    hosts.start_run(&file).end().expect(2).says(&[told]);

    // These members get ready, because they use another port among themselves.
    reject(&hosts, "10.78.0.13");
    let refused = hosts.check(&hosts.experiment("clients", QUIET));
    refused
        .expect(4)
        .says(&["not possible: h3 cannot connect to h1 at 10.78.0.11:6379"]);
}

#[test]
fn a_fault_on_a_role_is_prepared_on_every_machine() {
    let Some(hosts) = Hosts::up(4) else { return };
    hosts.on(3, "mount -t tmpfs tmpfs /var/lib/depbench");
    let fault = "faults: [{name: slow, type: {disk.iops: {rate: 10/s}}, on: {role: follower}}]\n";
    let file = hosts.experiment("role", &(QUIET.replace("1s}", "1s, fault: 5s}") + fault));
    let refused = hosts.check(&file);
    refused.expect(4).says(&[
        "not possible: fault slow (disk.iops",
        "-h3/disk is not on a single disk",
    ]);
}

#[test]
fn a_link_is_late_lossy_and_narrow_and_differs_by_direction() {
    let Some(hosts) = Hosts::up(2) else { return };
    // One agent probes and injects these faults one after the other, which takes over 6 s beside the other tests.
    let rest = "targets: [{depfast-raft: {}}]
workload: {clients: 8, think: 20ms, value: 2KB, write: 50%, keys: {uniform: {count: 4}}}
phases: {warmup: 0s, baseline: 4s, fault: 14s}
faults:
  - {name: down, type: {net.delay: {delay: 20ms, direction: in}}, on: {node: h1}}
  - {name: up, type: {net.delay: {delay: 10ms}}, on: {node: h1}}
  - {name: lossy, type: {net.loss: {share: 2%, direction: both}}, on: {node: h1}}
  - {name: narrow, type: {net.rate: {rate: 50KB/s}}, on: {node: h1}}
";
    let file = hosts.experiment("link", rest);
    hosts.check(&file).expect(0).says(&[
        "net.rate, by delay line on the node",
        "every fault could be prepared",
    ]);
    hosts.run_valid(&file);
    hosts.assert_gone("link", 1);
}
