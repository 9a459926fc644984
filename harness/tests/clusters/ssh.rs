//! Experiments on machines that are reached over SSH: namespaces with an sshd each.

mod accounts;
mod admission;
mod approval;
mod claims;
mod clocks;
mod config;
mod disks;
mod every_fault;
mod features;
mod heal;
mod hostile;
mod hosts;
mod keys;
mod lacking;
mod lost;
mod lost_journal;
mod named;
mod ports;
mod reach;
mod rented;
mod roles;
mod size;
mod stalls;
mod upload;
mod user_files;
mod verbs;
mod ways;

use std::ffi::OsString;
use std::fs;
use std::path::Path;
use std::time::SystemTime;

use hosts::{Hosts, change};
use results::RunDir;

use crate::support::lab::LIGHT;
use crate::support::needs_program;

/// An experiment without faults, which needs only one server. One stall of the disk would outlast its baseline, so it uses none.
const QUIET: &str = "targets: [{depfast-raft: {durability: memory}}]
workload: {clients: 8, connections: 4, mode: {open: {rate: 200/s}}}
phases: {warmup: 0s, baseline: 1s}
";

/// Returns an experiment in which a follower is slow for the duration `fault`.
fn slow(fault: &str) -> String {
    format!(
        "targets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 1s, fault: {fault}, recovery: 1s}}
faults: [{{name: slow, type: {{process.pause: {{for: 100ms, period: 300ms}}}}, on: {{role: follower}}}}]
"
    )
}

/// Why each trial is invalid, if it is.
fn reasons(out: &Path) -> Vec<Option<String>> {
    let trials = RunDir::open(out).unwrap().trials().unwrap();
    let reasons = trials.iter().map(|trial| {
        let validity = trial.record().validity();
        validity.reason().map(str::to_owned)
    });
    reasons.collect()
}

#[test]
fn a_figure_of_the_papers_on_some_of_the_machines() {
    let Some(hosts) = Hosts::up(5) else { return };
    let cluster = hosts.experiment("paper", "");
    let name = format!("name={}", hosts.name("paper"));
    let mut arguments = vec![
        "reproduce",
        "atc22-fig7",
        "--trials",
        "1",
        "--cluster",
        cluster.to_str().unwrap(),
    ];
    arguments.extend([
        "--set",
        &name,
        "--set",
        "workload={clients: 2, think: 10ms}",
    ]);
    hosts
        .depbench(&arguments)
        .expect(0)
        .says(&["This run: machines over SSH", "same shape: yes"]);
    hosts.assert_clean();
}

#[test]
fn a_whole_experiment() {
    let Some(hosts) = Hosts::bare(4) else { return };
    let file = hosts.experiment("whole", &slow("5s"));
    let targets = if needs_program("etcd over SSH", "etcd") {
        change(
            &file,
            "[{depfast-raft: {durability: memory}}]",
            "[{depfast-raft: {}}, {etcd: {}}]",
        );
        2
    } else {
        1
    };
    let run = hosts.run_valid(&file);
    let trials = run.trials().unwrap();
    assert_eq!(trials.len(), targets);
    for trial in &trials {
        let intervals = trial.intervals().unwrap();
        assert!(intervals.iter().map(|interval| interval.ok).sum::<u64>() > 0);
        assert_clocks_are_compared(trial.path());
    }

    // The results describe every machine and the accuracy of its clock.
    let environment = run.environment();
    for host in ["h1", "h2", "h3", "h4"] {
        let mut machines = environment.machines.iter();
        let machine = machines.find(|machine| machine.host == host);
        let machine = machine.unwrap_or_else(|| panic!("{host}: {:?}", environment.machines));
        assert!(
            machine.kernel.starts_with("Linux ") && machine.memory_bytes > 0 && machine.cpus > 0
        );
        // The hosts share this machine's cgroups.
        assert_eq!(machine.cgroups, environment.machines[0].cgroups);
        let mut nodes = environment.nodes.iter();
        let node = nodes.find(|node| node.node.as_str() == host).unwrap();
        assert_eq!(node.host, host);
        let clock = node.clock.unwrap();
        // The hosts share one clock, so the true offset is zero and the error bound must cover the measured offset.
        assert!(
            clock.offset_ns.unsigned_abs() <= clock.error_ns,
            "{clock:?}"
        );
    }

    // The program is there now: nothing is uploaded again.
    let cache = hosts.dir().join("h1/root/.cache/depbench");
    let before = listing(&cache);
    assert_eq!(before.len(), 1, "{before:?}");
    hosts.check(&file).expect(0).says(&["machines over SSH"]);
    assert_eq!(listing(&cache), before);
}

