//! The data directories and the commands of DepFast-Raft and DepFast-Copilot.

use std::fs;
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use depfast::detect::Alert;
use serde_json::json;
use targets::{DepfastCopilot, DepfastRaft, TargetSpec};
use vocab::ids::Role;

use super::fixtures::{Release, files, json, names, read, unpack};
use super::formats::Formats;
use crate::support::lab::Lab;
use crate::support::program::{Ended, Program};
use crate::support::replicas::Group;
use crate::support::{WAIT_TIMEOUT, wait_until};

/// Sends requests, of which the last ends the connection, and returns all replies.
pub(super) fn ask(server: SocketAddr, requests: &[u8]) -> io::Result<Vec<u8>> {
    let mut connection = TcpStream::connect(server)?;
    connection.set_read_timeout(Some(WAIT_TIMEOUT))?;
    connection.write_all(requests)?;
    let mut replies = Vec::new();
    connection.read_to_end(&mut replies)?;
    Ok(replies)
}

/// Pairs each address that the release has used with the one that is reserved for this group.
fn moved_addresses(group: &Group<'_>) -> Vec<(String, String)> {
    let mut moved = Vec::new();
    for argument in group.arguments(0) {
        if let ["--member", id, peer, client] = Vec::from_iter(argument.split(['=', ',']))[..] {
            moved.push((format!("127.0.0.1:2710{id}"), peer.to_owned()));
            moved.push((format!("127.0.0.1:2720{id}"), client.to_owned()));
        }
    }
    moved
}

/// Returns a stopped group on the unpacked directories. The release's ports may be taken, so the owner files get the new ones.
fn group<'a>(lab: &'a Lab, system: &'static str) -> Group<'a> {
    let target = match system {
        "raft" => TargetSpec::DepfastRaft(DepfastRaft::default()),
        _ => TargetSpec::DepfastCopilot(DepfastCopilot::default()),
    };
    let group = Group::stopped(lab, system, target, names(lab.path()).len());
    for owner in files_ending(lab.path(), ".owner") {
        let moved = moved_addresses(&group).into_iter();
        let text = moved.fold(read(&owner), |text, (old, new)| text.replace(&old, &new));
        fs::write(owner, text).unwrap();
    }
    group
}

fn files_ending(folder: &Path, ending: &str) -> Vec<PathBuf> {
    let found = files(folder)
        .into_iter()
        .filter(|file| file.ends_with(ending));
    found.map(|file| folder.join(file)).collect()
}

/// Starts a group on the unpacked directories, and asserts that it replies as the release did.
fn assert_same_replies(release: &Release, lab: &Lab, system: &'static str) {
    let mut group = group(lab, system);
    for index in 0..group.clients().len() {
        group.start_replica(index);
    }
    let roles: &[Role] = match system {
        "raft" => &[Role::Leader],
        _ => &[Role::Pilot, Role::Copilot],
    };
    for role in roles {
        group.holder(*role);
    }
    let server = group.clients()[0];
    wait_until("a client is served", || {
        ask(server, b"GET greeting\r\nQUIT\r\n").is_ok_and(|reply| reply.starts_with(b"$"))
    });

    let text = |replies: &[u8]| replies.escape_ascii().to_string();
    let bulk = |address: &str| format!(r"${}\r\n{address}", address.len());
    let mut requests = release.read("requests");
    let mut before = text(&fs::read(release.path(&format!("{system}.replies"))).unwrap());
    for (old, new) in moved_addresses(&group) {
        requests = requests.replace(&old, &new);
        before = before.replace(&bulk(&old), &bulk(&new));
    }
    assert_eq!(text(&ask(server, requests.as_bytes()).unwrap()), before);
    let replies = ask(server, b"SET new value\r\nGET new\r\nQUIT\r\n").unwrap();
    assert_eq!(text(&replies), text(b"+OK\r\n$5\r\nvalue\r\n+OK\r\n"));
    if release.has_interface() {
        // A follower has waited for no quorum, so its trace would be incomplete.
        let leader = group.holder(roles[0]);
        assert_same_commands(release, group.clients()[leader], system);
    }
}

