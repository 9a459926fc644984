//! The runs that are drawn.

use std::path::Path;

use results::{InvalidCause, Validity};
use serde_json::json;
use vocab::ids::Phase;

use super::{Cell, Written, new_run, write_trial};

const NO_EFFECT: &str = "fault `slow` on s2 had no effect: CPU share stayed at 32.9 % of a CPU where at most 6 % was expected";

/// Writes two targets with two fault severities and three trials each. Some trials are invalid, including all of one cell.
pub(crate) fn comparison(path: &Path) -> Written {
    let limits = [
        "no netem in this kernel: delays are made by depbench's own delay line, good to about 0.2 ms",
    ];
    let run = new_run(path, "slow-follower", &limits)?;
    let share = "faults.slow.type.cpu.quota.share";
    let mut outage = Cell::new("etcd", 900.0, 14.0, 0.35).setting(share, "5%");
    outage.outage = 3;
    let cells = [
        Cell::new("depfast-raft", 3100.0, 4.1, 0.96).setting(share, "5%"),
        Cell::new("depfast-raft", 3150.0, 4.0, 0.99).setting(share, "50%"),
        outage,
        Cell::new("etcd", 950.0, 13.0, 0.9).setting(share, "50%"),
    ];
    for (index, cell) in (0..).zip(&cells) {
        for number in 1..=3 {
            let reason = NO_EFFECT.to_owned();
            let validity = match (index, number) {
                (3, _) | (1, 2) => Validity::invalid(InvalidCause::Unknown, reason),
                _ => Validity::Valid,
            };
            write_trial(&run, cell, index, number, Some(validity))?;
        }
    }
    Ok(run)
}

/// Two targets under a growing number of clients, without a fault.
pub(crate) fn client_sweep(path: &Path) -> Written {
    let run = new_run(path, "saturation", &[])?;
    let mut index = 0;
    for (target, peak, base) in [("depfast-raft", 4000.0, 0.6), ("etcd", 1100.0, 1.9)] {
        for clients in [1u32, 4, 16, 64, 256] {
            let count = f64::from(clients);
            let rate = peak * count / (count + peak * base / 1000.0 * 2.5);
            let cell = Cell::new(target, rate, count / rate * 900.0, 1.0);
            let mut cell = cell.setting("workload.clients", clients);
            cell.phases = &[(Phase::Warmup, 1), (Phase::Baseline, 3)];
            write_trial(&run, &cell, index, 1, Some(Validity::Valid))?;
            index += 1;
        }
    }
    Ok(run)
}

/// The quickstart: one cell, one trial.
pub(crate) fn single(path: &Path) -> Written {
    let limits = [
        "no CPU budgets: not root, so a slowed server leaves its CPU time to the others",
        "no disk of its own for each node: not root",
    ];
    let run = new_run(path, "quickstart", &limits)?;
    let cell = Cell::new("depfast-raft", 3000.0, 4.0, 0.9);
    write_trial(&run, &cell, 0, 1, Some(Validity::Valid))?;
    Ok(run)
}

/// Many cells with long names, and short phases.
pub(crate) fn crowded(path: &Path) -> Written {
    let limits = [
        "no CPU budgets: the cgroup controllers of this machine are not delegated to this user, so that a slowed server \
         leaves its CPU time to the others",
    ];
    let run = new_run(path, "crowded", &limits)?;
    let mut index = 0;
    for (target, rate) in [
        ("depfast-raft", 3000.0),
        ("etcd", 700.0),
        ("redis", 12_000.0),
    ] {
        for (share, left) in [("5%", 0.5), ("50%", 0.95)] {
            for value in ["16B", "64KiB"] {
                let mut cell = Cell::new(target, rate, 0.3, left)
                    .setting("faults.slow.type.cpu.quota.share", share)
                    .setting("faults.slow-disk.type.disk.throughput.share", "128KB/s")
                    .setting("workload.value", value);
                cell.outage = u32::from(share == "5%");
                cell.phases = &[
                    (Phase::Baseline, 2),
                    (Phase::Fault, 2),
                    (Phase::Recovery, 2),
                ];
                let reason = "agent of s3 lost: no frame for 15 s".to_owned();
                let validity = match index {
                    5 => Validity::invalid(InvalidCause::Unknown, reason),
                    _ => Validity::Valid,
                };
                write_trial(&run, &cell, index, 1, Some(validity))?;
                index += 1;
            }
        }
    }
    Ok(run)
}

/// Writes a sweep over three fields with `cells` cells of one trial each.
pub(crate) fn many(path: &Path, cells: u32, phases: &'static [(Phase, u64)]) -> Written {
    let run = new_run(path, "many", &[])?;
    for index in 0..cells {
        let left = 0.2 + 0.8 * f64::from(index) / f64::from(cells);
        let (share, value) = (index % 10 + 1, 1 << (index / 10 % 10));
        let mut cell = Cell::new("etcd", 300.0, 2.0, left)
            .setting("faults.slow.type.cpu.quota.share", format!("{share}%"))
            .setting("workload.value", format!("{value}B"))
            .setting("workload.clients", index / 100 + 1);
        cell.phases = phases;
        write_trial(&run, &cell, index, 1, Some(Validity::Valid))?;
    }
    Ok(run)
}

/// The second figure of HotOS'21: three groups, their clients, and one wait on a single member.
pub(crate) fn three_groups(path: &Path) -> Written {
    let run = single(path)?;
    let (mut nodes, mut edges) = (Vec::new(), Vec::new());
    for (group, first) in [("shard 1", 1), ("shard 2", 4), ("shard 3", 7)] {
        let name = |member: u32| format!("s{}", first + member);
        let edge = |from: String, to: String, needed: u32, total: u32, count: u32| {
            json!({"group": group, "from": from, "to": to, "needed": needed, "total": total,
                   "waits": [{"label": "replication", "on": "", "count": count}]})
        };
        nodes.extend((0..3).map(|member| json!({"group": group, "name": name(member)})));
        edges.push(edge("c1".to_owned(), name(0), 1, 1, 90_000));
        edges.extend((1..3).map(|member| edge(name(0), name(member), 2, 3, 12_345)));
    }
    edges.push(
        json!({"group": "shard 2", "from": "s5", "to": "s6", "needed": 1, "total": 1, "waits": []}),
    );
    let graph = json!({"nodes": nodes, "edges": edges}).to_string();
    let waits = run.trials()?[0].path().join("waits.json");
    std::fs::write(waits, graph)?;
    Ok(run)
}

/// Writes a run whose program paths use scripts that the font lacks, run from right to left, contain control characters
/// or markup, or are very long.
pub(crate) fn foreign(path: &Path) -> Written {
    let long = format!("/opt/{}redis", "a-rather-long-name/".repeat(20));
    let paths = [
        "/opt/日本語/redis",
        "/opt/אבג (7.4)/redis",
        "/opt/\u{202e}sider\t\u{1b}[31m/redis",
        "/opt/<b>🦀 & \"x\"</b>",
        &long,
    ];
    let run = new_run(path, "foreign", &[])?;
    for (index, program) in (0..).zip(paths) {
        let mut cell = Cell::new("redis", 300.0, 2.0, 0.9).setting("targets.redis.path", program);
        cell.phases = &[(Phase::Baseline, 2), (Phase::Fault, 2)];
        let reason = format!("server ended during the trial: {program}: No such file");
        let validity = match index {
            2 => Validity::invalid(InvalidCause::Unknown, reason),
            _ => Validity::Valid,
        };
        write_trial(&run, &cell, index, 1, Some(validity))?;
    }
    Ok(run)
}
