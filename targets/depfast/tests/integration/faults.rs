//! Simulated faults other than crashes: skewed clocks, slow CPUs, one-way cuts and partitioned clients.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};
use std::time::Duration;

use bytes::BytesMut;
use depfast::detect::{CpuDetector, Monitor};
use depfast::disk::Flush;
use depfast::sim::{ClockSkew, CpuSpeed, DiskFault, Link, Sim};
use depfast::{Instant, NodeId};

use crate::support::{
    MILLI, ONE, SECOND, TWO, join, open, read_some, run_on, start_echo, start_server, write,
};

/// Starts node 2, and node 1 calling it once a millisecond; returns how many calls are answered.
fn echoes(sim: &Sim) -> Rc<Cell<u32>> {
    start_echo(sim, TWO, ONE);
    let answered = Rc::new(Cell::new(0));
    let counter = Rc::clone(&answered);
    sim.start(ONE, |env| async move {
        let rpc = join(&env, ONE, &[TWO]).await;
        loop {
            let counter = Rc::clone(&counter);
            let call = rpc.call(TWO, 1, Vec::new());
            call.observe(move |answer| counter.set(counter.get() + u32::from(answer.is_ok())));
            env.timeout("next", MILLI).await;
        }
    });
    answered
}

#[test]
fn a_skewed_clock_stays_monotonic() {
    let sim = Sim::new(1);
    let skew = |ahead, rate| sim.set_clock(ONE, ClockSkew { ahead, rate });
    skew(100 * SECOND, 2.0);
    let seen = Rc::new(RefCell::new(Vec::new()));
    let (noted, world) = (Rc::clone(&seen), sim.clone());
    sim.start(ONE, |env| async move {
        loop {
            env.timeout("a second", SECOND).await;
            noted.borrow_mut().push((world.now(), env.now()));
        }
    });
    sim.run_for(SECOND * 2 + MILLI);
    assert_eq!(seen.borrow().len(), 4, "its seconds are short");
    assert!(seen.borrow()[0].1 >= Instant::START + 101 * SECOND);
    skew(Duration::ZERO, 0.1);
    sim.run_for(20 * SECOND);
    let seen = seen.borrow();
    assert!((5..=6).contains(&seen.len()), "now they are long: {seen:?}");
    assert!(seen.is_sorted_by_key(|(_, local)| *local));
    let mut pauses = seen.windows(2).map(|pair| pair[1].1 - pair[0].1);
    assert!(pauses.all(|pause| pause >= SECOND), "no timer is early");
}

#[test]
fn a_slow_cpu_delays_what_a_node_does_and_its_detector_sees_it() {
    let count = |share| {
        let sim = Sim::new(1);
        let step = MILLI / 10..MILLI / 10;
        sim.set_cpu(TWO, Some(CpuSpeed { step, share }));
        let answered = echoes(&sim);
        sim.run_for(SECOND);
        answered.get()
    };
    // A step is 0.1 ms, a message one step; at a hundredth of a CPU ten of them take 100 ms.
    assert!(count(1.0) > 950, "{}", count(1.0));
    assert!((80..=110).contains(&count(0.01)), "{}", count(0.01));

    let sim = Sim::new(1);
    let env = Rc::new(RefCell::new(None));
    let watched = Rc::clone(&env);
    let (step, share) = (MILLI..MILLI, 0.05);
    sim.set_cpu(ONE, Some(CpuSpeed { step, share }));
    sim.start(ONE, |env| async move {
        Monitor::start(&env, 100 * MILLI).register(CpuDetector::default());
        *watched.borrow_mut() = Some(env.clone());
        loop {
            env.yield_now().await;
        }
    });
    sim.run_for(2 * SECOND);
    let alerts = env.borrow().as_ref().unwrap().alerts().since(0);
    assert!((alerts[0].measured - 0.05).abs() < 0.001, "{}", alerts[0]);
}

#[test]
fn a_link_can_be_cut_in_one_direction() {
    let sim = Sim::new(1);
    let answered = echoes(&sim);
    let during = |change: &dyn Fn()| {
        change();
        sim.run_for(10 * MILLI);
        let before = answered.get();
        sim.run_for(SECOND);
        answered.get() - before
    };
    assert!(during(&|| ()) > 900);
    assert_eq!(during(&|| sim.cut(TWO, ONE)), 0, "answers do not come back");
    assert!(during(&|| sim.restore()) > 900);
    assert_eq!(during(&|| sim.cut(ONE, TWO)), 0, "calls do not arrive");
    assert_eq!(during(&|| sim.partition(&[ONE])), 0);
    assert!(during(&|| sim.restore()) > 900);
}

#[test]
fn clients_may_be_cut_off_and_go_on_later() {
    let sim = Sim::new(1);
    let client = NodeId(1000);
    start_server(&sim, ONE);
    let slow = Link {
        delay: MILLI..20 * MILLI,
        loss: 0.3,
        duplication: 0.3,
    };
    sim.set_link(client, ONE, slow);
    let stream = sim.connect_from(client, "server:1").unwrap();
    let (received, writer) = (Rc::new(RefCell::new(BytesMut::new())), stream.clone());
    let (arrived, env) = (Rc::clone(&received), sim.env());
    sim.env().spawn(async move {
        for number in 0..200u8 {
            writer.write_all(&[number]).await.unwrap();
            env.timeout("next", MILLI).await;
        }
    });
    sim.env().spawn(async move {
        while let Some(bytes) = read_some(&stream).await {
            arrived.borrow_mut().extend_from_slice(&bytes);
        }
    });
    sim.run_for(100 * MILLI);
    sim.cut(client, ONE);
    sim.run_for(MILLI);
    let before = received.borrow().len();
    assert!((1..150).contains(&before), "{before}");
    sim.run_for(10 * SECOND);
    let after = received.borrow().len();
    assert!(after <= before + 50, "only what had passed comes back");
    assert!(sim.connect_from(client, "server:1").is_err());
    sim.restore();
    sim.run_for(SECOND);
    assert_eq!(received.borrow()[..], (0..200).collect::<Vec<u8>>()[..]);
}

