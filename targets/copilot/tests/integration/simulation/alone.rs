//! Tests of the requests that an isolated or failed replica leaves behind.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use depfast::{Endpoint, Rpc, Stream};
use depfast_copilot::core::{Ballot, Index, PilotRole, ViewState};
use depfast_copilot::message::{PREPARE, Prepare, SNAPSHOT, SnapshotPiece, SnapshotRequest};
use depfast_copilot::wire::Wire;
use testkit::reply::command;

use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

/// Sends writes continuously, whether or not they are answered.
fn write_forever(scene: &Scene, stream: Stream) {
    let env = scene.sim.env();
    scene.sim.env().spawn(async move {
        for number in 0u64.. {
            let request = command(&["SET", "alone", &number.to_string()]);
            if stream.write_all(&request).await.is_err() {
                return;
            }
            env.timeout("think", millis(1)).await;
        }
    });
}

/// Returns the number of no-ops that were decided in the pilot's log.
fn noops(scene: &Scene) -> usize {
    scene.replica(FOLLOWER).inspect(|core, _| {
        let decided = Index::ZERO.until(core.log(PilotRole::Pilot).committed());
        decided
            .filter_map(|index| core.decision(PilotRole::Pilot, index))
            .filter(|commit| commit.choice.value.is_none())
            .count()
    })
}

/// An isolated pilot's proposals reach no replica. Once deposed, it does not recover them, because that would only
/// hinder its successor.
#[test]
fn what_a_pilot_proposed_alone_is_left_alone() {
    let scene = Scene::new(3);
    scene.sim.partition(&[PILOT]);
    for _ in 0..40 {
        let stream = scene.cluster.connect(PILOT).unwrap();
        write_forever(&scene, stream);
    }
    scene.run(Duration::from_secs(5));
    assert_eq!(scene.role(FOLLOWER), kv::ReplicaRole::Pilot);
    let proposed: usize = scene.replica(PILOT).inspect(|core, _| {
        let votes = core.log(PilotRole::Pilot).open();
        let votes = votes.filter_map(|entry| entry.vote.as_ref());
        votes.map(|vote| vote.value.batch.bytes().len()).sum()
    });
    assert!(proposed > 256 << 10, "{proposed} bytes in vain");
    assert!(proposed < 4 << 20, "{proposed} bytes: no end of them");
    scene.sim.partition(&[]);
    for _ in 0..20 {
        scene.ask(FOLLOWER, &["SET", "some", "1"]);
        scene.run(millis(100));
    }
    assert_eq!(noops(&scene), 0);
    assert_eq!(scene.role(PILOT), kv::ReplicaRole::Follower);
    scene.check();
}

/// Returns an endpoint with which the test stands in for the follower.
fn follower_endpoint() -> Endpoint {
    let peers = [PILOT, COPILOT].map(|id| (id, format!("{id}:7000")));
    Endpoint {
        me: FOLLOWER,
        listen: format!("{FOLLOWER}:7000"),
        peers: peers.into_iter().collect(),
        queue_bytes: 1 << 20,
    }
}

/// A replica prepares an entry beyond the end of the pilot's log, and fails. The pilot's next entry comes after it, and
/// must wait for all entries in the gap. Only the pilot knows of them, because its client contacts no other replica.
#[test]
fn entries_that_were_only_prepared_do_not_block_the_pilot() {
    let scene = Scene::new(3);
    let identity = scene.replica(FOLLOWER).identity();
    scene.cluster.crash(FOLLOWER);
    scene.sim.start(FOLLOWER, move |env| async move {
        let rpc = Rpc::join_as(&env, follower_endpoint(), identity)
            .await
            .unwrap();
        let asked = Prepare {
            role: PilotRole::Pilot,
            index: Index(9),
            ballot: Ballot {
                view: ViewState::first(PILOT).current,
                round: 1,
                proposer: FOLLOWER,
            },
        };
        let answer = rpc.call(PILOT, PREPARE, vec![asked.encode()]);
        answer.wait("a promise").await.unwrap();
    });
    scene.run(millis(100));
    scene.cluster.crash(FOLLOWER);
    let stream = scene.cluster.connect(PILOT).unwrap();
    let patience = Duration::from_secs(5);
    let opened = scene.ask_within(patience, &stream, &["DF.SESSION", "7"]);
    assert!(opened.is_some());
    scene.check();
}

/// A duplicate of the first snapshot request arrives after the pilot has executed more. The requester has the original
/// header, so the store must be from the same moment.
#[test]
fn a_snapshot_stays_consistent_when_its_first_request_is_duplicated() {
    let scene = Scene::new(3);
    let write = |key: &str| {
        let written = scene.ask(PILOT, &["SET", key, "1"]);
        assert_eq!(written.as_deref(), Some("OK"));
    };
    write("one");
    let identity = scene.replica(FOLLOWER).identity();
    scene.cluster.crash(FOLLOWER);
    let pieces = Rc::new(RefCell::new(Vec::new()));
    let got = Rc::clone(&pieces);
    scene.sim.start(FOLLOWER, move |env| async move {
        let rpc = Rpc::join_as(&env, follower_endpoint(), identity)
            .await
            .unwrap();
        let ask = |piece| {
            let request = SnapshotRequest { attempt: 7, piece };
            rpc.call(PILOT, SNAPSHOT, vec![request.encode()])
        };
        let head = ask(0).wait("the head").await.unwrap();
        got.borrow_mut().push(head);
        env.timeout("more writes", millis(200)).await;
        let again = ask(0).wait("the head").await.unwrap();
        assert_eq!(again, got.borrow()[0]);
        let piece = ask(1).wait("a piece").await.unwrap();
        got.borrow_mut().push(piece);
    });
    scene.run(millis(100));
    assert_eq!(pieces.borrow().len(), 1);
    write("two");
    scene.run(millis(1000));
    let mut restoring = kv::Restoring::default();
    let pieces = pieces.borrow();
    let piece = Option::<SnapshotPiece>::decode(pieces[1].clone());
    for chunk in piece.flatten().unwrap().chunks {
        restoring.take(&chunk).unwrap();
    }
    assert_eq!(restoring.finish().unwrap().len(), 1);
}
