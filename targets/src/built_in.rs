//! Shared code of the systems that `depbench serve` runs.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use vocab::problem::{FieldPath, Problems};
use vocab::units::Span;

use crate::{Layout, MemberCommand, REDIS_PORT};

/// The servers refuse a shorter timeout.
const MIN_HEARTBEATS_PER_TIMEOUT: u32 = 3;

const PEER_PORT: u16 = 7000;

/// Returns the `depbench serve SYSTEM` command for member `index`, using the build at `path` if one is given. Each
/// setting becomes an option of the same name.
pub(crate) fn member(
    system: &str,
    path: Option<&str>,
    layout: &Layout,
    index: usize,
    settings: BTreeMap<String, String>,
) -> MemberCommand {
    let mut argv = vec![
        path.map_or_else(
            || layout.program.to_string_lossy().into_owned(),
            str::to_owned,
        ),
        "serve".into(),
        system.into(),
        "--id".into(),
        (index + 1).to_string(),
    ];
    for (id, member) in (1..).zip(&layout.members) {
        let [peer, client] = [PEER_PORT, REDIS_PORT].map(|port| SocketAddr::new(member.ip, port));
        argv.extend(["--member".into(), format!("{id}={peer},{client}")]);
    }
    argv.extend(["--data".into(), layout.members[index].data(system)]);
    for (name, value) in settings {
        argv.extend([format!("--{}", name.replace('_', "-")), value]);
    }
    MemberCommand::of(argv)
}

/// Refuses a timeout so short that one late heartbeat would cost a healthy member its role.
pub(crate) fn check_timeout(
    role: &str,
    (name, timeout): (&str, Span),
    heartbeat: Span,
    at: &FieldPath,
    problems: &mut Problems,
) {
    if timeout.duration() < heartbeat.duration() * MIN_HEARTBEATS_PER_TIMEOUT {
        problems.add_with_help(
            at.key(name),
            format!("{timeout} is shorter than three heartbeats of {heartbeat}"),
            format!(
                "one late heartbeat would depose a healthy {role}: raise {name} or lower heartbeat"
            ),
        );
    }
}

#[cfg(test)]
mod tests {
    use vocab::problem::Validate;

    use super::*;
    use crate::{DepfastCopilot, DepfastRaft, Target, layout};

    #[test]
    fn members_know_each_other() {
        let raft: (_, &dyn Target) = ("raft", &DepfastRaft::default());
        let copilot: (_, &dyn Target) = ("copilot", &DepfastCopilot::default());
        for ((system, target), settings) in [
            (raft, "--durability fsync --election-timeout"),
            (copilot, "--batching 1ms"),
        ] {
            let argv = target.member(&layout::example(3), 1).argv.join(" ");
            let start = format!(
                "/opt/depbench serve {system} --id 2 --member 1=10.0.0.1:7000,10.0.0.1:6379"
            );
            assert!(argv.starts_with(&start), "{argv}");
            let end = format!("--data /data/{system} {settings}");
            assert!(argv.contains(&end), "{argv}");
        }
    }

    #[test]
    fn rejects_timeouts_that_are_too_short() {
        let raft = DepfastRaft {
            election_timeout: Span::millis(100),
            ..DepfastRaft::default()
        };
        let copilot = DepfastCopilot {
            suspicion: Span::millis(100),
            ..DepfastCopilot::default()
        };
        for target in [&raft as &dyn Target, &copilot] {
            let mut problems = Problems::default();
            Validate::validate(target, &FieldPath::root(), &mut problems);
            let problem = &problems.into_vec()[0];
            assert!(problem.message.contains("three heartbeats"), "{problem}");
        }
    }
}
