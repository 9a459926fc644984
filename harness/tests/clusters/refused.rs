//! Tests the error messages for impossible requests and missing prerequisites.

use std::fs;
use std::process::Command;

use crate::support::lab::Lab;
use crate::support::small_disk::SmallDisk;

#[test]
fn rejects_invalid_files_and_directories() {
    let lab = Lab::new("paths");
    let file = lab.file("cluster: {local: {servers: 3}}\ntargets: [{depfast-raft: {}}]\n");
    let file = file.to_str().unwrap();
    let here = lab.path().join("empty");
    fs::create_dir(&here).unwrap();
    let here = here.to_str().unwrap();
    for (arguments, words) in [
        (
            &["run", "nosuch.yaml"][..],
            &["cannot read nosuch.yaml", "No such file"][..],
        ),
        (&["run", here], &["cannot read", "Is a directory"]),
        (
            &["run", file, "--out", here],
            &[here, "already exists", "--resume"],
        ),
        (
            &["run", "--resume", here],
            &[here, "holds no run", "experiment.yaml"],
        ),
        (
            &["run", "--resume", "nowhere"],
            &["nowhere", "holds no run"],
        ),
        (&["report", here], &[here, "holds no run"]),
        (&["run", file, "--resume", here], &["cannot be used with"]),
        (&["run"], &["required"]),
    ] {
        lab.depbench(arguments).end().expect(3).says(words);
    }
    lab.assert_clean();
    assert!(!lab.path().join("runs").exists() && !lab.state().exists());
}

/// An experiment with a program at `path` in the place of etcd.
fn instead_of_etcd(path: &str) -> String {
    format!(
        "cluster: {{local: {{servers: 1, clients: 1, disk: shared}}}}
targets: [{{etcd: {{path: {path}}}}}]
phases: {{warmup: 0s, baseline: 1s}}
"
    )
}

#[test]
fn reports_a_missing_program() {
    let lab = Lab::new("missing");
    let ended = lab.start(&instead_of_etcd("/nonexistent/etcd")).end();
    ended
        .expect(4)
        .says(&["etcd on s1", "`/nonexistent/etcd`", "package etcd-server"]);
    lab.assert_clean();
    assert!(!lab.out().exists());
}

/// Creates a program that runs the shell script `version` to print its version, and then exits.
fn program(lab: &Lab, name: &str, version: &str) -> String {
    let path = lab.path().join(name);
    let mut write = Command::new("sh");
    // Write from another process. A child that a parallel test forks would inherit this process's open file for a while.
    write.args([
        "-c",
        "printf '#!/bin/sh\\n%s\\n' \"$1\" > \"$0\" && chmod +x \"$0\"",
    ]);
    assert!(write.arg(&path).arg(version).status().unwrap().success());
    path.to_str().unwrap().to_owned()
}

#[test]
fn reports_a_failed_version_query() {
    let lab = Lab::new("other");
    let old = program(&lab, "old", "echo 'unsupported architecture' >&2; exit 1");
    let file = lab.file(&instead_of_etcd(&old));
    let reason = [
        "target etcd on s1: `",
        "old --version` failed (exit code 1): unsupported architecture",
    ];
    for verb in ["check", "run"] {
        let ended = lab.depbench(&[verb, file.to_str().unwrap()]).end();
        ended.expect(4).says(&reason);
    }
    lab.assert_clean();
    assert!(!lab.path().join("runs").exists());
}

#[test]
fn a_setting_that_the_installed_etcd_lacks_is_refused_before_the_first_trial() {
    let lab = Lab::new("oldetcd");
    let old = program(&lab, "old", "echo 'etcd Version: 3.3.25'");
    let ended = lab
        .start(&instead_of_etcd(&format!("{old}, pre_vote: true")))
        .end();
    ended
        .expect(4)
        .says(&["`pre_vote` needs etcd 3.4.0 or later, but version 3.3.25 is installed"]);
    assert!(!lab.out().exists());
}

