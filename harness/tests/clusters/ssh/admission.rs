//! Tests who can reach the servers, from a test host that is no node.

use super::QUIET;
use super::accounts::ACCOUNT;
use super::hosts::{Hosts, change};
use crate::support::program::Program;
use crate::support::{needs_program, wait_until};

/// `echo.py serve PORT` echoes TCP and UDP at all addresses. `echo.py tcp|udp HOST PORT` prints whether that works.
const ECHO: &str = r#"
import socket, sys, threading
kinds = {"tcp": socket.SOCK_STREAM, "udp": socket.SOCK_DGRAM}
if sys.argv[1] == "serve":
    tcp, udp = (socket.socket(socket.AF_INET6, kind) for kind in kinds.values())
    for each in tcp, udp:
        each.bind(("::", int(sys.argv[2])))
    tcp.listen()
    def datagrams():
        while True:
            udp.sendto(*udp.recvfrom(9))
    threading.Thread(target=datagrams).start()
    while True:
        tcp.accept()[0].send(b"x")
with socket.socket(socket.AF_INET6 if ":" in sys.argv[2] else socket.AF_INET, kinds[sys.argv[1]]) as own:
    own.settimeout(0.7)
    try:
        own.connect((sys.argv[2], int(sys.argv[3])))
        own.send(b"x")
        print(own.recv(1) == b"x")
    except OSError:
        print(False)
"#;

/// A Redis whose member also listens at a port that its description does not name.
const OWN: &str = r#"targets:
  - command:
      name: own
      driver: redis
      port: 6379
      durability: memory
      start: [sh, -c, "/usr/bin/python3 /tmp/echo.py serve 4000 & exec redis-server --protected-mode no"]
workload: {clients: 1, think: 50ms}
phases: {warmup: 0s, baseline: 5m}
"#;

/// Creates the server `h1`, the client `h2` and the stranger `h3`.
fn three_hosts() -> Option<Hosts> {
    let hosts = Hosts::up(3).filter(|_| needs_program("admission", "redis-server"))?;
    for host in 1..=3 {
        std::fs::write(hosts.dir().join(format!("h{host}/tmp/echo.py")), ECHO).unwrap();
        hosts.on(host, &format!("ip addr add fd00::{host}/64 dev eth0 nodad"));
    }
    Some(hosts)
}

fn start(hosts: &Hosts, name: &str, fields: &str, rest: &str) -> Program {
    let file = hosts.experiment_with(name, fields, rest);
    change(
        &file,
        "{name: h2, roles: [server]}",
        "{name: h2, roles: [client]}",
    );
    change(&file, "      - {name: h3, roles: [client]}\n", "");
    let mut run = hosts.start_run(&file);
    run.until("s  baseline ", 1);
    run
}

fn echoes(hosts: &Hosts, from: usize, target: &str) -> bool {
    hosts.on(from, &format!("/usr/bin/python3 /tmp/echo.py {target}")) == "True\n"
}

fn only_the_nodes_reach_a_member(hosts: &Hosts) {
    let serve = |port: u16| {
        let line = format!("/usr/bin/python3 /tmp/echo.py serve {port} >/dev/null 2>&1 &");
        hosts.on(1, &line);
    };
    serve(5000);
    // The client sends from an address that the experiment does not name.
    let run = start(hosts, "admit", "data_address: 10.79.0.11", OWN);
    for protocol in ["tcp", "udp"] {
        wait_until("a node is answered", || {
            echoes(hosts, 2, &format!("{protocol} 10.79.0.11 4000"))
        });
    }
    // The rules are replaced when another program begins to listen.
    serve(5001);
    for address in ["10.78.0.11", "10.79.0.11", "fd00::1"] {
        for protocol in ["tcp", "udp"] {
            for other_program in [5000, 5001] {
                wait_until("the machine's other programs can be reached", || {
                    echoes(hosts, 3, &format!("{protocol} {address} {other_program}"))
                });
            }
            let member = format!("{protocol} {address} 4000");
            assert!(!echoes(hosts, 3, &member), "{member}");
        }
    }
    // A reload of the machine's firewall begins with this.
    hosts.on(1, "nft flush ruleset");
    wait_until("the rules are back", || {
        hosts.on(1, "nft list ruleset").contains("DEPBENCH-")
            && !echoes(hosts, 3, "tcp 10.78.0.11 4000")
    });
    run.interrupt().expect(130);
    hosts.on(1, "pkill -f '^/usr/bin/python3 /tmp/echo.py'");
}

#[test]
fn only_the_nodes_reach_any_port_of_a_member() {
    let Some(hosts) = three_hosts() else { return };
    only_the_nodes_reach_a_member(&hosts);
    assert_eq!(hosts.on(1, "nft list ruleset"), "");
}

#[test]
fn nft_alone_keeps_strangers_out() {
    let Some(hosts) = three_hosts() else { return };
    hosts.without(1, "iptables", || only_the_nodes_reach_a_member(&hosts));
    assert_eq!(hosts.on(1, "nft list ruleset"), "");
}

#[test]
fn redis_is_open_only_by_consent_and_is_never_root() {
    let Some(hosts) = three_hosts() else { return };
    let redis = "targets: [redis]\nworkload: {clients: 1, think: 50ms}\nphases: {warmup: 0s, baseline: 5m}\n";
    let ping = "timeout 2 redis-cli -h 10.78.0.11 ping; true";
    for (admit, answer) in [("nodes", ""), ("anyone", "PONG\n")] {
        let run = start(&hosts, admit, &format!("login: {{admit: {admit}}}"), redis);
        assert_eq!(hosts.on(3, ping), answer);
        assert_eq!(hosts.on(1, "ps -C redis-server -o user="), "nobody\n");
        run.interrupt().expect(130);
    }
}

#[test]
fn a_server_that_cannot_be_protected_needs_consent() {
    let Some(hosts) = Hosts::up(2) else { return };
    let refusal = ["h1 at 10.78.0.11: ", "`admit: anyone`"];
    hosts.without(1, "iptables nft", || {
        let refused = hosts.check(&hosts.experiment("open", QUIET));
        refused.expect(4).says(&refusal).says(&["package iptables"]);
    });
    hosts.on(1, ACCOUNT);
    let check = |more: &str| {
        let login = format!("login: {{user: bench, become: none{more}}}");
        hosts.check(&hosts.experiment_with("open", &login, QUIET))
    };
    check("").expect(4).says(&refusal).says(&["need root"]);
    check(", admit: anyone").expect(0);
}
