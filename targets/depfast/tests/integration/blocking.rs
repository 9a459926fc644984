//! Blocking calls as events, on real threads and in simulation.

use std::cell::RefCell;
use std::collections::{BTreeSet, HashSet};
use std::rc::Rc;
use std::sync::{Arc, Barrier, mpsc};
use std::thread;
use std::time::Duration;

use depfast::event::BlockingError;
use depfast::sim::Sim;
use depfast::trace::WaitsOn;
use depfast::{AndEvent, Env, Event, OrEvent, Outcome, QuorumEvent, Verdict};

use crate::real;
use crate::support::{MILLI, ONE, SECOND, TWO, run, run_on};

const THREADS: usize = 16;
const QUEUED: usize = 4096;

fn in_both_environments<F: Future<Output = ()> + 'static>(main: fn(Env) -> F) {
    run(main);
    real::run(main);
}

/// Returns a simulation in which each blocking call of node 1 takes a second.
fn slow_sim(seed: u64) -> Sim {
    let sim = Sim::new(seed);
    sim.set_blocking_time(ONE, SECOND..SECOND);
    sim
}

#[test]
fn a_call_returns_its_value_and_is_traced() {
    in_both_environments(|env| async move {
        assert_eq!(env.blocking(|| 6 * 7).wait("library").await, Ok(42));
        let waits = env.trace().counts().into_iter();
        let waits = Vec::from_iter(waits.map(|wait| (wait.label, wait.on, wait.count)));
        assert_eq!(waits, [("library", WaitsOn::Local, 1)]);
        assert_eq!(env.trace().open_waits(), []);
    });
}

#[test]
fn a_panic_fails_the_event_and_costs_no_thread() {
    in_both_environments(|env| async move {
        let panicked = |message: &str| Err::<(), _>(BlockingError::Panicked(message.into()));
        for round in 0..THREADS {
            let call = env.blocking(move || panic!("{round}"));
            assert_eq!(call.wait("library").await, panicked(&round.to_string()));
        }
        let call = env.blocking(|| panic!("literal"));
        let outcome = AndEvent::new(&env).and(&call).wait("all").await;
        assert_eq!(outcome, Outcome::Fail);
        assert_eq!(call.wait("library").await, panicked("literal"));
        assert_eq!(env.blocking(|| 1).wait("library").await, Ok(1));
    });
}

#[test]
fn a_call_votes_in_a_quorum_even_if_its_event_is_dropped() {
    in_both_environments(|env| async move {
        let quorum = QuorumEvent::majority(&env, 3);
        quorum.vote(TWO, Verdict::Accept);
        let call = env.blocking(|| Verdict::Accept);
        call.count_in(&quorum, ONE, |result| result.clone().unwrap());
        drop(call);
        assert_eq!(quorum.wait("majority").await, Outcome::Ready);
    });
}

#[test]
fn a_full_queue_refuses_calls_until_it_drains() {
    in_both_environments(|env| async move {
        let calls = Vec::from_iter((0..THREADS + QUEUED).map(|n| env.blocking(move || n)));
        let refused = env.blocking(|| ());
        assert_eq!(refused.decided(), Some(Outcome::Fail));
        assert_eq!(refused.wait("library").await, Err(BlockingError::QueueFull));
        for (n, call) in calls.into_iter().enumerate() {
            assert_eq!(call.wait("library").await, Ok(n));
        }
        assert_eq!(env.blocking(|| ()).wait("library").await, Ok(()));
    });
}

#[test]
fn timers_and_files_work_while_every_thread_is_blocked() {
    real::run(|env| async move {
        let blocked = [(); THREADS].map(|()| {
            let (release, gate) = mpsc::channel();
            (release, env.blocking(move || gate.recv().unwrap()))
        });
        crate::support::open(&env, "file").await;
        for (release, call) in blocked {
            let outcome = OrEvent::new(&env).or(&call).wait_for("any", MILLI).await;
            assert_eq!(outcome, Outcome::Timeout);
            release.send(7).unwrap();
            assert_eq!(call.wait("library").await, Ok(7));
        }
    });
}

#[test]
fn real_calls_share_a_bounded_number_of_threads() {
    real::run(|env| async move {
        let together = Arc::new(Barrier::new(THREADS));
        let mut threads = HashSet::new();
        // The second round finds the threads idle.
        for _ in 0..2 {
            let calls = [(); 3 * THREADS].map(|()| {
                let together = Arc::clone(&together);
                env.blocking(move || {
                    together.wait();
                    thread::current().id()
                })
            });
            for call in calls {
                threads.insert(call.wait("library").await.unwrap());
            }
        }
        assert_eq!(threads.len(), THREADS);
    });
}

