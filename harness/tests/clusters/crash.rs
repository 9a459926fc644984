//! Tests that everything is cleaned up, whichever processes are killed.

use std::fs;
use std::process::Command;
use std::time::Duration;

use clusters::spec::ModeSpec;
use clusters::{Cluster, NodeEvent};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use tokio::time::timeout;
use vocab::units::Span;

use crate::support::live::{Live, kill_at_once, parent};
use crate::support::program::Program;
use crate::support::state::TestState;
use crate::support::{
    WAIT_TIMEOUT, calls, helper, in_every_mode, node, order, small, spawn, wait_until,
};

/// For the tests that wait for the lease to end.
const SHORT_LEASE: Span = Span::seconds(10);

/// For the others. A busy disk can stall a controller or an agent for longer than the short one, which ends their cluster.
const LONG_LEASE: Span = Span::seconds(120);

/// Starts a server on `s1` that has a child and keeps starting others, and makes it slow.
async fn make_slow(cluster: &Cluster, lease: Span) {
    let s1 = cluster.node(&node("s1")).unwrap();
    let busy = spawn(
        "busy",
        &["sh", "-c", "sleep 1000 & while :; do sleep 0.1; done"],
    );
    s1.spawn(busy).await.unwrap();
    let injected = s1.inject(order(s1, "cpu.quota=10%"), lease).await.unwrap();
    println!("{}", injected.detail);
    assert!(injected.effective >= injected.commanded);
}

#[tokio::test]
#[ignore = "not a test: a controller that holds a cluster with a fault until it is killed"]
async fn hold_a_cluster() {
    let variable = |name: &str| std::env::var(name).unwrap();
    let state = TestState::existing(variable("GROUND").as_ref(), &variable("RUN"));
    let mode = serde_json::from_str(&variable("MODE")).unwrap();
    let lease = variable("LEASE").parse().unwrap();
    let cluster = state.up_with_lease(small(2, 1, mode), lease).await;
    make_slow(&cluster, Span::seconds(600)).await;
    println!("HOLDING");
    std::future::pending::<()>().await;
}

/// A controller in a process of its own, and the cluster that it holds.
struct Held {
    controller: Program,
    cluster: Live,
}

impl Held {
    fn start(state: &TestState, mode: ModeSpec, lease: Span) -> Held {
        let helper = helper(concat!(module_path!(), "::hold_a_cluster"));
        let mut command = Command::new(&helper[0]);
        command
            .args(&helper[1..])
            .env("GROUND", state.path())
            .env("RUN", state.run().as_str())
            .env("LEASE", lease.to_string())
            .env("MODE", serde_json::to_string(&mode).unwrap());
        let mut controller = Program::start(command, state.path());
        controller.until_printed("HOLDING", 1);
        Held {
            controller,
            cluster: Live::find(state.path(), state.run().as_str()),
        }
    }

    /// Kills the controller, if it still lives, and waits until every trace is gone.
    fn assert_gone(self, state: &TestState) {
        drop(self.controller);
        state.assert_clean_soon();
        self.cluster.assert_all_gone();
    }
}

fn send(signal: Signal, pid: i32) {
    kill(Pid::from_raw(pid), signal).unwrap();
}

/// Kills some of a cluster's processes simultaneously, and checks that the clean-up needs no intervention.
fn is_undone_after_killing(test: &str, victims: impl Fn(&Held) -> Vec<i32> + Sync) {
    in_every_mode(test, async |mode| {
        let state = TestState::new(test);
        let held = Held::start(&state, mode, LONG_LEASE);
        assert!(!state.leftovers().is_empty(), "the test sees what is there");
        kill_at_once(&victims(&held));
        held.assert_gone(&state);
    });
}

#[test]
fn the_controller_is_killed() {
    is_undone_after_killing("controller", |held| vec![held.controller.pid()]);
}

#[test]
fn controller_and_agents_are_killed_at_once() {
    is_undone_after_killing("agents", |held| {
        [held.cluster.agents(), vec![held.controller.pid()]].concat()
    });
}

#[test]
fn controller_and_guardians_are_killed_at_once() {
    is_undone_after_killing("guards", |held| {
        [held.cluster.guardians(), vec![held.controller.pid()]].concat()
    });
}

#[test]
fn the_controller_falls_silent() {
    in_every_mode("silent", async |mode| {
        let state = TestState::new("silent");
        let held = Held::start(&state, mode, SHORT_LEASE);
        held.controller.signal(Signal::SIGSTOP);
        state.assert_clean_soon();
        held.assert_gone(&state);
    });
}

