//! Memory limits on real processes.

use depbench_faults::{Effect, Fault};
use nix::sys::statfs::{TMPFS_MAGIC, statfs};
use node::cgroup::{CgroupMode, CgroupStat, Child, Hierarchies, Scope};
use testenv::MachineLock;

use crate::common::support::skip;
use crate::common::{
    self, Rig, assert_gone, assert_not_injected, has_cgroups, idle, is_root_with, judged,
    probe_until, refusal, shell, until_confirmed, unwanted, value, wait_for,
};

/// Whether a test that is about one version of cgroups can run.
fn has_version(test: &str, version: CgroupMode) -> bool {
    if !has_cgroups(test) {
        return false;
    }
    let has = Hierarchies::detect().mode() == version;
    if !has {
        skip(test, &format!("needs {version}"));
    }
    has
}

/// Returns the usage counters of the server's cgroup.
fn used(rig: &Rig) -> CgroupStat {
    let group = rig.group.as_ref().unwrap();
    group.stat(Scope::Child(Child::Server))
}

#[test]
fn a_limit_is_reached_by_page_cache_without_a_kill_and_is_restored() {
    let test = "memory limit";
    if !has_cgroups(test) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    if statfs(dir.path()).unwrap().filesystem_type() == TMPFS_MAGIC {
        return skip(test, "the temporary directory is in memory");
    }
    let file = dir.path().join("data");
    std::fs::write(&file, vec![7; 64 << 20]).unwrap();
    let mut rig = Rig::with_budget(1.0);
    let start = format!(
        "sleep 1; while :; do cat {} > /dev/null; done",
        file.display()
    );
    rig.serve(shell(&start));
    // Pages that were cached outside the cgroup would not be charged to it.
    nix::unistd::sync();
    std::fs::write("/proc/sys/vm/drop_caches", "1").unwrap();
    let mut fault = rig.prepare("{memory.limit: {bytes: 16MiB, swap: none}}");
    let before = fault.probe().unwrap();
    let applied = rig.applied();
    let detail = fault.inject().unwrap().detail;
    assert!(detail.contains("16777216 bytes"), "{detail}");
    // Limit hits that occur while the limit is being set do not count.
    let during = until_confirmed(&mut fault, &before, |_| true);
    assert!(value(&during, "memory_usage") <= 17e6);
    assert_eq!(value(&during, "oom_kills"), 0.0);

    fault.clear().unwrap();
    fault.clear().unwrap();
    assert_eq!(rig.applied(), applied);
    assert_gone(&mut fault, &before);
    let usage = || used(&rig).memory_bytes.unwrap();
    wait_for("growth past the former limit", || usage() > 32 << 20);
}

#[test]
fn a_limit_never_reached_is_without_effect() {
    if !has_cgroups("memory limit never reached") {
        return;
    }
    let mut rig = Rig::with_budget(1.0);
    rig.serve(idle());
    let mut fault = rig.prepare("{memory.limit: {bytes: 50MB, swap: none}}");
    let before = fault.probe().unwrap();
    fault.inject().unwrap();
    let during = fault.probe().unwrap();
    let effect = judged(&fault, &before, &during);
    let objection = effect.invalid_reason().unwrap();
    assert!(objection.contains("never reached"), "{effect}");
}

/// A server whose memory grows to a gigabyte under a limit of 20 MB: `tail` holds what it reads until the end.
fn growing(backend: &str) -> (Rig, Fault, Vec<depbench_faults::Reading>) {
    let mut rig = Rig::with_budget(1.0);
    let go = rig.disk_dir().join("go");
    rig.serve(shell(&format!(
        "until [ -e {} ]; do sleep 0.01; done; head -c 1G /dev/zero | tail -c 1G | sleep 300",
        go.display()
    )));
    let mut fault = rig.prepare("{memory.limit: {bytes: 20MB, swap: none}}");
    assert_eq!(fault.backend().to_string(), backend);
    let before = fault.probe().unwrap();
    fault.inject().unwrap();
    std::fs::write(go, "").unwrap();
    (rig, fault, before)
}

