//! The slowness propagation graph of running groups.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use depfast::sim::Sim;
use depfast::spg::{Color, Graph};
use depfast::{NodeId, QuorumEvent, Verdict};

use crate::support::{SECOND, join};

/// Three members; the first replicates to the others, the second asks the third. One follower is silent all the time.
fn exports(name: &'static str, first: u32) -> Vec<String> {
    let sim = Sim::new(1);
    let group = [first, first + 1, first + 2].map(NodeId);
    let traces = Rc::new(RefCell::new(Vec::new()));
    let [leader, slow, asked] = group;
    sim.cut(leader, slow);
    for member in group {
        let traces = Rc::clone(&traces);
        sim.start(member, move |env| async move {
            env.trace().set_group(name);
            traces.borrow_mut().push(env.trace());
            let rpc = join(&env, member, &group).await;
            for _ in 0..5 {
                if member == leader {
                    let quorum = QuorumEvent::majority(&env, 3);
                    quorum.vote(leader, Verdict::Accept);
                    rpc.broadcast(&quorum, 1, &[], |_, answer| match answer {
                        Ok(_) => Verdict::Accept,
                        Err(_) => Verdict::Reject,
                    });
                    quorum.wait("replication").await;
                } else if member == slow {
                    let question = rpc.call(asked, 1, Vec::new());
                    question.wait("a question").await.unwrap();
                }
            }
            env.terminated().await;
        });
    }
    sim.run_for(SECOND);
    let traces = traces.borrow();
    traces.iter().map(|trace| trace.export()).collect()
}

#[test]
fn waits_on_one_peer_are_red_and_waits_on_quorums_green_over_all_groups() {
    let mut graph = Graph::default();
    for (group, first) in [("shard 1", 1), ("shard 2", 4)] {
        for export in exports(group, first) {
            graph.merge(&Graph::from_json(&export).unwrap());
        }
    }
    let edges = graph.edges.iter().map(|edge| {
        let ends = [&edge.group, &edge.from, &edge.to].map(String::as_str);
        let is_red = edge.color() == Color::Red;
        (ends, (is_red, edge.label(), edge.count()))
    });
    let (quorum, peer) = ((false, "2/3".to_owned(), 5), (true, "1/1".to_owned(), 5));
    let expected = BTreeSet::from([
        (["shard 1", "n1", "n2"], quorum.clone()),
        (["shard 1", "n1", "n3"], quorum.clone()),
        (["shard 1", "n2", "n3"], peer.clone()),
        (["shard 2", "n4", "n5"], quorum.clone()),
        (["shard 2", "n4", "n6"], quorum),
        (["shard 2", "n5", "n6"], peer),
    ]);
    assert_eq!(edges.collect::<BTreeSet<_>>(), expected);
    assert_eq!(graph.nodes.len(), 6);
    let replication = &graph.edges[0].waits[0];
    assert_eq!(replication.label, "replication");
    assert!(replication.seconds > 0.0 && replication.longest <= replication.seconds);
    let mut twice = graph.clone();
    twice.merge(&graph);
    assert_eq!((twice.edges.len(), twice.edges[0].count()), (6, 10));
}

#[test]
fn a_quorum_that_needs_all_members_propagates_slowness() {
    let mut graph = Graph::default();
    graph.add_wait("", "n1", "n2", 3, 3, "everyone");
    graph.add_wait("", "n1", "n2", 2, 3, "a majority");
    assert_eq!(graph.red().count(), 1);
}
