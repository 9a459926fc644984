//! Members that consist of several processes: children that crash, supervisors, deliberate exits and leftovers.

use crate::support::lab::Lab;
use crate::support::needs_program;
use crate::validity::{REDIS, described, script};

/// One server with the script `start`, in which `await_fault` returns once the fault is in force. `fields` are added to the fault.
fn experiment(lab: &Lab, start: &str, fields: &str) -> String {
    let events = lab.out().join("trials/own/1/events.csv");
    let start = script(&format!(
        "ulimit -c 0; await_event() {{ until grep -q $1 {}; do sleep 0.1; done; }}; \
         await_fault() {{ await_event fault-effective; }}; {start}",
        events.display()
    ));
    let rest = format!(
        "phases: {{warmup: 0s, baseline: 2s, fault: 4s}}
faults: [{{name: slow, type: {{process.pause: {{for: 50ms, period: 300ms}}}}, on: {{node: s1}}, {fields}}}]\n"
    );
    described(1, &[&start], &rest)
}

fn lab(test: &str) -> Option<Lab> {
    needs_program(test, "redis-server").then(|| Lab::new(test))
}

#[test]
fn reports_the_crash_of_a_child_with_its_own_last_words() {
    let Some(lab) = Lab::as_root("child").filter(|_| needs_program("child", "redis-server")) else {
        return;
    };
    let start = format!(
        "trap 'echo assertion at shutdown >&2' TERM; {REDIS} & await_fault; \
         sh -c 'echo assertion in the worker >&2; kill -ABRT $$'; wait"
    );
    let ended = lab
        .start(&experiment(&lab, &start, "allow: [restart, exit]"))
        .end();
    ended
        .expect(1)
        .says(&["SIGABRT", "crashed, 1 of 1: assertion in the worker"]);
    assert!(!ended.to_string().contains("at shutdown"), "{ended}");
    lab.assert_clean();
}

#[test]
fn measures_through_an_allowed_restart_and_ignores_routine_exits() {
    let Some(lab) = lab("restart") else { return };
    let start = format!(
        "{REDIS} & await_fault; (exit 1); sh -c 'kill -KILL $$'; kill $!; wait; {REDIS} & wait"
    );
    let ended = lab.run_valid(&experiment(&lab, &start, "allow: [restart]"));
    ended
        .expect(0)
        .says(&["the system restarted a server on s1"]);
    let trials = lab.results().completed_trials().unwrap();
    assert_eq!(trials[0].allowed_exits.len(), 1, "{ended}");
}

#[test]
fn a_restart_that_outlasts_the_load_is_no_crash() {
    let Some(lab) = lab("laterestart") else {
        return;
    };
    let start = format!(
        "{REDIS} & await_event fault-cleared; sleep 2; kill $!; wait; await_event load-ended; sleep 2; {REDIS} & wait"
    );
    let body = experiment(&lab, &start, "allow: [restart]")
        .replace("fault: 4s", "fault: 4s, recovery: 5s");
    let ended = lab.start(&body).end();
    ended
        .expect(0)
        .says(&["the system restarted a server on s1"])
        .never_says(&["crashed"]);
}

#[test]
fn measures_after_an_allowed_exit() {
    let Some(lab) = lab("exit") else { return };
    let start = format!("{REDIS} & await_fault; kill $!; wait; echo too slow >&2; exit 61");
    // The second period finds no member to slow.
    let fields = "allow: [exit], schedule: {intermittent: {on: 1500ms, off: 1s}}";
    let ended = lab.run_valid(&experiment(&lab, &start, fields));
    ended.expect(0).says(&[
        "the member on s1 exited",
        "(exit code 61), and its log says \"too slow\"",
    ]);
}

#[test]
fn no_daemon_or_temporary_file_survives_into_the_next_trial() {
    let Some(lab) = lab("leftover") else { return };
    // The daemon of the first trial inherits the lock, has a session of its own, and ignores SIGTERM.
    let start = script(&format!(
        "set -e; mkdir $TMPDIR/used; exec 9>{{folder}}/lock; flock -n 9; \
         if mkdir {{folder}}/first; then (trap '' TERM; setsid sleep 600 &); fi; exec {REDIS}"
    ));
    let body = described(
        1,
        &[&start],
        "phases: {warmup: 0s, baseline: 1s}\ntrials: 2\n",
    );
    lab.assert_sound(&lab.start(&body).end(), 2);
}
