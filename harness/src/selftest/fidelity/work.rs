//! The server's workload and the background load during a measurement.

use std::net::IpAddr;
use std::path::Path;
use std::process::{Command, Stdio};

use clusters::agent::wire::Layer;
use faults::LatencyNeeds;
use faults::bench::Work;
use vocab::units::Span;

use crate::selftest::ChildGuard;

/// Returns the layer that this work needs over the server's data.
pub(super) fn layer(work: Work) -> Layer {
    match work {
        Work::Sync(by) => Layer::Latency(LatencyNeeds {
            by,
            shortest: Span::ZERO,
            longest: Span::ZERO,
        }),
        _ => Layer::None,
    }
}

/// Returns the server's command line.
pub(super) fn argv(work: Work, cpus: u32, client: IpAddr, depbench: &Path) -> Vec<String> {
    let (shell, script) = match work {
        Work::Compute => ("sh", parallel(cpus, |_| "while :; do :; done".to_owned())),
        Work::Wait | Work::Sync(_) => ("sh", "exec sleep 86400".to_owned()),
        // One write is one packet; nobody listens, and the refusals do not matter.
        Work::Send => (
            "bash",
            format!(
                "printf -v packet %01000d 0; \
                 while :; do printf %s \"$packet\"; done 2>/dev/null >/dev/udp/{client}/9"
            ),
        ),
        Work::Write => (
            "sh",
            parallel(4, |number| {
                format!(
                    "while :; do dd if=/dev/zero of=x{number} bs=4k count=1000 oflag=direct 2>/dev/null; done"
                )
            }),
        ),
        // The rate is limited, because a kernel that finds no page idle kills the program instead of swapping it.
        Work::Hold => (
            "sh",
            r#"(echo '{"bytes": "300MB", "rate": "100MB/s"}'; exec sleep 86400) | "$0" memory-toucher"#
                .to_owned(),
        ),
    };
    let program = depbench.display().to_string();
    [shell.to_owned(), "-c".to_owned(), script, program].to_vec()
}

/// A script that does several things at once.
fn parallel(count: u32, script: impl Fn(u32) -> String) -> String {
    let scripts: Vec<String> = (0..count)
        .map(|number| format!("({}) &", script(number)))
        .collect();
    format!("{} wait", scripts.join(" "))
}

/// Starts a busy loop for each CPU, outside of every node.
pub(super) fn full_load(cpus: u32) -> Vec<ChildGuard> {
    let busy = |_| {
        let mut command = Command::new("sh");
        command.args(["-c", "while kill -0 $PPID; do :; done"]);
        command.stdin(Stdio::null()).stderr(Stdio::null());
        command.spawn().ok().map(ChildGuard)
    };
    (0..cpus).filter_map(busy).collect()
}
