//! Declared services: typed calls as events, and the coroutines that serve them.

use std::cell::Cell;
use std::rc::Rc;

use bytes::Bytes;
use depfast::rpc::CallError;
use depfast::sim::Sim;
use depfast::wire::Wire;
use depfast::{Env, NodeId, OrEvent, Outcome, QuorumEvent, Rpc, RpcError, Verdict};

use crate::support::{MILLI, ONE, SECOND, TWO, join, run_on, start_echo};

pub(crate) const THREE: NodeId = NodeId(3);

depfast::service! {
    pub(crate) trait Work, stub WorkStub {
        1 => fn subtract(from: u64, body: u32) -> u64;
        /// Sleeps for `millis` times the node's ID, and returns the caller's ID.
        2 => fn work(millis: u32) -> NodeId;
        3 => fn delegate(to: NodeId, millis: u32) -> ();
        /// Returns the number of calls to `work` that have started.
        255 => fn begun() -> u64;
    }
}

struct Worker {
    env: Env,
    me: NodeId,
    peers: WorkStub,
    begun: Cell<u64>,
}

impl Work for Worker {
    async fn subtract(&self, _: NodeId, left: u64, right: u32) -> u64 {
        left - u64::from(right)
    }

    async fn work(&self, from: NodeId, millis: u32) -> NodeId {
        self.begun.update(|begun| begun + 1);
        self.env.timeout("work", MILLI * millis * self.me.0).await;
        from
    }

    async fn delegate(&self, _: NodeId, to: NodeId, millis: u32) {
        let quorum = QuorumEvent::new(&self.env, 1, 1);
        self.peers.work(millis).call(to).count_in(&quorum, answered);
        quorum.wait_for("helper", 10 * SECOND).await;
    }

    async fn begun(&self, _: NodeId) -> u64 {
        self.begun.get()
    }
}

pub(crate) fn answered<T>(answer: Result<T, CallError>) -> Verdict {
    answer.map_or(Verdict::Reject, |_| Verdict::Accept)
}

/// Runs `main` on node 1, with the environments of all three nodes. The other two are workers.
pub(crate) fn with_workers<T: 'static>(main: impl AsyncFnOnce([Env; 3], Rpc) -> T + 'static) -> T {
    let sim = Sim::new(1);
    let [two, three] = [TWO, THREE].map(|me| {
        let mut started = None;
        sim.start(me, |env| {
            started = Some(env.clone());
            async move {
                let rpc = join(&env, me, &[ONE, TWO, THREE]).await;
                let worker = Worker {
                    env: env.clone(),
                    me,
                    peers: WorkStub::new(&rpc),
                    begun: Cell::new(0),
                };
                Rc::new(worker).serve(&rpc);
                env.terminated().await;
            }
        });
        started.unwrap()
    });
    sim.run_for(MILLI);
    run_on(&sim, ONE, |env| async move {
        let rpc = join(&env, ONE, &[TWO, THREE]).await;
        main([env, two, three], rpc).await
    })
}

#[test]
fn a_call_that_waits_holds_up_no_other() {
    with_workers(async |[env, ..], rpc| {
        let stub = WorkStub::new(&rpc);
        let slow = stub.work(100).call(TWO);
        env.timeout("head start", MILLI).await;
        let quick = stub.subtract(7, 2).call(TWO);
        let either = OrEvent::new(&env).or(&slow).or(&quick);
        either.wait("either").await;
        assert_eq!(either.fired(), Some(1));
        drop(either);
        assert_eq!(quick.wait("quick").await, Ok(5));
        assert_eq!(slow.wait("slow").await, Ok(ONE));
    });
}

#[test]
fn one_answer_counts_in_several_quorums_and_is_observed() {
    with_workers(async |[env, ..], rpc| {
        let request = WorkStub::new(&rpc).work(100);
        let [any, all] = [1, 2].map(|needed| QuorumEvent::new(&env, needed, 2));
        let seen = Rc::new(Cell::new(None));
        for peer in rpc.peers() {
            let (call, seen) = (request.call(peer), Rc::clone(&seen));
            call.count_in(&any, answered);
            call.count_in(&all, answered);
            call.observe(move |answer| seen.set(Some((peer, answer))));
        }
        assert_eq!(any.wait("any").await, Outcome::Ready);
        assert_eq!(seen.get(), Some((TWO, Ok(ONE))));
        assert_eq!(all.wait("all").await, Outcome::Ready);
        assert_eq!(seen.get(), Some((THREE, Ok(ONE))));
    });
}

#[test]
fn an_untyped_call_is_served_only_if_it_fits_the_declaration() {
    with_workers(async |[env, ..], rpc| {
        let fits = (7_u64, 2_u32).encode();
        for (method, body, expected) in [
            (9, fits.clone(), None),
            (1, Bytes::new(), None),
            (1, fits.slice(1..), None),
            (1, (7_u64, 2_u64).encode(), None),
            (1, fits, Some(Ok(5_u64.encode()))),
        ] {
            let answer = rpc.call(TWO, method, vec![body]).wait("answer");
            assert_eq!(env.within("limit", SECOND, answer).await, expected);
        }
    });
}

#[test]
fn a_call_fails_without_an_answer_of_its_type() {
    let sim = Sim::new(1);
    start_echo(&sim, TWO, ONE);
    sim.run_for(MILLI);
    run_on(&sim, ONE, |env| async move {
        let stub = WorkStub::new(&join(&env, ONE, &[TWO]).await);
        assert_eq!(stub.work(8).call(TWO).wait("echo").await, Ok(NodeId(8)));
        let call = stub.subtract(7, 2).call(TWO);
        let outcome = OrEvent::new(&env).or(&call).wait("echo").await;
        assert_eq!(outcome, Outcome::Fail);
        assert_eq!(call.wait("echo").await, Err(CallError::Unreadable));
        let lost = stub.begun().call(THREE).wait("no peer").await;
        assert_eq!(lost, Err(CallError::Unanswered(RpcError::Disconnected)));
    });
}

#[test]
fn one_caller_gets_a_limited_number_of_coroutines() {
    with_workers(async |[env, ..], rpc| {
        let stub = WorkStub::new(&rpc);
        for _ in 0..5000 {
            stub.work(100).cast(TWO);
        }
        env.timeout("arrival", MILLI).await;
        stub.delegate(TWO, 1).cast(THREE);
        env.timeout("all done", SECOND).await;
        assert_eq!(stub.begun().call(TWO).wait("count").await, Ok(4096 + 1));
    });
}
