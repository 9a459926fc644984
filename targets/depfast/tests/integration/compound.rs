//! Events made of events.

use depfast::trace::WaitsOn;
use depfast::{AndEvent, Env, OrEvent, Outcome, QuorumEvent, ValueEvent, Verdict};

use crate::support::{SECOND, run, vote_later};

/// A quorum of one that accepts, or refuses, after some seconds.
fn after(env: &Env, (seconds, verdict): (u32, Verdict)) -> QuorumEvent {
    let quorum = QuorumEvent::new(env, 1, 1);
    vote_later(env, &quorum, &[(SECOND * seconds, verdict)]);
    quorum
}

#[test]
fn or_events_need_any_part_while_and_events_need_all() {
    use Outcome::{Fail, Ready, Timeout};
    use Verdict::{Accept, Reject};
    let ors = [
        ((5, Accept), (2, Accept), (Ready, Some(1)), 2),
        ((1, Reject), (2, Accept), (Ready, Some(1)), 2),
        ((3, Reject), (2, Reject), (Fail, None), 3),
        ((30, Accept), (20, Reject), (Timeout, None), 10),
    ];
    for (one, other, outcome, seconds) in ors {
        let found = run(move |env| async move {
            let or = OrEvent::new(&env)
                .or(after(&env, one))
                .or(after(&env, other));
            let outcome = or.wait_for("either", 10 * SECOND).await;
            (outcome, or.fired())
        });
        assert_eq!(found, (outcome, seconds * SECOND), "{one:?} or {other:?}");
    }
    let ands = [
        ((5, Accept), (2, Accept), Ready, 5),
        ((5, Accept), (2, Reject), Fail, 2),
        ((1, Accept), (20, Accept), Timeout, 10),
    ];
    for (one, other, outcome, seconds) in ands {
        let found = run(move |env| async move {
            let parts = (after(&env, one), after(&env, other));
            let and = AndEvent::new(&env).and(&parts.0).and(&parts.1);
            and.wait_for("both", 10 * SECOND).await
        });
        assert_eq!(found, (outcome, seconds * SECOND), "{one:?} and {other:?}");
    }
}

#[test]
fn compounds_nest_and_take_every_kind_of_event() {
    let (outcome, took) = run(|env| async move {
        let value = ValueEvent::new(&env, 0);
        let file = env.disk().open("file");
        let both = AndEvent::new(&env)
            .and(&file)
            .and(value.at_least(2))
            .and(env.timeout("earliest", SECOND));
        let nested = OrEvent::new(&env)
            .or(after(&env, (50, Verdict::Accept)))
            .or(both);
        let (changing, steps) = (value.clone(), env.clone());
        env.spawn(async move {
            for step in [1, 2] {
                steps.timeout("step", 2 * SECOND).await;
                changing.set(step);
            }
        });
        let outcome = nested.wait("nested").await;
        assert_eq!(nested.fired(), Some(1));
        drop(nested);
        file.wait("open").await.unwrap();
        outcome
    });
    assert_eq!((outcome, took), (Outcome::Ready, 4 * SECOND));
}

#[test]
fn a_condition_can_become_false_again() {
    let ((), took) = run(|env| async move {
        let (a, b) = (ValueEvent::new(&env, 0), ValueEvent::new(&env, 0));
        let (one, other, steps) = (a.clone(), b.clone(), env.clone());
        env.spawn(async move {
            for (x, y) in [(1, 0), (0, 7), (0, 0), (0, 7), (1, 7)] {
                steps.timeout("step", SECOND).await;
                one.set(x);
                steps.yield_now().await;
                other.set(y);
            }
        });
        let both = AndEvent::new(&env).and(a.equals(1)).and(b.when(|b| *b > 5));
        assert_eq!(both.wait("both").await, Outcome::Ready);
        let never = b.equals(8);
        assert_eq!(never.wait_for("never", SECOND).await, Outcome::Timeout);
    });
    assert_eq!(took, 6 * SECOND);
}

#[test]
fn a_compound_wait_is_traced_with_what_it_really_depends_on() {
    let (waits, _) = run(|env| async move {
        let late = || env.timeout("late", 100 * SECOND);
        let quorum = after(&env, (1, Verdict::Accept));
        let or = OrEvent::new(&env).or(&quorum).or(late());
        or.wait("either").await;
        let value = ValueEvent::new(&env, 0);
        let and = AndEvent::new(&env).and(value.equals(1)).and(late());
        and.wait_for("both", SECOND).await;
        env.trace().counts()
    });
    let on = |label| {
        let found = waits.iter().filter(|wait| wait.label == label);
        let mut found: Vec<_> = found.map(|wait| wait.on).collect();
        found.sort();
        found
    };
    let (needed, total) = (1, 1);
    assert_eq!(on("either"), [WaitsOn::Quorum { needed, total }]);
    assert_eq!(on("both"), [WaitsOn::Local, WaitsOn::Time]);
}
