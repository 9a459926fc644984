//! Tests that the servers of a local cluster are neither open to the network nor root.

use std::fs;
use std::os::unix::fs::MetadataExt;

use crate::described::check;
use crate::support::lab::{LIGHT, Lab};
use crate::support::leftovers::{pids, texts};
use crate::support::program::Program;
use crate::support::{PROGRAM, needs_program, wait_for};

#[test]
fn without_namespaces_a_server_at_all_addresses_needs_consent() {
    let Some(lab) = Lab::as_root("wide").filter(|_| needs_program("wide", "redis-server")) else {
        return;
    };
    let check = |bind: &str, admit: &str| {
        let file = lab.file(&format!(
            "cluster: {{local: {{servers: 1, mode: plain, admit: {admit}}}}}
targets:
  - command: {{name: own, driver: redis, port: 6379, durability: memory, start: [redis-server, --bind, '{bind}', --protected-mode, 'no']}}
"
        ));
        // The test's own network keeps the open server from everybody.
        let script = r#"ip link set lo up && exec "$0" check "$1""#;
        let arguments = ["--net", "sh", "-c", script, PROGRAM, file.to_str().unwrap()];
        Program::start(lab.command("unshare", &arguments), lab.path()).end()
    };
    check("0.0.0.0", "nodes")
        .expect(4)
        .says(&["it listens at 0.0.0.0:6379", "`admit: anyone`"]);
    check("{address}", "nodes").expect(0);
    check("0.0.0.0", "anyone").expect(0);
    lab.assert_clean();
}

#[test]
fn a_built_in_server_is_not_root() {
    let Some(lab) = Lab::as_root("account") else {
        return;
    };
    let run = lab.start(&format!(
        "cluster: {{local: {{servers: 1, disk: shared}}}}\ntargets: [depfast-raft]\n{LIGHT}phases: {{baseline: 10m}}\n"
    ));
    let is_server = |pid: &i32| {
        let line = texts(*pid, "cmdline");
        line.contains(" serve raft ") && line.contains(lab.name())
    };
    let server = wait_for("the server runs", || pids().find(is_server));
    let status = fs::read_to_string(format!("/proc/{server}/status")).unwrap();
    for line in [
        "Uid:\t65534\t65534\t65534\t65534\n",
        "CapPrm:\t0000000000000004\n",
        "NoNewPrivs:\t1\n",
    ] {
        assert!(status.contains(line), "{line}{status}");
    }
    run.interrupt().expect(130);
    lab.assert_clean();
}

#[test]
fn a_server_with_a_user_cannot_change_the_files_of_root() {
    let Some(lab) = Lab::as_root("confined") else {
        return;
    };
    let file = lab.path().join("precious");
    fs::write(&file, "kept").unwrap();
    assert_eq!(file.metadata().unwrap().uid(), 0);
    let body = r#"cluster: {local: {servers: 1, disk: shared}}
targets:
  - command:
      {name: own, driver: redis, port: 4000, durability: memory, user: nobody, files: {deep/own: a},
       start: [sh, -c, "echo lost >{folder}/precious; echo b >>deep/own && echo own file has $(cat deep/own) >>/dev/stderr"]}
"#;
    check(&lab, body, &[]).says(&["Permission denied", "own file has ab"]);
    assert_eq!(fs::read_to_string(file).unwrap(), "kept");
}
