//! Tests of commands that no pilot gets. Their replica sees them through, without any help from their clients.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use depfast_copilot::executed::WINDOW;
use testkit::sim::ask;

use super::scene::{COPILOT, FOLLOWER, PILOT, Scene, millis};

#[test]
fn a_deposed_pilot_passes_the_commands_of_its_sessions_on() {
    let scene = Scene::new(3);
    let stream = scene.session(PILOT);
    scene.sim.partition(&[PILOT]);
    let sim = scene.sim.clone();
    scene.sim.env().spawn(async move {
        sim.env().timeout("cut off", Duration::from_secs(5)).await;
        sim.restore();
    });
    let increment = ["DF.DO", "1", "INCR", "n"];
    assert_eq!(scene.ask_on(&stream, &increment).as_deref(), Some("1"));
    assert_eq!(scene.role(PILOT), kv::ReplicaRole::Follower);
    assert_eq!(scene.ask_on(&stream, &increment).as_deref(), Some("1"));
    scene.check();
}

/// Loses what the follower sends in the next millisecond.
fn lose_submissions(scene: &Scene) {
    for pilot in [PILOT, COPILOT] {
        scene.sim.cut(FOLLOWER, pilot);
    }
    let sim = scene.sim.clone();
    scene.sim.env().spawn(async move {
        sim.env().timeout("cut off", millis(1)).await;
        sim.restore();
    });
}

#[test]
fn a_large_command_that_is_lost_is_sent_again() {
    let (scene, value) = (Scene::new(3), "v".repeat(30_000));
    let stream = scene.session(FOLLOWER);
    for words in [
        &["SET", "k", &value][..],
        &["DF.DO", "1", "SET", "k", &value],
    ] {
        lose_submissions(&scene);
        assert_eq!(
            scene.ask_within(millis(300), &stream, words).as_deref(),
            Some("OK")
        );
    }
    scene.check();
}

#[test]
fn a_lost_command_is_not_forgotten_behind_a_whole_window_of_later_ones() {
    let scene = Scene::new(3);
    let (stream, answer) = (
        scene.cluster.connect(FOLLOWER).unwrap(),
        Rc::new(Cell::new(None)),
    );
    lose_submissions(&scene);
    let answered = Rc::clone(&answer);
    scene
        .sim
        .env()
        .spawn(async move { answered.set(ask(&stream, &["INCR", "n"]).await) });
    scene.run(millis(2));
    let (clients, reads) = (4096, Rc::new(Cell::new(0)));
    for _ in 0..clients {
        let (stream, reads) = (scene.cluster.connect(FOLLOWER).unwrap(), Rc::clone(&reads));
        scene.sim.env().spawn(async move {
            for _ in 0..=WINDOW / clients {
                ask(&stream, &["GET", "other"]).await.unwrap();
                reads.set(reads.get() + 1);
            }
        });
    }
    scene.run(millis(500));
    assert_eq!(
        (answer.take().as_deref(), reads.get()),
        (Some("1"), WINDOW + clients)
    );
}
