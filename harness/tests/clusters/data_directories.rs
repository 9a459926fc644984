//! A data directory has one owner. Every other process is refused, and changes nothing in it.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use targets::{DepfastCopilot, DepfastRaft, TargetSpec};
use testenv::reserve_address;
use testkit::process::Client;
use vocab::ids::Role;

use crate::support::lab::Lab;
use crate::support::program::Program;
use crate::support::replicas::Group;
use crate::support::{is_root, wait_for};

/// The inode and the content of each file.
fn contents(directory: &Path) -> BTreeMap<PathBuf, (u64, Vec<u8>)> {
    let file = |entry: std::io::Result<fs::DirEntry>| {
        let path = entry.unwrap().path();
        let content = (path.metadata().unwrap().ino(), fs::read(&path).unwrap());
        (path, content)
    };
    fs::read_dir(directory).unwrap().map(file).collect()
}

fn start(lab: &Lab, arguments: &[String]) -> Program {
    lab.depbench(&Vec::from_iter(arguments.iter().map(String::as_str)))
}

/// Asks the replicas in turn, until one serves the request.
fn ask(clients: &[String], words: &[&str]) -> String {
    wait_for("a replica serves the request", || {
        let answer = |address: &String| Client::connect(address)?.try_ask(words);
        let mut answers = clients.iter().filter_map(answer);
        answers.find(|answer| !answer.starts_with('-'))
    })
}

/// Returns `--member` options for these ids at new addresses, and the members' client addresses.
fn members(ids: &[u32]) -> (Vec<String>, Vec<String>) {
    let member = |id: &u32| {
        let (peer, client) = (reserve_address(), reserve_address());
        (format!("--member={id}={peer},{client}"), client.to_string())
    };
    ids.iter().map(member).unzip()
}

