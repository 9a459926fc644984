//! Tests of the simulation's losses of messages and data, and of its determinism.

use std::cell::RefCell;
use std::io::ErrorKind;
use std::rc::Rc;

use bytes::{Bytes, BytesMut};
use depfast::disk::Flush;
use depfast::sim::{DiskFault, Link, Sim};
use depfast::{Env, NodeId, Responder, Service};

use crate::support::{
    MILLI, ONE, SECOND, TWO, join, open, read, run_on, start_echo, start_server, write,
};

/// Node 1 calls node 2 a hundred times over a link and notes what comes back.
fn calls_over(link: Link, seed: u64) -> Vec<Bytes> {
    let sim = Sim::new(seed);
    sim.set_default_link(link);
    start_echo(&sim, TWO, ONE);
    let answers = Rc::new(RefCell::new(Vec::new()));
    let noted = Rc::clone(&answers);
    sim.start(ONE, |env| async move {
        let rpc = join(&env, ONE, &[TWO]).await;
        for number in 0..100u8 {
            let noted = Rc::clone(&noted);
            let call = rpc.call(TWO, 1, vec![Bytes::from(vec![number])]);
            call.observe(move |answer| noted.borrow_mut().push(answer.unwrap()));
            env.timeout("next", MILLI).await;
        }
        env.terminated().await;
    });
    sim.run_for(SECOND);
    answers.take()
}

fn bad_link() -> Link {
    Link {
        delay: MILLI / 10..20 * MILLI,
        loss: 0.2,
        duplication: 0.2,
    }
}

#[test]
fn the_same_seed_gives_the_same_run() {
    let first_run = calls_over(bad_link(), 5);
    assert_eq!(first_run, calls_over(bad_link(), 5));
    assert_ne!(first_run, calls_over(bad_link(), 6));
}

#[test]
fn links_lose_and_reorder_but_answer_nothing_twice() {
    let answers = calls_over(bad_link(), 5);
    assert!((30..90).contains(&answers.len()), "{}", answers.len());
    let mut distinct = answers.clone();
    distinct.sort();
    distinct.dedup();
    assert_eq!(distinct.len(), answers.len());
    assert_ne!(distinct, answers, "some were overtaken");
    assert_eq!(calls_over(Link::default(), 5).len(), 100);
}

/// Writes two records, the second without flushing, then loses power.
fn after_crash(seed: u64, fault: DiskFault) -> Bytes {
    let sim = Sim::new(seed);
    sim.set_disk_fault(ONE, fault);
    sim.start(ONE, |env| async move {
        let file = open(&env, "file").await;
        write(&file, 0, "kept", Flush::Data).await.unwrap();
        write(&file, 4, "perhaps", Flush::No).await.unwrap();
        env.terminated().await;
    });
    sim.run_for(SECOND);
    sim.crash(ONE);
    let found = run_on(&sim, ONE, |env| async move {
        read(&open(&env, "file").await, 100).await
    });
    sim.run_for(MILLI);
    assert!(!sim.is_up(ONE), "a node ends with its main coroutine");
    found
}

#[test]
fn a_crash_keeps_what_was_flushed_and_tears_the_rest() {
    let outcomes: Vec<_> = (0..40)
        .map(|seed| after_crash(seed, DiskFault::None))
        .collect();
    let is_whole = |found: &Bytes| b"keptperhaps".starts_with(found) && found.len() >= 4;
    assert!(outcomes.iter().all(is_whole), "{outcomes:?}");
    for length in [4, 7, 11] {
        let found = outcomes.iter().any(|content| content.len() == length);
        assert!(found, "one of {length} bytes");
    }
    assert!((0..40).any(|seed| !after_crash(seed, DiskFault::IgnoresFlush).starts_with(b"kept")));
}

