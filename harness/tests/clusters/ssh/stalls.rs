//! Tests machines on which sshd responds, but a later step hangs or gives incomplete information.

use super::QUIET;
use super::hosts::{Hosts, change};
use super::named::SpareDisk;
use crate::support::wait_until;

#[test]
fn reports_a_hung_shell() {
    let Some(hosts) = Hosts::up(2) else { return };
    let file = hosts.experiment("hung", QUIET);
    hosts.shadow_program(1, "uname", "exec sleep 100000");
    // Both commands wait for the same timeout, so they run concurrently.
    let verbs = ["heal", "check"].map(|verb| hosts.start(&[verb, file.to_str().unwrap()]));
    for verb in verbs {
        verb.end().expect(4).says(&[
            "h1",
            "cannot inspect the machine: no answer within 30s",
            "log in by hand",
        ]);
    }
}

/// Meanwhile, the connection to the other machine is unused for longer than its idle timeout.
#[test]
fn waits_for_a_slow_upload() {
    let Some(hosts) = Hosts::up(2) else { return };
    let file = hosts.experiment("late", QUIET);
    hosts.on(1, "rm /root/.cache/depbench/*");
    // Only the upload runs `cat` on standard input.
    let late = "[ $# -gt 0 ] || sleep 25\nexec /bin/cat \"$@\"";
    hosts.shadow_program(1, "cat", late);
    hosts.check(&file).expect(0);
}

#[test]
fn network_faults_need_connection_details_from_sshd() {
    let Some(hosts) = Hosts::up(2) else { return };
    let fault = "faults: [{name: cut, type: {net.partition: {}}, on: {node: h1}}]\n";
    let rest = QUIET.replace("baseline: 1s", "baseline: 1s, fault: 1s") + fault;
    let file = hosts.experiment_with("untold", "data_address: 10.78.0.11", &rest);
    hosts.check(&file).never_says(&["SSH_CONNECTION"]);
    hosts.shadow_program(1, "sh", "unset SSH_CONNECTION; exec /bin/sh \"$@\"");
    let told = "on h1: sshd on the node does not identify the controller's connection";
    hosts.check(&file).expect(4).says(&[told]);
}

#[test]
fn formatting_is_announced_and_can_be_interrupted() {
    let Some(hosts) = Hosts::up(2) else { return };
    let Some(disk) = SpareDisk::make(&hosts) else {
        return;
    };
    let device = disk.name();
    let file = hosts.experiment("large", QUIET);
    let prepared = format!("roles: [server], prepare: {{mkfs: {{device: {device}}}}}}}");
    change(&file, "roles: [server]}", &prepared);
    hosts.shadow_program(1, "mkfs.ext4", "exec sleep 77777");
    let is_formatting = || hosts.runs(1, "sleep 77777");
    let run = ["run", file.to_str().unwrap(), "--out", "out"];
    let consent = ["--yes-format", &format!("h1:{device}")];
    let mut controller = hosts.at_terminal(&[&run[..], &consent].concat());
    controller.wait_until("the device is being formatted", is_formatting);
    let said = controller.said();
    let told = format!("formatting {device} on h1, which can take minutes");
    assert!(said.contains(&told), "{said}");
    controller.press_ctrl_c();
    let ended = controller.end();
    ended
        .expect(130)
        .says(&["interrupted; everything was undone"]);
    wait_until("nobody formats any more", || !is_formatting());
}
