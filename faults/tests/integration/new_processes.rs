//! Tests that an active fault also slows down newly started server processes.

use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};

use depbench_faults::{Effect, Fault, FaultContext, RestartServers, Restarter};
use nix::sys::signal::Signal;
use node::cgroup::Child;
use node::identity::ProcessId;
use node::procfs::{ProcessSample, ProcessTree};
use testenv::MachineLock;

use crate::common::support::rows;
use crate::common::{
    Rig, Server, assert_gone, busy, has_cgroups, idle, judged, kind, probe_until, shell, state,
    value, wait_for, with_disks, writing,
};

/// Starts a server again in the group of the node, if that has one.
#[derive(Clone)]
struct Starter {
    admit: Arc<dyn Fn(&mut Command) + Send + Sync>,
    restarted: Arc<Mutex<Vec<(ProcessId, Server)>>>,
}

impl Starter {
    fn of(rig: &Rig) -> Starter {
        let group = rig.group.clone();
        Starter {
            admit: Arc::new(move |command| {
                if let Some(group) = &group {
                    group.admission(Child::Server).unwrap().admit(command);
                }
            }),
            restarted: Arc::default(),
        }
    }
}

impl RestartServers for Starter {
    fn expect_end(&self, _: ProcessId) -> Result<(), String> {
        Ok(())
    }

    fn restart(&self, server: ProcessId) -> Result<Option<ProcessId>, String> {
        let mut command = busy();
        (self.admit)(&mut command);
        let new = Server(command.stdin(Stdio::null()).spawn().unwrap());
        let id = new.id();
        self.restarted.lock().unwrap().push((server, new));
        Ok(Some(id))
    }

    fn successor(&self, server: ProcessId) -> Option<ProcessId> {
        let restarted = self.restarted.lock().unwrap();
        let mut of_server = restarted.iter().filter(|(old, _)| *old == server);
        of_server.next().map(|(_, new)| new.id())
    }
}

/// Returns a node without cgroups and, if possible, one with them.
fn rigs(test: &str) -> Vec<Rig> {
    let mut rigs = vec![Rig::bare()];
    if has_cgroups(test) {
        rigs.push(Rig::with_budget(1.0));
    }
    rigs
}

#[test]
fn a_server_that_is_restarted_during_a_pause_is_paused() {
    for mut rig in rigs("restart during a pause") {
        let server = rig.serve(busy());
        let starter = Starter::of(&rig);
        let context = FaultContext {
            restarter: Some(Restarter::new(starter.clone())),
            ..rig.context()
        };
        let [pause, kill] = ["{process.pause: {}}", "{process.kill: {restart: 1ms}}"].map(kind);
        let mut paused = Fault::prepare(&pause, &context).unwrap();
        let before = paused.probe().unwrap();
        paused.inject().unwrap();
        let mut killed = Fault::prepare(&kill, &context).unwrap();
        killed.inject().unwrap();
        wait_for("the restart", || starter.successor(server).is_some());
        let restarted = starter.successor(server).unwrap();
        wait_for("its pause", || state(restarted) == 'T');
        let during = paused.probe().unwrap();
        assert_eq!(judged(&paused, &before, &during), Effect::Confirmed);

        paused.clear().unwrap();
        assert_eq!(state(restarted), 'R');
        assert_gone(&mut paused, &before);
        drop(killed);
        drop(paused);
        let applied = usize::from(rig.group.is_some());
        assert_eq!(rig.applied(), applied);
        starter.restarted.lock().unwrap().clear();
    }
}

#[test]
fn children_forked_between_pauses_are_paused_too() {
    for fault in [
        "{process.pause: {for: 150ms, period: 200ms}}",
        // Without cgroups, signals enforce the quota. They also charge what the child used before it was found, so a smaller
        // share would stop it for a long time.
        "{cpu.quota: {share: 10%}}",
    ] {
        let mut rig = Rig::bare();
        // The server forks its child when this file appears.
        let go = rig.disk_dir().join("go");
        let script = format!(
            "until [ -e {} ]; do :; done; sh -c 'while :; do :; done' & wait",
            go.display()
        );
        let server = rig.serve(shell(&script));
        let mut fault = rig.prepare(fault);
        fault.inject().unwrap();
        let applied = rig.applied();
        std::fs::write(&go, "").unwrap();
        let children = || {
            let tree = ProcessTree::under(server.pid).unwrap();
            let tree = tree.processes.into_iter().map(|sample| sample.process);
            tree.filter(|process| *process != server)
                .collect::<Vec<_>>()
        };
        wait_for("a child", || !children().is_empty());
        let child = children()[0];
        wait_for("its undo on disk", || rig.applied() > applied);
        wait_for("its stop", || state(child) == 'T');
        let used = || ProcessSample::of(child.pid).unwrap().unwrap().cpu_ns;
        let until_then = used();
        wait_for("its next run", || used() > until_then);
        fault.probe().unwrap();
        fault.clear().unwrap();
        assert_eq!(rig.applied(), 0);
        assert_ne!(state(child), 'T');
        child.signal(Signal::SIGKILL).unwrap();
    }
}

#[test]
fn limits_hold_a_server_that_is_started_under_them() {
    let _swap = MachineLock::swap();
    with_disks("newcomers under limits", || {
        // Each row has a limit, the new process's `dd` options (none for a busy loop), a probe and its maximum value.
        let table = "
            {cpu.quota: {share: 10%}}         |                                           | cpu_share       | 12
            {cpu.contention: {weight: 15x}}   |                                           | cpu_share       | 8
            {disk.throughput: {rate: 64KB/s}} | bs=4096 count=64 conv=notrunc oflag=dsync | disk_write_rate | 80e3
            {disk.iops: {rate: 20/s}}         | bs=4096 count=64 conv=notrunc oflag=dsync | disk_operations | 25
            {memory.limit: {bytes: 20MB}}     | bs=1M count=60 conv=notrunc               | memory_usage    | 22e6
        ";
        for [text, options, quantity, most] in rows(table) {
            let most: f64 = most.parse().unwrap();
            let mut rig = Rig::with_disk(0.5);
            rig.serve(idle());
            let mut fault = rig.prepare(text);
            fault.inject().unwrap();
            let file = rig.disk_dir().join("wal");
            let newcomer = rig.serve(match options {
                "" => busy(),
                options => writing(&file, options),
            });
            let members = rig.group.as_ref().unwrap().members(Child::Server).unwrap();
            assert!(members.contains(&newcomer.pid), "{text}");
            // The process's demand is far above the limit, so it uses its whole allowance.
            let during = probe_until(&mut fault, "the limit", |during| {
                (0.3 * most..most).contains(&value(during, quantity))
            });
            println!("{text}: {during:?}");
        }
    });
}

#[test]
fn a_kill_includes_children_forked_meanwhile() {
    if !has_cgroups("forks during a kill") {
        return;
    }
    let mut rig = Rig::with_budget(1.0);
    let server = rig.serve(shell("while :; do sleep 300 & sleep 0.002; done"));
    let context = FaultContext {
        restarter: Some(Restarter::new(Starter::of(&rig))),
        ..rig.context()
    };
    let mut fault = Fault::prepare(&kind("{process.kill: {}}"), &context).unwrap();
    let members = || rig.group.as_ref().unwrap().members(Child::Server).unwrap();
    wait_for("forks", || members().len() > 5);
    fault.inject().unwrap();
    assert_eq!(state(server), 'Z');
    // Their new parent may not have reaped them all yet.
    wait_for("the end of all", || members().is_empty());
}
