//! Machines that are cut off, stall, lose their power, and never come back.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::sys::signal::Signal;
use results::{RunDir, Validity};

use super::hosts::{Hosts, change};
use super::slow;
use crate::support::program::{Ended, Program};
use crate::support::repeat::repeat_if_stalled;
use crate::support::wait_until;

/// This is far enough below the lease of 15 s to be survived on a busy machine.
const STALL: Duration = Duration::from_secs(5);

/// An experiment with a short lease. Its first trial lasts until the test ends it, however late a busy machine lets the test act;
/// the second is short. The default seed keeps this order.
fn experiment(hosts: &Hosts, name: &str) -> PathBuf {
    let rest = slow("600s") + "sweep: {phases.fault: [600s, 3s]}\n";
    let file = hosts.experiment(name, &rest);
    let fields = "    lease: 6s\n    rejoin_within: 60s\n    config:";
    change(&file, "    config:", fields);
    file
}

/// Waits until a host is slow, and returns its number.
fn slow_host(run: &mut Program) -> usize {
    run.until_slow()[1..].parse().unwrap()
}

/// Asserts that the first trial lost a host and is repeated. Ends the run.
fn assert_repeated(mut run: Program, out: &Path, slow: usize) -> Ended {
    let events = out.join("trials/depfast-raft,fault=600s/1/events.csv");
    run.wait_until("the first trial has its fault again", || {
        out.join("lost/1").exists()
            && fs::read_to_string(&events).is_ok_and(|events| events.contains("fault-effective"))
    });
    let ended = run.interrupt();
    ended
        .expect(130)
        .says(&["is measured again, because a node or a load worker failed"]);
    let lost = fs::read_to_string(out.join("lost/1/trial.json")).unwrap();
    assert!(
        lost.contains(&format!("node h{slow} lost its agent")),
        "{lost}"
    );
    ended
}

/// Lets `lose` take away the slow host of the first trial and bring it back, and asserts that the second trial is valid. Returns
/// that host, the run's output, and what the second trial's events record about the node.
fn lose_once(hosts: &Hosts, name: &str, lose: impl Fn(usize)) -> (usize, String, String) {
    let file = experiment(hosts, name);
    let out = file.with_extension("out");
    let (slow, ended) = repeat_if_stalled(&out, || {
        let mut run = hosts.start_run(&file);
        let slow = slow_host(&mut run);
        lose(slow);
        let ended = assert_repeated(run, &out, slow);
        // This loss was intended.
        fs::remove_dir_all(out.join("lost")).unwrap();
        let trials = RunDir::open(&out).unwrap().trials().unwrap();
        match trials[1].record().validity() {
            Validity::Valid => Ok((slow, ended)),
            Validity::Invalid { reason, .. } => Err(reason),
        }
    });
    let events = fs::read_to_string(out.join("trials/depfast-raft,fault=3s/1/events.csv")).unwrap();
    let rebuilt = format!("node-rebuilt,h{slow},");
    let rebuilt = events.lines().find(|line| line.contains(&rebuilt));
    let rebuilt = rebuilt.unwrap_or_else(|| panic!("{events}"));
    (slow, ended.said(), rebuilt.to_owned())
}

#[test]
fn a_link_is_cut_for_longer_than_the_lease() {
    let Some(hosts) = Hosts::up(4) else { return };
    let (slow, said, noted) = lose_once(&hosts, "cut", |slow| {
        hosts.link("cut", slow);
        // The node is unreachable, so it must detect the loss of its controller by itself.
        wait_until("the cut-off host healed itself", || {
            hosts.left().len() == hosts.leftovers_except_on(slow).len()
        });
        hosts.link("join", slow);
    });
    assert!(noted.contains("it has a new agent"), "{noted}");
    assert!(said.contains(&format!("rebuilt node h{slow}")), "{said}");
    assert!(!said.contains("rebooted"), "{said}");
}

#[test]
fn a_stall_shorter_than_the_lease_is_survived() {
    let Some(hosts) = Hosts::up(4) else { return };
    let file = hosts.experiment("stall", &slow("12s"));
    let mut run = hosts.start_run(&file);
    let slow = slow_host(&mut run);
    hosts.link("cut", slow);
    std::thread::sleep(STALL);
    hosts.link("join", slow);
    run.end().expect(0).never_says(&["lost its agent"]);
}

