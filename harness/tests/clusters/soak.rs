//! `depbench soak`: faults and kills at random, after which this machine is as before.

use std::path::{Path, PathBuf};
use std::{env, fs};

use node::journal::{Journal, NodeRef, Undo};
use testenv::MachineLock;

use crate::support::lab::Lab;
use crate::support::leftovers::{self, Leftovers, pids, texts};
use crate::support::program::Program;
use crate::support::{PROGRAM, helper, needs_program, wait_until_none};

#[test]
fn a_short_soak_leaves_nothing() {
    let _swap = MachineLock::swap();
    let Some(lab) = Lab::as_root("soak") else {
        return;
    };
    let helper = helper(concat!(module_path!(), "::leave_a_directory_behind"));
    let arguments: Vec<&str> = helper[1..].iter().map(String::as_str).collect();
    let earlier = lab.command(&helper[0], &arguments);
    Program::start(earlier, lab.path()).end().expect(0);
    let left = left_behind(lab.state());
    assert!(left.exists());
    let soak = lab.depbench(&["soak", "--rounds", "10", "--seed", "2"]);
    soak.end()
        .expect(0)
        .says(&["round  10", "agents", "guardians", "depbench heal"])
        .says(&["/dev/shm emptied", "journal deleted"])
        .says(&["cleaned up after an earlier run: healed: earlier/s1: remove directory"]);
    assert!(!left.exists());
}

/// Runs a soak in a network namespace of its own, in which one bridge after the other is added and removed, as Docker does.
const BESIDE_BRIDGES: &str = r#"set -e; PATH=$PATH:/usr/sbin:/sbin
mkdir sys && mount -t sysfs sysfs sys
for part in class/net devices/virtual/net; do mount --bind sys/$part /sys/$part; done
i=0 && ip link add br-0 type bridge && test -e /sys/class/net/br-0/tx_queue_len
"$0" soak --rounds 1 --seed 1 &
while kill -0 $! 2>/dev/null; do
    ip link del br-$i
    i=$((i + 1))
    ip link add br-$i type bridge
    sleep 0.2
done
wait $!"#;

#[test]
fn links_of_other_programs_may_come_and_go() {
    let test = "soak-links";
    let Some(lab) = Lab::as_root(test).filter(|_| needs_program(test, "ip")) else {
        return;
    };
    let arguments = ["--net", "--mount", "sh", "-c", BESIDE_BRIDGES, PROGRAM];
    let soak = Program::start(lab.command("unshare", &arguments), lab.path());
    soak.end().expect(0);
}

fn left_behind(state: &Path) -> PathBuf {
    state.join("nodes/depbench-earlier-s1")
}

#[test]
#[ignore = "not a test: a process that does what a run does that is killed altogether"]
fn leave_a_directory_behind() {
    let state = PathBuf::from(env::var_os("DEPBENCH_STATE_DIR").unwrap());
    let path = left_behind(&state);
    fs::create_dir_all(&path).unwrap();
    let purpose = NodeRef {
        run: "earlier".parse().unwrap(),
        node: "s1".parse().unwrap(),
    };
    let journal = Journal::open(&state.join("journal"), &purpose).unwrap();
    let _stays = journal.record(Undo::RemoveDir { path }).unwrap();
}

#[test]
fn a_killed_soak_leaves_nothing() {
    let Some(lab) = Lab::as_root("soak-killed") else {
        return;
    };
    let mut soak = lab.depbench(&["soak", "--rounds", "1000", "--seed", "3"]);
    soak.until("round ", 2);
    soak.kill();

    // Every process that the soak starts inherits this variable.
    let mark = format!("DEPBENCH_STATE_DIR={}", lab.state().display());
    wait_until_none("processes of the soak", || {
        let theirs = pids().filter(|pid| texts(*pid, "environ").contains(&mark));
        theirs.map(|pid| texts(pid, "cmdline")).collect::<Vec<_>>()
    });
    let home = soak_homes(&lab).pop().unwrap();
    lab.depbench(&["heal"]).end().expect(0);
    assert!(soak_homes(&lab).is_empty());
    let run = home.file_name().unwrap().to_str().unwrap();
    assert_eq!(leftovers::find(run, &home), Leftovers::new());
}

fn soak_homes(lab: &Lab) -> Vec<PathBuf> {
    let entries = fs::read_dir(lab.state()).unwrap().flatten();
    let mut homes: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    homes.retain(|path| {
        path.file_name()
            .unwrap()
            .to_string_lossy()
            .starts_with("soak-")
    });
    homes
}
