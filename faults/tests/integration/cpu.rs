//! CPU faults on real processes.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use depbench_faults::{Effect, Fault, FaultError, HelperProgram, Reading, Topology};
use node::cgroup::{Child, Scope};
use testenv::MachineLock;

use crate::common::support::skip;
use crate::common::{
    self, Rig, assert_not_injected, busy, has_cgroups, idle, judged, kind, pinned, probe_until,
    refusal, state, until_confirmed, until_gone, value,
};

const TENTH: &str = "{cpu.quota: {share: 10%}}";

/// Keeps the busy servers of two tests from taking each other's CPU.
fn alone() -> MachineLock {
    MachineLock::acquire("cpu")
}

fn sleep(millis: u64) {
    std::thread::sleep(Duration::from_millis(millis));
}

#[test]
fn a_quota_holds_a_busy_server_at_its_share_and_is_restored() {
    if !has_cgroups("cpu quota") {
        return;
    }
    let _alone = alone();
    let mut rig = Rig::with_budget(0.5);
    rig.serve(busy());
    let mut fault = rig.prepare("{cpu.quota: {share: 20%}}");
    assert_eq!(fault.backend().to_string(), "cgroup quota");
    let before = fault.probe().unwrap();
    let applied = rig.applied();

    let detail = fault.inject().unwrap().detail;
    assert!(detail.contains("0.1 CPUs in periods of 100ms"), "{detail}");
    // The busy server exceeds its share by at most one slice. It may get less, depending on the machine's load.
    let during = until_confirmed(&mut fault, &before, |during| {
        (1.0..=23.0).contains(&value(during, "cpu_share"))
    });
    assert_eq!(value(&during, "server_processes"), 1.0);

    assert!(matches!(
        fault.inject(),
        Err(FaultError::AlreadyActive { .. })
    ));
    fault.clear().unwrap();
    fault.clear().unwrap();
    assert_eq!(rig.applied(), applied);
    until_gone(&mut fault, &before);
}

/// Returns a node that enforces quotas with signals and, if possible, one that uses cgroups.
fn with_either_backend(test: &str) -> impl Iterator<Item = Rig> {
    let grouped = has_cgroups(test).then(|| Rig::with_budget(0.5));
    [Rig::bare()].into_iter().chain(grouped)
}

#[test]
fn a_quota_with_long_periods_is_proven_each_time_it_is_injected() {
    let _alone = alone();
    for mut rig in with_either_backend("long periods") {
        rig.serve(busy());
        let mut context = rig.context();
        context.facts.cpus = 1;
        let slow = kind("{cpu.quota: {share: 5%, period: 1s}}");
        let mut fault = Fault::prepare(&slow, &context).unwrap();
        let before = fault.probe().unwrap();
        let applied = rig.applied();
        for _ in 0..2 {
            let detail = fault.inject().unwrap().detail;
            assert!(detail.contains(" of 1s "), "{detail}");
            until_confirmed(&mut fault, &before, |_| true);
            fault.clear().unwrap();
            assert_eq!(rig.applied(), applied);
        }
        until_gone(&mut fault, &before);
    }
}

#[test]
fn a_share_of_the_usage_ignores_the_machine_and_is_measured_once() {
    for mut rig in with_either_backend("a share of the usage") {
        rig.serve(busy());
        for cpus in [2, 8, 64] {
            let mut context = rig.context();
            context.facts.cpus = cpus;
            let quota = |percent| kind(&format!("{{cpu.quota: {{share: {percent}%, of: usage}}}}"));
            let mut fault = Fault::prepare(&quota(20), &context).unwrap();
            let before = fault.probe().unwrap();
            fault.inject().unwrap();
            let usage =
                value(&fault.probe().unwrap(), "usual_cpus").min(value(&before, "cpu_capacity"));
            let assert_share = |fault: &mut Fault, share: f64| {
                let during = until_confirmed(fault, &before, |_| true);
                assert!(
                    (value(&during, "cpu_quota") - share * usage).abs() < 1e-6,
                    "{during:?}"
                );
            };
            assert_share(&mut fault, 0.2);
            fault.change(&quota(10), &context).unwrap();
            assert_share(&mut fault, 0.1);
            fault.suspend().unwrap();
            fault.inject().unwrap();
            assert_share(&mut fault, 0.1);
        }
    }
}

#[test]
fn a_share_of_an_idle_servers_usage_is_refused() {
    let mut rig = Rig::bare();
    rig.serve(idle());
    // The start of the program is not part of its usage.
    rig.prepare(TENTH).probe().unwrap();
    let error = rig
        .prepare("{cpu.quota: {share: 5%, of: usage}}")
        .inject()
        .unwrap_err();
    assert!(error.to_string().contains("nearly idle"), "{error}");
}