#[test]
fn every_kind_of_disk_call_can_fail() {
    // Whether opening, reading, writing and flushing succeed under a fault that begins after a first write.
    for (fault, expected) in [
        (DiskFault::None, [true; 4]),
        (DiskFault::Dead, [false; 4]),
        (DiskFault::Error, [true, true, false, false]),
        (DiskFault::Unreadable, [true, false, true, true]),
        (DiskFault::FlushFails, [true, true, true, false]),
    ] {
        let sim = Sim::new(1);
        let world = sim.clone();
        let found = run_on(&sim, ONE, move |env| async move {
            let file = open(&env, "file").await;
            write(&file, 0, "bytes", Flush::Data).await.unwrap();
            world.set_disk_fault(ONE, fault);
            [
                env.disk().open("another").wait("open").await.is_ok(),
                file.read(0, 5).wait("read").await.is_ok(),
                write(&file, 0, "bytes", Flush::No).await.is_ok(),
                write(&file, 0, "bytes", Flush::Data).await.is_ok(),
            ]
        });
        assert_eq!(found, expected, "{fault:?}");
    }
}

#[test]
fn dropping_the_original_handle_ends_the_simulation() {
    let held = Rc::new(());
    let sim = Sim::new(1);
    let (kept, handle) = (Rc::clone(&held), sim.clone());
    sim.start(ONE, |env| async move {
        let _rpc = join(&env, ONE, &[TWO]).await;
        env.timeout("for ever", 1_000_000 * SECOND).await;
        drop((kept, handle));
    });
    sim.run_for(SECOND);
    assert_eq!(Rc::strong_count(&held), 2);
    drop(sim);
    assert_eq!(Rc::strong_count(&held), 1);
}

#[test]
fn alerts_do_not_keep_their_node_alive() {
    let sim = Sim::new(1);
    let trace = Rc::new(RefCell::new(Weak::new()));
    let seen = Rc::clone(&trace);
    sim.start(ONE, |env| async move {
        *seen.borrow_mut() = Rc::downgrade(&env.trace());
        env.alerts().wait_past("an alert", 0).await;
    });
    sim.run_for(SECOND);
    assert!(trace.borrow().strong_count() > 0);
    sim.crash(ONE);
    assert_eq!(trace.borrow().strong_count(), 0, "nothing else holds it");
}

#[test]
fn a_paused_node_answers_when_its_pause_is_over() {
    let sim = Sim::new(1);
    start_echo(&sim, TWO, ONE);
    sim.run_for(MILLI);
    sim.pause(TWO, SECOND);
    let took = run_on(&sim, ONE, |env| async move {
        let (rpc, start) = (join(&env, ONE, &[TWO]).await, env.now());
        for _ in 0..2 {
            rpc.call(TWO, 1, Vec::new()).wait("echo").await.unwrap();
        }
        env.now() - start
    });
    assert!((SECOND..SECOND + 2 * MILLI).contains(&took), "{took:?}");
}

#[test]
fn a_stall_holds_up_a_write_that_has_begun() {
    let sim = Sim::new(1);
    let world = sim.clone();
    sim.start(ONE, |env| async move {
        let file = open(&env, "file").await;
        let written = file.write(0, vec!["data".into()], Flush::Data);
        world.set_disk_stalled(ONE, true);
        written.wait("write").await.unwrap();
        env.mark("written");
    });
    let durable = |node| {
        let mut all = Vec::new();
        sim.inspect_durable(node, |_, bytes| all.extend_from_slice(bytes));
        all
    };
    sim.run_for(SECOND);
    assert!(sim.marks().is_empty() && durable(ONE).is_empty());
    sim.set_disk_stalled(ONE, false);
    sim.run_for(SECOND);
    assert_eq!(sim.marks()["written"], 1);
    sim.swap_files(ONE, TWO);
    assert_eq!([ONE, TWO].map(durable), [&b""[..], b"data"]);
}

#[test]
fn no_coroutine_runs_within_a_burst() {
    let longest_burst = |window| {
        let sim = Sim::new(1);
        echoes(&sim);
        sim.set_bursts(TWO, window);
        sim.run_for(10 * MILLI);
        sim.pause(TWO, 50 * MILLI);
        let (burst, longest) = (Rc::new(Cell::new(0)), Rc::new(Cell::new(0)));
        let (env, seen) = (sim.env(), Rc::clone(&longest));
        sim.on_send(move |message| {
            burst.set(burst.get() + u32::from(message.is_answer));
            seen.set(seen.get().max(burst.get()));
            let burst = Rc::clone(&burst);
            env.spawn(async move { burst.set(0) });
        });
        sim.run_for(SECOND);
        longest.get()
    };
    assert_eq!(longest_burst(None), 1);
    assert_eq!(longest_burst(Some(Duration::ZERO)), 50);
}
