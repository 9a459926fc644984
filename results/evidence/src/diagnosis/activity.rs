//! Tabulates the members' activity with and without the fault, for a reader who wants to check a cause or to find an unknown one.

use sheet::Sheet;

use super::period::MemberPeriod;
use super::scene::Scene;
use super::words::{bytes, percent, rate};

const MAX_LOG_LINES: usize = 8;

/// Rows that are zero on both sides are left out.
pub(super) fn table(scene: &Scene<'_>) -> Sheet {
    let mut sheet = Sheet::new(["member", "measure", "baseline", "with the fault"]);
    for node in scene.members() {
        let role = match (scene.leaders.contains(&node), scene.slow.contains(&node)) {
            (true, true) => " (leader, slow)",
            (true, false) => " (leader)",
            (false, true) => " (slow)",
            (false, false) => "",
        };
        let mut row = |what: &str,
                       show: fn(f64) -> String,
                       value: &dyn Fn(MemberPeriod<'_>) -> f64| {
            let values = [&scene.normal, &scene.faulty].map(|period| value(period.member(node)));
            if values
                .iter()
                .any(|value| *value > 0.0 && show(*value) != show(0.0))
            {
                let [before, now] = values.map(|value| {
                    if value.is_nan() {
                        String::new()
                    } else {
                        show(value)
                    }
                });
                sheet.push([format!("{node}{role}"), what.to_owned(), before, now]);
            }
        };
        row("CPU used", percent, &|member| member.cpu());
        row("memory at the end", bytes, &|member| {
            member.0.last().map_or(0.0, |last| last.memory_bytes as f64)
        });
        row("received from clients", rate, &|member| member.requests());
        row("read from files, pipes or sockets", rate, &|member| {
            member.per_second(|activity| activity.read_bytes)
        });
        row("read from its disk", rate, &|member| {
            member.per_second(|activity| activity.disk_read_bytes)
        });
        row("a thread runs or waits for a CPU", percent, &|member| {
            member.threads(|threads| threads.running)
        });
        row("a thread waits for a read of a file", percent, &|member| {
            member.threads(|threads| threads.reading)
        });
        row("a thread waits for a write or flush", percent, &|member| {
            member.threads(|threads| threads.writing)
        });
        row("arrived and not yet read", bytes, &|member| member.unread());
        let is_central =
            |member| scene.leader.is_none_or(|leader| leader == member) || !scene.has_one_leader();
        for peer in scene.members() {
            row(&format!("sent to {peer}"), rate, &|member| {
                member.sent_to(peer)
            });
            row(
                &format!("the connection to {peer} is full"),
                percent,
                &|member| member.with(peer, |traffic| traffic.full),
            );
            row(
                &format!("a thread is stuck in a write to {peer}"),
                percent,
                &|member| member.with(peer, |traffic| traffic.blocked),
            );
            if is_central(node) {
                row(&format!("queued for {peer}"), bytes, &|member| {
                    member.with(peer, |traffic| traffic.undelivered_sum)
                });
                row(&format!("no answer from {peer}"), percent, &|member| {
                    member.with(peer, |traffic| traffic.silent)
                });
            }
        }
    }
    sheet
}

pub(super) fn log_lines(scene: &Scene<'_>) -> Vec<String> {
    let observed = scene.trial.observations.iter();
    let during = observed.filter(|observation| {
        scene.faults.contains(&observation.at.seconds())
            && scene.healthy.contains(&&observation.node)
    });
    let lines = during.flat_map(|observation| {
        observation
            .activity
            .new_log_lines
            .iter()
            .map(|line| format!("{}: {line}", observation.node))
    });
    lines.take(MAX_LOG_LINES).collect()
}
