//! Which nodes the handshake lets work together, and what it tells their operator.

use std::rc::Rc;

use depfast::handshake::{Identity, Incarnation};
use depfast::sim::Sim;
use depfast::{NodeId, Rpc};

use crate::support::{Echo, ONE, SECOND, TWO, endpoint, run_on};

/// A member of a group of three, with its log and those that it knows.
fn member(log: u64, known: &[(u32, u64)]) -> Identity {
    let mut identity = Identity::new("echo", 3);
    identity.members.extend([1, 2, 3].map(NodeId));
    identity.log.id = log;
    for (member, id) in known.iter().copied() {
        identity.learn(NodeId(member), Incarnation { id, epoch: 0 });
    }
    identity
}

/// Node 1 calls node 2 several times, at an address where `found` listens. Returns its warning if it is not answered.
fn refusal(caller: Identity, found: NodeId, callee: Identity) -> Option<String> {
    let sim = Sim::new(1);
    sim.route_by_address();
    sim.start(NodeId(9), |env| async move {
        let rpc = Rpc::join_as(&env, endpoint(found, "b:1", &[]), callee).await;
        rpc.unwrap().serve(Rc::new(Echo));
        env.terminated().await;
    });
    let answers = run_on(&sim, ONE, |env| async move {
        let rpc = Rpc::join_as(&env, endpoint(ONE, "a:1", &[(TWO, "b:1")]), caller)
            .await
            .unwrap();
        let mut answers = 0;
        for _ in 0..5 {
            env.timeout("pause", SECOND).await;
            answers += u32::from(rpc.call(TWO, 1, Vec::new()).wait("echo").await.is_ok());
        }
        answers
    });
    let mut warnings = sim.warnings();
    warnings.sort();
    assert!(
        [(5, 0), (0, 2)].contains(&(answers, warnings.len())),
        "{answers}: {warnings:?}"
    );
    warnings.into_iter().next().map(|(_, text)| text)
}

#[test]
fn nodes_without_an_identity_check_their_ids() {
    let meet = |found| refusal(Identity::default(), found, Identity::default());
    assert_eq!(meet(TWO), None);
    assert!(
        meet(NodeId(3))
            .unwrap()
            .contains("member 3 listens at that address")
    );
    assert!(
        meet(ONE)
            .unwrap()
            .contains("member 1 listens at that address")
    );
}

#[test]
fn each_mismatch_is_refused_and_logged_once_at_both_ends() {
    type Change = fn(&mut Identity, &mut Identity);
    let cases: [(Change, Option<&str>); 11] = [
        (|_, _| {}, None),
        (|_, two| two.version = 4, Some("a newer version")),
        (|_, two| two.version = 2, Some("an older version")),
        (
            |_, two| two.protocol = "a\x1b[2J".into(),
            Some(r"`a\u{1b}[2J` there and `echo` here"),
        ),
        (
            |_, two| *two = member(21, &[]),
            Some("member 2 does not have the log"),
        ),
        (
            |_, two| *two = member(21, &[(1, 11), (3, 31)]),
            Some("not in the same group"),
        ),
        (
            |one, two| (*one, *two) = (member(10, &[(3, 30)]), member(21, &[(3, 31)])),
            Some("not in the same group"),
        ),
        (
            |one, _| one.learn(TWO, Incarnation { id: 21, epoch: 1 }),
            Some("member 2 has been replaced"),
        ),
        (
            |one, two| (one.invited, *two) = (Some((TWO, 0)), member(21, &[])),
            None,
        ),
        (
            |_, two| {
                *two = member(21, &[]);
                two.is_replacement = true;
            },
            None,
        ),
        (
            |one, _| {
                *one = member(11, &[]);
                one.is_replacement = true;
            },
            Some("has not reached it at its address"),
        ),
    ];
    for (number, (change, expected)) in cases.into_iter().enumerate() {
        let (mut one, mut two) = (
            member(10, &[(2, 20), (3, 30)]),
            member(20, &[(1, 10), (3, 30)]),
        );
        change(&mut one, &mut two);
        let said = refusal(one, TWO, two);
        let is_right = expected.map_or(said.is_none(), |text| {
            said.iter().any(|said| said.contains(text))
        });
        assert!(is_right, "case {number}: {said:?}");
    }
}

#[test]
fn only_a_node_without_another_group_can_be_added() {
    for (members, has_history, is_added) in [
        (&[][..], false, true),
        (&[1, 2, 3], false, false),
        (&[], true, false),
        (&[1, 2, 3], true, false),
        (&[2], false, false),
        (&[2, 5, 6], false, false),
    ] {
        let (mut leader, mut new) = (member(10, &[(3, 30)]), member(20, &[]));
        leader.members.remove(&TWO);
        leader.invited = Some((TWO, 0));
        new.members = members.iter().copied().map(NodeId).collect();
        new.has_history = has_history;
        assert_eq!(
            refusal(leader, TWO, new).is_none(),
            is_added,
            "{members:?}, {has_history}"
        );
    }
}

#[test]
fn founders_need_the_same_members() {
    for (members, is_admitted) in [(&[1, 2, 3][..], true), (&[1, 2], false), (&[], false)] {
        let mut late = member(20, &[]);
        late.members = members.iter().copied().map(NodeId).collect();
        let said = refusal(member(10, &[(3, 30)]), TWO, late);
        assert_eq!(said.is_none(), is_admitted, "{members:?}");
    }
}
