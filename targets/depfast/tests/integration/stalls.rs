//! The default timeout: it ends waits that would go on forever, and says which.

use std::cell::{Cell, RefCell};
use std::future::Future;
use std::io::ErrorKind;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use depfast::sim::{DiskSpeed, Sim};
use depfast::{
    AndEvent, Env, NodeId, Outcome, QuorumEvent, Responder, Rpc, RpcError, Service, Verdict,
};

use crate::support::{ONE, SECOND, TWO, join, open};

const LIMIT: Duration = Duration::from_secs(5);

/// Never answers.
struct Silence;

impl Service for Silence {
    fn handle(&self, _from: NodeId, _method: u8, _body: Bytes, _respond: Responder) {}
}

/// Makes node 1 wait for a slow disk or for node 2, which never answers. Returns how the wait ended within ten seconds,
/// and the alerts of node 1.
fn ended<T: 'static, F: Future<Output = T>>(
    limit: Option<Duration>,
    wait: impl FnOnce(Env, Rpc) -> F + 'static,
) -> (Option<T>, Vec<String>) {
    let sim = Sim::new(1);
    let outcome = Rc::new(Cell::new(None));
    let alerts = Rc::new(RefCell::new(Vec::new()));
    let slow = DiskSpeed {
        access: SECOND * 60..SECOND * 61,
        ..DiskSpeed::default()
    };
    sim.set_disk_speed(ONE, slow);
    sim.start(TWO, |env| async move {
        let rpc = join(&env, TWO, &[ONE]).await;
        rpc.serve(Rc::new(Silence));
        std::future::pending::<()>().await;
    });
    let (set, told) = (Rc::clone(&outcome), Rc::clone(&alerts));
    sim.start(ONE, move |env| async move {
        let rpc = join(&env, ONE, &[TWO]).await;
        env.set_default_timeout(limit);
        env.timeout("until all are there", SECOND).await;
        set.set(Some(wait(env.clone(), rpc).await));
        let alerts = env.alerts().since(0);
        told.replace(alerts.iter().map(ToString::to_string).collect());
        std::future::pending::<()>().await;
    });
    sim.run_for(SECOND * 10);
    (outcome.take(), alerts.take())
}

async fn quorum(env: Env) -> Outcome {
    let quorum = QuorumEvent::majority(&env, 3);
    quorum.vote(ONE, Verdict::Accept);
    quorum.wait("replication").await
}

#[test]
fn an_undecided_quorum_times_out() {
    let (outcome, alerts) = ended(Some(LIMIT), |env, _| quorum(env));
    assert_eq!(outcome, Some(Outcome::Timeout));
    let told = "6.000000s stall: n1: replication (quorum 2/3) is 5.000, threshold 5.000";
    assert_eq!(alerts, [told]);
}

#[test]
fn without_a_default_timeout_a_wait_goes_on() {
    assert_eq!(ended(None, |env, _| quorum(env)), (None, Vec::new()));
}

#[test]
fn a_shorter_explicit_timeout_raises_no_alert() {
    let (outcome, alerts) = ended(Some(LIMIT), |env, _| async move {
        let quorum = QuorumEvent::majority(&env, 3);
        quorum.wait_for("replication", SECOND).await
    });
    assert_eq!((outcome, alerts), (Some(Outcome::Timeout), Vec::new()));
}

#[test]
fn a_call_to_a_silent_peer_times_out() {
    let (answer, alerts) = ended(Some(LIMIT), |_, rpc| async move {
        rpc.call(TWO, 1, Vec::new()).wait("a vote").await
    });
    assert_eq!(answer, Some(Err(RpcError::TimedOut)));
    let told = "6.000000s stall: n1: a vote (peer n2) is 5.000, threshold 5.000";
    assert_eq!(alerts, [told]);
}

#[test]
fn a_hanging_disk_operation_times_out() {
    let (error, alerts) = ended(Some(LIMIT), |env, _| async move {
        let file = open(&env, "log").await;
        file.read(0, 1).wait("log read").await.unwrap_err()
    });
    let error = error.unwrap();
    assert_eq!(error.kind(), ErrorKind::TimedOut);
    let told = "log read: the default timeout was reached";
    assert_eq!(error.to_string(), told);
    let [alert] = &alerts[..] else {
        panic!("{alerts:?}")
    };
    assert!(alert.contains("stall: n1: log read (disk)"), "{alert}");
}

#[test]
fn a_compound_event_with_a_stuck_part_times_out() {
    let (outcome, alerts) = ended(Some(LIMIT), |env, rpc| async move {
        let quorum = QuorumEvent::majority(&env, 3);
        let call = rpc.call(TWO, 1, Vec::new());
        let both = AndEvent::new(&env).and(&quorum).and(&call);
        both.wait("both").await
    });
    assert_eq!(outcome, Some(Outcome::Timeout));
    let told = "6.000000s stall: n1: both (quorum 2/3, peer n2) is 5.000, threshold 5.000";
    assert_eq!(alerts, [told]);
}
