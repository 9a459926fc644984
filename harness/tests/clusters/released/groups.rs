//! The directories of the groups that `tests/released/group.sh` has killed.
//!
//! The members start with the commands that they had in the release, as they do after an upgrade. Each group has its own loopback
//! address, which is locked while the group runs.

use std::collections::BTreeMap;
use std::fs;
use std::net::SocketAddr;

use testenv::MachineLock;

use super::fixtures::{Release, files, names, read, words};
use super::stores::{ask, for_each_release};
use crate::support::lab::Lab;
use crate::support::program::Program;
use crate::support::wait_until;

/// An unpacked group, with what its clients have been told.
struct PinnedGroup {
    name: String,
    /// Each member's arguments for `depbench serve`.
    members: Vec<String>,
    keys: BTreeMap<String, String>,
    /// The last number of each session.
    sessions: BTreeMap<String, String>,
    replicas: Vec<Program>,
    lab: Lab,
    _address: MachineLock,
}

/// Returns the value of a member's option.
fn option<'a>(member: &'a str, name: &str) -> &'a str {
    let value = |word: &'a str| word.strip_prefix(name)?.strip_prefix('=');
    member.split(' ').find_map(value).unwrap()
}

/// Returns the `--member` option that describes the member itself.
fn own_option(member: &str) -> &str {
    let prefix = format!("--member={}=", option(member, "--id"));
    let own = member.split(' ').find(|word| word.starts_with(&prefix));
    own.unwrap()
}

fn client_address(member: &str) -> SocketAddr {
    let (_, address) = own_option(member).split_once(',').unwrap();
    address.parse().unwrap()
}

fn replies(member: &str, requests: &str) -> String {
    let requests = format!("{requests}\r\nQUIT\r\n");
    let replies = ask(client_address(member), requests.as_bytes());
    String::from_utf8(replies.unwrap_or_default()).unwrap()
}

impl PinnedGroup {
    fn unpack(release: &Release, archive: &str) -> Self {
        let lab = release.unpack(&format!("groups/{archive}"));
        let pairs = |file: &str| {
            let text = read(&lab.path().join(file));
            let pairs = text.lines().map(|line| line.split_once(' ').unwrap());
            BTreeMap::from_iter(pairs.map(|(key, value)| (key.to_owned(), value.to_owned())))
        };
        let members = Vec::from_iter(read(&lab.path().join("members")).lines().map(String::from));
        Self {
            name: format!("{archive} of {}", release.name),
            keys: pairs("keys"),
            sessions: pairs("sessions"),
            replicas: Vec::new(),
            _address: MachineLock::acquire(&client_address(&members[0]).ip().to_string()),
            members,
            lab,
        }
    }

    fn start(&mut self) {
        for member in &self.members {
            let replica = self.lab.depbench(&words(&format!("serve {member}")));
            self.replicas.push(replica);
        }
    }

    fn kill(&mut self) {
        self.replicas.drain(..).for_each(Program::kill);
    }

    /// Waits until a condition on the members holds, and panics if one of them exits.
    fn wait_until(&mut self, what: &str, mut holds: impl FnMut(&[String]) -> bool) {
        wait_until(&format!("{what} in {}", self.name), || {
            for replica in &mut self.replicas {
                assert!(!replica.has_ended(), "{}: {}", self.name, replica.said());
            }
            holds(&self.members)
        });
    }

    /// Repeats the requests until a member serves them, and asserts its replies.
    fn assert_replies(&mut self, requests: &str, expected: &str) {
        let mut served = String::new();
        self.wait_until(&format!("a member serves {requests:?}"), |members| {
            members.iter().any(|member| {
                served = replies(member, requests);
                served.ends_with("+OK\r\n") && !served.lines().any(|line| line.starts_with('-'))
            })
        });
        let expected = format!("{expected}\r\n+OK\r\n");
        assert!(
            served.ends_with(&expected),
            "{} replies {served:?} to {requests:?}, instead of {expected:?}",
            self.name
        );
    }

