//! Tests the commands that inspect another process's cluster: `exec`, `logs` and `heal`.

use std::process::{Command, Output};

use clusters::running::{self, LiveNode};

use crate::support::state::TestState;
use crate::support::{PROGRAM, in_every_mode, node, small, spawn};

fn depbench(state: &TestState, arguments: &[&str]) -> Output {
    let output = Command::new(PROGRAM)
        .args(arguments)
        .env("DEPBENCH_STATE_DIR", state.path())
        .output()
        .unwrap();
    println!("{arguments:?}: {output:?}");
    output
}

fn stdout(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn commands_inspect_a_running_cluster() {
    in_every_mode("look", async |mode| {
        let state = TestState::new("look");
        let cluster = state.up(small(1, 1, mode)).await;
        let s1 = cluster.node(&node("s1")).unwrap();
        let told = spawn("told", &["sh", "-c", "echo one; echo two >&2"]);
        s1.spawn(told).await.unwrap().wait().await.unwrap();

        // Other tests may have clusters on this machine too, so a bare node name is unique only within this state directory.
        let full = format!("{}/s1", state.run());
        let here = running::list(&state.state_dir()).unwrap();
        let here: Vec<LiveNode> = here.into_iter().map(LiveNode::Local).collect();
        assert_eq!(running::find(&here, "s1").unwrap().full_name(), full);
        let exec = |argv: &[&str]| depbench(&state, &[&["exec", &full, "--"], argv].concat());

        let namespaces = exec(&["readlink", "/proc/self/ns/net"]);
        let agent = s1.agent_pid().unwrap();
        let expected = std::fs::read_link(format!("/proc/{agent}/ns/net")).unwrap();
        assert_eq!(stdout(&namespaces).trim(), expected.to_str().unwrap());
        let variables = exec(&["sh", "-c", "echo $DEPBENCH_NODE $DEPBENCH_ADDRESS; pwd"]);
        let expected = format!("s1 {}\n{}\n", s1.address(), s1.data().display());
        assert_eq!(stdout(&variables), expected);
        assert_eq!(exec(&["sh", "-c", "exit 7"]).status.code(), Some(7));
        let unknown = depbench(&state, &["exec", "s99", "--", "true"]);
        assert_eq!(unknown.status.code(), Some(4));
        assert!(String::from_utf8_lossy(&unknown.stderr).contains(&full));

        let logs = stdout(&depbench(&state, &["logs", &full]));
        assert!(logs.contains("s1/told.out: one\n"), "{logs}");
        assert!(logs.contains("s1/told.err: two\n"), "{logs}");

        let healed = depbench(&state, &["heal"]);
        assert!(healed.status.success());
        assert!(stdout(&healed).contains("alive"));
        assert_eq!(s1.lost(), None);
        s1.facts().await.unwrap();

        cluster.down().await.unwrap();
        assert!(stdout(&depbench(&state, &["heal"])).contains("nothing to heal"));
        assert!(!depbench(&state, &["logs", &full]).status.success());
        state.assert_clean();
    });
}