#[test]
fn without_cgroups_the_usage_includes_children_that_have_ended() {
    let dir = tempfile::tempdir().unwrap();
    let mut server = Command::new("sh");
    // The child is killed after exactly one second of CPU time, however busy the machine is.
    let script = "until [ -e go ]; do sleep 0.1; done; (ulimit -t 1; while :; do :; done); touch done; exec sleep 300";
    server.args(["-c", script]).current_dir(dir.path());
    let mut rig = Rig::bare();
    rig.serve(server);
    let start = std::time::Instant::now();
    let mut fault = rig.prepare(TENTH);
    std::fs::write(dir.path().join("go"), "").unwrap();
    while !dir.path().join("done").exists() {
        std::thread::sleep(Duration::from_millis(50));
    }
    let cpu_seconds = value(&fault.probe().unwrap(), "cpus_used") * start.elapsed().as_secs_f64();
    assert!(cpu_seconds > 0.5, "{cpu_seconds}");
}

#[test]
fn a_probe_waits_for_a_long_period_before_it_denies_the_effect() {
    for mut rig in with_either_backend("long periods on an idle server") {
        rig.serve(idle());
        let mut fault = rig.prepare("{cpu.quota: {share: 50%, period: 1s}}");
        let before = fault.probe().unwrap();
        fault.inject().unwrap();
        let during = fault.probe().unwrap();
        let effect = judged(&fault, &before, &during);
        assert!(matches!(effect, Effect::WithoutEffect { .. }), "{effect}");
    }
}

#[test]
fn a_quota_on_an_idle_server_is_reported_as_without_effect() {
    if !has_cgroups("cpu quota on an idle server") {
        return;
    }
    let mut rig = Rig::with_budget(0.5);
    rig.serve(idle());
    let mut fault = rig.prepare("{cpu.quota: {share: 20%}}");
    let before = fault.probe().unwrap();
    fault.inject().unwrap();
    let during = fault.probe().unwrap();
    let effect = judged(&fault, &before, &during);
    assert!(
        matches!(&effect, Effect::WithoutEffect { reason } if reason.contains("never needed")),
        "{effect}"
    );
}

#[test]
fn without_cgroups_a_duty_cycle_holds_the_share() {
    let _alone = alone();
    let mut rig = Rig::bare();
    let server = rig.serve(busy());
    let mut context = rig.context();
    // Pretend that the machine has one CPU.
    context.facts.cpus = 1;
    let mut fault = Fault::prepare(&kind(TENTH), &context).unwrap();
    assert_eq!(fault.backend().to_string(), "duty cycle (SIGSTOP/SIGCONT)");
    let before = fault.probe().unwrap();
    let applied = rig.applied();
    fault.inject().unwrap();
    until_confirmed(&mut fault, &before, |during| {
        (1.0..=12.5).contains(&value(during, "cpu_share"))
            && value(during, "throttled_periods") > 0.0
    });

    fault.clear().unwrap();
    assert_eq!(rig.applied(), applied);
    assert_eq!(state(server), 'R');
}

#[test]
fn a_duty_cycle_spares_a_server_below_its_quota() {
    let mut rig = Rig::bare();
    let server = rig.serve(idle());
    let mut fault = rig.prepare(TENTH);
    let before = fault.probe().unwrap();
    fault.inject().unwrap();
    let during = fault.probe().unwrap();
    assert_eq!(value(&during, "throttled_periods"), 0.0);
    let effect = judged(&fault, &before, &during);
    assert!(matches!(effect, Effect::WithoutEffect { .. }), "{effect}");
    drop(fault);
    assert_eq!(state(server), 'S');
}

#[test]
fn a_spinner_takes_the_cpu_by_its_weight() {
    if !has_cgroups("cpu contention") {
        return;
    }
    let _alone = alone();
    let mut rig = Rig::with_cgroup(None);
    // Pin the server, so that the weights decide. With several CPUs, it would have one to itself.
    rig.serve(pinned(busy()));
    let mut context = rig.context();
    context.topology = Topology::Direct;
    let mut fault = Fault::prepare(&kind("{cpu.contention: {weight: 4x}}"), &context).unwrap();
    sleep(500);
    let before = fault.probe().unwrap();
    let applied = rig.applied();
    let detail = fault.inject().unwrap().detail;
    assert!(detail.contains("1 busy threads on CPUs [0]"), "{detail}");
    let has_ratio = |during: &[Reading]| {
        let ratio = value(during, "contention_share") / value(during, "cpu_share");
        (2.5..=5.5).contains(&ratio)
    };
    // On a loaded machine, the server's share may have been just as low before the fault.
    if value(&before, "cpu_share") > 60.0 {
        until_confirmed(&mut fault, &before, has_ratio)
    } else {
        probe_until(&mut fault, "the ratio of the weights", has_ratio)
    };

    fault.clear().unwrap();
    assert_eq!(rig.applied(), applied);
    let group = rig.group.as_ref().unwrap();
    assert_eq!(group.members(Child::Contention).unwrap(), Vec::<i32>::new());
    let used = group.stat(Scope::Child(Child::Contention)).cpu_ns;
    sleep(100);
    assert_eq!(group.stat(Scope::Child(Child::Contention)).cpu_ns, used);
}

