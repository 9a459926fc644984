//! Runs that are killed or interrupted in the middle of a fault: nothing of ours is left, and the run can be completed.

use std::fs;

use nix::sys::signal::Signal;
use results::{EventKind, InvalidCause, Validity};

use crate::support::lab::{LIGHT, Lab, QUICK};
use crate::support::live::{Live, kill_at_once};
use crate::support::program::{Ended, Program};
use crate::support::{PROGRAM, is_root};

/// A follower is slow for long enough that a test can act meanwhile, also on a busy machine.
fn experiment(trials: u32) -> String {
    format!(
        "cluster: {{local: {{servers: 3, clients: 1, disk: {{own: 64MiB}}}}}}
targets: [{{depfast-raft: {{durability: memory}}}}]
{LIGHT}phases: {{warmup: 0s, baseline: 1s, fault: 7s, recovery: 1s}}
faults: [{{name: slow, type: {{process.pause: {{for: 100ms, period: 300ms}}}}, on: {{role: follower}}}}]
trials: {trials}
"
    )
}

#[test]
fn the_controller_is_killed() {
    let lab = Lab::new("ctl");
    let mut run = lab.start(&experiment(2));
    run.until("fault-effective", 2);
    let live = Live::find(lab.state(), lab.name());
    run.kill();
    lab.assert_clean_soon();
    live.assert_all_gone();

    // The completed trial can still be read.
    let report = lab.report();
    report
        .expect(0)
        .says(&["baseline", "recovery", "trial 2", "incomplete"]);
    let complete = lab.out().join("trials/depfast-raft/1/trial.json");
    let before = fs::read(&complete).unwrap();

    let resumed = lab.resume().end();
    resumed.says(&["2 trials, 1 of them still to do"]);
    lab.assert_sound(&resumed, 2);
    assert_eq!(fs::read(&complete).unwrap(), before);
}

#[test]
fn agents_are_killed() {
    let lab = Lab::new("agent");
    let mut run = lab.start(&experiment(1));
    let slow = run.until_slow();
    let live = Live::find(lab.state(), lab.name());
    // Kill the faulty node's agent first, and then that of the node on which all others depend.
    let central = if live.has("hub") { "hub" } else { "c1" };
    kill_at_once(&[live.agent(&slow)]);
    run.until(&format!("rebuilt node {slow}"), 1);
    run.until("fault-effective ", 2);
    let live = Live::find(lab.state(), lab.name());
    kill_at_once(&[live.agent(central)]);

    // The trial is repeated only once.
    let ended = run.end();
    lab.assert_clean();
    live.assert_all_gone();
    ended.says(&["is measured again"]);
    // The exit status is included only if it is known immediately, because the guardian may still be cleaning up.
    let first = fs::read_to_string(lab.out().join("lost/1/trial.json")).unwrap();
    assert!(
        first.contains(&format!("node {slow} lost its agent: it ended")),
        "{first}"
    );
    let trial = &lab.results().trials().unwrap()[0];
    let mut lost = trial.events().unwrap();
    lost.retain(|event| event.kind == EventKind::AgentLost);
    assert_eq!(lost.len(), 1);
    assert_eq!(lost[0].node.as_ref().unwrap().as_str(), central);
    let measured = trial.intervals().unwrap();
    assert!(
        measured.iter().any(|row| row.ok > 0),
        "what was measured is kept"
    );

    lab.assert_sound(&lab.resume().end(), 1);
    assert!(lab.out().join("lost/2/trial.json").exists());
}

#[test]
fn load_workers_are_killed() {
    let lab = Lab::new("worker");
    let mut run = lab.start(&experiment(1));
    for attempt in 1..=2 {
        run.until("fault-effective ", attempt);
        let workers = Live::find(lab.state(), lab.name()).started_with("c1", "load-worker");
        assert!(!workers.is_empty());
        kill_at_once(&workers);
    }

    // The trial is repeated only once, and again when the run is resumed.
    let ended = run.end();
    lab.assert_clean();
    ended
        .expect(2)
        .says(&["the load worker on c1 ended early", "is measured again"]);
    assert_eq!(lab.validities()[0].cause(), Some(InvalidCause::WorkerDied));
    lab.assert_sound(&lab.resume().end(), 1);
    assert!(lab.out().join("lost/2/trial.json").exists());
}

#[test]
fn a_node_that_is_lost_with_the_hub_is_rebuilt_after_it() {
    let Some(lab) = Lab::as_root("both") else {
        return;
    };
    let mut run = lab.start(&experiment(1));
    run.until_slow();
    let live = Live::find(lab.state(), lab.name());
    kill_at_once(&[live.agent("c1"), live.agent("hub")]);
    let ended = run.end();
    lab.assert_clean();
    ended.expect(0).says(&["rebuilt node hub"]);
    assert_eq!(lab.validities(), [Validity::Valid], "{ended}");
}