#[test]
fn in_version_1_a_server_that_grows_is_killed_which_is_fail_stop() {
    if !has_version("memory kill", CgroupMode::V1) {
        return;
    }
    let (rig, mut fault, before) = growing("cgroup v1 memory limit");
    wait_for("a kill", || used(&rig).oom_kills.unwrap() > 0);
    let during = fault.probe().unwrap();
    println!("memory kill: {during:?}");
    let effect = judged(&fault, &before, &during);
    assert!(
        matches!(&effect, Effect::FailStop { reason } if reason.contains("lack of memory")),
        "{effect}"
    );
    fault.clear().unwrap();
}

#[test]
fn in_version_2_a_server_that_grows_is_throttled_and_lives() {
    if !has_version("memory throttling", CgroupMode::V2) {
        return;
    }
    let (_rig, mut fault, before) = growing("cgroup v2 memory.high");
    until_confirmed(&mut fault, &before, |_| true);
    fault.clear().unwrap();
}

#[test]
fn rejects_a_limit_below_current_usage_without_changes() {
    // cgroup v2 accepts such a limit.
    if !has_version("memory limit below use", CgroupMode::V1) {
        return;
    }
    let mut rig = Rig::with_budget(1.0);
    rig.serve(shell(
        "head -c 60000000 /dev/zero | tail -c 60000000 | sleep 300",
    ));
    let usage = || used(&rig).memory_bytes.unwrap();
    wait_for("growth", || usage() > 60_000_000);
    let applied = rig.applied();
    let mut fault = rig.prepare("{memory.limit: {bytes: 20MB, swap: none}}");
    let error = fault.inject().unwrap_err().to_string();
    assert!(
        error.contains("20000000 bytes") && error.contains("in use"),
        "{error}"
    );
    assert_eq!(rig.applied(), applied);
    assert_eq!(used(&rig).oom_kills, Some(0));
}

#[test]
fn a_program_beside_the_server_holds_and_touches_memory_and_ends() {
    let mut rig = Rig::bare();
    rig.serve(idle());
    let mut fault = rig.prepare("{memory.contention: {bytes: 64MiB, rate: 50MB/s}}");
    let before = fault.probe().unwrap();
    fault.inject().unwrap();
    assert_eq!(rig.applied(), 1);
    // The first chunk is touched immediately.
    let during = probe_until(&mut fault, "64 MiB touched at the rate", |during| {
        value(during, "contention_memory") >= f64::from(64 << 20)
            && (1.0..55e6).contains(&value(during, "contention_touch_rate"))
    });
    println!("memory contention: {during:?}");
    fault.clear().unwrap();
    assert_eq!(rig.applied(), 0);
    assert_gone(&mut fault, &before);
}

#[test]
fn rejects_more_memory_than_is_available() {
    let mut rig = Rig::bare();
    rig.serve(idle());
    let mut fault = rig.prepare("{memory.contention: {bytes: 900000GB}}");
    assert_not_injected(&mut fault, "900000GB do not fit");
    assert_eq!(rig.applied(), 0);
}

