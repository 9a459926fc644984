//! Values, time limits and traces, in virtual time.

use std::cell::Cell;
use std::rc::Rc;

use depfast::trace::WaitsOn;
use depfast::{QuorumEvent, ValueEvent, Verdict};

use crate::support::{SECOND, run, vote_later};

#[test]
fn a_value_wakes_all_waiters_whose_condition_holds() {
    let ((), took) = run(|env| async move {
        let value = ValueEvent::new(&env, 0);
        let reached = Rc::new(Cell::new(0));
        for goal in 1..=3 {
            let (value, reached) = (value.clone(), Rc::clone(&reached));
            env.spawn(async move {
                value.wait("goal", move |now| *now >= goal).await;
                reached.set(reached.get() + 1);
            });
        }
        for step in 1..=3 {
            env.timeout("step", SECOND).await;
            assert_eq!(reached.get(), step - 1);
            value.set(step);
            env.yield_now().await;
        }
        assert_eq!(reached.get(), 3);
    });
    assert_eq!(took, 3 * SECOND);
}

#[test]
fn a_wait_times_out_at_its_limit() {
    let outputs = run(|env| async move {
        let late = env.within("limit", SECOND, env.timeout("long", 5 * SECOND));
        let late = late.await;
        let in_time = env.within("limit", 5 * SECOND, env.timeout("short", SECOND));
        (late, in_time.await)
    });
    assert_eq!(outputs, ((None, Some(())), 2 * SECOND));
}

#[test]
fn every_wait_is_counted_with_its_dependency() {
    let (counts, _) = run(|env| async move {
        let quorum = QuorumEvent::majority(&env, 3);
        vote_later(&env, &quorum, &[(SECOND, Verdict::Accept); 3]);
        quorum.wait("members").await;
        // The quorum is already decided, so this does not suspend.
        quorum.wait("members").await;
        env.trace().counts()
    });
    let of = |label| {
        let wait = counts.iter().find(|wait| wait.label == label).unwrap();
        (wait.on, wait.count)
    };
    let (needed, total) = (2, 3);
    assert_eq!(of("members"), (WaitsOn::Quorum { needed, total }, 1));
    assert_eq!(of("work"), (WaitsOn::Time, 3));
}