#[test]
fn heal_cleans_up_a_fully_killed_run_and_spares_a_live_one() {
    in_every_mode("all", async |mode| {
        let state = TestState::new("all");
        let neighbour = state.neighbour("live");
        let dead = Held::start(&state, mode, LONG_LEASE);
        let live = Held::start(&neighbour, mode, LONG_LEASE);
        let (agents, guardians) = (dead.cluster.agents(), dead.cluster.guardians());
        kill_at_once(&[agents, guardians, vec![dead.controller.pid()]].concat());
        drop(dead.controller);
        assert!(!state.leftovers().is_empty(), "somebody has to heal");

        dead.cluster.assert_all_gone();
        let report = ::node::journal::heal(&state.state_dir().journal()).unwrap();
        assert!(report.is_complete(), "{report}");
        // Only the kernel releases a loop device, once it has written out the file system of the dead node.
        let mut left = state.leftovers();
        left.retain(|leftover| !leftover.starts_with("/sys/block/loop"));
        assert!(left.is_empty(), "{left:#?}");
        state.assert_clean_soon();
        let is_alive = |pid: &i32| kill(Pid::from_raw(*pid), None).is_ok();
        let untouched = live.cluster.agents().iter().all(is_alive);
        assert!(untouched, "a live run is not touched");
        assert!(!neighbour.leftovers().is_empty());
        live.assert_gone(&neighbour);
    });
}

/// Deletes the journal of a state directory, with its entries in memory if `in_memory`.
fn delete_journal(state: &TestState, in_memory: bool) {
    let journal = state.state_dir().journal();
    for owner in fs::read_dir(&journal).unwrap().filter(|_| in_memory) {
        let link = owner.unwrap().path().join("memory");
        let _unused = fs::read_link(link).and_then(fs::remove_dir_all);
    }
    // A live fault may add an entry while its directory is being emptied.
    crate::support::wait_until("the journal is gone", || {
        fs::remove_dir_all(&journal).is_ok()
    });
}

#[test]
fn without_a_journal_heal_spares_a_live_run_and_finds_a_dead_one_by_its_marks() {
    in_every_mode("marks", async |mode| {
        let state = TestState::new("marks");
        let heal = || {
            let report = ::node::journal::heal(&state.state_dir().journal()).unwrap();
            assert!(report.is_complete(), "{report}");
            report
        };
        let held = Held::start(&state, mode, LONG_LEASE);
        let (agents, guardians) = (held.cluster.agents(), held.cluster.guardians());
        delete_journal(&state, false);
        let report = heal();
        assert_eq!((report.swept.len(), report.live.len()), (0, agents.len()));

        kill_at_once(&[agents, guardians, vec![held.controller.pid()]].concat());
        heal();
        held.assert_gone(&state);
        let in_memory = fs::read_dir("/dev/shm").unwrap().flatten();
        let mut names = in_memory.map(|entry| entry.file_name().into_string().unwrap());
        let tag = format!("depbench-{}-", state.run());
        assert_eq!(names.find(|name| name.starts_with(&tag)), None);
    });
}

#[test]
fn without_a_journal_agents_and_guardians_clean_up_on_their_own() {
    in_every_mode("unlisted", async |mode| {
        let state = TestState::new("unlisted");
        let cluster = state.up_with_lease(small(2, 1, mode), LONG_LEASE).await;
        make_slow(&cluster, Span::seconds(600)).await;
        let live = Live::find(state.path(), state.run().as_str());
        delete_journal(&state, true);
        let (s1, s2) = (live.agent("s1"), live.agent("s2"));
        kill_at_once(&[s1, parent(s2)]);
        cluster.down().await.unwrap();
        state.assert_clean_soon();
    });
}

#[test]
fn a_cluster_is_not_called_clean_if_nobody_was_left_to_look() {
    in_every_mode("unseen", async |mode| {
        let state = TestState::new("unseen");
        let cluster = state.up_with_lease(small(2, 1, mode), LONG_LEASE).await;
        let agent = Live::find(state.path(), state.run().as_str()).agent("s2");
        kill_at_once(&[parent(agent), agent]);
        let s2 = cluster.node(&node("s2")).unwrap();
        timeout(WAIT_TIMEOUT, s2.until_lost()).await.unwrap();
        let error = cluster.down().await.unwrap_err().to_string();
        assert!(error.contains("node s2 lost its agent"), "{error}");
        ::node::journal::heal(&state.state_dir().journal()).unwrap();
        state.assert_clean_soon();
    });
}