fn assert_same_commands(release: &Release, server: SocketAddr, system: &str) {
    let reply = |command: &str| {
        let reply = ask(server, format!("{command}\r\nQUIT\r\n").as_bytes());
        String::from_utf8(reply.unwrap()).unwrap()
    };
    let commands = reply("COMMAND LIST");
    for command in release.read("commands.txt").lines() {
        assert!(
            commands.contains(&format!("\r\n{command}\r\n")),
            "{command}"
        );
    }
    // A healthy replica has no alerts, and the lone Raft replica waits for no peer.
    let absent: &[&str] = match system {
        "raft" => &[".alerts[]", ".edges[]"],
        _ => &[".alerts[]"],
    };
    for (command, file) in [("DF.TRACE", "trace.json"), ("DF.ALERTS", "alerts.json")] {
        let reply = reply(command);
        let today = &reply[reply.find('{').unwrap()..=reply.rfind('}').unwrap()];
        let today = serde_json::from_str(today).unwrap();
        let before = Formats::of_json(&json(&release.path(file))).without(absent);
        before.assert_kept_in(&Formats::of_json(&today), command);
    }
}

/// Runs a check for all releases at once, because replicas mostly wait for their elections.
pub(super) fn for_each_release(check: impl Fn(&Release) + Sync) {
    let check = &check;
    std::thread::scope(|scope| {
        for release in Release::all() {
            let thread = std::thread::Builder::new().name(release.name.clone());
            thread.spawn_scoped(scope, move || check(&release)).unwrap();
        }
    });
}

#[test]
fn raft_reads_released_data() {
    for_each_release(|release| assert_same_replies(release, &release.unpack("raft"), "raft"));
}

#[test]
fn copilot_reads_released_data() {
    for_each_release(|release| assert_same_replies(release, &release.unpack("copilot"), "copilot"));
}

#[test]
fn copilot_reads_released_data_with_placeholders() {
    let name = "0.1.0-8f1b0fe".to_owned();
    assert_same_replies(&Release { name }, &unpack("copilot-crashed"), "copilot");
}

#[test]
fn alerts_have_the_same_fields() {
    for release in Release::with_interface() {
        let before = &json(&release.path("alerts.json"))["alerts"];
        let alerts: Vec<Alert> = serde_json::from_value(before.clone()).unwrap();
        assert!(!alerts.is_empty());
        Formats::of_json(before).assert_kept_in(&Formats::of_json(&json!(alerts)), &release.name);
    }
}

/// Damages the first replica's directory of each release that has the file `witness`, and asserts that the replica refuses it.
///
/// A replica starts well without the small files beside its log, so only a refusal shows that it still understands them.
fn assert_refused(witness: &'static str, damage: impl Fn(&Path), reason: &str) {
    let (system, _) = witness.split_once('.').unwrap();
    let mut checked = false;
    for release in Release::all() {
        let lab = release.unpack(system);
        let data = lab.path().join("replica-0");
        if data.join(witness).exists() {
            let group = group(&lab, system);
            damage(&data);
            refusal(group.spawn(0, &[]), group.clients()[0])
                .expect(4)
                .says(&[reason]);
            checked = true;
        }
    }
    assert!(checked, "no release has {witness}");
}

fn refusal(mut replica: Program, client: SocketAddr) -> Ended {
    wait_until("the replica ends", || {
        let replies = ask(client, b"QUIT\r\n").unwrap_or_default();
        assert!(replies.is_empty(), "the replica has started");
        replica.has_ended()
    });
    replica.end()
}

fn keep_only(file: &str, data: &Path) {
    for name in names(data).iter().filter(|name| *name != file) {
        fs::remove_file(data.join(name)).unwrap();
    }
}

#[test]
fn an_owner_file_reveals_a_lost_log() {
    for owner in ["raft.owner", "copilot.owner"] {
        assert_refused(owner, |data| keep_only(owner, data), "but no log");
    }
}

#[test]
fn a_roster_reveals_a_lost_log() {
    assert_refused(
        "raft.roster",
        |data| keep_only("raft.roster", data),
        "the log is new",
    );
}

#[test]
fn a_promise_file_reveals_a_lost_identity() {
    let lose = |data: &Path| fs::remove_file(data.join("raft.identity")).unwrap();
    assert_refused("raft.promise", lose, "`raft.identity` is missing");
}

/// Zeroes the log from its last write on, so that it looks as if a crash had interrupted that write.
fn erase_last_write(data: &Path) {
    const PAGE: usize = 4096;
    for log in files_ending(data, ".log").iter().rev() {
        let bytes = fs::read(log).unwrap();
        // The first page is in use even in a spare segment.
        if let Some(last @ 1..) = bytes.chunks(PAGE).rposition(|page| page != [0; PAGE]) {
            let file = fs::File::options().write(true).open(log).unwrap();
            file.write_all_at(&[0; 2 * PAGE], ((last - 1) * PAGE) as u64)
                .unwrap();
            return;
        }
    }
    panic!("the log is empty");
}

#[test]
fn an_end_file_reveals_an_erased_write() {
    for end in ["raft.end", "copilot.end"] {
        assert_refused(end, erase_last_write, "damaged");
    }
}