fn others_are_refused(systems: [&'static str; 2], target: TargetSpec, role: Role) {
    let [system, other_system] = systems;
    let lab = Lab::new(&format!("owner-{system}"));
    let mut group = Group::start(&lab, system, target);
    group.holder(role);
    let clients = Vec::from_iter(group.clients().iter().map(ToString::to_string));
    assert_eq!(ask(&clients, &["SET", "k", "v"]), "OK");
    let own = group.arguments(0);
    let directory = lab.path().join("replica-0");
    let owner = directory.join(format!("{system}.owner"));
    wait_for("the owner is recorded", || owner.exists().then_some(()));

    let again = start(&lab, &own).end();
    again.expect(4).says(&["another process", "replica-0"]);

    (0..3).for_each(|index| group.kill(index));
    let before = contents(&directory);
    let with = |old: &str, new: &str| -> Vec<String> {
        let replace = |word: &String| if word == old { new } else { word }.to_owned();
        own.iter().map(replace).collect()
    };
    let without_members = &own[..own.len() - 3];
    for (arguments, why) in [
        (with("--id=1", "--id=2"), "belongs to replica 1"),
        (with(system, other_system), "belongs to a replica of"),
        (
            [without_members, &members(&[1, 2, 3]).0].concat(),
            "another group",
        ),
        (
            [&own[..], &members(&[4, 5]).0].concat(),
            "the members 1, 2, 3",
        ),
    ] {
        start(&lab, &arguments).end().expect(4).says(&[why]);
        assert!(contents(&directory) == before, "{arguments:?}");
    }

    (0..3).for_each(|index| group.start_replica(index));
    assert_eq!(ask(&clients, &["GET", "k"]), "v");
}

#[test]
fn raft_refuses_another_process_member_group_or_protocol() {
    let target = TargetSpec::DepfastRaft(DepfastRaft::default());
    others_are_refused(["raft", "copilot"], target, Role::Leader);
}

#[test]
fn copilot_refuses_another_process_member_group_or_protocol() {
    let target = TargetSpec::DepfastCopilot(DepfastCopilot::default());
    others_are_refused(["copilot", "raft"], target, Role::Pilot);
}

#[test]
fn raft_restarts_with_the_members_that_it_has_added() {
    let lab = Lab::new("owner-grown");
    let (members, clients) = members(&[1, 2]);
    let serve = |id: u32, more: &[String]| {
        let line = format!("serve raft --id={id} --data=r{id}");
        let line = Vec::from_iter(line.split(' ').map(str::to_owned));
        start(&lab, &[&line, more].concat())
    };
    let first = serve(1, &members[..1]);
    let second = serve(2, &[members[1].clone(), "--join".to_owned()]);
    let addresses = members[1].rsplit('=').next().unwrap();
    let (peer, client) = addresses.split_once(',').unwrap();
    assert_eq!(
        ask(&clients, &["DF.MEMBER", "ADD", "2", peer, client]),
        "OK"
    );
    assert_eq!(ask(&clients, &["SET", "k", "v"]), "OK");
    for directory in ["r1", "r2"] {
        let file = lab.path().join(directory).join("raft.owner");
        wait_for("the change is noted", || {
            let text = fs::read_to_string(&file).ok()?;
            text.contains("members changed").then_some(())
        });
    }
    first.kill();
    second.kill();

    let _both = [serve(1, &members), serve(2, &members)];
    assert_eq!(ask(&clients, &["GET", "k"]), "v");
}

fn is_rebuilt_from_one_directory(system: &'static str, target: TargetSpec, role: Role) {
    let lab = Lab::new(&format!("rebuild-{system}"));
    let mut group = Group::start(&lab, system, target);
    group.holder(role);
    let clients = Vec::from_iter(group.clients().iter().map(ToString::to_string));
    assert_eq!(ask(&clients, &["SET", "k", "old"]), "OK");
    wait_for("the survivor has the key", || {
        let info = Client::connect(&clients[0])?.try_ask(&["INFO"])?;
        info.contains("keys:1\r\n").then_some(())
    });
    let own = group.arguments(0);
    let members = &own[own.len() - 3..];
    let run = |line: &str| {
        let line = Vec::from_iter(line.split(' ').map(str::to_owned));
        start(&lab, &[&line, members].concat())
    };
    let rebuild = "serve rebuild --from=replica-0 --into=new";
    run(rebuild).end().expect(4).says(&["Stop it first"]);
    (0..3).for_each(|index| group.kill(index));
    let nowhere = run("serve rebuild --from=. --into=new").end();
    nowhere.expect(4).says(&["not the data directory"]);
    let inside = run("serve rebuild --from=replica-0 --into=replica-0/new").end();
    inside.expect(4).says(&["one of the old directories"]);
    run(rebuild)
        .end()
        .expect(0)
        .says(&["has 1 key", "are missing"]);
    run(rebuild).end().expect(4).says(&["not empty"]);

    // An old member comes back at its address, while two new ones form the majority.
    let serve = |id: u32| run(&format!("serve {system} --id={id} --data=new/{id}"));
    let (first, _second) = (serve(1), serve(2));
    group.start_replica(2);
    assert_eq!(ask(&clients[..2], &["GET", "k"]), "old");
    assert_eq!(ask(&clients[..2], &["SET", "later", "new"]), "OK");
    group.kill(2);
    first.kill();
    let _third = serve(3);
    assert_eq!(ask(&clients[1..], &["GET", "later"]), "new");
}

#[test]
fn raft_is_rebuilt_from_one_directory() {
    let target = TargetSpec::DepfastRaft(DepfastRaft::default());
    is_rebuilt_from_one_directory("raft", target, Role::Leader);
}

#[test]
fn copilot_is_rebuilt_from_one_directory() {
    let target = TargetSpec::DepfastCopilot(DepfastCopilot::default());
    is_rebuilt_from_one_directory("copilot", target, Role::Pilot);
}

/// Kills a group whose members all have the key `needle`, and returns the `--member` options for a new one.
fn survivors(lab: &Lab, system: &'static str, target: TargetSpec) -> Vec<String> {
    let mut group = Group::start(lab, system, target);
    let clients = Vec::from_iter(group.clients().iter().map(ToString::to_string));
    // Damage to the last frame of a log looks like an interrupted write, and a member that lags would put both keys there.
    for (count, key) in [(1, "needle"), (2, "later")] {
        assert_eq!(ask(&clients, &["SET", key, "v"]), "OK");
        for (index, client) in clients.iter().enumerate() {
            wait_for("the member has logged the key", || {
                let info = Client::connect(client)?.try_ask(&["INFO"])?;
                let files = contents(&lab.path().join(format!("replica-{index}")));
                let has_key = files
                    .values()
                    .any(|(_, bytes)| find(bytes, key.as_bytes()).is_some());
                (info.contains(&format!("keys:{count}\r\n")) && has_key).then_some(())
            });
        }
    }
    (0..3).for_each(|index| group.kill(index));
    members(&[1, 2, 3]).0
}

fn find(bytes: &[u8], word: &[u8]) -> Option<usize> {
    // Most of a log is empty.
    let mut used = bytes[..bytes.len().min(1 << 16)].windows(word.len());
    used.position(|part| part == word)
}

fn sources_are_only_read(system: &'static str, target: &TargetSpec, log: &str) {
    let (lab, other) = (
        Lab::new(&format!("sources-{system}")),
        Lab::new("other-group"),
    );
    let members = survivors(&lab, system, target.clone());
    survivors(&other, system, target.clone());
    let rebuild = |from: &str| {
        let line = format!("serve rebuild --into=new --from {from}");
        let words = Vec::from_iter(line.split(' ').chain(members.iter().map(String::as_str)));
        // Permissions do not bind root.
        if is_root() {
            lab.as_nobody(&words)
        } else {
            lab.depbench(&words)
        }
        .end()
    };
    fs::rename(other.path().join("replica-1"), lab.path().join("other")).unwrap();
    let damaged = lab.path().join("replica-2").join(log);
    let mut bytes = fs::read(&damaged).unwrap();
    let place = find(&bytes, b"needle").unwrap();
    bytes[place] = b'X';
    fs::write(damaged, bytes).unwrap();
    let sources = ["replica-0", "replica-1", "replica-2"].map(|name| lab.path().join(name));
    let before = sources.each_ref().map(|source| contents(source));
    for file in before.iter().flat_map(BTreeMap::keys) {
        fs::set_permissions(file, fs::Permissions::from_mode(0o444)).unwrap();
    }

    let refused = rebuild("replica-0 replica-2");
    refused
        .expect(4)
        .says(&["replica-2", "damaged", "Keep this directory"])
        .never_says(&["empty"]);
    rebuild("replica-0 other")
        .expect(4)
        .says(&["the same group"]);
    rebuild("replica-0 --member=4=127.0.0.1:1,127.0.0.1:2 --member=5=127.0.0.1:1,127.0.0.1:3")
        .expect(4)
        .says(&["two members have the address"]);
    let merged = rebuild("replica-0 --from replica-1 ./replica-1");
    merged.expect(0).says(&["has 2 keys"]);
    assert!(sources.each_ref().map(|source| contents(source)) == before);
}

#[test]
fn raft_is_rebuilt_from_read_only_directories_of_one_group() {
    sources_are_only_read(
        "raft",
        &TargetSpec::DepfastRaft(DepfastRaft::default()),
        "0000000001.log",
    );
}

#[test]
fn copilot_is_rebuilt_from_read_only_directories_of_one_group() {
    sources_are_only_read(
        "copilot",
        &TargetSpec::DepfastCopilot(DepfastCopilot::default()),
        "copilot.log",
    );
}

/// Decisions are logged with the next heartbeat, so the survivor of a sudden crash holds the last writes only as votes.
#[test]
fn backups_of_the_other_members_cost_copilot_none_of_the_last_writes() {
    const ROUNDS: usize = 3;
    for round in 0..ROUNDS {
        let lab = Lab::new(&format!("backups-{round}"));
        let target = TargetSpec::DepfastCopilot(DepfastCopilot::default());
        let mut group = Group::start(&lab, "copilot", target);
        let survivor = [group.clients()[2].to_string()];
        assert_eq!(ask(&survivor, &["SET", "first", "v"]), "OK");
        for index in 0..2 {
            let backup = lab.path().join(format!("backup-{index}"));
            fs::create_dir(&backup).unwrap();
            let log = lab.path().join(format!("replica-{index}/copilot.log"));
            wait_for("the member has logged the key", || {
                // A copy that is made during a write may be damaged.
                let bytes = fs::read(&log).ok()?;
                find(&bytes, b"first")
                    .filter(|_| fs::read(&log).is_ok_and(|again| again == bytes))?;
                fs::write(backup.join("copilot.log"), bytes).ok()
            });
        }
        assert_eq!(ask(&survivor, &["SET", "last", "v"]), "OK");
        let log = lab.path().join("replica-2/copilot.log");
        wait_for("the survivor has voted", || {
            find(&fs::read(&log).ok()?, b"last")
        });
        (0..3).rev().for_each(|index| group.kill(index));
        let line = "serve rebuild --into=new --from backup-0 backup-1 replica-2";
        let line = Vec::from_iter(line.split(' ').map(str::to_owned));
        let rebuilt = start(&lab, &[line, members(&[1, 2, 3]).0].concat()).end();
        rebuilt.expect(0).says(&["has 2 keys"]);
    }
}

/// The `--member` options of a Raft group with the IDs from 1 on, whose directories are in a lab.
struct ByHand<'a> {
    lab: &'a Lab,
    options: Vec<String>,
    clients: Vec<String>,
}

