//! Clusters come up, do what they are asked, and go down without a trace, in every mode.

use std::time::{Duration, Instant};

use clusters::agent::wire::ExitCause;
use clusters::spec::{ClusterSpec, ModeSpec};
use clusters::{Cluster, ClusterError, NodeError, NodeEvent, SetupStep};
use nix::sys::signal::Signal;
use results::SampleScope;
use vocab::units::Span;

use crate::support::state::TestState;
use crate::support::{WAIT_TIMEOUT, calls, in_every_mode, node, small, spawn};

/// Exercises the operations that a cluster supports in every mode.
async fn exercise(cluster: &Cluster) {
    let (s1, s2) = (
        cluster.node(&node("s1")).unwrap(),
        cluster.node(&node("s2")).unwrap(),
    );
    let c1 = cluster.node(&node("c1")).unwrap();

    // Nodes reach each other, through the hub where there is one.
    calls::assert_reaches(s2, s1).await;
    calls::assert_reaches(c1, s2).await;

    // A job receives its input, and its output arrives completely and in order.
    let input: String = (0..5000).map(|n| format!("{n}\n")).collect();
    let mut job = s1
        .run_job(spawn("echo", &["cat"]), input.clone().into_bytes())
        .await
        .unwrap();
    let mut output = String::new();
    while let Some(line) = job.next_line().await {
        output.push_str(&line);
        output.push('\n');
    }
    assert_eq!(output, input);

    // Check signals, exit statuses and logs.
    let sleeper = s1
        .spawn(spawn("sleeper", &["sleep", "1000"]))
        .await
        .unwrap();
    assert_eq!(sleeper.exit(), None);
    sleeper.signal(Signal::SIGTERM).await.unwrap();
    assert_eq!(sleeper.wait().await.unwrap().cause, ExitCause::Signal(15));
    let gone = sleeper.signal(Signal::SIGTERM).await.unwrap_err();
    assert!(gone.to_string().contains("has ended"), "{gone}");
    let failed = s1
        .spawn(spawn("failing", &["ls", "/no/such"]))
        .await
        .unwrap();
    assert_eq!(failed.wait().await.unwrap().cause, ExitCause::Code(2));
    let log = s1
        .fetch(&s1.logs().join("failing.err"), 1000)
        .await
        .unwrap();
    assert!(String::from_utf8_lossy(&log).contains("/no/such"));
    let missing = s1
        .spawn(spawn("missing", &["no-such-program"]))
        .await
        .err()
        .unwrap();
    assert!(matches!(missing, NodeError::Refused { .. }), "{missing}");
    assert!(missing.to_string().contains("no-such-program"), "{missing}");

    // Transfer a file that is larger than one frame.
    let content: Vec<u8> = (0..200_000u32).map(|n| n as u8).collect();
    let path = s1.data().join("sub/file");
    s1.put_file(&path, &content, 0o640).await.unwrap();
    assert_eq!(s1.fetch(&path, usize::MAX).await.unwrap(), content);
    let entries = s1.list_dir(&s1.data()).await.unwrap();
    assert!(entries.iter().any(|entry| entry.name == "sub"));
    s1.wipe().await.unwrap();
    assert!(s1.list_dir(&s1.data()).await.unwrap().is_empty());

    usage_is_reported(cluster).await;
}

/// A script that uses the CPU and writes to the disk.
const WRITER: &str = "while :; do head -c 100000 /dev/zero >file; sync file; done";

async fn usage_is_reported(cluster: &Cluster) {
    let s1 = cluster.node(&node("s1")).unwrap();
    let mut events = cluster.events();
    let busy = s1
        .spawn(spawn("busy", &["sh", "-c", WRITER]))
        .await
        .unwrap();
    s1.sample(Span::millis(100)).await.unwrap();
    let deadline = Instant::now() + WAIT_TIMEOUT;
    let (mut server, mut whole) = (None, None);
    while server.is_none() || whole.is_none() {
        assert!(
            Instant::now() < deadline,
            "no samples: {server:?} {whole:?}"
        );
        let event = tokio::time::timeout(Duration::from_secs(60), events.recv())
            .await
            .unwrap()
            .unwrap();
        assert_eq!(event.node, node("s1"));
        if let NodeEvent::Sample(sample) = event.event {
            assert!(sample.usage.cpu_ns.is_some() && sample.usage.memory_bytes.is_some());
            let more = |used: Option<u64>| used.filter(|used| *used > 0);
            let used = more(sample.usage.cpu_ns).zip(more(sample.usage.disk_write_bytes));
            match sample.usage.scope {
                SampleScope::Server => server = server.or(used),
                SampleScope::Node => whole = whole.or(used),
                SampleScope::Client | SampleScope::Contention => {}
            }
        }
    }
    busy.signal(Signal::SIGKILL).await.unwrap();
    assert_eq!(busy.wait().await.unwrap().cause, ExitCause::Signal(9));
}

#[test]
fn clusters_go_up_and_down() {
    in_every_mode("up", async |mode| {
        let state = TestState::new("up");
        let cluster = state.up(small(2, 1, mode)).await;
        println!("{:#?}\n{:#?}", cluster.limitations(), cluster.environment());
        exercise(&cluster).await;
        cluster.down().await.unwrap();
        state.assert_clean();
    });
}

/// When a cluster's start is cancelled, the partly created nodes are removed before the cancellation is reported.
#[tokio::test]
async fn a_cancelled_start_leaves_nothing() {
    for nodes_before in [0, 1, 2] {
        let state = TestState::new("given-up");
        let (seen, mut up) = tokio::sync::watch::channel(0);
        let stop = async move {
            let enough = up.wait_for(|up| *up >= nodes_before).await;
            enough.unwrap();
        };
        let progress = |step| {
            if let SetupStep::Up(_) = step {
                seen.send_modify(|up| *up += 1);
            }
        };
        let spec = ClusterSpec::Local(small(3, 1, ModeSpec::Auto));
        let settings = state.settings(Span::seconds(15));
        let made = Cluster::up_unless(&spec, settings, progress, stop).await;
        assert!(matches!(made, Err(ClusterError::Interrupted)));
        state.assert_clean();
    }
}
