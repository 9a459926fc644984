//! Machines on which another server has the port that a member needs.

use std::fs;

use super::hosts::Hosts;
use super::{QUIET, reasons};

fn occupy(hosts: &Hosts, port: u16) {
    hosts.on(
        1,
        &format!("/usr/sbin/sshd -f /dev/null -h /run/hostkey -p {port} -o PidFile=/run/other.pid"),
    );
}

#[test]
fn reports_a_port_in_use_with_the_servers_message_and_log_path() {
    let Some(hosts) = Hosts::up(2) else { return };
    let run = |name: &str| {
        let file = hosts.experiment(name, &format!("{QUIET}trials: 2\n"));
        hosts.start_run(&file).end().expect(2);
        let out = file.with_extension("out");
        let reasons: Vec<String> = reasons(&out).into_iter().map(Option::unwrap).collect();
        assert_eq!(reasons.len(), 2);
        (out, reasons)
    };

    // Only the server itself notices that its peer port is in use.
    occupy(&hosts, 7000);
    let (out, reasons) = run("peers");
    for (trial, reason) in (1..).zip(reasons) {
        let log = out.join(format!(
            "trials/depfast-raft/{trial}/logs/h1-depfast-raft-err.log"
        ));
        for part in [
            "depfast-raft on h1 ended by itself (exit code ",
            log.to_str().unwrap(),
            "another program listens",
        ] {
            assert!(reason.contains(part), "{part}: {reason}");
        }
        // The second trial's log contains only its own server's output.
        let log = fs::read_to_string(log).unwrap();
        assert_eq!(log.matches("in use").count(), 1, "{log}");
    }

    // If the client port is in use, the other server would receive the load.
    hosts.on(1, "kill $(cat /run/other.pid)");
    occupy(&hosts, 6379);
    for reason in run("clients").1 {
        let told = "cannot start depfast-raft on h1: another server answers at 10.78.0.11:6379";
        assert!(reason.contains(told), "{reason}");
    }
    hosts.on(1, "kill $(cat /run/other.pid)");
}