/// A busy program would use the budget up, or delay the other nodes of a local cluster.
#[test]
fn no_spinner_runs_within_a_budget_or_on_a_shared_machine() {
    if !has_cgroups("cpu contention as a quota") {
        return;
    }
    for (mut rig, topology) in [
        (Rig::with_budget(0.5), Topology::Direct),
        (Rig::with_cgroup(None), Topology::Hub),
    ] {
        rig.serve(idle());
        let mut context = rig.context();
        context.topology = topology;
        let mut fault = Fault::prepare(&kind("{cpu.contention: {weight: 4x}}"), &context).unwrap();
        let detail = fault.inject().unwrap().detail;
        assert!(detail.contains("CPUs in periods of"), "{detail}");
        assert_eq!(rig.helpers(), []);
        fault.clear().unwrap();
    }
}

/// Two limits that are undone in the wrong order would leave one of them in force.
#[test]
fn rejects_a_second_concurrent_cpu_limit() {
    if !has_cgroups("two limits at once") {
        return;
    }
    let mut rig = Rig::with_budget(0.5);
    rig.serve(idle());
    let applied = rig.applied();
    let kinds = ["{cpu.quota: {share: 5%}}", "{cpu.contention: {weight: 1x}}"];
    for (first, second) in [(0, 1), (1, 0)] {
        let [mut first, mut second] = [first, second].map(|index| rig.prepare(kinds[index]));
        first.inject().unwrap();
        let in_force = rig.applied();
        assert_not_injected(&mut second, "has a CPU quota already");
        assert_eq!(rig.applied(), in_force);
        first.clear().unwrap();
        assert_eq!(rig.applied(), applied);
        second.inject().unwrap();
        second.clear().unwrap();
        assert_eq!(rig.applied(), applied);
    }
}

#[test]
fn reports_a_missing_server() {
    let mut rig = Rig::bare();
    let error = refusal(TENTH, &rig.context());
    assert!(error.contains("no server process runs here"), "{error}");

    let server = rig.serve(idle());
    let mut fault = rig.prepare(TENTH);
    rig.servers[0].0.kill().unwrap();
    rig.servers[0].0.wait().unwrap();
    assert_not_injected(&mut fault, &format!("process {}", server.pid));
    assert_eq!(rig.applied(), 0);
    rig.servers.clear();
}

#[test]
fn reports_an_externally_removed_cgroup() {
    if !has_cgroups("removed group") {
        return;
    }
    let mut rig = Rig::with_budget(0.5);
    // The server runs outside the cgroup, so that it survives the cgroup's removal.
    let group = rig.group.take().unwrap();
    rig.serve(idle());
    let mut context = rig.context();
    context.cgroup = Some(group.clone());
    let mut fault = Fault::prepare(&kind(TENTH), &context).unwrap();
    group.remove().unwrap();
    assert_not_injected(&mut fault, "depbench-");
    assert_not_injected(&mut fault, "/server is gone");
    fault.clear().unwrap();
    assert_eq!(rig.applied(), 0);
}

#[test]
fn a_helper_that_cannot_start_leaves_nothing() {
    let mut rig = Rig::bare();
    let server = rig.serve(busy());
    let mut context = rig.context();
    for (program, reason) in [
        (
            "/nonexistent/depbench",
            "helper `duty-cycle` cannot be started",
        ),
        ("/bin/false", "has ended"),
    ] {
        context.helper = HelperProgram::new(program, []);
        let mut fault = Fault::prepare(&kind(TENTH), &context).unwrap();
        assert_not_injected(&mut fault, reason);
        assert_eq!((rig.applied(), state(server)), (0, 'R'));
    }
}

#[test]
fn refuses_to_stop_another_users_server() {
    let test = "a server of somebody else";
    if !common::is_root(test) {
        return;
    }
    let setpriv = Path::new("/usr/bin/setpriv");
    if !setpriv.exists() {
        return skip(test, "setpriv is not installed");
    }
    let mut rig = Rig::bare();
    let server = rig.serve(busy());
    let mut context = rig.context();
    // Run the helper as the user `nobody`, from a directory that this user can access.
    let dir = tempfile::tempdir().unwrap();
    let program = dir.path().join("helper");
    // Copy in a separate process. Otherwise a child that another test forks meanwhile would hold the file open for
    // writing.
    let mut copy = Command::new("cp");
    let copied = copy.arg(common::example("fault_helper")).arg(&program);
    assert!(copied.status().unwrap().success());
    for path in [dir.path(), &program] {
        std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    let nobody = ["--reuid=65534", "--regid=65534", "--clear-groups"];
    let arguments = nobody.map(Into::into).into_iter().chain([program.into()]);
    context.helper = HelperProgram::new(setpriv, arguments);
    for text in [TENTH, "{process.pause: {for: 30ms, period: 40ms}}"] {
        let mut fault = Fault::prepare(&kind(text), &context).unwrap();
        assert_not_injected(&mut fault, "cannot stop a process");
        assert_eq!((rig.applied(), state(server)), (0, 'R'), "{text}");
    }
}
