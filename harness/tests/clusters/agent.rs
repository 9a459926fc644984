//! Tests the agent directly over its protocol. However the connection ends, the agent must undo its changes and exit.

use std::process::Stdio;
use std::time::Duration;

use clusters::agent::wire::{
    AgentRequest, AgentResponse, Budget, FromAgent, Greeting, NodeRequirements, RequestId, ToAgent,
    read_frame, read_hello, write_frame,
};
use clusters::agent::{AgentOptions, Isolation, program_hash};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use node::journal::NodeRef;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::time::timeout;
use vocab::units::Span;

use crate::support::state::TestState;
use crate::support::{PROGRAM, WAIT_TIMEOUT, node, spawn};

struct Agent {
    child: Child,
    stdin: ChildStdin,
    stdout: ChildStdout,
    asked: u64,
}

fn options(state: &TestState, lease: Span) -> AgentOptions {
    let dir = state
        .path()
        .join(format!("nodes/depbench-{}-a", state.run()));
    AgentOptions {
        purpose: NodeRef {
            run: state.run().clone(),
            node: node("a"),
        },
        journal: state.state_dir().journal(),
        dir,
        lease,
        isolation: Isolation::None,
    }
}

fn start(arguments: impl IntoIterator<Item = std::ffi::OsString>) -> Agent {
    let mut child = Command::new(PROGRAM)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let (stdin, stdout) = (child.stdin.take().unwrap(), child.stdout.take().unwrap());
    Agent {
        child,
        stdin,
        stdout,
        asked: 0,
    }
}

impl Agent {
    /// Starts an agent that is ready and has a long-running process.
    async fn with_process(state: &TestState, lease: Span) -> Agent {
        let mut agent = start(options(state, lease).arguments());
        let hello = read_hello(&mut agent.stdout).await.unwrap();
        assert_eq!(hello.greeting, Greeting::Ready);
        hello
            .check(&program_hash(PROGRAM.as_ref()).unwrap())
            .unwrap();
        let prepare = NodeRequirements::new(Budget::NoGroups);
        let prepared = agent.ask(AgentRequest::Prepare(prepare)).await.unwrap();
        assert!(
            matches!(prepared, AgentResponse::Prepared(_)),
            "{prepared:?}"
        );
        let forking = spawn("forking", &["sh", "-c", "setsid sleep 1000 & sleep 1000"]);
        let spawned = agent.ask(AgentRequest::Spawn(forking)).await.unwrap();
        assert!(
            matches!(spawned, AgentResponse::Spawned { .. }),
            "{spawned:?}"
        );
        assert!(!state.leftovers().is_empty());
        agent
    }

    async fn ask(&mut self, request: AgentRequest) -> Result<AgentResponse, String> {
        self.asked += 1;
        let asked = RequestId(self.asked);
        let message = ToAgent::Request {
            id: asked,
            request: Box::new(request),
        };
        write_frame(&mut self.stdin, &message, &[]).await.unwrap();
        loop {
            let (message, _) = read_frame(&mut self.stdout).await.unwrap().unwrap();
            if let FromAgent::Response { id, result } = message
                && id == asked
            {
                return result;
            }
        }
    }

    /// Discards the agent's remaining output, waits for it to exit, and returns the exit code.
    async fn end(mut self) -> i32 {
        let rest =
            async { while let Ok(Some(_)) = read_frame::<FromAgent>(&mut self.stdout).await {} };
        timeout(WAIT_TIMEOUT, rest).await.unwrap();
        let ended = timeout(WAIT_TIMEOUT, self.child.wait()).await.unwrap();
        ended.unwrap().code().unwrap()
    }
}

#[tokio::test]
async fn a_goodbye_is_answered_when_all_is_undone() {
    let state = TestState::new("bye");
    let mut agent = Agent::with_process(&state, Span::seconds(15)).await;
    let answer = agent.ask(AgentRequest::Goodbye).await.unwrap();
    let AgentResponse::Goodbye(problems) = answer else {
        panic!("{answer:?}")
    };
    assert_eq!(problems, Vec::<String>::new());
    assert_eq!(agent.end().await, 0);
    state.assert_clean();
}

#[tokio::test]
async fn exits_on_end_of_file() {
    let state = TestState::new("eof");
    let Agent {
        mut child,
        stdin,
        stdout,
        ..
    } = Agent::with_process(&state, Span::seconds(15)).await;
    drop((stdin, stdout));
    let ended = timeout(WAIT_TIMEOUT, child.wait()).await.unwrap();
    assert_eq!(ended.unwrap().code(), Some(0));
    state.assert_clean();
}

