//! Machines whose data is on a disk that their owner has mounted.

use std::fs;

use results::RunDir;

use super::QUIET;
use super::hosts::Hosts;
use super::named::SpareDisk;
use crate::support::needs_program;

#[test]
fn a_data_disk_must_be_mounted_and_may_have_btrfs() {
    let Some(hosts) = Hosts::up(2).filter(|_| needs_program("btrfs", "mkfs.btrfs")) else {
        return;
    };
    let Some(disk) = SpareDisk::make(&hosts) else {
        return;
    };
    let fault =
        "faults: [{name: slow, type: {disk.throughput: {rate: 128KB/s}}, on: {node: h1}}]\n";
    let rest = QUIET
        .replace("baseline: 1s", "baseline: 1s, fault: 5s")
        .replace("memory", "fsync")
        + fault;
    let file = hosts.experiment_with(
        "btrfs",
        "login: {state_dir: /run/data, require_mount: true}",
        &rest,
    );
    hosts.check(&file).expect(4).says(&[
        "h1",
        "no disk is mounted at /run/data, so the data would go to tmpfs (tmpfs)",
    ]);

    let name = disk.name();
    hosts.on(
        1,
        &format!("mkfs.btrfs -q --mixed {name} && mount {name} /run/data"),
    );
    let ended = hosts.start_run(&file).end();
    let run = RunDir::open(&file.with_extension("out")).unwrap();
    let events = fs::read_to_string(run.trials().unwrap()[0].path().join("events.csv")).unwrap();
    assert!(
        events.contains(&format!("on disk {} ", name.trim_start_matches("/dev/"))),
        "{ended}{events}"
    );
    ended.never_says(&["requested severity"]);
    let mut nodes = run.environment().nodes.iter();
    let h1 = nodes.find(|node| node.node.as_str() == "h1").unwrap();
    assert_eq!(h1.disk, format!("a directory on {name} (btrfs)"));
}