impl<'a> ByHand<'a> {
    fn new(lab: &'a Lab) -> Self {
        let (options, clients) = members(&[1, 2, 3, 4]);
        Self {
            lab,
            options,
            clients,
        }
    }

    fn run(&self, line: &str, listed: &[usize]) -> Program {
        let listed = listed.iter().map(|id| self.options[id - 1].as_str());
        self.lab
            .depbench(&Vec::from_iter(line.split(' ').chain(listed)))
    }

    fn serve(&self, id: usize, folder: &str, listed: &[usize]) -> Program {
        self.run(
            &format!("serve raft --id={id} --data={folder}/{id}"),
            listed,
        )
    }

    fn ask(&self, words: &[&str]) -> String {
        ask(&self.clients[..3], words)
    }

    /// Leaves `old/1` with a snapshot that lacks the key `k`, and the directories `new/1` to `new/3` that are rebuilt from it.
    fn rebuild_after_snapshot(&self) {
        let founder = self.serve(1, "old", &[1]);
        let newcomer = self.run("serve raft --id=4 --data=old/4 --join", &[4]);
        assert_eq!(self.ask(&["SET", "early", "v"]), "OK");
        // Adding a member makes the leader take a snapshot.
        let addresses = self.options[3].rsplit('=').next().unwrap();
        let (peer, client) = addresses.split_once(',').unwrap();
        assert_eq!(self.ask(&["DF.MEMBER", "ADD", "4", peer, client]), "OK");
        assert_eq!(self.ask(&["DF.MEMBER", "REMOVE", "4"]), "OK");
        assert_eq!(self.ask(&["SET", "k", "v"]), "OK");
        founder.kill();
        newcomer.kill();
        self.run("serve rebuild --from=old/1 --into=new", &THREE)
            .end()
            .expect(0);
    }