#[test]
fn a_server_that_refuses_an_option_is_quoted_from_the_line_that_says_why() {
    let lab = Lab::new("option");
    let script = "[ \"$1\" != --version ] || exit 0
{ echo 'flag provided but not defined: -x'; echo 'usage: etcd [flags]'; seq 200; echo 'fatal is a log level'; } >&2; exit 2";
    let ended = lab
        .start(&instead_of_etcd(&program(&lab, "strict", script)))
        .end();
    ended
        .expect(2)
        .says(&["flag provided but not defined: -x"])
        .never_says(&["a log level"]);
    lab.assert_clean();
}

#[test]
fn every_cell_has_the_version_of_its_own_program() {
    let lab = Lab::new("versions");
    let [one, two] = ["one", "two"].map(|name| program(&lab, name, &format!("echo v={name}")));
    let sweep = format!("sweep: {{targets.etcd.path: [{one}, {two}]}}\n");
    let ended = lab.start(&(instead_of_etcd(&one) + &sweep)).end();
    ended
        .expect(2)
        .says(&["invalid: etcd on s1 ended by itself (exit code 0)"]);
    assert_eq!(lab.results().trials().unwrap()[0].record().attempts(), 1);
    lab.assert_clean();
    let versions = lab.results().environment().versions.clone();
    assert_eq!(versions["etcd"], "v=one; v=two");
    for (name, version) in [("one", "v=one"), ("two", "v=two")] {
        let of_cell = |cell: &&String| cell.starts_with("etcd,path=") && cell.ends_with(name);
        let cell = versions.keys().find(of_cell).unwrap();
        assert_eq!(versions[cell], version);
    }
}

#[test]
fn rejects_a_fault_that_the_cluster_does_not_support() {
    let lab = Lab::new("impossible");
    let file = lab.file(
        "cluster: {local: {servers: 3, clients: 1, mode: plain}}
targets: [{depfast-raft: {}}]
phases: {warmup: 1s, baseline: 1s, fault: 1s}
faults: [{name: late, type: {net.delay: {delay: 40ms}}, on: {node: s2}}]
",
    );
    let (file, out) = (file.to_str().unwrap(), lab.out());
    let reason = [
        "fault late (net.delay 40ms) on s2: not possible: the nodes share one loopback",
        "nearest: process.pause {for: …, period: …}",
    ];
    let run = ["run", file, "--out", out.to_str().unwrap()];
    lab.depbench(&run).end().expect(4).says(&reason);
    assert!(!out.exists(), "nothing was begun");
    let ended = lab.depbench(&["check", file]).end();
    assert!(
        ended.out.starts_with("not possible: ") && !ended.out.contains("memory.limit"),
        "{ended}"
    );
    let ended = lab.depbench(&["check", "--all-faults", file]).end();
    ended.expect(4).says(&reason).says(&[
        "fault  ",
        "duty cycle (SIGSTOP/SIGCONT)",
        "the same user as the servers",
        "netem",
        "no: the nodes share one loopback",
        "taken",
    ]);
    lab.assert_clean();
}

#[test]
fn a_disk_that_is_full() {
    let Some(lab) = Lab::as_root("disk-full") else {
        return;
    };
    let file = lab.file(
        "cluster: {local: {servers: 1, clients: 1, disk: shared}}
targets: [{depfast-raft: {durability: memory}}]
workload: {keys: {uniform: {count: 1000}}, sample_keys: 1000}
phases: {warmup: 0s, baseline: 20s}
",
    );
    // The disk fills up before the first trial in one case, and during it in the other.
    for (kibibytes, unwritten) in [(4, "environment.json"), (256, "trials")] {
        let dir = lab.path().join(format!("{kibibytes}k"));
        let disk = SmallDisk::mount(&dir, kibibytes << 10);
        let out = disk.path().join("out");
        let run = [
            "run",
            file.to_str().unwrap(),
            "--out",
            out.to_str().unwrap(),
        ];
        let ended = lab.depbench(&run).end();
        let told = ended.err.matches("No space left on device").count();
        assert_eq!(told, 1, "{ended}");
        ended
            .expect(4)
            .says(&["cannot write", unwritten, "check free space"]);
        lab.assert_clean();
    }
}
