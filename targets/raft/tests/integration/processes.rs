//! Tests of DepFast-Raft with three processes, real files, real sockets and `kill -9`.

#![expect(
    clippy::disallowed_types,
    clippy::disallowed_methods,
    reason = "the test is the world outside of the environment"
)]

mod chaos;
mod full;
pub(crate) mod group;
mod identity;
mod repair;
mod slow;

use std::time::Duration;

use depfast_raft::Durability;
use testkit::process::{Client, DEFAULTS, Group, measure_catch_up, pause};

use group::{Options, STEADY, become_replica_if_asked, start, start_with};

/// Elections are quick, and a busy machine causes some. For tests that restart replicas, and follow the leader.
const QUICK: Options = Options {
    election_timeout: Duration::from_millis(300),
    durability: Durability::Fsync,
    ..STEADY
};

#[test]
#[ignore = "not a test: the other tests start it as a replica"]
fn replica_process() {
    become_replica_if_asked();
}

/// Sends a command to the leader, and retries if the leadership changes, as it may on a busy machine.
fn ask_leader(group: &Group, client: &mut Option<Client>, command: &[&str]) -> String {
    for _ in 0..2400 {
        let connected = client.get_or_insert_with(|| group.connect_to_leader());
        match connected.ask(command) {
            Some(answer)
                if !["-MOVED", "-CLUSTERDOWN", "-UNKNOWN"]
                    .iter()
                    .any(|kind| answer.starts_with(kind)) =>
            {
                return answer;
            }
            _ => *client = None,
        }
        pause();
    }
    panic!("no leader answers {command:?}");
}

fn write(group: &Group, keys: std::ops::Range<u32>) {
    let mut client = None;
    for key in keys {
        let (key, value) = (format!("k{key}"), format!("v{key}"));
        assert_eq!(ask_leader(group, &mut client, &["SET", &key, &value]), "OK");
    }
}

fn expect_all(group: &Group, keys: std::ops::Range<u32>) {
    let mut client = None;
    for key in keys {
        let (key, value) = (format!("k{key}"), format!("v{key}"));
        assert_eq!(ask_leader(group, &mut client, &["GET", &key]), value);
    }
}

#[test]
fn acknowledged_writes_survive_kill_9() {
    let mut group = start_with(3, QUICK);
    write(&group, 0..100);

    let old = group.leader();
    group.kill(old);
    expect_all(&group, 0..100);
    write(&group, 100..200);
    group.start_replica(old);

    for id in group.ids() {
        group.kill(id);
    }
    for id in 0..3 {
        group.start_replica(id);
    }
    expect_all(&group, 0..200);

    let follower = group.follower();
    assert!(
        group.terminate(follower).success(),
        "a replica that is asked to stop stops well"
    );
}

#[test]
fn clients_get_what_redis_would_give() {
    let group = start(3);
    let leader = group.leader();
    let mut client = group.connect(leader).unwrap();

    // Answers come in the order of the requests, though some need a quorum and some do not.
    client.send(
        b"SET a 1\r\nPING\r\nGET a\r\nDEL a b\r\nECHO hello\r\nGET a\r\nEXISTS a a\r\nSELECT 0\r\nNONSENSE\r\n",
    );
    let expected = [
        "OK",
        "PONG",
        "1",
        "1",
        "hello",
        "nil",
        "0",
        "OK",
        "-ERR unknown command 'NONSENSE'",
    ];
    for reply in expected {
        assert_eq!(client.reply().unwrap(), reply);
    }
    assert_eq!(
        client.ask(&["SET", "a"]).unwrap(),
        "-ERR wrong number of arguments for 'set' command"
    );
    assert_eq!(client.ask(&["CONFIG", "GET", "save"]).unwrap(), "[save ]");
    assert!(client.ask(&["HELLO", "4"]).unwrap().starts_with("-NOPROTO"));
    let long = "x".repeat(70_000);
    assert!(
        client
            .ask(&["SET", &long, "v"])
            .unwrap()
            .contains("longer than the limit of 65536")
    );

    // The slot of "a" is 15495.
    let moved = format!("-MOVED 15495 {}", group.client_address(leader));
    let mut elsewhere = group.connect(group.follower()).unwrap();
    assert_eq!(elsewhere.ask(&["SET", "a", "1"]).unwrap(), moved);

    // A malformed request closes only its own connection.
    let mut broken = group.connect(leader).unwrap();
    broken.send(b"*1\r\n:3\r\n");
    assert!(broken.reply().unwrap().starts_with("-ERR Protocol error"));
    assert_eq!(broken.reply(), None);
    assert_eq!(client.ask(&["PING"]).unwrap(), "PONG");
    assert_eq!(client.ask(&["QUIT"]).unwrap(), "OK");
    assert_eq!(client.reply(), None);
}

#[test]
fn long_pipelines_and_long_values_are_served() {
    // The kernel counts no written bytes for a folder in memory.
    let folder = tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap();
    let mut group = Group::start(folder, 3, &group::PATIENT);
    let leader = group.leader();
    testkit::process::expect_large_requests_served(&mut group, leader);
}

#[test]
fn idle_replicas_hardly_use_the_cpu() {
    let options = Options {
        // A heartbeat every 50 ms.
        election_timeout: Duration::from_millis(500),
        ..QUICK
    };
    let group = start_with(3, options);
    group.leader();
    group.expect_idle();
}

#[test]
fn a_leader_without_a_majority_says_so() {
    let mut group = start_with(3, slow::LONG_TIMEOUT);
    write(&group, 0..10);
    let leader = group.leader();
    for id in group.ids() {
        if id != leader {
            group.kill(id);
        }
    }
    let mut client = group.connect(leader).unwrap();
    let answer = client.ask(&["SET", "k0", "lost?"]).unwrap();
    assert!(answer.starts_with("-UNKNOWN"), "{answer}");
    let answer = client.ask(&["GET", "k0"]).unwrap();
    assert!(answer.starts_with("-CLUSTERDOWN"), "{answer}");
    pause();
    for id in 0..3 {
        if id != leader {
            group.start_replica(id);
        }
    }
    expect_all(&group, 1..10);
}

#[test]
#[ignore = "not a test: a measurement that needs several GiB of memory and disk"]
fn catch_up_time() {
    let group = Group::start(tempfile::tempdir().unwrap(), 3, &DEFAULTS);
    println!("depfast-raft {}", measure_catch_up(group, "leader"));
}