#[test]
fn a_node_ends_without_waiting_for_calls_and_its_threads_follow() {
    thread_local!(static UNTIL_EXIT: RefCell<Option<mpsc::Sender<()>>> = const { RefCell::new(None) });
    let (ran, runs) = mpsc::channel();
    let (releases, _surviving_env) = real::run(|env| async move {
        let (began, mut beginnings) = tokio::sync::mpsc::unbounded_channel();
        let releases = [(); 2 * THREADS].map(|()| {
            let (release, gate) = mpsc::channel::<()>();
            let (began, ran) = (began.clone(), ran.clone());
            drop(env.blocking(move || {
                let _the_node_may_have_ended = began.send(());
                gate.recv().unwrap_err();
                ran.send(()).unwrap();
                UNTIL_EXIT.set(Some(ran));
            }));
            release
        });
        for _ in 0..THREADS {
            beginnings.recv().await.unwrap();
        }
        (releases, env)
    });
    drop(releases);
    // The channel closes when the queued calls have been dropped and all threads have exited.
    assert_eq!(runs.iter().count(), THREADS);
}

#[test]
fn simulated_calls_take_their_time_and_wait_for_a_thread() {
    run_on(&slow_sim(1), ONE, |env| async move {
        let start = env.now();
        let calls = [(); THREADS + 1].map(|()| env.blocking(|| ()));
        for (n, call) in calls.into_iter().enumerate() {
            call.wait("library").await.unwrap();
            assert_eq!(env.now() - start, SECOND * (1 + n / THREADS) as u32);
        }
    });
}

#[test]
fn timeouts_end_the_wait_for_a_call_that_hangs() {
    let sim = Sim::new(1);
    sim.set_blocking_time(ONE, Duration::MAX..Duration::MAX);
    run_on(&sim, ONE, |env| async move {
        let hang = || env.blocking(|| ()).wait("library");
        assert_eq!(env.within("patience", SECOND, hang()).await, None);
        env.set_default_timeout(Some(SECOND));
        assert_eq!(hang().await, Err(BlockingError::TimedOut));
    });
}

#[test]
fn the_seed_decides_the_order_of_calls() {
    let order = |seed| {
        let (sim, (ran, runs)) = (Sim::new(seed), mpsc::channel());
        let env = sim.env();
        for n in 0..40 {
            let ran = ran.clone();
            drop(env.blocking(move || ran.send(n)));
        }
        sim.run_for(SECOND);
        Vec::from_iter(runs.try_iter())
    };
    assert_eq!(order(1).len(), 40);
    assert_eq!(order(1), order(1));
    assert_ne!(order(1), order(2));
}

#[test]
fn a_paused_node_sees_the_result_only_afterwards() {
    let (sim, seen) = (slow_sim(1), Rc::new(RefCell::new(None)));
    let slot = Rc::clone(&seen);
    sim.start(ONE, |env| async move {
        let call = env.blocking(|| 7);
        call.observe(move |result| *slot.borrow_mut() = Some(result));
        env.terminated().await;
    });
    sim.run_for(MILLI);
    sim.pause(ONE, 3 * SECOND);
    sim.run_for(2 * SECOND);
    assert_eq!(seen.take(), None);
    sim.run_for(2 * SECOND);
    assert_eq!(seen.take(), Some(Ok(7)));
}

#[test]
fn a_crash_drops_the_result_before_or_after_the_effect() {
    let took_effect = |seed| {
        let (sim, (ran, runs)) = (slow_sim(seed), mpsc::channel());
        sim.start(ONE, |env| async move {
            let call = env.blocking(move || ran.send(()));
            call.observe(|_| panic!("the result survived a crash"));
            env.terminated().await;
        });
        sim.run_for(SECOND / 2);
        sim.crash(ONE);
        let took_effect = runs.try_recv().is_ok();
        let restarted = run_on(&sim, ONE, |env| env.blocking(|| 7).wait("library"));
        assert_eq!(restarted, Ok(7));
        assert_eq!(runs.try_recv(), Err(mpsc::TryRecvError::Disconnected));
        took_effect
    };
    assert_eq!(BTreeSet::from_iter((0..20).map(took_effect)).len(), 2);
}
