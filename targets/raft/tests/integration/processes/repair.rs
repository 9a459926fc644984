//! The manual's procedures for a lost log and for new addresses.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, thread};

use depfast::real;
use depfast_raft::{Config, MemberEndpoints, ReplicaId, ServeError, run};
use testenv::reserve_address;
use testkit::process::{Group, pause};

use super::{QUICK, expect_all, write};

/// Starts three replicas, and waits until each has a snapshot and an owner file. Also returns the parent of their directories.
fn established_group() -> (Group, PathBuf) {
    let directory = tempfile::tempdir().unwrap();
    let root = directory.path().to_owned();
    let group = Group::start(directory, 3, &QUICK);
    write(&group, 0..10);
    let has_files = |id| {
        ["snapshot", "raft.owner"]
            .iter()
            .all(|file| root.join(format!("{id}/{file}")).exists())
    };
    for _ in 0..1200 {
        if (0..3).all(has_files) {
            return (group, root);
        }
        group.retry_until_served(&group.ids(), &["SET", "filler", &"x".repeat(2000)]);
        pause();
    }
    panic!("a replica has not written its files");
}

fn recorded_members(data: &Path) -> BTreeMap<ReplicaId, MemberEndpoints> {
    let member = |line: &str| {
        let mut words = line.strip_prefix("member ")?.split(' ');
        let id = ReplicaId(words.next()?.parse().ok()?);
        let (peer, client) = (words.next()?.into(), words.next()?.into());
        Some((id, MemberEndpoints { peer, client }))
    };
    let owner = fs::read_to_string(data.join("raft.owner")).unwrap();
    owner.lines().filter_map(member).collect()
}

/// Runs a replica in this process, and returns why it was refused.
fn refusal(config: Config) -> String {
    fs::create_dir_all(&config.data_dir).unwrap();
    let ended = real::run(real::Options::new(&config.data_dir), |env| async move {
        env.within("refusal", Duration::from_secs(60), run(env.clone(), config))
            .await
    });
    let error = ended.unwrap().expect("it stops").unwrap_err();
    assert!(matches!(error, ServeError::Start { .. }), "{error}");
    error.source().unwrap().to_string()
}

fn joining(id: ReplicaId, own: MemberEndpoints, data: PathBuf) -> Config {
    Config {
        joins: true,
        ..Config::new(id, BTreeMap::from([(id, own)]), data)
    }
}

#[test]
fn a_member_without_its_log_is_refused_and_replaced() {
    let (mut group, root) = established_group();
    let (lost, members) = (ReplicaId(2), recorded_members(&root.join("2")));
    group.kill(2);
    let said = refusal(Config::new(lost, members, root.join("empty")));
    assert!(said.contains("this member had one"), "{said}");

    group.retry_until_served(&[0, 1], &["DF.MEMBER", "REMOVE", "2"]);
    let [peer, client] = [(); 2].map(|()| reserve_address().to_string());
    let own = MemberEndpoints {
        peer: peer.clone(),
        client: client.clone(),
    };
    let mut config = joining(ReplicaId(3), own, root.join("3"));
    fs::create_dir(&config.data_dir).unwrap();
    let operator = thread::spawn(move || {
        group.retry_until_served(&[0, 1], &["DF.MEMBER", "ADD", "3", &peer, &client]);
        // From now on the majority needs the new member.
        group.kill(1 - group.leader());
        expect_all(&group, 0..10);
        group
    });
    // This replica must not campaign, because `Group` looks for the leader only among its own processes.
    config.timing.election_timeout = Duration::from_millis(300)..Duration::from_secs(1 << 24);
    let ended = real::run(real::Options::new(&config.data_dir), |env| async move {
        let replica = run(env.clone(), config);
        env.spawn(async move { replica.await.unwrap() });
        while !operator.is_finished() {
            env.timeout("operator", Duration::from_millis(20)).await;
        }
        operator
    });
    ended.unwrap().join().unwrap();
}

#[test]
fn a_group_with_snapshots_moves_to_other_addresses() {
    let (mut old, root) = established_group();
    let members = recorded_members(&root.join("0"));
    let moved = tempfile::tempdir().unwrap();
    for id in 0..3 {
        old.kill(id);
        let data = moved.path().join(id.to_string());
        fs::rename(root.join(id.to_string()), &data).unwrap();
        fs::remove_file(data.join("raft.owner")).unwrap();
    }
    let _taken = Vec::from_iter(
        members
            .values()
            .map(|member| TcpListener::bind(&member.peer).unwrap()),
    );
    let group = Group::start(moved, 3, &QUICK);
    expect_all(&group, 0..10);
    let listed = group.retry_until_served(&[0], &["DF.MEMBER", "LIST"]);
    assert!(
        (0..3).all(|id| listed.contains(group.client_address(id))),
        "{listed}"
    );
}
