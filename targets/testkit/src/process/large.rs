//! Long pipelines and long values, which both stores must serve. The client sends everything before it reads.

use std::fs;

use super::{Client, Group};
use crate::reply::command;

const MEGABYTE: usize = 1_000_000;

/// Sends all commands, and then reads their replies.
///
/// # Panics
///
/// Panics if the connection ends.
pub fn pipeline(client: &mut Client, commands: &[Vec<&str>]) -> Vec<String> {
    client.send(
        &commands
            .iter()
            .flat_map(|words| command(words))
            .collect::<Vec<_>>(),
    );
    let reply = |_| client.reply().expect("the connection stays open");
    commands.iter().map(reply).collect()
}

/// Checks that the replica `at` serves long pipelines of reads and writes, and refuses a read that no memory could hold.
///
/// # Panics
///
/// Panics if a reply is wrong, or a replica has ended or used much memory.
pub fn expect_large_requests_served(group: &mut Group, at: usize) {
    let client = &mut group.connect(at).unwrap();
    writes(group, client);
    reads_of_long_values(client);
    many_reads(client);
    read_in_session(client);
    for id in group.ids() {
        assert!(group.is_running(id), "{}", group.said(id));
        let peak = figure(group, id, "status", "VmHWM:") << 10;
        assert!(peak < 1000 * MEGABYTE, "replica {id} used {peak} bytes");
    }
}

fn writes(group: &Group, client: &mut Client) {
    let (keys, value) = (keys(100), "x".repeat(MEGABYTE));
    let sets = Vec::from_iter(keys.iter().map(|key| vec!["SET", key, &value]));
    assert_eq!(pipeline(client, &sets), ["OK"; 100]);
    for id in group.ids() {
        let written = figure(group, id, "io", "write_bytes:");
        assert!(
            written < 500 * MEGABYTE,
            "replica {id} wrote {written} bytes"
        );
    }
}

fn reads_of_long_values(client: &mut Client) {
    let mut commands = vec![vec!["INCR", "counter"]];
    let keys = keys(100);
    commands.extend(keys.iter().cycle().take(400).map(|key| vec!["GET", key]));
    let replies = pipeline(client, &commands);
    assert_eq!(replies[0], "1");
    assert!(replies[1..].iter().all(|value| value.len() == MEGABYTE));
}

fn many_reads(client: &mut Client) {
    let (key, value) = ("a key that is as long as many are", "x".repeat(100));
    assert_eq!(client.ask(&["SET", key, &value]).unwrap(), "OK");
    let replies = pipeline(client, &vec![vec!["GET", key]; 300_000]);
    assert!(replies.iter().all(|reply| *reply == value));
}

/// A read in a session is logged, so every replica executes it.
fn read_in_session(client: &mut Client) {
    client.ask(&["DF.SESSION", "7"]).unwrap();
    let read = [&["DF.DO", "1", "MGET"][..], &["key0"; 2000]].concat();
    let reply = client.ask(&read).unwrap();
    assert!(
        reply.starts_with("-ERR the values of a reply"),
        "{reply:.80}"
    );
    assert_eq!(client.ask(&["INCR", "counter"]).unwrap(), "2");
}

fn keys(count: usize) -> Vec<String> {
    Vec::from_iter((0..count).map(|key| format!("key{key}")))
}

/// The number after `name` in a file of a replica's process.
fn figure(group: &Group, id: usize, file: &str, name: &str) -> usize {
    let text = fs::read_to_string(format!("/proc/{}/{file}", group.process(id))).unwrap();
    let mut words = text.split_whitespace().skip_while(|word| *word != name);
    words.nth(1).unwrap().parse().unwrap()
}
