//! Which of the user's files reach which machine, and when.

use std::fs;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::hosts::{Hosts, change};
use super::reasons;
use crate::support::lab::LIGHT;
use crate::support::{needs_program, wait_until};

const START: &str = "exec redis-server --bind $1 --protected-mode no\n";

const TARGET: &str = r#"targets:
  - command:
      name: own
      driver: redis
      port: 6379
      durability: memory
      start: [sh, -c, "exec sh {folder}/start.sh {address}"]
"#;

fn hosts() -> Option<Hosts> {
    Hosts::up(2).filter(|_| needs_program("the user's files", "redis-server"))
}

/// The files in a host's state directory that contain `text`.
fn files_with(hosts: &Hosts, host: usize, text: &str) -> String {
    let state = hosts.state(host);
    let arguments = ["-rlF", "-D", "skip", text, state.to_str().unwrap()];
    hosts.run("/bin/grep", &arguments).out
}

#[test]
fn uploads_leave_with_a_run_even_if_it_is_killed() {
    let Some(hosts) = hosts() else { return };
    hosts.file("start.sh", &format!("grep -q HUSH-key $2 && {START}"));
    hosts.file("private.key", "HUSH-key");
    // The paths are hidden with the rest of the password's line.
    let target = TARGET
        .replace("exec sh", "TOKEN=a exec sh")
        .replace("{address}", "{address} {folder}/private.key");
    let rest = format!("{target}{LIGHT}phases: {{warmup: 0s, baseline: 60s}}\n");
    let file = hosts.experiment("keys", &rest);
    let of_earlier_version = hosts.state(1).join("depbench-uploads");
    fs::create_dir_all(&of_earlier_version).unwrap();
    fs::write(of_earlier_version.join("0123"), "HUSH-key").unwrap();
    hosts.check(&file).expect(0).says(&["private.key"]);
    assert_eq!(files_with(&hosts, 1, "HUSH-key"), "");

    let mut run = hosts.start_run(&file);
    run.wait_until("the server runs", || hosts.runs(1, "redis-server"));
    assert!(files_with(&hosts, 1, "HUSH-key").contains("/private.key"));
    assert_eq!(files_with(&hosts, 2, "HUSH-key"), "");
    run.kill();
    wait_until("the key is gone", || {
        files_with(&hosts, 1, "HUSH-key").is_empty()
    });
}

#[test]
fn only_named_files_are_sent() {
    let Some(hosts) = hosts() else { return };
    let file = hosts.experiment("files", TARGET);
    hosts.file("start.sh", START);
    hosts.file("private.key", "secret");
    hosts
        .check(&file)
        .expect(0)
        .says(&["start.sh to h1"])
        .never_says(&["private.key", "start.sh to h2"]);

    // The new version needs a file of many chunks that no command names.
    hosts.file("start.sh", ". \"${0%/*}/lib/rest.sh\"\n");
    fs::create_dir(file.with_file_name("lib")).unwrap();
    let comments = Vec::from_iter((0..50_000).map(|line| format!("# {line}\n")));
    hosts.file("lib/rest.sh", &(comments.concat() + START));
    hosts.check(&file).expect(4).says(&["lib/rest.sh"]);
    // The path of the copies must not be parsed by the shell that the target names.
    let fields = "    upload: [lib]\n    login: {state_dir: '/tmp/a b;$c'}\n    config:";
    change(&file, "    config:", fields);
    hosts.check(&file).expect(0).says(&["rest.sh to h2"]);
}

#[test]
fn an_absolute_folder_refers_to_the_remote_machines() {
    let Some(hosts) = hosts() else { return };
    let here = hosts.file("start.sh", "exit 1");
    let folder = here.parent().unwrap().display();
    hosts.on(
        1,
        &format!("mkdir -p {folder} && echo '{START}' >{folder}/start.sh"),
    );
    let file = hosts.experiment("theirs", &format!("{TARGET}      folder: {folder}\n"));
    hosts.check(&file).expect(0).never_says(&["start.sh to"]);
}

#[test]
fn a_rebuilt_node_and_a_resumed_run_have_the_files() {
    let Some(hosts) = hosts() else { return };
    // The first server never gets ready, so the test has time to kill its agent.
    let script = hosts.file(
        "start.sh",
        &format!("mkdir /tmp/once && exec sleep 600\n{START}"),
    );
    let version = format!("      version: [echo, /~controller{}]\n", script.display());
    let rest = format!("{TARGET}{version}{LIGHT}phases: {{warmup: 0s, baseline: 1s}}\ntrials: 2\n");
    let file = hosts.experiment("again", &rest);
    let mut run = hosts.start_run(&file);
    run.wait_until("the server runs", || hosts.runs(1, "sleep 600"));
    let mut programs = hosts.programs(1).into_iter();
    let (server, _) = programs
        .find(|(_, line)| line.starts_with("sleep 600"))
        .unwrap();
    let status = fs::read_to_string(format!("/proc/{server}/status")).unwrap();
    let agent = status.lines().find_map(|line| line.strip_prefix("PPid:"));
    let agent = Pid::from_raw(agent.unwrap().trim().parse().unwrap());
    kill(agent, Signal::SIGKILL).unwrap();
    run.end().says(&["rebuilt node h1"]);
    let out = file.with_extension("out");
    assert_eq!(reasons(&out), [None, None]);

    fs::remove_dir_all(out.join("trials/own/2")).unwrap();
    hosts
        .depbench(&["run", "--resume", out.to_str().unwrap()])
        .says(&["start.sh to h1"])
        .never_says(&["when the run began"]);
    assert_eq!(reasons(&out)[1], None);

    // The script is uploaded again, and would be another build of the server.
    fs::remove_dir_all(out.join("trials/own/2")).unwrap();
    fs::write(&script, START).unwrap();
    hosts
        .depbench(&["run", "--resume", out.to_str().unwrap()])
        .expect(3)
        .says(&["start.sh on h1 had the checksum"]);
}