/// The `ssh` to a jump host shares the terminal, unlike the masters.
#[test]
fn a_run_under_nohup_survives_its_terminal() {
    let Some(hosts) = Hosts::up(2) else { return };
    let config = hosts.ssh_config();
    let direct = fs::read_to_string(&config).unwrap();
    let own = hosts.file(
        "jump_config",
        &format!("{direct}Host h1\n    ProxyJump h2\n"),
    );
    let file = hosts.experiment("nohup", &QUIET.replace("baseline: 1s", "baseline: 5s"));
    change(&file, config.to_str().unwrap(), own.to_str().unwrap());
    let run = hosts.under_nohup("run nohup.yaml --out out");
    run.until("baseline");
    run.assert_survives_terminal();
    assert_eq!(reasons(&file.with_file_name("out")), [None]);
    hosts.assert_clean();
    hosts.assert_no_masters();
}

/// Asserts that the clocks were compared at the start and at the end of a trial.
fn assert_clocks_are_compared(trial: &Path) {
    let told = fs::read_to_string(trial.join("clocks.json")).unwrap();
    let nodes: Vec<serde_json::Value> = serde_json::from_str(&told).unwrap();
    let names = nodes.iter().map(|node| node["node"].as_str().unwrap());
    assert!(names.eq(["h1", "h2", "h3", "h4"]), "{told}");
    for node in &nodes {
        // The hosts share this machine's clock, so the true offset is zero.
        for end in ["start", "end"] {
            let (off, error) = (&node[end]["offset_ns"], &node[end]["error_ns"]);
            let off = off.as_i64().unwrap().unsigned_abs();
            assert!(off <= error.as_u64().unwrap(), "{told}");
        }
        assert!(
            node["error_ns"].as_u64() >= node["start"]["error_ns"].as_u64(),
            "{told}"
        );
    }
}

fn listing(dir: &Path) -> Vec<(OsString, SystemTime)> {
    let entries = fs::read_dir(dir).into_iter().flatten().flatten();
    entries
        .map(|entry| {
            let modified = entry.metadata().unwrap().modified().unwrap();
            (entry.file_name(), modified)
        })
        .collect()
}

#[test]
fn the_controller_is_killed_in_the_middle_of_a_fault() {
    let Some(hosts) = Hosts::up(4) else { return };
    let mut run = hosts.start_run(&hosts.experiment("killed", &slow("600s")));
    run.until_slow();
    assert!(!hosts.left().is_empty());
    let masters = hosts.masters();
    for host in ["h1", "h2", "h3", "h4"] {
        let of_it = |line: &String| line.contains(&format!(" {host} "));
        assert!(masters.iter().any(of_it), "{host}: {masters:?}");
    }
    // The script has exec'd nsenter, which has exec'd depbench, so this kills the controller itself.
    run.kill();
}

#[test]
fn the_controller_is_interrupted_in_the_middle_of_a_fault() {
    let Some(hosts) = Hosts::up(4) else { return };
    let file = hosts.experiment("interrupted", &slow("600s"));
    let mut run = hosts.at_terminal(&["run", file.to_str().unwrap(), "--out", "out"]);
    let events = file.with_file_name("out/trials/depfast-raft/1/events.csv");
    run.wait_until("the fault is in force", || {
        let events = fs::read_to_string(&events).unwrap_or_default();
        events.contains("fault-effective")
    });
    run.press_ctrl_c();
    run.end().expect(130).says(&["everything was undone"]);
    // The controller cleans up before it exits, without relying on the leases.
    assert_eq!(hosts.left(), Vec::<std::path::PathBuf>::new());
}
