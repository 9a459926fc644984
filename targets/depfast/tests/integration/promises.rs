//! Answers that wait for a stalled log are bounded.

use std::rc::Rc;

use bytes::Bytes;
use depfast::rpc::Promises;
use depfast::{NodeId, Responder, Service, ValueEvent};

use crate::support::{MILLI, ONE, SECOND, TWO, join, run_on};

/// Answers each call with half a mebibyte, once the log is durable up to the call's method number.
struct Durable(Promises<u8>);

impl Service for Durable {
    fn handle(&self, _from: NodeId, method: u8, _body: Bytes, respond: Responder) {
        self.0.send(method, respond, vec![0; 512 << 10].into());
    }
}

#[test]
fn the_oldest_answers_are_dropped_beyond_64_mib() {
    let sim = depfast::sim::Sim::new(1);
    sim.start(TWO, |env| async move {
        let durable = ValueEvent::new(&env, 0);
        let service = Rc::new(Durable(Promises::new(&env, &durable)));
        let rpc = join(&env, TWO, &[ONE]).await;
        rpc.serve(Rc::<Durable>::clone(&service));
        env.spawn(async move { service.0.drive().await });
        env.timeout("stall", SECOND).await;
        durable.set(3);
        env.terminated().await;
    });
    let answered = run_on(&sim, ONE, |env| async move {
        let rpc = join(&env, ONE, &[TWO]).await;
        let mut calls = Vec::new();
        for method in 1..=130 {
            env.timeout("next call", 2 * MILLI).await;
            calls.push(rpc.call(TWO, method, Vec::new()));
        }
        let mut answered = Vec::new();
        for call in calls.drain(..4) {
            let answer = env.within("limit", 2 * SECOND, call.wait("answer")).await;
            answered.push(answer.is_some());
        }
        answered
    });
    // Two were dropped, and the fourth is not durable yet.
    assert_eq!(answered, [false, false, true, false]);
}
