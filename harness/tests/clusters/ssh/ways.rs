//! Tests network layouts: a jump host, and separate networks for data and control.

use std::fs;
use std::path::Path;

use super::accounts::ACCOUNT;
use super::hosts::{Hosts, change};
use crate::support::lab::LIGHT;
use crate::support::{needs_program, wait_until};

/// Cuts `host` off from all others.
fn partition(host: &str, length: &str) -> String {
    format!(
        "targets: [{{depfast-raft: {{}}}}]\n{LIGHT}\
         phases: {{warmup: 0s, baseline: 2s, fault: {length}, recovery: 1s}}\n\
         faults: [{{name: slow, type: {{net.partition: {{}}}}, on: {{node: {host}}}}}]\n"
    )
}

/// Asserts that the trial's partition was applied to `interface`.
fn assert_cut(out: &Path, interface: &str) {
    let events = fs::read_to_string(out.join("trials/depfast-raft/1/events.csv")).unwrap();
    let told = format!("packets over {interface} to and from everyone are dropped");
    assert!(events.contains(&told), "{events}");
}

/// With a jump host, its connection is the one that a partition must spare.
#[test]
fn machines_behind_a_jump_host() {
    let Some(hosts) = Hosts::up(5) else { return };
    let sudo = needs_program("an account behind a jump host", "sudo");
    if sudo {
        hosts.on(2, ACCOUNT);
        let rule = "bench ALL=(root) NOPASSWD: ALL";
        hosts.on(2, &format!("echo '{rule}' > /etc/sudoers.d/bench"));
    }
    // The other hosts are reachable only through the first.
    let config = hosts.ssh_config();
    let direct = fs::read_to_string(&config).unwrap();
    let own = hosts.file(
        "jump_config",
        &format!("{direct}Host h2 h3 h4 h5\n    ProxyJump h1\n"),
    );
    let through = |file: &Path| change(file, config.to_str().unwrap(), own.to_str().unwrap());
    for host in 12..=15 {
        let address = format!("10.78.0.{host}");
        let route = ["route", "add", "unreachable", &address];
        hosts.run("ip", &route).expect(0);
    }
    let experiment = |name: &str, victim: &str| {
        let file = hosts.experiment(name, &partition(victim, "2s"));
        if sudo {
            // A process that becomes root through sudo loses the information about its SSH connection.
            change(&file, "{name: h2, ", "{name: h2, login: {user: bench}, ");
        }
        file
    };
    let file = experiment("behind", "h2");
    change(&file, "      - {name: h1, roles: [server]}\n", "");
    hosts.check(&file).expect(4);
    through(&file);

    let run = hosts.run_valid(&file);
    assert_eq!(run.trials().unwrap().len(), 1);
    assert_cut(run.path(), "eth0");
    if sudo {
        let brought = ["-F", own.to_str().unwrap(), "h2"];
        let brought = [&brought[..], &["ls /run/bench/.cache/depbench"]].concat();
        hosts.run("ssh", &brought).says(&["depbench-"]);
    }

    // If the jump host is also a server, a fault on it would break the connections to the other hosts.
    let told = "on h1: the ssh connections to h2, h3, h4, h5 go through h1";
    let among = experiment("among", "h1");
    through(&among);
    hosts.check(&among).expect(4).says(&[told]);
    let beside = experiment("beside", "h2");
    through(&beside);
    hosts.check(&beside).expect(0).never_says(&[told]);

    // The jump host's own key is unknown, and ssh does not pass its options on to the jump connection.
    let known = hosts.dir().join("known_hosts");
    let keys = fs::read_to_string(&known).unwrap();
    let others = keys.lines().filter(|line| !line.starts_with("10.78.0.11 "));
    let others: String = others.map(|line| format!("{line}\n")).collect();
    let others = hosts.file("others", &others);
    change(&own, known.to_str().unwrap(), others.to_str().unwrap());
    hosts.check(&file).expect(4).says(&[
        "cannot start node h2: ",
        "jump host",
        "the jump host's key must be known",
    ]);
}

/// The servers and the load use the second network, so faults must apply there. The first host's data address is on its loopback
/// interface, so the experiment must name the interface to use.
#[test]
fn data_and_control_use_separate_networks() {
    let Some(hosts) = Hosts::up(4) else { return };
    hosts.on(1, "ip addr add 10.80.0.11/32 dev lo");
    for host in 2..=4 {
        hosts.on(host, "ip route add 10.80.0.11/32 via 10.79.0.11");
    }
    let file = hosts.experiment("data", &partition("h1", "600s"));
    for host in 1..=4 {
        let fields = match host {
            1 => "data_address: 10.80.0.11, interface: eth1".to_owned(),
            _ => format!("data_address: 10.79.0.1{host}"),
        };
        let before = format!("{{name: h{host}, ");
        change(&file, &before, &format!("{before}{fields}, "));
    }
    let counted = |host| {
        let line = hosts.on(host, "grep eth1: /proc/net/dev");
        let bytes = line.split_whitespace().nth(1).unwrap();
        bytes.parse::<u64>().unwrap()
    };
    let before = counted(2);
    let mut run = hosts.start_run(&file);
    run.until_slow();
    // Between the same two machines: cut off on one network, not on the other, where the controller's connection is.
    let reach = |address: &str| {
        let line = format!(
            "timeout 5 bash -c 'read -r line </dev/tcp/{address}/22 && echo $line' || true"
        );
        hosts.on(2, &line).contains("SSH-")
    };
    assert!(reach("10.78.0.11"));
    assert!(!reach("10.79.0.11"));
    let ended = run.interrupt();
    ended.expect(130);
    assert_cut(&file.with_extension("out"), "eth1");
    wait_until("the second network is joined again", || reach("10.79.0.11"));
    let data = counted(2) - before;
    assert!(data > 100_000, "data took another way: {data} {ended}");
}