#[test]
fn a_run_is_interrupted_while_a_host_is_unreachable() {
    let Some(hosts) = Hosts::up(4) else { return };
    let mut run = hosts.start_run(&experiment(&hosts, "away"));
    let away = slow_host(&mut run);
    hosts.link("cut", away);
    let ended = run.interrupt();
    ended.expect(4).says(&[
        &format!("node h{away} lost its agent"),
        "by itself",
        "interrupted",
        "run --resume ",
    ]);
    // The controller has cleaned up the reachable hosts itself.
    assert_eq!(
        hosts.leftovers_except_on(away),
        Vec::<PathBuf>::new(),
        "{ended}"
    );
    // The unreachable host cleans up when its lease expires.
    hosts.assert_clean();
    hosts.link("join", away);
}

#[test]
fn a_host_loses_its_power_and_starts_again() {
    let Some(hosts) = Hosts::up(4) else { return };
    let (slow, said, noted) = lose_once(&hosts, "power", |slow| {
        hosts.link("crash", slow);
        assert!(
            hosts.left().len() > hosts.leftovers_except_on(slow).len(),
            "nothing could undo anything there"
        );
        // The cgroups belong to this machine, so they survive the host's simulated power loss.
        hosts.remove_groups("power", slow);
        hosts.next_boot(slow);
        hosts.link("boot", slow);
    });
    assert!(noted.contains("its machine has rebooted"), "{noted}");
    let told = format!("node h{slow} is back: its machine has rebooted");
    assert!(said.contains(&told), "{said}");
}

#[test]
fn a_host_that_does_not_rejoin_in_time_can_be_healed_later() {
    let Some(hosts) = Hosts::up(4) else { return };
    let file = experiment(&hosts, "gone");
    change(&file, "rejoin_within: 60s", "rejoin_within: 5s");
    let mut run = hosts.start_run(&file);
    let slow = slow_host(&mut run);
    hosts.link("crash", slow);
    let host = format!("h{slow}");
    run.end().expect(4).says(&[&host, "--resume"]);
    wait_until("the other hosts are clean", || {
        hosts.leftovers_except_on(slow).is_empty()
    });

    let unreached = hosts.depbench(&["heal", file.to_str().unwrap()]);
    let told = format!("{host}: cannot connect");
    unreached.expect(4).says(&[&told]);
    hosts.link("boot", slow);
    let healed = hosts.heal("gone");
    assert!(
        healed.contains(&format!("{host}: healed: gone-")),
        "{healed}"
    );
    assert_eq!(hosts.left(), Vec::<PathBuf>::new(), "{healed}");

    let out = file.with_extension("out");
    let resumed = hosts.start(&["run", "--resume", out.to_str().unwrap()]);
    assert_repeated(resumed, &out, slow)
        .says(&["2 trials"])
        .never_says(&["1 of them still to do"]);
}

#[test]
fn waiting_for_a_host_that_is_lost_can_be_interrupted() {
    let Some(hosts) = Hosts::up(4) else { return };
    let file = experiment(&hosts, "waited");
    let mut run = hosts.start_run(&file);
    let slow = slow_host(&mut run);
    hosts.link("crash", slow);
    let out = file.with_extension("out");
    run.wait_until("the trial is marked", || {
        RunDir::open(&out).is_ok_and(|run| run.completed_trials().is_ok_and(|all| all.len() == 1))
    });
    run.signal(Signal::SIGINT);
    let ended = run.end();
    // The host has lost its power, so nothing was undone there.
    ended
        .expect(4)
        .says(&[
            "interrupted",
            &format!("node h{slow} lost its agent"),
            "run --resume ",
        ])
        .never_says(&["everything was undone"]);
    assert_eq!(
        hosts.leftovers_except_on(slow),
        Vec::<PathBuf>::new(),
        "{ended}"
    );
    hosts.assert_no_masters();
    hosts.link("boot", slow);
    hosts.heal("waited");
}