#[tokio::test]
async fn silence_ends_the_lease_and_heartbeats_renew_it() {
    let state = TestState::new("lease");
    let mut agent = Agent::with_process(&state, Span::seconds(4)).await;
    for _ in 0..60 {
        write_frame(&mut agent.stdin, &ToAgent::Heartbeat, &[])
            .await
            .unwrap();
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    assert!(
        agent
            .ask(AgentRequest::Sample {
                canary: false,
                observe: None,
                every: Span::seconds(60)
            })
            .await
            .is_ok()
    );
    assert_eq!(agent.end().await, 0);
    state.assert_clean();
}

#[tokio::test]
async fn exits_on_a_malformed_frame() {
    let state = TestState::new("junk");
    let mut agent = Agent::with_process(&state, Span::seconds(15)).await;
    agent
        .stdin
        .write_all(b"GET / HTTP/1.1\r\n\r\n")
        .await
        .unwrap();
    assert_eq!(agent.end().await, 0);
    state.assert_clean();
}

#[tokio::test]
async fn exits_on_a_signal() {
    let state = TestState::new("term");
    let agent = Agent::with_process(&state, Span::seconds(15)).await;
    let guardian = agent.child.id().unwrap();
    let tree = node::procfs::ProcessTree::under(guardian as i32).unwrap();
    let of_guardian = tree.processes[1].process.pid;
    kill(Pid::from_raw(of_guardian), Signal::SIGTERM).unwrap();
    assert_eq!(agent.end().await, 0);
    state.assert_clean();
}

#[tokio::test]
async fn rejects_invalid_requests_and_keeps_running() {
    let state = TestState::new("wrong");
    let mut agent = Agent::with_process(&state, Span::seconds(15)).await;
    let file = |path: &str| AgentRequest::GetFile {
        path: path.into(),
        offset: 0,
    };
    let prepare = NodeRequirements::new(Budget::NoGroups);
    let mut nameless = spawn("../x", &["true"]);
    for (request, expected) in [
        (file("/no/such/file"), "/no/such/file"),
        (
            AgentRequest::ListDir {
                path: "/no/such".into(),
            },
            "/no/such",
        ),
        (AgentRequest::Prepare(prepare), "prepared already"),
        (
            AgentRequest::Spawn(nameless.clone()),
            "is not a valid log name",
        ),
        (AgentRequest::Spawn(spawn("none", &[])), "argv is empty"),
        (
            AgentRequest::Spawn(spawn("missing", &["/no/program"])),
            "/no/program",
        ),
        (
            AgentRequest::Signal {
                process: clusters::agent::wire::ProcessNumber(99),
                signal: 9,
            },
            "process #99 has ended",
        ),
    ] {
        let refused = agent.ask(request).await.unwrap_err();
        assert!(refused.contains(expected), "{refused}");
    }
    nameless.name = "named".into();
    assert!(agent.ask(AgentRequest::Spawn(nameless)).await.is_ok());
    assert!(matches!(
        agent.ask(AgentRequest::Facts).await,
        Ok(AgentResponse::Facts(_))
    ));
    agent.ask(AgentRequest::Goodbye).await.unwrap();
    agent.end().await;
    state.assert_clean();
}

#[tokio::test]
async fn an_agent_that_cannot_set_itself_up_says_why() {
    let state = TestState::new("refuse");
    let there = options(&state, Span::seconds(15));
    std::fs::create_dir_all(&there.dir).unwrap();
    for (arguments, expected) in [
        (there.arguments().to_vec(), "already exists"),
        (vec!["agent".into(), "{}".into()], "options"),
    ] {
        let mut agent = start(arguments);
        let hello = timeout(WAIT_TIMEOUT, read_hello(&mut agent.stdout))
            .await
            .unwrap()
            .unwrap();
        let Greeting::Refused(reason) = hello.greeting else {
            panic!("{:?}", hello.greeting)
        };
        assert!(reason.contains(expected), "{reason}");
        assert_ne!(agent.child.wait().await.unwrap().code(), Some(0));
    }
    std::fs::remove_dir(&there.dir).unwrap();
    state.assert_clean();
}

#[tokio::test]
async fn the_handshake_fails_without_an_agent() {
    let mut agent = start(["--version".into()]);
    let error = read_hello(&mut agent.stdout).await.unwrap_err();
    assert!(error.to_string().contains("no agent answered"), "{error}");
    agent.child.wait().await.unwrap();
}