    fn copy(&self, from: &str, to: &str, is_chosen: impl Fn(&str) -> bool) {
        for entry in fs::read_dir(self.lab.path().join(from)).unwrap() {
            let (entry, to) = (entry.unwrap(), self.lab.path().join(to));
            if is_chosen(entry.file_name().to_str().unwrap()) {
                fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
            }
        }
    }

    /// Asserts that member 1 refuses its directory in `folder`, and that the rebuilt group serves the key without it.
    fn assert_mixture_refused(&self, folder: &str) {
        let _second = self.serve(2, "new", &THREE);
        let refused = self.serve(1, folder, &THREE).end();
        refused
            .expect(4)
            .says(&["`snapshot`", "were mixed", "copy all its files again"]);
        let _third = self.serve(3, "new", &THREE);
        assert_eq!(self.ask(&["GET", "k"]), "v");
    }
}

const THREE: [usize; 3] = [1, 2, 3];

#[test]
fn raft_refuses_the_snapshot_of_the_old_group_after_an_unfinished_copy() {
    let lab = Lab::new("half-copied");
    let group = ByHand::new(&lab);
    group.rebuild_after_snapshot();
    group.copy("new/1", "old/1", |file| file != "snapshot");
    group.assert_mixture_refused("old");
}

#[test]
fn raft_refuses_a_snapshot_that_was_put_back() {
    let lab = Lab::new("put-back");
    let group = ByHand::new(&lab);
    group.rebuild_after_snapshot();
    group.copy("old/1", "new/1", |file| file == "snapshot");
    group.assert_mixture_refused("new");
}

#[test]
fn a_lone_raft_member_is_not_grown_by_its_command() {
    let lab = Lab::new("grown-by-hand");
    let group = ByHand::new(&lab);
    let lone = group.serve(1, "data", &[1]);
    assert_eq!(group.ask(&["SET", "k", "v"]), "OK");
    let owner = lab.path().join("data/1/raft.owner");
    wait_for("the owner is recorded", || owner.exists().then_some(()));
    lone.kill();
    let assert_refused = || {
        let refused = group.serve(1, "data", &THREE).end();
        refused
            .expect(4)
            .says(&["the members 1,", "cannot change the members"])
            .never_says(&["remove"]);
    };
    assert_refused();
    fs::remove_file(owner).unwrap();
    assert_refused();
    let _lone = group.serve(1, "data", &[1]);
    assert_eq!(group.ask(&["GET", "k"]), "v");
}

#[test]
fn a_raft_founder_with_a_corrected_list_is_told_how_to_join() {
    let lab = Lab::new("corrected");
    let group = ByHand::new(&lab);
    let _others = [1, 2].map(|id| group.serve(id, "data", &THREE));
    let mistaken = group.serve(3, "data", &[1, 3]);
    assert_eq!(group.ask(&["SET", "k", "v"]), "OK");
    let info = || Client::connect(&group.clients[2])?.try_ask(&["INFO"]);
    wait_for("the mistaken founder runs", info);
    mistaken.kill();
    let refused = group.serve(3, "data", &THREE).end();
    refused
        .expect(4)
        .says(&["the members 1, 3", "empty its directory"]);
    fs::remove_dir_all(lab.path().join("data/3")).unwrap();
    let _corrected = group.serve(3, "data", &THREE);
    wait_for("it has the key", || {
        info()?.contains("keys:1\r\n").then_some(())
    });
}
