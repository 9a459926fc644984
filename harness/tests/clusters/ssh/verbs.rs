//! Tests inspecting the machines of a running cluster, and injecting faults into them on demand.

use super::QUIET;
use super::hosts::Hosts;
use crate::support::{PROGRAM, wait_until};

#[test]
fn commands_inspect_a_running_cluster() {
    let Some(hosts) = Hosts::up(2) else { return };
    let file = hosts.experiment("kept", QUIET);
    let mut run = hosts.start(&["run", "--keep", file.to_str().unwrap(), "--out", "out"]);
    run.until("stays up until Ctrl-C", 1);

    let line = "hostname; echo $DEPBENCH_NODE $DEPBENCH_ADDRESS; echo two >&2; exit 7";
    let said = hosts.depbench(&["exec", "h1", "--", "sh", "-c", line]);
    said.expect(7);
    assert_eq!(
        (said.out.as_str(), said.err.as_str()),
        ("h1\nh1 10.78.0.11\n", "two\n")
    );

    // Output that spans several chunks arrives completely and in order.
    let sum = |made: &str| {
        hosts
            .run("/bin/sh", &["-c", &format!("{made} | cksum")])
            .out
    };
    let many = sum(&format!("{PROGRAM} exec h2 -- seq 1 50000"));
    assert_eq!(many, sum("seq 1 50000"));

    for (node, program, code, expected) in [
        ("h1", &["sh", "-c", "kill -9 $$"][..], 137, ""),
        ("h1", &["/no/such"], 127, "cannot start `/no/such`"),
        ("h1", &["a'; $(id)"], 127, "cannot start `a'; $(id)`"),
        ("h9", &["true"], 4, "/h1"),
    ] {
        let exec = [&["exec", node, "--"], program].concat();
        hosts.depbench(&exec).expect(code).says(&[expected]);
    }

    // A remote program ends with the `depbench exec` that started it.
    let sleep = ["exec", "h1", "--", "sleep", "98765"];
    let is_asleep = || hosts.runs(1, "sleep 98765");
    let mut wanted = hosts.start(&sleep);
    wanted.wait_until("the program runs", is_asleep);
    wanted.kill();
    wait_until("the program has ended", || !is_asleep());

    hosts.depbench(&["logs"]).expect(0).says(&[".err: two\n"]);
    hosts.depbench(&["logs", "h9"]).expect(4).says(&["/h1"]);

    let fault = ["--fault", "process.pause"];
    let inject = [&["inject", "--node", "h1", "--for", "2s"], &fault[..]].concat();
    let injected = hosts.depbench(&inject);
    injected
        .expect(0)
        .says(&["injected, for 2s", "the fault took effect", "cleared"]);
    let nowhere = [&["inject", "--node", "h9"], &fault[..]].concat();
    hosts.depbench(&nowhere).expect(4).says(&["/h1"]);

    // `logs --follow` runs until the nodes shut down.
    let mut follower = hosts.start(&["logs", "h1", "--follow"]);
    let marked = hosts.depbench(&["exec", "h1", "--", "echo", "the last word"]);
    marked.expect(0);
    follower.until_printed(".out: the last word\n", 1);
    run.interrupt().expect(0);
    follower.end().expect(0);
    let gone = hosts.depbench(&["exec", "h1", "--", "true"]);
    gone.expect(4);
}