#[test]
fn heal_cleans_up_after_all_processes_are_killed() {
    let lab = Lab::new("heal");
    let endless = experiment(1).replace("fault: 7s", "fault: 600s");
    let mut run = lab.start(&endless);
    // Another run is live meanwhile.
    let other = lab.neighbour("live");
    let mut other_run = other.start(&endless);
    run.until_slow();
    other_run.until_slow();
    let live = Live::find(lab.state(), lab.name());
    let others = Live::find(lab.state(), other.name());

    kill_at_once(&[vec![run.pid()], live.guardians(), live.agents()].concat());
    drop(run);
    let left = lab.leftovers();
    let cgroup = if is_root() { "cgroup " } else { "" };
    for kind in ["/state/journal/", "/state/nodes/", cgroup] {
        let found = left.iter().any(|line| line.contains(kind));
        assert!(found, "no {kind} in {left:#?}");
    }

    if is_root() {
        // `heal` must notify a user who omits the run's state directory. The default directory is hidden, so that other runs'
        // leftovers there are not healed.
        let heal = "mount -t tmpfs tmpfs /var/lib && unset DEPBENCH_STATE_DIR && exec \"$0\" heal";
        let forgetful = lab.command("unshare", &["--mount", "sh", "-c", heal, PROGRAM]);
        let forgetful = Program::start(forgetful, lab.path());
        let state = fs::canonicalize(lab.state()).unwrap();
        let remedy = format!("run `depbench heal --state-dir {}`", state.display());
        forgetful.end().expect(4).says(&[&remedy]);
    }
    let healed = lab.depbench(&["heal"]).end();
    healed
        .expect(0)
        .says(&["healed: t-heal-", "left alone: t-live-"]);
    lab.assert_clean_soon();
    live.assert_all_gone();
    let again = lab.depbench(&["heal"]).end();
    again
        .expect(0)
        .says(&["left alone: t-live-", "nothing else to heal"]);

    // Nothing of the other run was touched.
    let still = Live::find(lab.state(), other.name());
    assert_eq!(still.agents(), others.agents());
    assert!(!other_run.has_ended());
    let ended = other_run.interrupt();
    ended.expect(130).says(&["everything was undone"]);
    other.assert_clean();
    let last = lab.depbench(&["heal"]).end();
    assert_eq!(last.expect(0).out, "nothing to heal\n");
}

#[test]
fn an_interrupted_run_undoes_everything_and_can_be_resumed() {
    let lab = Lab::new("int");
    let expect_interrupted = |ended: &Ended| {
        ended.expect(130).says(&[&format!(
            "Continue with: depbench run --resume {}",
            lab.out().display()
        )]);
        // There is no need to wait, because the run exits only after it has undone everything.
        lab.assert_clean();
        assert!(!lab.validities().contains(&Validity::Valid));
        lab.report().expect(0).says(&["incomplete"]);
    };
    let mut run = lab.start(&experiment(1));
    run.until_slow();
    let second = lab.resume().end();
    second
        .expect(3)
        .says(&["cannot be resumed: another run is using it"]);
    expect_interrupted(&run.interrupt());

    let mut run = lab.resume();
    run.until_slow();
    run.signal(Signal::SIGTERM);
    expect_interrupted(&run.end());

    let ended = lab.resume().end();
    lab.assert_sound(&ended, 1);
}

#[test]
fn an_interrupted_run_answers_from_its_finished_trials() {
    let lab = Lab::new("partial");
    let mut run = lab.start(&experiment(2).replace("fault: 7s", "fault: 3s"));
    run.until("so far: the ", 1);
    let ended = run.interrupt();
    ended.expect(130).says(&[
        "Only 1 of 2 planned trials",
        "with the fault",
        "run --resume",
    ]);
    lab.assert_clean();
}

/// The interruption arrives while the nodes are only partly created.
#[test]
fn a_run_that_is_interrupted_at_once_leaves_nothing() {
    let lab = Lab::new("early");
    let mut run = lab.start(&experiment(1));
    run.until("1 trial", 1);
    while lab.leftovers().is_empty() {
        assert!(!run.has_ended(), "no node was made");
    }
    let ended = run.interrupt();
    ended.expect(130).says(&["everything was undone"]);
    lab.assert_clean();
    assert!(!lab.out().exists());
}

/// The results of one run must not mix different loads.
#[test]
fn resume_rejects_changes_to_measured_cells() {
    let lab = Lab::new("edit");
    let ended = lab.start(QUICK).end();
    lab.assert_sound(&ended, 1);
    let file = lab.out().join("experiment.yaml");
    let begun = fs::read_to_string(&file).unwrap();
    let more = begun.replace("trials: 1", "trials: 2");
    assert_ne!(more, begun);

    fs::write(&file, more.replace("clients: 8", "clients: 32")).unwrap();
    lab.resume().end().expect(3).says(&[
        "its experiment was changed",
        "workload.clients was 8, is 32",
        &format!("depbench run {}", file.display()),
    ]);
    assert_eq!(lab.validities().len(), 1);

    // Adding trials is allowed, even in the directory of an older version, which did not record the settings of its cells.
    let note = lab.out().join("trials/depfast-raft/cell.yaml");
    fs::remove_file(&note).unwrap();
    fs::write(&file, more).unwrap();
    let ended = lab.resume().end();
    ended.says(&[
        "changes to the original file are ignored",
        "2 trials, 1 of them still to do",
    ]);
    lab.assert_sound(&ended, 2);
    assert!(note.exists());
}
