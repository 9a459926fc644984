//! Checks whether the cluster and a target support the load.

use targets::{LoadProblem, Target};
use vocab::problem::{FieldPath, Problems};
use workloads::{DriverKind, LoadGoal, Workload};

use crate::Spec;

/// CPU use is the difference between samples that are a second apart, and several of them must fall within the baseline.
const MIN_CPU_BASELINE_SECONDS: f64 = 3.0;

pub(super) fn check(spec: &Spec, target: &dyn Target, problems: &mut Problems) {
    clients(spec, problems);
    keys(spec, target, problems);
    driver(spec, target, problems);
    sessions(spec, target, problems);
    if let Some(LoadProblem { field, problem }) = target
        .load_problem(&spec.workload)
        .or_else(|| unsupported(spec, target))
    {
        problems.add(FieldPath::root().key("workload").key(field), problem);
    }
}

fn unsupported(spec: &Spec, target: &dyn Target) -> Option<LoadProblem> {
    let Workload {
        scan,
        insert,
        reconnect_every,
        find,
        ..
    } = spec.workload.with_ycsb_expanded();
    let or_ycsb = |field| spec.workload.ycsb.map_or(field, |_| "ycsb");
    let needs_leader = matches!(find, Some(LoadGoal::LeaderCpu(_) | LoadGoal::MaxCpu { .. }));
    let (field, problem) = match target.driver().capabilities() {
        driver if scan.is_some() && !driver.scans => (or_ycsb("scan"), "does not support scans"),
        driver if insert.is_some() && !driver.inserts => (
            or_ycsb("insert"),
            "writes only to keys that exist, so it does not support inserts",
        ),
        driver if reconnect_every.is_some() && !driver.reconnects => (
            "reconnect_every",
            "answers only on a client's first connection",
        ),
        _ if needs_leader && !target.has_leader() => ("find", "does not report its leader"),
        _ if needs_leader && spec.phases.baseline.as_secs_f64() < MIN_CPU_BASELINE_SECONDS => (
            "find",
            "is sampled once a second, so measuring its CPU needs a baseline of 3s",
        ),
        _ => return None,
    };
    Some(LoadProblem {
        field,
        problem: format!("`{}` {problem}", target.name()),
    })
}

/// Checks that the target supports the number of keys.
fn keys(spec: &Spec, target: &dyn Target, problems: &mut Problems) {
    let count = spec.workload.keys.count();
    if let Some(most) = target.max_keys().filter(|most| count > *most) {
        let at = FieldPath::root().key("workload").key("keys");
        problems.add_with_help(
            at,
            format!("{count} keys are more than `{}` supports", target.name()),
            format!("it has all keys in memory before the load starts: use {most} at most"),
        );
    }
}

/// Checks that the target has a driver or client that can generate the load.
fn driver(spec: &Spec, target: &dyn Target, problems: &mut Problems) {
    if target.client_build().is_some() && spec.cluster.clients() > 1 {
        problems.add_with_help(
            FieldPath::root().key("cluster"),
            format!(
                "`{}` has a client of its own, which runs on one node",
                target.name()
            ),
            "give the cluster a single client node",
        );
    }
    if target.driver() == DriverKind::None && spec.workload.command.is_none() {
        problems.add_with_help(
            FieldPath::root().key("workload"),
            format!(
                "nothing generates the load: depbench does not speak the protocol of `{}`",
                target.name()
            ),
            "set `workload.command` to a program that does, or set the target's `driver`",
        );
    }
}

fn sessions(spec: &Spec, target: &dyn Target, problems: &mut Problems) {
    let has_them = target.has_sessions() || target.driver() == DriverKind::Pilots;
    if spec.workload.exactly_once && !has_them {
        problems.add_with_help(
            FieldPath::root().key("workload").key("exactly_once"),
            format!("`{}` does not support sessions", target.name()),
            "only the built-in systems can retry a request so that it takes effect exactly once",
        );
    }
}

/// Checks that the load can be divided among the client nodes.
fn clients(spec: &Spec, problems: &mut Problems) {
    let nodes = spec.cluster.clients();
    let workload = &spec.workload;
    if workload.command.is_some() && nodes > 1 {
        problems.add_with_help(
            FieldPath::root().key("workload").key("command"),
            format!("a load program runs on one client node, but there are {nodes}"),
            "give the cluster a single client node",
        );
    }
    for (key, number) in [
        ("clients", workload.clients),
        ("connections", workload.connections),
    ] {
        if (number.get() as usize) < nodes {
            problems.add_with_help(
                FieldPath::root().key("workload").key(key),
                format!("{number} {key} cannot be divided among {nodes} client nodes"),
                format!("every client node needs at least one: raise `{key}`"),
            );
        }
    }
}