/// Writes a large record without flushing and renames its file, loses power at some moment, and returns the file names
/// and the data that remain.
fn torn(seed: u64) -> (Vec<String>, Bytes) {
    let sim = Sim::new(seed);
    sim.start(ONE, |env| async move {
        let file = open(&env, "new").await;
        write(&file, 0, vec![1; 1000], Flush::No).await.unwrap();
        let renamed = env.disk().rename("new", "name");
        renamed.wait("rename").await.unwrap();
        env.terminated().await;
    });
    sim.run_for(MILLI / 2);
    sim.crash(ONE);
    run_on(&sim, ONE, |env| async move {
        let names = env.disk().list().wait("list").await.unwrap();
        let content = match names.first() {
            Some(name) => read(&open(&env, name).await, 2000).await,
            None => Bytes::new(),
        };
        (names, content)
    })
}

#[test]
fn a_crash_tears_large_writes_but_renames_are_atomic() {
    let outcomes: Vec<_> = (0..100).map(torn).collect();
    let any = |found: &dyn Fn(&[String], &[u8]) -> bool| {
        outcomes
            .iter()
            .any(|(names, content)| found(names, content))
    };
    assert!(any(&|_, content| content.contains(&0)), "a hole");
    assert!(any(&|_, content| *content == [1; 1000]), "all of it");
    assert!(any(&|names, _| names == ["new"]), "the old name");
    assert!(any(&|names, _| names == ["name"]), "the new one");
}

#[test]
fn a_full_disk_accepts_writes_that_need_no_space() {
    let sim = Sim::new(1);
    let world = sim.clone();
    let results = run_on(&sim, ONE, |env| async move {
        let file = open(&env, "file").await;
        file.allocate(4).wait("allocate").await.unwrap();
        world.set_disk_fault(ONE, DiskFault::Full);
        let four = write(&file, 0, "four", Flush::Data).await;
        let five = write(&file, 0, "five5", Flush::Data).await;
        let allocated = file.allocate(5).wait("allocate").await;
        let new = write(&open(&env, "new").await, 0, "x", Flush::Data).await;
        [four, five, allocated, new].map(|result| result.map_err(|error| error.kind()))
    });
    let full = Err(ErrorKind::StorageFull);
    assert_eq!(results, [Ok(()), full, full, full]);
}

#[test]
fn a_crash_resets_the_connections_of_clients() {
    let sim = Sim::new(1);
    start_server(&sim, ONE);
    let stream = sim.connect("server:1").unwrap();
    let reads = Rc::new(RefCell::new(Vec::new()));
    let noted = Rc::clone(&reads);
    sim.env().spawn(async move {
        stream.write_all(b"hello").await.unwrap();
        for _ in 0..2 {
            let read = stream.read(&mut BytesMut::new()).await;
            noted.borrow_mut().push(read.map_err(|error| error.kind()));
        }
    });
    sim.run_for(SECOND);
    sim.crash(ONE);
    sim.run_for(SECOND);
    assert_eq!(*reads.borrow(), [Ok(5), Err(ErrorKind::ConnectionReset)]);
    assert!(sim.connect("server:1").is_err());
}

/// Answers every call with its body, after a while.
struct LateEcho(Env);

impl Service for LateEcho {
    fn handle(&self, _from: NodeId, _method: u8, body: Bytes, respond: Responder) {
        let env = self.0.clone();
        self.0.spawn(async move {
            env.timeout("late", 100 * MILLI).await;
            respond.send(vec![body]);
        });
    }
}

#[test]
fn ignores_answers_to_calls_from_before_a_restart() {
    let sim = Sim::new(1);
    sim.start(TWO, |env| async move {
        let member = join(&env, TWO, &[ONE]).await;
        member.serve(Rc::new(LateEcho(env.clone())));
        env.terminated().await;
    });
    let answers = Rc::new(RefCell::new(Vec::new()));
    for question in ["of the first life", "of the second life"] {
        let noted = Rc::clone(&answers);
        // Starting a running node ends its previous run.
        sim.start(ONE, move |env| async move {
            let rpc = join(&env, ONE, &[TWO]).await;
            let call = rpc.call(TWO, 1, vec![Bytes::from(question)]);
            call.observe(move |answer| noted.borrow_mut().push(answer.unwrap()));
            env.terminated().await;
        });
        sim.run_for(20 * MILLI);
    }
    sim.run_for(SECOND);
    assert_eq!(*answers.borrow(), ["of the second life"]);
}