#[test]
fn an_agent_is_killed_and_its_node_rebuilt() {
    in_every_mode("agent", async |mode| {
        let state = TestState::new("agent");
        let mut cluster = state.up_with_lease(small(2, 1, mode), LONG_LEASE).await;
        make_slow(&cluster, Span::seconds(600)).await;
        let mut events = cluster.events();
        let s1 = cluster.node(&node("s1")).unwrap().clone();
        let waiting = s1.spawn(spawn("sleeper", &["sleep", "1000"])).await;
        send(Signal::SIGKILL, s1.agent_pid().unwrap());
        let reason = timeout(WAIT_TIMEOUT, s1.until_lost()).await.unwrap();
        println!("lost: {reason}");
        let event = events.recv().await.unwrap();
        assert!(
            matches!(event.event, NodeEvent::AgentLost { .. }),
            "{event:?}"
        );
        assert!(waiting.unwrap().wait().await.is_err());
        let refused = s1.facts().await.unwrap_err().to_string();
        assert!(refused.contains("lost its agent"), "{refused}");

        rebuild(&mut cluster, "s1").await;
        assert_eq!(cluster.servers().count(), 2);
        let s1 = cluster.node(&node("s1")).unwrap();
        assert!(s1.list_dir(&s1.data()).await.unwrap().is_empty());
        let c1 = cluster.node(&node("c1")).unwrap();
        calls::assert_reaches(c1, s1).await;
        cluster.down().await.unwrap();
        state.assert_clean();
    });
}

async fn rebuild(cluster: &mut Cluster, name: &str) {
    let rebuilt = cluster.rebuild(&node(name), std::future::pending()).await;
    rebuilt.unwrap();
    assert!(cluster.nodes().all(|node| node.lost().is_none()));
}

#[tokio::test]
async fn the_hub_is_killed_and_all_nodes_rebuilt() {
    let state = TestState::new("hub");
    let spec = small(2, 1, ModeSpec::Auto);
    let mut cluster = state.up_with_lease(spec, LONG_LEASE).await;
    let hub = cluster.hub().expect("namespaces work here").clone();
    send(Signal::SIGKILL, hub.agent_pid().unwrap());
    hub.until_lost().await;
    rebuild(&mut cluster, "hub").await;
    assert_eq!(cluster.nodes().count(), 4);
    cluster.down().await.unwrap();
    state.assert_clean();
}

#[tokio::test]
async fn an_agent_that_hangs_is_lost() {
    let state = TestState::new("hang");
    let spec = small(1, 1, ModeSpec::Auto);
    let mut cluster = state.up_with_lease(spec, SHORT_LEASE).await;
    let s1 = cluster.node(&node("s1")).unwrap().clone();
    send(Signal::SIGSTOP, s1.agent_pid().unwrap());
    let reason = timeout(WAIT_TIMEOUT, s1.until_lost()).await.unwrap();
    assert!(reason.contains("silent"), "{reason}");
    rebuild(&mut cluster, "s1").await;
    cluster.down().await.unwrap();
    state.assert_clean();
}

#[test]
fn the_agent_clears_an_expired_fault() {
    in_every_mode("over", async |mode| {
        let state = TestState::new("over");
        let cluster = state.up(small(1, 1, mode)).await;
        let mut events = cluster.events();
        make_slow(&cluster, Span::millis(300)).await;
        let event = timeout(WAIT_TIMEOUT, events.recv()).await.unwrap().unwrap();
        let NodeEvent::FaultCleared {
            fault,
            victim,
            problem,
            ..
        } = event.event
        else {
            panic!("{event:?}")
        };
        assert_eq!(
            (fault.as_str(), victim, problem),
            ("slow", node("s1"), None)
        );
        cluster.down().await.unwrap();
        state.assert_clean();
    });
}

#[tokio::test]
async fn a_dropped_cluster_goes_away_by_itself() {
    let state = TestState::new("drop");
    let cluster = state.up(small(1, 1, ModeSpec::Auto)).await;
    make_slow(&cluster, Span::seconds(600)).await;
    drop(cluster);
    // The agents' standard inputs close as soon as the tasks that hold them see it.
    let gone = async {
        while !state.leftovers().is_empty() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(WAIT_TIMEOUT, gone).await.unwrap();
}

#[test]
fn the_leftover_check_finds_a_stray_process() {
    let state = TestState::new("find");
    let mut sleep = Command::new("sleep");
    sleep.arg("600").env("DEPBENCH_RUN", state.run().as_str());
    let left = Program::start(sleep, state.path());
    // Between fork and exec, the child still has this test's environment.
    wait_until("a stray process is found", || !state.leftovers().is_empty());
    left.kill();
    state.assert_clean();
}