#[test]
fn a_share_refers_to_server_usage_across_repeated_injections() {
    if !is_root_with("memory share", |facts| &facts.loop_devices) || !has_cgroups("memory share") {
        return;
    }
    let _swap = MachineLock::swap();
    let mut rig = Rig::with_budget(1.0);
    let ready = rig.disk_dir().join("ready");
    let server = rig.serve(shell(&format!(
        "(echo '{{\"bytes\": \"20MB\", \"rate\": \"20MB/s\"}}'; sleep 300) | {} memory-toucher > {}",
        common::example("fault_helper").display(),
        ready.display()
    )));
    wait_for("growth", || {
        ready.metadata().is_ok_and(|file| file.len() > 0)
    });
    let applied = rig.applied();
    // Version 2 has no such switch, and needs none.
    let oom_killer_is_off = || {
        let groups = std::fs::read_to_string(format!("/proc/{}/cgroup", server.pid)).unwrap();
        let (_, group) = groups
            .lines()
            .find_map(|line| line.split_once(":memory:"))?;
        let state =
            std::fs::read_to_string(format!("/sys/fs/cgroup/memory{group}/memory.oom_control"));
        Some(state.ok()?.contains("oom_kill_disable 1"))
    };
    let mut fault = rig.prepare("{memory.limit: {share: 50%}}");
    let before = fault.probe().unwrap();
    for _ in 0..3 {
        let detail = fault.inject().unwrap().detail;
        assert!(detail.contains("(50% of the "), "{detail}");
        let during = until_confirmed(&mut fault, &before, |during| {
            value(during, "major_faults") > 0.0
        });
        assert!(
            (10e6..13e6).contains(&value(&during, "memory_limit")),
            "{detail}"
        );
        assert_ne!(oom_killer_is_off(), Some(false));
        fault.suspend().unwrap();
        assert_ne!(oom_killer_is_off(), Some(true));
        let own_swap = usize::from(detail.contains("of swap on"));
        assert_eq!(rig.applied(), applied + own_swap);
        assert_gone(&mut fault, &before);
    }
    fault.clear().unwrap();
    assert_eq!(rig.applied(), applied);
}

#[test]
fn a_share_is_refused_where_there_can_be_no_swap() {
    if !has_cgroups("memory share without swap") {
        return;
    }
    let mut context = Rig::bare().context();
    context.facts.swap.0 = 0;
    context.facts.loop_devices = unwanted();
    let error = refusal("{memory.limit: {share: 50%}}", &context);
    assert!(error.contains("needs swap space"), "{error}");
}

#[test]
fn with_swap_space_of_its_own_a_server_that_grows_swaps_and_lives() {
    let test = "memory swap";
    if !has_cgroups(test) {
        return;
    }
    let _swap = MachineLock::swap();
    let swaps = || std::fs::read_to_string("/proc/swaps").unwrap();
    if swaps().lines().count() > 1 {
        return skip(test, "the machine has swap already");
    }
    let mut rig = Rig::with_budget(1.0);
    let toucher = common::example("fault_helper");
    rig.serve(shell(&format!(
        "(echo '{{\"bytes\": \"60MB\", \"rate\": \"300MB/s\"}}'; sleep 300) | {} memory-toucher",
        toucher.display()
    )));
    let usage = || used(&rig).memory_bytes.unwrap();
    wait_for("growth", || usage() > 40_000_000);
    let mut fault = rig.prepare("{memory.limit: {bytes: 30MB}}");
    let backend = fault.backend().to_string();
    if !backend.contains("swap") {
        return skip(test, &backend);
    }
    let before = fault.probe().unwrap();
    let applied = rig.applied();
    let detail = fault.inject().unwrap().detail;
    println!("memory swap: {detail}");
    assert_eq!(rig.applied(), applied + 2);
    // Limit hits that occur while the limit is being set do not count.
    let hits = || used(&rig).memory_limit_hits.unwrap();
    let first = hits();
    wait_for("limit hits", || hits() > first + 10);
    wait_for("major faults", || used(&rig).major_faults.unwrap() > 100);
    let during = fault.probe().unwrap();
    println!("memory swap: before {before:?} during {during:?}");
    assert_eq!(judged(&fault, &before, &during), Effect::Confirmed);
    assert!(value(&during, "memory_usage") <= 31e6);
    let device = detail.rsplit(' ').next().unwrap();
    assert!(swaps().contains(device));
    fault.clear().unwrap();
    assert_eq!(rig.applied(), applied);
    assert!(!swaps().contains(&format!("{device} ")), "{}", swaps());
    assert_gone(&mut fault, &before);
}