    fn increment(&mut self, session: &str, number: &str) {
        let requests = format!("DF.SESSION {session}\r\nDF.DO {number} INCR hits-{session}");
        self.assert_replies(&requests, &format!(":{number}"));
    }

    /// Asserts that the group has exactly the expected keys, and that it executes no session's last command again.
    fn assert_whole(&mut self) {
        let count = self.keys.len();
        let mut request = "DBSIZE\r\nMGET".to_owned();
        let mut expected = vec![format!(":{count}\r\n*{count}")];
        for (key, value) in &self.keys {
            request.extend([" ", key]);
            expected.push(format!("${}\r\n{value}", value.len()));
        }
        self.assert_replies(&request, &expected.join("\r\n"));
        for (session, number) in self.sessions.clone() {
            self.increment(&session, &number);
        }
        let size = format!("keys:{count}\r\n");
        self.wait_until("every member has all keys", |members| {
            (members.iter()).all(|member| replies(member, "INFO").contains(&size))
        });
    }

    /// Adds a key, and continues every session.
    fn write(&mut self) {
        self.assert_replies("SET new value", "+OK");
        self.keys.insert("new".to_owned(), "value".to_owned());
        for (session, number) in self.sessions.clone() {
            let next = (number.parse::<u64>().unwrap() + 1).to_string();
            self.increment(&session, &next);
            self.keys.insert(format!("hits-{session}"), next.clone());
            self.sessions.insert(session, next);
        }
    }

    /// Returns the name and the content of each file in the members' directories.
    fn stored(&self) -> Vec<(String, Vec<u8>)> {
        let mut stored = Vec::new();
        for data in self.members.iter().map(|member| option(member, "--data")) {
            for file in files(&self.lab.path().join(data)) {
                let file = format!("{data}/{file}");
                let content = fs::read(self.lab.path().join(&file)).unwrap();
                stored.push((file, content));
            }
        }
        stored
    }

    /// Makes a new group with the same IDs and addresses, and asserts that the old directories stay as they are.
    fn rebuild(&mut self) {
        let join = |part: fn(&str) -> &str| {
            Vec::from_iter(self.members.iter().map(|member| part(member))).join(" ")
        };
        let (from, founders) = (join(|member| option(member, "--data")), join(own_option));
        let before = self.stored();
        let command = format!("serve rebuild --from {from} --into new {founders}");
        self.lab.depbench(&words(&command)).end().expect(0);
        assert!(self.stored() == before, "{} has changed", self.name);
        for member in &mut self.members {
            let (system, id) = (words(member)[0], option(member, "--id"));
            *member = format!("{system} --id={id} --data=new/{id} {founders}");
        }
    }
}

fn for_each_group(system: &str, check: impl Fn(&mut PinnedGroup) + Sync) {
    for_each_release(|release| {
        let mut archives = names(&release.path("groups"));
        archives.retain(|archive| archive.starts_with(system));
        assert!(!archives.is_empty(), "no group of {system} is pinned");
        for archive in &archives {
            let archive = archive.trim_end_matches(".tar.gz");
            check(&mut PinnedGroup::unpack(release, archive));
        }
    });
}

fn assert_continues(group: &mut PinnedGroup) {
    group.start();
    group.assert_whole();
    group.write();
    group.kill();
    group.start();
    group.assert_whole();
}

fn assert_is_rebuilt(group: &mut PinnedGroup) {
    group.rebuild();
    group.start();
    group.assert_whole();
}

#[test]
fn raft_continues_every_released_group() {
    for_each_group("raft", assert_continues);
}

#[test]
fn copilot_continues_every_released_group() {
    for_each_group("copilot", assert_continues);
}

#[test]
fn raft_rebuilds_every_released_group() {
    for_each_group("raft", assert_is_rebuilt);
}

#[test]
fn copilot_rebuilds_every_released_group() {
    for_each_group("copilot", assert_is_rebuilt);
}
