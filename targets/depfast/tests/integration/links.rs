//! A wait is linked to the coroutines that served it on other nodes.

use depfast::trace::{LinkedWait, Links, Recording};
use depfast::{AndEvent, Env, NodeId, OrEvent, Outcome, QuorumEvent};

use crate::services::{THREE, WorkStub, answered, with_workers};
use crate::support::{MILLI, SECOND, TWO};

fn set_linking(nodes: &[Env], linking: Recording) {
    for env in nodes {
        env.trace().set_linking(linking);
    }
}

/// Merges the nodes' records through JSON, as those of separate processes would be merged.
fn merged(nodes: &[Env]) -> Links {
    let mut links = Links::default();
    for env in nodes {
        let json = serde_json::to_string(&env.trace().links()).unwrap();
        links.merge(serde_json::from_str(&json).unwrap());
    }
    links
}

fn callees(wait: &LinkedWait) -> Vec<(NodeId, bool)> {
    let calls = wait.calls.iter();
    calls.map(|call| (call.id.callee, call.answered)).collect()
}

#[test]
fn each_of_two_interleaved_calls_is_followed_through_two_nodes() {
    let links = with_workers(async |nodes, rpc| {
        set_linking(&nodes, Recording::On);
        let calls = [10, 20].map(|millis| WorkStub::new(&rpc).delegate(THREE, millis).call(TWO));
        let three = nodes[2].clone();
        nodes[2].spawn(async move {
            loop {
                three.timeout("unrelated", MILLI).await;
            }
        });
        for call in calls {
            call.wait("result").await.unwrap();
        }
        merged(&nodes)
    });
    assert_eq!(links.waits.len(), 6, "{links:?}");
    for (wait, millis) in links.waits.iter().zip([30, 60]) {
        assert_eq!(callees(wait), [(TWO, true)]);
        let helper = links.waits_behind(wait.calls[0].id).next().unwrap();
        let call = helper.calls[0].id;
        assert_eq!(links.server_of(call).unwrap().took, Some(millis * MILLI));
        let work = links.waits_behind(call).map(|wait| wait.took);
        assert_eq!(Vec::from_iter(work), [Some(millis * MILLI)]);
    }
}

#[test]
fn a_wait_that_timed_out_leads_to_where_its_call_is_stuck() {
    let links = with_workers(async |nodes, rpc| {
        set_linking(&nodes, Recording::On);
        let call = WorkStub::new(&rpc).delegate(THREE, 1000).call(TWO);
        let answer = nodes[0].within("limit", SECOND, call.wait("result"));
        assert_eq!(answer.await, None);
        merged(&nodes)
    });
    let expected = "\
n1 waits for result (peer n2): 1.0s
  n2 serves Work::delegate: not ended, no answer within the wait
    n2 waits for helper (quorum 1/1): not ended
      n3 serves Work::work: not ended, no answer within the wait
        n3 waits for work (time): not ended";
    assert_eq!(links.explain(&links.waits[0]), expected);
}

#[test]
fn quorums_and_compound_events_tell_who_answered_in_time() {
    let links = with_workers(async |nodes, rpc| {
        set_linking(&nodes, Recording::On);
        let (env, request) = (&nodes[0], WorkStub::new(&rpc).work(10));
        let quorum = QuorumEvent::new(env, 1, 2);
        request.broadcast(&quorum, |_, answer| answered(answer));
        assert_eq!(quorum.wait_for("quorum", SECOND).await, Outcome::Ready);
        let [two, three] = [TWO, THREE].map(|peer| request.call(peer));
        let either = OrEvent::new(env).or(&two).or(&three);
        AndEvent::new(env).and(either).wait("nested").await;
        env.timeout("late answers", SECOND).await;
        merged(&nodes)
    });
    for (wait, label) in links.waits[..2].iter().zip(["quorum", "nested"]) {
        assert_eq!(wait.label, label);
        assert_eq!(callees(wait), [(TWO, true), (THREE, false)]);
        let slow = links.server_of(wait.calls[1].id).unwrap();
        assert_eq!(slow.took, Some(30 * MILLI));
    }
}

#[test]
fn a_node_records_only_while_its_linking_is_on() {
    with_workers(async |nodes, rpc| {
        let request = WorkStub::new(&rpc).work(1);
        request.call(TWO).wait("off").await.unwrap();
        assert_eq!(merged(&nodes), Links::default());
        set_linking(&nodes[..1], Recording::On);
        request.call(TWO).wait("on").await.unwrap();
        let links = merged(&nodes);
        let told = links.explain(&links.waits[0]);
        assert!(told.ends_with("n2 has no record of the call"), "{told}");
        set_linking(&nodes, Recording::Off);
        assert_eq!(merged(&nodes), Links::default());
    });
}

#[test]
fn only_the_latest_records_are_kept() {
    let [caller, callee, _] = with_workers(async |nodes, rpc| {
        set_linking(&nodes, Recording::On);
        let request = WorkStub::new(&rpc).begun();
        for label in ["old"; 10]
            .into_iter()
            .chain(std::iter::repeat_n("new", 4096))
        {
            request.call(TWO).wait(label).await.unwrap();
        }
        nodes.map(|env| env.trace().links())
    });
    assert_eq!((caller.waits.len(), callee.served.len()), (4096, 4096));
    assert_eq!(caller.waits[0].label, "new");
    assert_eq!(caller.waits[0].calls[0].id, callee.served[0].call);
}
